import type { RegionId } from '@skerry/base';
import type { KeyState, Selection } from './intervals.ts';

/** The longest `message` of a write, in UTF-8 bytes. */
export const messageBytesMax = 1_024;

/** Lists the changes of a register, or of all registers under a prefix, newest first. */
export interface HistoryOperation {
  readonly kind: 'history';
  readonly key: string;
  readonly prefix: boolean;
  readonly limit: number;
  readonly consistent: boolean;
  /** Omits the changes that this region committed before this time, in milliseconds since the Unix epoch. */
  readonly sinceMs?: number;
  /** The `next` of the previous page. */
  readonly before?: string;
  /**
   * With `prefix`: a revision for each partition, by its number. The node does not search those revisions or earlier ones. Unlike
   * `sinceMs`, this depends on no clock.
   */
  readonly afterRevisions?: readonly number[];
}

/**
 * Reads registers as of one revision. Without `select`, it returns a page of a key or prefix as of either `revision` or `timeMs`.
 * With `select`, it reads a whole interval for a front end; `rangeOperation` builds that form.
 */
export interface RangeOperation {
  readonly kind: 'range';
  readonly key: string;
  readonly prefix: boolean;
  /** Lists only the keys after this one. Pass '' to start from the first key. */
  readonly after: string;
  readonly limit: number;
  readonly consistent: boolean;
  /**
   * Lists only the keys whose value or deadline differs from the current one, including keys that did not exist then.
   * If such a key holds a hidden register now, both of its values are null.
   */
  readonly changedOnly: boolean;
  /** Each partition counts its own revisions, so a prefix takes a revision only in a region with one partition. */
  readonly revision?: number;
  readonly timeMs?: number;
  /** Rejects a `timeMs` before the history began. Otherwise a new region reads as empty at that time. */
  readonly recordedOnly?: true;
  /**
   * Returns the selected keys in one response, in a region with one partition. `after`, `limit` and `changedOnly` do not apply, and the
   * default revision is the latest one. A compacted revision or a purged value fails with `HISTORY_TRIMMED`. The fields below need it.
   */
  readonly select?: Selection;
  /** Makes `key` the start of an interval, as in `KeyInterval`. */
  readonly end?: string;
  /** Without a quorum, a consistent read responds from the node's committed state. */
  readonly orStale?: true;
  /** Requests {@link RangeSummary.lastChange}. */
  readonly lastChange?: true;
  /** Leaves out the keys of an interval that the caller may not read. Otherwise the caller's rules must cover all of it. */
  readonly filtered?: true;
  /** Only keys under these prefixes count. They are sorted, and none contains another. The server sets them for `filtered`. */
  readonly within?: readonly string[];
  /**
   * Lists one level of a prefix. Keys that are equal up to the first separator after the prefix form a group, and only
   * the first key of each group is selected and counted. With `within`, that applies to each of its prefixes
   * separately.
   */
  readonly separator?: string;
}

/** One change of a register, as the responding region committed it. */
export interface HistoryEntry {
  /** The key that changed. */
  readonly key: string;
  /** Orders the changes of one partition in one region. All changes of one command share a revision. */
  readonly revision: number;
  /** The partition that counts this revision. */
  readonly partition: number;
  /** When this region committed the change, in milliseconds since the Unix epoch on the leader's clock. */
  readonly timeMs: number;
  /** The region where the write was made, or null if it is unknown. */
  readonly region: RegionId | null;
  /** The name of the writer's access token, or null if there was none or it is unknown. */
  readonly author: string | null;
  /** The message that the writer gave, or null. */
  readonly message: string | null;
  /** The value that was written. It is null if the key was deleted or the value was purged. */
  readonly value: Uint8Array | null;
  /** The version that the change gave the key. */
  readonly version: string;
  /** Consul's flags of the value, in decimal. They are absent if they are 0. */
  readonly flags?: string;
  /** The value's deadline, in milliseconds since the Unix epoch. Absent if it has none. */
  readonly expiresAtMs?: number;
  /** True if the change deleted the register. */
  readonly deleted: boolean;
  /** Set on a deletion if the value reached its deadline. */
  readonly expired?: true;
  /** True if a purge has removed the value. */
  readonly purged: boolean;
  /** True if the value was written before the oldest change that is kept. Its region, author and message are unknown. */
  readonly baseline: boolean;
}

export interface HistoryAnswer {
  readonly kind: 'history';
  readonly entries: readonly HistoryEntry[];
  /** Pass as `before` for the next page; null on the last page. */
  readonly next: string | null;
  /** The conflict ledger has writes of the key that lost a merge. Set only on the first page of a single key. */
  readonly conflicts: boolean;
  readonly timeout: boolean;
  readonly behind?: true;
}

/** A register as of a revision. The revisions and the count are 0 if it did not exist. */
export interface RangeEntry extends KeyState {
  /** Null if the key did not exist, the value was purged, or the read omits values. */
  readonly value: Uint8Array | null;
  /** Null if the key did not exist, and with `select`. */
  readonly version: string | null;
  readonly purged: boolean;
  /** Present with `changedOnly`. Both fields are null if the key holds no register now. */
  readonly current?: {
    readonly value: Uint8Array | null;
    readonly version: string | null;
    readonly expiresAtMs?: number;
  };
  /** The deadline that the value had at that revision. Absent if it had none, and with `select`. */
  readonly expiresAtMs?: number;
  /** With `changedOnly`: that deadline has passed. */
  readonly expired?: true;
  /** With `changedOnly`: the past or the current value is attached to a lease. */
  readonly leased?: true;
  /** With `changedOnly` and `timeMs`: this region lacked the key then, but another region may have had it. */
  readonly arrivedLate?: true;
  /** With `changedOnly`: the key now holds another type than a register. */
  readonly otherType?: true;
}

/** Describes the response to a range with `select`. */
export interface RangeSummary {
  /** The number of keys in the interval, regardless of the filters and the limit. */
  readonly count: number;
  /** True if the limit excluded some entries. */
  readonly more: boolean;
  /** The latest revision when the read began. The read used this revision unless the request specified another. */
  readonly revision: number;
  /** The node's Raft term. */
  readonly term: number;
  readonly hasLeader: boolean;
  /** Only if the read was not linearizable: how long ago the node last heard from its leader. Absent if unknown. */
  readonly stalenessMs?: number;
  /**
   * Consul's index: at least the revision of the last change in the interval, deletions included, and at most `revision`. It is the
   * `modRevision` of a single key that exists, and `revision` if no key matches.
   */
  readonly lastChange?: number;
}

export interface RangeAnswer {
  readonly kind: 'range';
  readonly entries: readonly RangeEntry[];
  /** Pass as `after` for the next page; null on the last page. */
  readonly next: string | null;
  readonly timeout: boolean;
  readonly behind?: true;
  /** Present with `select`, unless the read timed out. */
  readonly summary?: RangeSummary;
}

/** The state of one partition's history. */
export interface PartitionHistoryStatus {
  /** The number of the partition. */
  readonly partition: number;
  /** True if the partition records its changes. */
  readonly enabled: boolean;
  /** The latest revision, or 0 if history was never enabled. */
  readonly revision: number;
  /** The oldest revision at which all keys can be read, or all keys under the requested prefix. Some keys may reach further back. */
  readonly oldestRevision: number;
  /** The time of that revision, in milliseconds since the Unix epoch. It is 0 if the history is complete. */
  readonly oldestMs: number;
  /** The size of the stored history. */
  readonly bytes: number;
}

export interface HistoryStatusAnswer {
  readonly kind: 'historyStatus';
  readonly partitions: readonly PartitionHistoryStatus[];
}

/** The form of {@link HistoryStatusAnswer} that users see. */
export interface HistoryStatus {
  /** True if every partition records its changes. */
  readonly enabled: boolean;
  /** The state of each partition. */
  readonly partitions: readonly PartitionHistoryStatus[];
}

export function historyStatusOf({ partitions }: HistoryStatusAnswer): HistoryStatus {
  return { enabled: partitions.every(({ enabled }) => enabled), partitions };
}
