import type { After } from './sessions.ts';

/*
 * A whole watch shows each transaction entirely or not at all (I24). Partitions apply their parts of a transaction at different
 * times, so the node marks each part, and the client holds it back until it has the others.
 */

/** The limit on {@link WholeRequest.prefixes}. */
export const wholePrefixesMax = 64;

/**
 * Makes a watch show each transaction atomically. Its initial state then also includes the tombstones of recent
 * deletes.
 */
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
  /** An opaque ID that is the same in all partitions of the transaction. */
  readonly name: string;
  readonly partitions: readonly number[];
}

/** A run of `count` consecutive events in a response, which all come from one log entry of `partition`. */
export interface WatchSpan {
  readonly count: number;
  readonly partition: number;
  /** The transactions of which that entry applied a part. A part that changed nothing has a span without events. */
  readonly txns: readonly TxnMark[];
}

/** Describes one partition in the listing of the current state that a watch sends. */
export interface StatePart {
  readonly partition: number;
  /** The latest transactions that the state of this partition includes, oldest first. */
  readonly txns: readonly TxnMark[];
  /**
   * True if the partition has an open transaction that the node has no record of, so other partitions may have applied
   * it.
   */
  readonly inDoubt: boolean;
  /**
   * True if the partition lacks positions from `seen` in a log that no other region is writing, so those writes may be
   * lost.
   */
  readonly mayBeLost: boolean;
  /**
   * True if the serving node has retired a log that `seen` names. A node does not report its retired logs, so the client
   * could otherwise take it for a node of another cluster.
   */
  readonly hasRetiredSeen: boolean;
}

/**
 * The transaction metadata of a whole watch. The first response always has it, and later ones only if a list is not
 * empty.
 */
export interface WholeProgress {
  /** Set on the last page of a listing of the current state. */
  readonly parts: readonly StatePart[];
  /** The spans cover all events of the response. If the list is empty, the events take effect together. */
  readonly spans: readonly WatchSpan[];
  /** The partitions that have now sent their parts of all transactions that were decided before the request. */
  readonly synced: readonly number[];
  /** The partitions that have now sent every write from `seen` that any region can still supply. */
  readonly final: readonly number[];
}

export const noProgress: WholeProgress = { parts: [], spans: [], synced: [], final: [] };
