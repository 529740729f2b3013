import type { Now, Replica } from '@skerry/replica';

/** What the server needs of a replica; tests put a scripted one in its place. */
export type ReplicaLike = Omit<Replica, 'partitionsForTests' | 'assertNoMissedWakeUp'>;

/** Reads both clocks. */
export type ReadClocks = () => Now;

export function readClocks(): Now {
  return { wallMs: Date.now(), monoMs: performance.now() };
}
