import type { ReplicaId } from '@skerry/base';

/** The node waits until it has applied this. If the wait times out, it serves the request anyway and sets `behind`. */
export interface After {
  /** The longest wait; null: until the request's deadline. */
  readonly waitMs: number | null;
  /** By initial partition. The node ignores partitions that the request does not involve. */
  readonly partitions: readonly (Causality & { readonly partition: number })[];
  /** The node does not wait for anything that an earlier request with this flag has already waited for in vain. */
  readonly once?: true;
}

/** What a session has seen of one partition: the logs of regions up to some entry, and quorum-less writes. */
export interface Causality {
  readonly positions: readonly { readonly origin: ReplicaId; readonly sequence: number }[];
  readonly dots: readonly { readonly replica: ReplicaId; readonly sequence: number }[];
}
