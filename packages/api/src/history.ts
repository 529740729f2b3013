import type { RegionId } from '@skerry/base';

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
}

/** Reads a register, or all registers under a prefix, as of either `revision` or `timeMs`. */
export interface RangeOperation {
  readonly kind: 'range';
  readonly key: string;
  readonly prefix: boolean;
  /** Lists the keys above this one; '' from the start. */
  readonly after: string;
  readonly limit: number;
  readonly consistent: boolean;
  /** Lists only the keys whose value differs from the current one, including keys that did not exist then. */
  readonly changedOnly: boolean;
  /** Each partition counts its own revisions, so a prefix takes a revision only in a region with one partition. */
  readonly revision?: number;
  readonly timeMs?: number;
  /** Rejects a `timeMs` before the history began. Otherwise a new region reads as empty at that time. */
  readonly recordedOnly?: true;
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
  /** True if the change deleted the register. */
  readonly deleted: boolean;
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
export interface RangeEntry {
  readonly key: string;
  /** Null if the key did not exist or the value was purged. */
  readonly value: Uint8Array | null;
  readonly version: string | null;
  readonly purged: boolean;
  readonly createRevision: number;
  readonly modRevision: number;
  /** The number of writes since the key was created, which etcd calls its version. */
  readonly changeCount: number;
  /** Present with `changedOnly`. Both fields are null if the key holds no register now. */
  readonly current?: { readonly value: Uint8Array | null; readonly version: string | null };
  /** With `changedOnly`: the past or the current value is attached to a lease. */
  readonly leased?: true;
  /** With `changedOnly` and `timeMs`: this region lacked the key then, but another region may have had it. */
  readonly arrivedLate?: true;
  /** With `changedOnly`: the key now holds another type than a register. */
  readonly otherType?: true;
}

export interface RangeAnswer {
  readonly kind: 'range';
  readonly entries: readonly RangeEntry[];
  /** Pass as `after` for the next page; null on the last page. */
  readonly next: string | null;
  readonly timeout: boolean;
  readonly behind?: true;
}

/** The state of one partition's history. */
export interface PartitionHistoryStatus {
  /** The number of the partition. */
  readonly partition: number;
  /** True if the partition records its changes. */
  readonly enabled: boolean;
  /** The latest revision, or 0 if history was never enabled. */
  readonly revision: number;
  /** The oldest revision that can be read. */
  readonly oldestRevision: number;
  /** The oldest time that can be read, in milliseconds since the Unix epoch. It is 0 if the history is complete. */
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
