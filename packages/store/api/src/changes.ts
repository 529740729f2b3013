import type { KeyInterval, KeyState } from './intervals.ts';

/**
 * Watches the registers of an interval by revision, in a region with one partition. It never skips or repeats a revision. The first
 * response is a page without events. The watch ends with a {@link CompactedAnswer} or an error.
 */
export interface ChangesOperation extends KeyInterval {
  readonly kind: 'changes';
  /** The first revision to report. It may lie in the future. Absent: the one after the node's latest. */
  readonly fromRevision?: number;
  /** Events include the state that they replaced. */
  readonly previous?: true;
  /** Events carry no values, so a purged value does not end the watch. */
  readonly keysOnly?: true;
  /** Sends a progress page after this long without another page. */
  readonly progressEveryMs?: number;
  /** Leaves out the keys that the caller may not read. Otherwise the caller's rules must cover the whole interval. */
  readonly filtered?: true;
  /** Only keys under these prefixes count. They are sorted, and none contains another. The server sets them for `filtered`. */
  readonly within?: readonly string[];
}

/** The state that a change gave a key. After a deletion, `modRevision` is the deletion's revision and the other numbers are 0. */
export interface ChangeEvent extends KeyState {
  readonly deleted?: true;
  /** Absent if it was not requested, the key did not exist, or the value was purged. */
  readonly previous?: KeyState;
}

/**
 * A page of complete revisions, oldest first. After a page with events, the node sends the next one only when the
 * caller reports that it is ready.
 */
export interface ChangesAnswer {
  readonly kind: 'changes';
  readonly events: readonly ChangeEvent[];
  /** The watch has reported every change up to this revision. It never exceeds `latestRevision`. */
  readonly revision: number;
  /** The latest revision on the responding node. */
  readonly latestRevision: number;
  /** The node's Raft term. */
  readonly term: number;
  /** The page responds to a request for progress, or to `progressEveryMs`. It has no events, and is at the latest revision. */
  readonly progress?: true;
  /**
   * The node has lost contact with the leader, so changes may be late. When contact returns, the node sends a page
   * without this flag.
   */
  readonly behind?: true;
}

/** Ends a watch whose next revision was compacted, trimmed or purged. */
export interface CompactedAnswer {
  readonly kind: 'compacted';
  /** The first revision from which a new watch may start. */
  readonly compactRevision: number;
  readonly latestRevision: number;
  readonly term: number;
}

/**
 * Makes the revisions below `revision` unavailable to `changes` and to a `range` with a selection. The native history keeps them.
 * It fails with `HISTORY_TRIMMED` if `revision` is compacted already, and with `REVISION_UNKNOWN` if it lies in the future.
 */
export interface CompactOperation {
  readonly kind: 'compact';
  /** The prefix of the keys that it affects, which is always empty. */
  readonly key: '';
  readonly revision: number;
}

export interface CompactAnswer {
  readonly kind: 'compact';
  readonly timeout: boolean;
  readonly outcome: 'applied' | 'refused' | 'notApplied' | 'undecided';
  /** The latest revision when the compaction was applied; 0 if it was not. */
  readonly revision: number;
  readonly ticket?: string;
}

/** True for `watch` and `changes`, as operations or as responses. After such a response, the request stays open. */
export function isStreamed<T extends { readonly kind: string }>(
  message: T,
): message is Extract<T, { readonly kind: 'watch' | 'changes' }> {
  return message.kind === 'watch' || message.kind === 'changes';
}
