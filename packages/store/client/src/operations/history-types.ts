import type { DeadlineChange, HistoryEntry, Outcome, SkippedKey } from '@skerry/protocol';
import type {
  BypassOptions,
  CallOptions,
  ConsistencyOptions,
  Form,
  MessageOptions,
  SchemaOptions,
  View,
  WriteResponse,
} from '../types.ts';

/** Options for `db.history()`. */
export interface HistoryOptions<F extends Form = Form> extends ConsistencyOptions {
  /** The form of the values. The default is `'text'`. For values that are not UTF-8, see `notText()`. */
  readonly as?: F | undefined;
  /** If true, lists the changes of every key that starts with the given key. The default is false. */
  readonly prefix?: boolean | undefined;
  /** Omits the changes before this time: a `Date`, or milliseconds since the Unix epoch. */
  readonly since?: Date | number | undefined;
  /** The maximum number of changes per page. The default is 256, and the node's limit caps it. */
  readonly limit?: number | undefined;
  /** The `next` of the previous page. */
  readonly before?: string | null | undefined;
  /**
   * With `prefix`: a revision for each partition, by its number, as `db.historyStatus()` returns them. The node then searches only the
   * later revisions.
   */
  readonly afterRevisions?: readonly number[] | undefined;
}

/** One change of a register. */
export interface Change<V = string> extends Omit<HistoryEntry, 'value'> {
  /** The value that was written. It is null only if the key was deleted, and absent if it was purged or `view` holds it. */
  readonly value?: V | null;
  /** The value, if text was requested and it is not UTF-8. */
  readonly view?: View<V>;
  /** When the responding region committed the change. */
  readonly time: Date;
}

/** One page of a history. */
export interface HistoryPage<V = string> {
  /** The changes, newest first. */
  readonly entries: readonly Change<V>[];
  /** Pass this as `before` to get the next page. It is null on the last page. */
  readonly next: string | null;
  /** True on the first page of a single key if `db.conflicts()` has writes of it that lost a merge. */
  readonly conflicts: boolean;
  /** The region whose history was read. */
  readonly region: string;
  /** Set if the node had not applied everything that this session has seen, so changes may be missing. */
  readonly behind?: true;
}

/** Options for `db.diff()`. Give either `revision` or `time`. */
export interface DiffOptions<F extends Form = Form> extends CallOptions {
  /** The form of the values. With `'text'` (the default), a value that is not UTF-8 is returned as bytes. */
  readonly as?: F | undefined;
  /** If true, the call covers every key that starts with the given key. The default is false. */
  readonly prefix?: boolean | undefined;
  /** A revision of the home region. With `prefix`, it requires a region with one partition. */
  readonly revision?: number | undefined;
  /** A point in time: a `Date`, or milliseconds since the Unix epoch. */
  readonly time?: Date | number | undefined;
}

/** Two values of one key. A value is null if the key does not exist, and a `Uint8Array` if it is not UTF-8. */
export interface Difference<V = string> extends DeadlineChange {
  /** The key whose values differ. */
  readonly key: string;
  /** The past value in a diff, and the current value in a rollback. */
  readonly from: V | Uint8Array | null;
  /** The current value in a diff, and the restored value in a rollback. */
  readonly to: V | Uint8Array | null;
  /** The key's version when it was read, or null if it did not exist. */
  readonly version: string | null;
  /** Set in a diff if `from` is null because the past value was purged. */
  readonly purged?: true;
  /** Set in a diff if `to` is null because the key now holds another type than a register. */
  readonly otherType?: true;
}

/** The result of `db.diff()`. */
export interface DiffResponse<V = string> {
  /** The keys whose values differ, sorted by their UTF-8 bytes. */
  readonly changes: readonly Difference<V>[];
  /** The region whose history was read. */
  readonly region: string | null;
}

/** Options for `db.rollback()`. Without `revision` and `time`, a single key returns to its last different value. */
export interface RollbackOptions<F extends Form = Form>
  extends DiffOptions<F>, MessageOptions, SchemaOptions, BypassOptions {
  /** Must be true if the prefix is empty, which rolls back every key. A dry run does not need it. */
  readonly all?: boolean | undefined;
  /** If true, the call only reports what it would change. The default is false. */
  readonly dryRun?: boolean | undefined;
  /**
   * If true (the default), a rollback that exceeds one transaction rejects with `TXN_TOO_LARGE` before it changes anything.
   * If false, it runs as several transactions.
   */
  readonly atomic?: boolean | undefined;
  /** Refuses the rollback of a single key unless the key has this version. Null means that it must not exist. */
  readonly ifVersion?: string | null | undefined;
}

/** The result of `db.rollback()`. */
export interface RollbackResponse<V = string> extends DiffResponse<V> {
  /** True if all changes were written, or if a dry run succeeded. */
  readonly valid: boolean;
  /** True if the deadline of a write passed. Check `outcome`. */
  readonly timeout: boolean;
  /** The outcome of the last write. It is `refused` if a key changed meanwhile, and `planned` after a dry run. */
  readonly outcome: Outcome | 'planned';
  /** True if the changes fit into one transaction. */
  readonly atomic: boolean;
  /** How many of `changes`, from the first, are known to be written. */
  readonly applied: number;
  /** The keys under the prefix that differ but were left unchanged, each with the reason. */
  readonly skipped: readonly SkippedKey[];
  /** The keys that were left unchanged because the deadline of their past value has passed. Absent if there are none. */
  readonly expired?: readonly string[];
  /** A key that caused the outcome `refused`, if it could be determined. */
  readonly refusedKey?: string;
  /** Identifies an `undecided` write. Pass it to `db.resolve()` to learn the outcome. */
  readonly ticket?: string;
}

/** The result of `db.purge()`. */
export interface PurgeResponse extends WriteResponse {
  /** Set if the home region's conflict ledger still has writes of the key: newer ones, or any until an upgrade from 0.8 is finalized. */
  readonly conflicts?: true;
}
