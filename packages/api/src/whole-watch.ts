import type { After } from './sessions.ts';

/*
 * A whole watch shows each transaction entirely or not at all (I24). Partitions apply their parts of a transaction at different
 * times, so the node marks each part, and the client holds it back until it has the others.
 */

/** The limit on {@link WholeRequest.prefixes}. */
export const wholePrefixesMax = 64;

/** Makes a watch a whole watch. Its state also has the tombstones of recent deletes. */
export interface WholeRequest {
  /** Narrows the watch to these prefixes, which lie under the watched one. An empty list does not narrow it. */
  readonly prefixes: readonly string[];
  /** Asks for {@link WholeProgress.synced}. */
  readonly sync: boolean;
  /** Log positions that the node may lack. If there are any, the node reports {@link WholeProgress.final}. */
  readonly seen: After['partitions'];
}

/** A transaction that writes watched keys in several partitions. */
export interface TxnMark {
  /** Opaque, and equal in all of its partitions. */
  readonly name: string;
  readonly partitions: readonly number[];
}

/** The next `count` events of a response, which one log entry of `partition` made. */
export interface WatchSpan {
  readonly count: number;
  readonly partition: number;
  /** The transactions whose part that entry applied. A part that changed nothing has a span without events. */
  readonly txns: readonly TxnMark[];
}

/** One partition of a state. */
export interface StatePart {
  readonly partition: number;
  /** The latest transactions that the state of this partition includes, oldest first. */
  readonly txns: readonly TxnMark[];
  /** A transaction is open here that the node has no record of, so other partitions may have applied it. */
  readonly inDoubt: boolean;
  /** The partition lacks positions of `seen` in a log that no other region is writing, so they may be lost. */
  readonly mayBeLost: boolean;
}

/** The first response to a whole watch has this field. Later ones have it only if one of its lists is not empty. */
export interface WholeProgress {
  /** Set on the last page of a state. */
  readonly parts: readonly StatePart[];
  /** They cover all events of the response. If the list is empty, the events take effect together. */
  readonly spans: readonly WatchSpan[];
  /** The partitions that have now sent their parts of all transactions that were decided before the request. */
  readonly synced: readonly number[];
  /** The partitions that have now sent all of `seen` that any region can still supply. */
  readonly final: readonly number[];
}

export const noProgress: WholeProgress = { parts: [], spans: [], synced: [], final: [] };
