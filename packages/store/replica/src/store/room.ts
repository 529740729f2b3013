import type { StorageSource } from '../ports/storage.ts';

export type Room = Pick<StorageSource, 'reserveBytes' | 'spareBytes'>;

/** A write is stored several times: in the Raft log, as a value, and in the feed, the history and a region log. */
export const roomPerByte = 16;

/**
 * The storage counts only what it has received, so it reports a full disk late. This limits the data that is still on its
 * way there. It is stored in any case, and must then leave most of the reserve for deletes.
 */
export function inTransitBytesMax({ reserveBytes = Number.POSITIVE_INFINITY, spareBytes = 0 }: Room): number {
  return (reserveBytes + spareBytes) / roomPerByte;
}
