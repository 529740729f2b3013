import type { CoreStatus, Replica } from '@skerry/replica';

export type CoreStatusLike = Pick<CoreStatus, keyof CoreStatus>;

/** The part of `Replica` that the server uses. Tests substitute a scripted implementation. */
export interface ReplicaLike extends Omit<Replica, 'status' | 'partitionsForTests' | 'assertNoMissedWakeUp'> {
  readonly status: CoreStatusLike;
}
