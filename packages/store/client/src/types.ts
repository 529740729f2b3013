import type { Stamp } from '@skerry/crdt';
import type {
  ConflictEntry,
  JsonFields,
  Outcome,
  ReceiptState,
  ValueType,
  VotersAnswer,
  Scope,
} from '@skerry/protocol';

/**
 * `'majority'`, and numbers up to the number of voting regions, count those regions. `'all'` and larger numbers count non-voters
 * too. `'reachable'` waits for every region that is up, so it guarantees nothing during a partition.
 */
export type RegionCount = number | 'majority' | 'all' | 'reachable';

/** The options `O` of `get`, `set`, `delete` or `swap`, which can be global calls. */
export type WithGlobal<O extends CallOptions> = Omit<O, 'regions'> & {
  /**
   * See {@link CallOptions.regions}. `'global'` makes the call linearizable across all regions. Such a call always
   * leaves a region that is lost, and excludes `lease` and `consistent: false`.
   */
  readonly regions?: RegionCount | 'global' | undefined;
};

/** The form in which values are returned: `'text'` for strings, or `'bytes'` for `Uint8Array`s. */
export type Form = 'text' | 'bytes';
/** The type of a value in the given {@link Form}. */
export type ValueOf<F extends Form> = F extends 'bytes' ? Uint8Array : string;

/** The response to a call on one key. */
export interface Response<V = string> {
  /** True if the call succeeded. It is false after a timeout, and for a refused write such as a mismatched swap. */
  readonly valid: boolean;
  /** True if the deadline passed before the call completed. For a write, check `outcome`. */
  readonly timeout: boolean;
  /** The value, or null if the key does not exist or the call timed out. */
  readonly value: V | null;
  /**
   * An opaque version. Later versions of the same key sort higher as strings. It is null if the key does not exist or
   * the version is unknown.
   */
  readonly version: string | null;
  /** The version as a hybrid logical clock timestamp, for display. */
  readonly stamp: Stamp | null;
  /** When the value expires, in milliseconds since the Unix epoch. It is absent if the value has no deadline. */
  readonly expiresAtMs?: number;
  /** The outcome of a write. Reads have none. */
  readonly outcome?: Outcome;
  /** Identifies a quorum-less write that a node has accepted. Pass it to `db.receipt()` to track the write. */
  readonly receipt?: string;
  /**
   * Identifies an `undecided` consistent write. Pass it to `db.resolve()` to learn the outcome. A quorum-less write has
   * no ticket, so repeat the call instead.
   */
  readonly ticket?: string;
  /**
   * Set if the value may be older than what this session has already seen, because the node did not catch up in time.
   * This applies to reads, and to the values that a refused swap or an addition returns. It is also set, for
   * writes too, while a region that started empty is not synchronized.
   */
  readonly behind?: true;
  /** For a local read, how long ago the node last heard from the leader, in milliseconds. It is absent if unknown. */
  readonly stalenessMs?: number;
  /**
   * For a write with `regions`, the regions that are known to have it. If the deadline passes first, `outcome` is
   * `applied`, `timeout` is true, and the write continues to replicate.
   */
  readonly replicatedTo?: readonly string[];
  /**
   * The region that responded, or null if none responded in time. The client always sets this field. It is optional so
   * that test doubles can omit it.
   */
  readonly region?: string | null | undefined;
}

/** The response to a write that does not return the resulting value, such as a write to a set. */
export type WriteResponse = Response<never>;

/** Options that most calls accept. */
export interface CallOptions {
  /**
   * If true, the call waits for a definite outcome, however long that takes. If false, it returns `timeout: true` after
   * about `timeoutMs`. Without this option, the call rejects with `TIMEOUT` after that time.
   */
  readonly blocking?: boolean | undefined;
  /**
   * How long the call may take, in milliseconds. The default is the `timeoutMs` of `connect()`, or else 30,000. With
   * `blocking: false`, it is 1,000. `blocking: true` excludes this option.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Aborts the call, which then rejects with `ABORTED`. If a consistent write may already have been applied, the error
   * carries a ticket.
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * If true, a consistent call fails over to another region while the home region is unreachable. If false, it waits
   * for the home region or times out. The default is the value given to `connect()`. Local reads and quorum-less writes
   * always fail over, and a regional condition never does. A global call also leaves a region that lacks a majority.
   */
  readonly failover?: boolean | undefined;
  /**
   * How many voting regions a consistent read or write waits for. A write with `'majority'` survives the loss of its
   * region, and every later read with `'majority'` sees it. The default is the value given to `connect()`, or else 1.
   */
  readonly regions?: RegionCount | undefined;
}

/** The result of `db.replicated()`. */
export interface ReplicatedResponse {
  /** True if enough regions have everything. */
  readonly valid: boolean;
  /** True if the deadline passed first. */
  readonly timeout: boolean;
  /** The regions that are known to have everything. */
  readonly replicatedTo: readonly string[];
  /** The region that responded, or null if none responded in time. */
  readonly region: string | null;
}

/** The voting regions, as one region knows them. */
export interface Voters extends Omit<VotersAnswer, 'kind'> {
  /** The region that responded. */
  readonly region: string;
}

/** Options for `receipt.wait()`. */
export type ReceiptWaitOptions = Pick<CallOptions, 'signal' | 'regions' | 'blocking' | 'timeoutMs'>;

/** Options for calls that can run with or without a quorum. */
export interface ConsistencyOptions extends CallOptions {
  /**
   * If true (the default), the call is linearizable within the region and needs a quorum. If false, it uses the local
   * view of one node and needs no quorum.
   */
  readonly consistent?: boolean | undefined;
}

/** Options that control read-your-writes across nodes and regions. */
export interface CatchUpOptions {
  /**
   * How long a read waits for the node to catch up with what this session has seen elsewhere, in milliseconds. After
   * that, or at the call's deadline, the read returns with `behind: true`. This limit also applies to blocking reads,
   * because the writes of a lost region may not arrive for hours.
   *
   * The default is `timing.catchUpMs` (1000). Once a wait has timed out, the default is 0 until the node catches up.
   */
  readonly catchUpMs?: number | undefined;
}

/** Options for reads with `consistent: false`. */
export interface StalenessOptions {
  /**
   * Rejects with `TOO_STALE` unless the node has heard from the leader within this many milliseconds. Consistent reads
   * always meet the limit. By default, there is none.
   */
  readonly maxStalenessMs?: number | undefined;
}

/** Options for reading a value of any type. */
export interface ReadOptions extends ConsistencyOptions, CatchUpOptions, StalenessOptions {
  /** The number of replicas to read, merge and repair when `consistent` is false. The default is 1; too many means all. */
  readonly r?: number | undefined;
}

/** Options for `db.get()`. */
export interface GetOptions<F extends Form = Form> extends ReadOptions {
  /** The form of the value. With `'text'` (the default), the call rejects with `VALUE_NOT_TEXT` unless it is UTF-8. */
  readonly as?: F | undefined;
  /**
   * Reads the value that the key had at this revision of the home region, without failing over. The call rejects with
   * `HISTORY_TRIMMED` if that value is no longer kept.
   */
  readonly revision?: number | undefined;
  /** Like `revision`, for the value that the home region had at this time: a `Date`, or milliseconds since the Unix epoch. */
  readonly time?: Date | number | undefined;
}

/** A region. Revisions can be compared only within one life of one region. */
export interface RegionIdentity {
  /** The name of the cluster. */
  readonly cluster: string;
  /** The name of the region. */
  readonly region: string;
  /** Changes when the region is rebuilt, restored or created again. It is null if the node does not report it. */
  readonly life: number | null;
  /** The number of partitions before any split. */
  readonly initialPartitions: number;
}

/** Options for writes that appear in the history. */
export interface MessageOptions {
  /** Explains the change, in at most 1,024 bytes. It is dropped if the region records no history. */
  readonly message?: string | undefined;
}

/** Options for writes that a node validates. */
export interface SchemaOptions {
  /** Writes the value although it may violate a schema. This needs the right to operate, and is audited. */
  readonly skipSchema?: boolean | undefined;
}

/** Options for writes that a protection or a freeze can refuse. */
export interface BypassOptions {
  /**
   * The reason to write despite protections and freezes, in at most 256 bytes. This needs the right to bypass on the keys. The reason
   * goes to the audit log, and to the start of the history's message.
   */
  readonly bypass?: string | undefined;
}

/** Says where a conditional write is decided. */
export interface ScopeOptions {
  /**
   * By default, a condition has one winner in the whole cluster, so with several regions it needs a majority of them. A condition that
   * only a region can decide, such as one on several keys, then rejects with `SCOPE_REQUIRED`. With `'region'`, the home region decides by
   * itself, also while it is cut off, and each other region can have a winner too. The default is the value given to `connect()`.
   */
  readonly scope?: Scope | undefined;
}

/** Options for `db.txn()`. */
export interface TxnOptions extends CallOptions, ScopeOptions, MessageOptions, SchemaOptions, BypassOptions {}

/**
 * Gives a value a deadline, from which it is absent in every region. Use one of the two options; null means never. Without
 * either, `set` removes the key's deadline, while `swap` and an update of another type keep it.
 */
export interface ExpiryOptions {
  /** The value expires this many milliseconds after a node receives the write. The maximum is 100 years. */
  readonly expiresInMs?: number | null | undefined;
  /** The value expires at this time, in milliseconds since the Unix epoch. If that has passed, it expires immediately. */
  readonly expiresAtMs?: number | null | undefined;
}

/** Options for writing a value of any type. */
export interface UpdateOptions extends ConsistencyOptions, BypassOptions, ExpiryOptions {
  /** The number of replicas that must store a quorum-less write durably before it returns. The default is 1; too many means all. */
  readonly w?: number | undefined;
}

/** Options for `db.set()`. */
export interface SetOptions extends UpdateOptions, MessageOptions, SchemaOptions {
  /**
   * The ID of a lease to attach the key to. The key is deleted when the lease expires or is revoked. Only consistent
   * writes can use a lease.
   */
  readonly lease?: string | undefined;
}

/** Options for `db.swap()`. */
export interface SwapOptions
  extends CallOptions, ScopeOptions, MessageOptions, SchemaOptions, BypassOptions, ExpiryOptions {
  /** @internal Makes a global swap a step of `lock()`. */
  readonly lockTtlMs?: number | undefined;
  /** The ID of a lease to attach the key to. The key is deleted when the lease expires or is revoked. */
  readonly lease?: string | undefined;
}

/** Options for `db.delete()`. */
export interface DeleteOptions extends Omit<UpdateOptions, keyof ExpiryOptions>, MessageOptions {}

/** Options for `db.expire()` and `db.expireAt()`. */
export type ExpireOptions = DeleteOptions;

/** Options for `db.deletePrefix()`. */
export interface DeletePrefixOptions extends DeleteOptions {
  /** Must be true if the prefix is empty, which deletes every key. */
  readonly all?: boolean | undefined;
  /** Called after each batch with the number of keys deleted so far. */
  readonly onProgress?: ((deleted: number) => void) | undefined;
}

/** The result of `db.deletePrefix()`. */
export interface DeletePrefixResponse {
  /** The number of keys that were deleted. */
  readonly deleted: number;
  /** True if the deadline passed first. Repeat the call to delete the remaining keys. */
  readonly timeout: boolean;
  /** The region that responded last, or null if none responded in time. */
  readonly region: string | null;
}

/**
 * A value of any type, as it appears in listings, watches and conflicts. If text was requested and the value is not UTF-8,
 * reading its `value`, `values` or `elements` throws `VALUE_NOT_TEXT`, and `notText()` returns the bytes.
 */
export type View<V = string> = (
  | { readonly type: 'register'; readonly value: V }
  | { readonly type: 'map'; readonly map: JsonFields }
  | { readonly type: 'multiRegister'; readonly values: readonly V[]; readonly context: string }
  | { readonly type: 'counter'; readonly total: bigint }
  | {
      readonly type: 'boundedCounter';
      readonly total: bigint;
      /** The share of each region. */
      readonly regions: readonly { readonly region: string; readonly left: bigint }[];
    }
  /** The elements are sorted by their bytes. */
  | { readonly type: 'set'; readonly elements: readonly V[] }
  | { readonly type: 'flag'; readonly enabled: boolean }
  /** The chunks are Automerge changes. `read()` loads the document, which blocks the event loop while it runs. */
  | {
      readonly type: 'document';
      readonly chunks: readonly Uint8Array[];
      readonly operations: number;
      readonly read: () => Promise<unknown>;
    }
) & {
  /** The same as `type`. Prefer `type`, which narrows the view. */
  readonly valueType?: ValueType;
};

/** Options for `db.list()` and `db.entries()`. */
export interface ListOptions<F extends Form = Form> extends ConsistencyOptions, CatchUpOptions, StalenessOptions {
  /** The form of the values. The default is `'text'`. For values that are not UTF-8, see `notText()`. */
  readonly as?: F | undefined;
  /**
   * The maximum number of entries. For the one page of `list()`, the default is 256, and the node's limit caps it. By default,
   * `entries()` yields every key.
   */
  readonly limit?: number | undefined;
  /** Lists only the keys that sort after this key, such as the `next` of the previous page. Null starts at the first key. */
  readonly after?: string | null | undefined;
  /** If true, the entries contain no values. The default is false. */
  readonly keysOnly?: boolean | undefined;
  /**
   * If true, the listing includes the keys that have expired but are still stored, with `expired` set and without their values.
   * Use it to delete by listing, because an extension from another region can bring back a value that was not deleted.
   */
  readonly withExpired?: boolean | undefined;
}

/** A key and its value in a listing. */
export interface Entry<V = string> {
  /** The full key, including the prefix. */
  readonly key: string;
  /** The value of a register. It is absent with `keysOnly`, if the value has expired, or if `view` holds it. */
  readonly value?: V;
  /** The value, if it is not a register, or if text was requested and it is not UTF-8. */
  readonly view?: View<V>;
  /** An opaque version. Later versions of the same key sort higher as strings. */
  readonly version: string;
  /** Consul's flags of a register, in decimal. They are absent if they are 0, and with `keysOnly`. */
  readonly flags?: string;
  /** When the value expires, in milliseconds since the Unix epoch. It is absent if the value has no deadline. */
  readonly expiresAtMs?: number;
  /** Set with `withExpired` if the value has expired. */
  readonly expired?: true;
  /** Set by `db.entries()` if the entry may be older than what this session has already seen. */
  readonly behind?: true;
}

/** One page of a listing. */
export interface Page<V = string> {
  /** The entries, sorted by the UTF-8 bytes of their keys. */
  readonly entries: readonly Entry<V>[];
  /** Pass this as `after` to get the next page. It is null on the last page. */
  readonly next: string | null;
  /** True if the deadline passed before the page could be read. */
  readonly timeout: boolean;
  /** For a local listing, the highest {@link Response.stalenessMs} of the partitions. */
  readonly stalenessMs?: number;
  /** Set if the page may be older than what this session has already seen. */
  readonly behind?: true;
  /** The region that responded, or null if none responded in time. */
  readonly region?: string | null | undefined;
}

/** Options for `db.watch()`. */
export interface WatchOptions<F extends Form = Form> {
  /** The form of the values. The default is `'text'`. For values that are not UTF-8, see `notText()`. */
  readonly as?: F | undefined;
  /** If true, watches every key that starts with the given key. The default is false. */
  readonly prefix?: boolean | undefined;
  /** Resumes after this cursor. Without one, or with `''`, the watch first delivers the current state. */
  readonly cursor?: string | null | undefined;
  /**
   * If true, the watch starts with this call and omits the current state. It delivers every write that this client makes after the
   * call, so those writes wait until the watch has started. If that takes more than a second, the watch delivers the current
   * state after all. Writes of other clients are certain to arrive once the first batch has.
   */
  readonly fromNow?: boolean | undefined;
  /**
   * If false, the watch follows what a local read of its node returns, also without a quorum. A write that is not committed arrives
   * marked `pending`, and is followed by the committed value or a delete. With a `cursor`, such a watch starts with the current state.
   * The default is true.
   */
  readonly consistent?: boolean | undefined;
  /**
   * The approximate number of bytes to buffer for a slow reader. The default is 64 MiB. When the buffer is full, the
   * watch pauses and later resumes from its cursor.
   *
   * The current state has no cursor to resume from. If it overflows the buffer, the watch delivers what it has buffered
   * and fails with `SLOW_CONSUMER`. Read faster, raise this limit, or read the state with `db.entries()`.
   */
  readonly bufferBytesMax?: number | undefined;
  /** Stops the watch when aborted. */
  readonly signal?: AbortSignal | undefined;
  /**
   * If false, the watch stays in the home region and delivers nothing while that region is unreachable. The default is
   * the value given to `connect()`.
   */
  readonly failover?: boolean | undefined;
}

/** A change to one key, delivered by a watch. */
export interface WatchedChange<V = string> {
  /** The key that changed. */
  readonly key: string;
  /** The new value of a register. It is null only if the key was deleted, and absent if `view` holds the value. */
  readonly value?: V | null;
  /** The new value, if it is not a register, or if text was requested and it is not UTF-8. */
  readonly view?: View<V>;
  /** The version of the change. It is empty for the delete that takes back a pending write, if the node has no record of the key. */
  readonly version: string;
  /** Set with `consistent: false` if the change is not committed, so that it may still be taken back. */
  readonly pending?: true;
  /** When the value expires, in milliseconds since the Unix epoch. It is absent if the value has no deadline. */
  readonly expiresAtMs?: number;
  /** Set on a deletion if the value has reached its deadline. */
  readonly expired?: true;
}

/** A batch of events from a watch. */
export interface WatchBatch<V = string> {
  /** The changes. The list is empty if the batch only advances the cursor. */
  readonly events: readonly WatchedChange<V>[];
  /** Pass this as `cursor` to resume after this batch, on any node of the region. */
  readonly cursor: string;
  /**
   * Set if the events are part of the current state rather than changes. `'last'` marks the final part. A key that
   * appears in none of the parts does not exist.
   */
  readonly reset?: 'more' | 'last';
  /** Set on the first batch of the current state. Discard any state that you have collected so far. */
  readonly resetBegins?: true;
  /** The region that the events come from. */
  readonly region: string;
  /**
   * Set if the current state may be older than what this session has already seen, because the node did not catch up in
   * time. The watch delivers the state again, without this flag, once the node has caught up. Also set, possibly on an
   * empty batch, while the node is partitioned from its region. A batch without the flag follows when that ends.
   */
  readonly behind?: true;
}

/** The status of a quorum-less write. */
export interface ReceiptStatus {
  /** The state of the write. It is `accepted` until a quorum has decided. */
  readonly state: ReceiptState;
  /** Why the write was rejected, or null. */
  readonly reason: string | null;
  /** The version of the key that resulted from the write or won over it, or null if there is none. */
  readonly version: string | null;
  /** With `regions`, the regions that are known to have the write. */
  readonly replicatedTo?: readonly string[];
  /** Set if the deadline of a non-blocking `wait()` passed first. */
  readonly timeout?: true;
  /** The region that accepted the write. Other regions do not know the receipt. */
  readonly region?: string | null | undefined;
}

/** A record in the conflict ledger, which holds the writes that merges discarded. */
export interface Conflict<V = string> extends Omit<ConflictEntry, 'loser' | 'winner'> {
  /** The discarded value, or null if a delete was discarded. */
  readonly loser: View<V> | null;
  /** The timestamp of the discarded write. */
  readonly loserStamp: Stamp | null;
  /** The value that won, or null if a delete won or no value was recorded. */
  readonly winner: View<V> | null;
  /** The timestamp of the winning write. */
  readonly winnerStamp: Stamp | null;
}

/** Options for `db.conflicts()`. */
export interface ConflictsOptions<F extends Form = Form> extends CallOptions {
  /** The form of the values. The default is `'text'`. For values that are not UTF-8, see `notText()`. */
  readonly as?: F | undefined;
  /** The maximum number of records per page. The default is 256. */
  readonly limit?: number | undefined;
  /**
   * The `next` of the previous page. You can also pass a comma-separated list of `PARTITION:NUMBER`, which selects the
   * records below those numbers in those partitions only.
   */
  readonly before?: string | null | undefined;
}

/** One page of the conflict ledger. */
export interface ConflictPage<V = string> {
  /** The records, newest first. Within a partition, they are in descending order of their numbers. */
  readonly entries: readonly Conflict<V>[];
  /** Pass this as `before` to get the next page. It is null on the last page. */
  readonly next: string | null;
  /** The region whose ledger was read. */
  readonly region: string;
  /** Set if the node had not applied everything that this session has seen, so records may be missing. */
  readonly behind?: true;
}

/** Options for watching a typed value, as in `db.counter(key).watch()`. */
export interface FollowOptions {
  /** Resumes after this cursor from an earlier watch. By default, the watch starts with the current value. */
  readonly cursor?: string | null | undefined;
  /** If false, the watch also follows pending writes. See {@link WatchOptions.consistent}. */
  readonly consistent?: boolean | undefined;
  /** Stops the watch when aborted. */
  readonly signal?: AbortSignal | undefined;
  /** If false, the watch stays in the home region. See {@link WatchOptions.failover}. */
  readonly failover?: boolean | undefined;
}

/** A value delivered by the watch of a typed value, such as `db.counter(key).watch()`. */
export interface Followed<V> {
  /** The value, or null if the key does not exist. */
  readonly value: V | null;
  /** The version of the value or of its deletion, or null if there is none. */
  readonly version: string | null;
  /** When the value expires, in milliseconds since the Unix epoch. It is absent if the value has no deadline. */
  readonly expiresAtMs?: number;
  /** Set on a deletion if the value has reached its deadline. */
  readonly expired?: true;
  /** Set with `consistent: false` if the value is not committed. */
  readonly pending?: true;
  /** Pass this as `cursor` to resume after this value. It is `''` while the current state is still arriving. */
  readonly cursor: string;
  /** The region that the value comes from. */
  readonly region: string;
  /** Set if the value may be older than what this session has already seen. See {@link WatchBatch.behind}. */
  readonly behind?: true;
}
