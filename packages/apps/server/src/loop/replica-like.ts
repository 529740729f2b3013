import type { Now, Replica } from '@skerry/replica';

/** The part of `Replica` that the server uses. Tests substitute a scripted implementation. */
export type ReplicaLike = Omit<Replica, 'partitionsForTests' | 'assertNoMissedWakeUp'>;

/** Reads the wall clock and the monotonic clock. */
export type ReadClocks = () => Now;

export function readClocks(): Now {
  return { wallMs: Date.now(), monoMs: performance.now() };
}
