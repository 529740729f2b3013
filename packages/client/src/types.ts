import type { Stamp } from '@skerry/crdt';
import type { ConflictEntry, EarlierView, Outcome, ReceiptState, ValueView } from '@skerry/protocol';

/** How values are given back. */
export type Form = 'text' | 'bytes';
export type ValueOf<F extends Form> = F extends 'bytes' ? Uint8Array : string;

/** The answer to a call on one key; docs/client.md. */
export interface Response<V = string> {
  /** The call did what it promises. False after a timeout and, for a swap, a mismatch. */
  readonly valid: boolean;
  readonly timeout: boolean;
  /** null: no such key. */
  readonly value: V | null;
  /** Opaque and comparable per key: later versions sort higher. null: no such key, or not known. */
  readonly version: string | null;
  /** The version's parts, for display. */
  readonly stamp: Stamp | null;
  /** Of writes. */
  readonly outcome?: Outcome;
  /** Of a quorum-less write that a node has taken: pass it to `receipt`. */
  readonly receipt?: string;
  /** Of an undecided write with a quorum: pass it to `resolve`. A quorum-less one has none: repeat the call. */
  readonly ticket?: string;
  /**
   * What this shows may be older than what the session has seen, and nothing newer was to be had in time (I13): a value that was
   * read, that a refused swap met, or that an addition led to.
   */
  readonly behind?: true;
  /** Which region answered; null: none did in time. Only answers that a program makes itself, say for its tests, may lack it. */
  readonly region?: string | null | undefined;
}

/** Of a write whose answer does not show the value that it led to: a set's and a document's. */
export type WriteResponse = Response<never>;

export interface CallOptions {
  /** true (the default): return only with a definite outcome, however long that takes. */
  readonly blocking?: boolean;
  /** When not blocking: the answer comes after about this long. Milliseconds, default 1000. */
  readonly timeoutMs?: number;
  /** Rejects with ABORTED; a write with a quorum that may have been applied carries a ticket in the error. */
  readonly signal?: AbortSignal;
  /**
   * false: a consistent call stays in the home region: while that is gone it waits, or times out. true: it goes on in the next
   * one. Default: as given to `connect`. Local reads and quorum-less writes always go on.
   */
  readonly failover?: boolean;
}

export interface ConsistencyOptions extends CallOptions {
  /** true (the default): linearizable in the region. false: the local view of one node, without a quorum. */
  readonly consistent?: boolean;
}

export interface CatchUpOptions {
  /**
   * How long a node that does not have yet what this session saw elsewhere is waited for; then the answer says `behind`.
   * Milliseconds; never longer than the deadline. Default: `timing.catchUpMs`, and 0 after that was in vain, until the
   * node has caught up. It bounds blocking reads too: what a lost region never sent may come in hours.
   */
  readonly catchUpMs?: number;
}

export interface ReadOptions extends ConsistencyOptions, CatchUpOptions {
  /** Local views to merge in a read that is not consistent. Default 1. */
  readonly r?: number;
}

export interface GetOptions<F extends Form = Form> extends ReadOptions {
  /** Default text; VALUE_NOT_TEXT when the value is not UTF-8. */
  readonly as?: F;
}

/** Of a write of any type. */
export interface UpdateOptions extends ConsistencyOptions {
  /** Durable copies wanted before the answer to a quorum-less write. Default 1. */
  readonly w?: number;
}

export interface SetOptions extends UpdateOptions {
  /** The key goes when this lease ends. Consistent writes only. */
  readonly lease?: string;
}

export interface SwapOptions extends CallOptions {
  readonly lease?: string;
}

export type DeleteOptions = UpdateOptions;

export interface DeletePrefixOptions extends DeleteOptions {
  /** Must be true to delete every key, by an empty prefix. */
  readonly all?: boolean;
  /** Told after each step how many keys were deleted so far. */
  readonly onProgress?: (deleted: number) => void;
}

export interface DeletePrefixResponse {
  /** Keys that there were, of all types. */
  readonly deleted: number;
  /** The deadline came first: the same call deletes the rest. */
  readonly timeout: boolean;
  /** Which region answered last; null: none did in time. */
  readonly region: string | null;
}

/** A value as its type shows it; in listings, watches and conflicts. */
export type View<V = string> = (
  | { readonly type: 'register'; readonly value: V }
  | { readonly type: 'multiRegister'; readonly values: readonly V[]; readonly context: string }
  | { readonly type: 'counter'; readonly total: bigint }
  /** In order of their bytes. */
  | { readonly type: 'set'; readonly elements: readonly V[] }
  | { readonly type: 'flag'; readonly enabled: boolean }
  /** Chunks of Automerge; `read` loads the document, see docs/client.md for what that costs. */
  | {
      readonly type: 'document';
      readonly chunks: readonly Uint8Array[];
      readonly operations: number;
      readonly read: () => Promise<unknown>;
    }
) & {
  /**
   * Of a type that is not among these, so that programs which tell all of them apart go on compiling: a bounded counter shows as a
   * counter, and here stands what it is.
   */
  readonly actual?: Exclude<ValueView, EarlierView>;
};

export interface ListOptions<F extends Form = Form> extends ConsistencyOptions, CatchUpOptions {
  readonly as?: F;
  /** Entries of a page; default 256, at most what the node allows. */
  readonly limit?: number;
  /** Keys above this one. */
  readonly after?: string;
  readonly keysOnly?: boolean;
}

export interface Entry<V = string> {
  readonly key: string;
  /** null with `keysOnly`, and where `view` has the value. */
  readonly value: V | null;
  /** Of every type but the register, and of what is not text. */
  readonly view?: View<V>;
  readonly version: string;
  /** Of `entries`: as in {@link Page}. */
  readonly behind?: true;
}

export interface Page<V = string> {
  readonly entries: readonly Entry<V>[];
  /** Pass as `after` for the next page; null: that was all. */
  readonly next: string | null;
  readonly timeout: boolean;
  /** The page may be older than what this session has seen elsewhere. */
  readonly behind?: true;
  /** As in {@link Response}. */
  readonly region?: string | null | undefined;
}

export interface WatchOptions<F extends Form = Form> {
  readonly as?: F;
  /** Watch all keys that begin with the key. */
  readonly prefix?: boolean;
  /** Continue after this cursor; '' first gives the current state; absent: from now on. */
  readonly cursor?: string;
  /**
   * Bytes that may wait for the reader, about; default 64 MiB. Beyond it the watch pauses and later goes on from its
   * cursor. Within the current state there is no cursor to go on from: a reader that lets more than this of it wait gets
   * what waits and then SLOW_CONSUMER. Read faster, allow more, or read the state with `entries` instead.
   */
  readonly bufferBytesMax?: number;
  readonly signal?: AbortSignal;
  /** false: the watch stays in the home region, and is silent while that is gone. Default: as given to `connect`. */
  readonly failover?: boolean;
}

export interface WatchedChange<V = string> {
  readonly key: string;
  /** null: deleted, or `view` has the value. */
  readonly value: V | null;
  /** Of every type but the register. */
  readonly view?: View<V>;
  readonly version: string;
}

export interface WatchBatch<V = string> {
  readonly events: readonly WatchedChange<V>[];
  /** Resume after this batch, from any node of the region. */
  readonly cursor: string;
  /** These events are the current state, not changes; keys that are not among them up to `last` are gone. */
  readonly reset?: 'more' | 'last';
  /** The current state begins with this batch, also when it was begun before: forget what was collected of it. */
  readonly resetBegins?: true;
  /** Whose state and changes these are. */
  readonly region: string;
  /**
   * Of a state: it may be older than what this session has seen, and the node did not catch up in time (I13). When it has, the
   * state comes once more, without this.
   */
  readonly behind?: true;
}

export interface ReceiptStatus {
  readonly state: ReceiptState;
  readonly reason: string | null;
  readonly version: string | null;
  /** The region that the write was made in: no other one knows of it. */
  readonly region?: string | null | undefined;
}

/** One record of the conflict ledger. */
export interface Conflict<V = string> extends Omit<ConflictEntry, 'loser' | 'winner'> {
  /** null: a delete. */
  readonly loser: View<V> | null;
  readonly loserStamp: Stamp | null;
  /** null: a delete, or nothing. */
  readonly winner: View<V> | null;
  readonly winnerStamp: Stamp | null;
}

export interface ConflictsOptions<F extends Form = Form> extends CallOptions {
  readonly as?: F;
  /** Entries of a page at most; default 256. */
  readonly limit?: number;
  /** `next` of an earlier page; or `PARTITION:NUMBER`, several of them separated by commas: only these partitions, below these numbers. */
  readonly before?: string;
}

export interface ConflictPage<V = string> {
  /** The newest first; of one partition in falling order of their numbers. */
  readonly entries: readonly Conflict<V>[];
  /** Pass as `before` for the next page; null: that was all. */
  readonly next: string | null;
  /** Whose ledger it is. */
  readonly region?: string | null | undefined;
}

export interface FollowOptions {
  /** Begins after this cursor of an earlier one; absent: with the value as it is now. */
  readonly cursor?: string;
  readonly signal?: AbortSignal;
  /** As in {@link WatchOptions}. */
  readonly failover?: boolean;
}

/** One value of a key that is followed: `db.counter(key).watch()` and the like. */
export interface Followed<V> {
  /** null: no such key (any more). */
  readonly value: V | null;
  readonly version: string | null;
  /** Goes on behind this one. '' within a state that is being sent. */
  readonly cursor: string;
  /** Whose value this is. */
  readonly region: string;
  /** As in {@link WatchBatch}. */
  readonly behind?: true;
}
