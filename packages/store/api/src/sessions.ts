import type { ReplicaId } from '@skerry/base';

/**
 * The writes that a session has seen. The node waits until it has applied them. If the wait times out, it serves the
 * request anyway and sets `behind`.
 */
export interface After {
  /** The maximum time to wait, or null to wait until the request's deadline. */
  readonly waitMs: number | null;
  /** One entry per initial partition. The node ignores partitions that the request does not involve. */
  readonly partitions: readonly (Causality & { readonly partition: number })[];
  /**
   * If set, the node does not wait again for writes on which an earlier request with this flag has already timed out.
   * On a `replicated`, it marks a `lossQuery`.
   */
  readonly once?: true;
}

/** What a session has seen of one partition: the logs of regions up to some entry, and quorum-less writes. */
export interface Causality {
  readonly positions: readonly { readonly origin: ReplicaId; readonly sequence: number }[];
  readonly dots: readonly { readonly replica: ReplicaId; readonly sequence: number }[];
}
