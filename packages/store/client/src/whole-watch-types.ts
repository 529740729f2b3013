import type { WatchedChange } from './types.ts';

/** Options for `db.watchWhole()`. */
export interface WholeWatchOptions {
  /** If true, the targets are prefixes. Otherwise there must be exactly one, which is a key. */
  readonly prefix?: boolean | undefined;
  /** The {@link WholeWatch.token} of each earlier watch, possibly of another process. Each state is compared with them. */
  readonly tokens?: readonly string[] | undefined;
  /**
   * If false, the watch also delivers the node's pending writes, as `watch()` does. It still delivers every committed change, and then
   * repeats the pending event that hides it, so apply a batch as a whole. The watch keeps a copy of the values.
   */
  readonly consistent?: boolean | undefined;
  /** Stops the watch when aborted. */
  readonly signal?: AbortSignal | undefined;
  /** If false, the watch stays in the home region. */
  readonly failover?: boolean | undefined;
}

/**
 * How a state relates to everything that the watch delivered before, and to its `tokens`.
 * - `complete`: the state includes all of it.
 * - `partial`: the node may lack some of it. A new state follows when the node has caught up.
 * - `doubtful`: like `partial`, but the node is finding out whether it is lost. That takes a few seconds at most.
 * - `lost`: the node lacks some of it for good, because the region that had it was evicted, rebuilt or restored.
 * - `unrelated`: the node knows none of it, and is itself still catching up.
 * - `replaced`: the node knows none of it and is up to date, so the cluster was replaced or restored from a backup.
 */
export type Coverage = 'complete' | 'partial' | 'doubtful' | 'lost' | 'unrelated' | 'replaced';

/** A batch of a whole watch. Together with the batches since the last state, it has each transaction entirely or not at all. */
export interface WholeBatch {
  /** The changes, in order for each key. A state also has the recent deletes. */
  readonly events: readonly WatchedChange<Uint8Array>[];
  /** The events are a complete state, and replace all earlier ones. */
  readonly isState: boolean;
  /** The coverage of the last state. */
  readonly coverage: Coverage;
  /** The node may lack data, for example because a partition has no leader. */
  readonly isBehind: boolean;
  /** Always true, because the client rejects the nodes that cannot deliver whole transactions. */
  readonly isWhole: boolean;
  /** The region that served the batch. */
  readonly region: string;
}

/** A watch for programs that keep a copy of some keys, such as `@skerry/config`. Iterate over it once. */
export interface WholeWatch extends AsyncIterable<WholeBatch> {
  /** False if the watch follows pending writes. */
  readonly consistent?: boolean;
  /** An opaque session token that covers the delivered batches, except those that are `unrelated` or `replaced`. */
  readonly token: string;
  /** Forgets what was `lost` or `replaced`. The token then covers only the last state, and a new state follows. */
  acceptLoss(): void;
}
