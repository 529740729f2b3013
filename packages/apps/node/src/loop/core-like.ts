import type { CoreStatus, NodeCore } from '@skerry/replica';

export type CoreStatusLike = Pick<CoreStatus, keyof CoreStatus>;

/** The part of `NodeCore` that the server uses. Tests substitute a scripted implementation. */
export interface NodeCoreLike extends Omit<NodeCore, 'status' | 'replicasForTests' | 'assertWorkIsScheduled'> {
  readonly status: CoreStatusLike;
}
