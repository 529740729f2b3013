import type { Client } from '@skerry/client';

export type ContactDb = Pick<Client, 'regions' | 'status' | 'runtime'>;

/** What the connected node reports about its region, at `askedMs` on the client's monotonic clock or later. */
export interface Contact {
  readonly askedMs: number;
  readonly region: string;
  /** True if the node has a quorum, and its region hears from a majority of the voting regions. */
  readonly hasMajority: boolean;
  /** False while the region has started empty, and lacks the other regions' data. */
  readonly isSynchronized: boolean;
  /** The node's wall clock, which decides when a value expires, minus the client's monotonic clock. */
  readonly clockOffsetMs: number;
}

/** Asks only the connected node, so it causes no traffic between regions, and needs no rights. */
export async function readContact(db: ContactDb, signal: AbortSignal): Promise<Contact> {
  const askedMs = db.runtime.nowMs();
  const [regions, { partitions, timeMs }] = await Promise.all([db.regions({ signal }), db.status({ signal })]);
  const own = regions.find(({ state }) => state === 'self');
  const voters = regions.filter(({ state, nonVoting }) => state !== 'evicted' && nonVoting !== true);
  const heardCount = voters.filter(({ state }) => state !== 'down').length;
  return {
    askedMs,
    region: own?.region ?? '',
    hasMajority: 2 * heardCount > voters.length && partitions.every(({ quorum }) => quorum),
    isSynchronized: own?.synchronized !== false,
    clockOffsetMs: (timeMs ?? 0) - db.runtime.nowMs(),
  };
}
