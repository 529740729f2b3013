import type { Replica } from '@skerry/replica';

/** The part of `Replica` that the server uses. Tests substitute a scripted implementation. */
export type ReplicaLike = Omit<Replica, 'partitionsForTests' | 'assertNoMissedWakeUp'>;
