import type {
  Client,
  Conflict,
  ConflictPage,
  Entry,
  RegionCount,
  TextEdits,
  Voters,
  WatchedChange,
} from '@skerry/client';
import type { Member, Outcome, ReceiptState, ValueType, valueTypes } from '@skerry/protocol';
import type { Hold, Scope, Waiting } from '@skerry/recipes';
import type { Shown } from '../output/shown.ts';

/** The client's methods that commands call as they are. */
export type ClientCalls = Pick<
  Client,
  | 'validate'
  | 'status'
  | 'changeMembers'
  | 'transferLeadership'
  | 'splitPartitions'
  | 'regions'
  | 'addRegion'
  | 'evictRegion'
  | 'removeRegion'
  | 'forceVoters'
  | 'setVoting'
  | 'lockRegions'
  | 'setLockRegion'
  | 'changeRules'
  | 'setChangeRule'
  | 'deleteChangeRule'
  | 'replicated'
  | 'close'
>;

/**
 * A cluster as the commands use it. Unlike the client, it has bytes for all values, one pair of methods for all CRDT
 * types, and a deadline on every call. `client/client-database.ts` implements it; tests use `testing/memory-database.ts`.
 */
export interface Database extends ClientCalls {
  /** The connection itself, for libraries that take a client. Test doubles have none. */
  readonly client?: Client;
  get(key: string, options: ReadOptions): Promise<KeyResult>;
  set(key: string, value: Uint8Array, options: WriteOptions): Promise<KeyResult>;
  /** Always a consistent write. Returns false if it timed out. */
  setWithFlags(
    key: string,
    register: { readonly value: Uint8Array; readonly flags: string },
    options: CallOptions,
  ): Promise<boolean>;
  /** A consistent delete also reports whether the key existed. */
  delete(key: string, options: WriteOptions): Promise<DeleteResult>;
  /** Creates keys of one partition atomically. If any of them exists, it creates none, and `valid` is false. */
  createTogether(
    values: readonly { readonly key: string; readonly value: Uint8Array; readonly flags?: string | undefined }[],
    options: CallOptions,
  ): Promise<{ readonly valid: boolean; readonly timeout: boolean; readonly region?: string | null | undefined }>;
  /** An empty prefix deletes every key. */
  deletePrefix(
    prefix: string,
    options: WriteOptions & { readonly onProgress: (deleted: number) => void },
  ): Promise<{ readonly deleted: number; readonly timeout: boolean; readonly region: string | null }>;
  /** A null value means that the key does not exist, before or after the swap. */
  swap(
    key: string,
    change: { readonly newValue: Uint8Array | null; readonly oldValue: Uint8Array | null },
    options: CallOptions & Pick<WriteOptions, 'message' | 'skipSchema' | 'bypass'>,
  ): Promise<KeyResult>;
  /** Reads a value that is not a register. Rejects with WRONG_TYPE if the key has another type. */
  read(key: string, type: TypedValueType, options: ReadOptions): Promise<ViewResult>;
  /** Changes a value that is not a register. Rejects with WRONG_TYPE if the key has another type. */
  update(key: string, change: Change, options: WriteOptions): Promise<ViewResult>;
  /** One page of the keys that start with `prefix` and sort after `after`. */
  list(prefix: string, options: ListOptions): Promise<ListPage>;
  /** Ends when `signal` is aborted. */
  watch(target: WatchTarget, signal: AbortSignal): AsyncIterable<WatchBatch>;
  receipt(receipt: string, options: CallOptions & { readonly waitUntilKnown: boolean }): Promise<ReceiptResult>;
  resolve(ticket: string, options: CallOptions): Promise<KeyResult>;
  /** One page of the region's conflict ledger, newest first. `before` is the `next` of the previous page. */
  conflicts(
    prefix: string,
    options: CallOptions & { readonly limit: number; readonly before?: string },
  ): Promise<ConflictPage<Uint8Array>>;
  readonly history: HistoryCalls;
  /** The region of the connected node, or null while disconnected. */
  region(): string | null;
  home(): string;
  /** The cluster's name, or null while disconnected. */
  cluster(): string | null;
  /** The URL of the connected node, or null while disconnected. */
  endpoint(): string | null;
  /** The nodes of the connected region, with their advertised addresses. */
  members(): Promise<readonly Member[]>;
  votingRegions(options: CallOptions): Promise<Voters>;
  /** The `lock` recipe. Returns null if `wait` is false and the lock is held. Rejects when `signal` is aborted. */
  lock(name: string, options: LockOptions): Promise<Hold | null>;
  /** The `getLastLog` recipe: the complete lines at the end of `rawLogs` that were not yet returned for this server. */
  getLastLog(server: string, rawLogs: string, signal: AbortSignal): Promise<string>;
}

/** A client method with bytes for values. */
type InBytes<Call extends (key: string, options: never) => unknown> = (
  key: string,
  options: Omit<NonNullable<Parameters<Call>[1]>, 'as'>,
) => ReturnType<Call>;

declare const client: Client;

/** None of these calls fails over, because revisions belong to one region. */
export interface HistoryCalls {
  readonly list: InBytes<typeof client.history<'bytes'>>;
  readonly diff: InBytes<typeof client.diff<'bytes'>>;
  readonly rollback: InBytes<typeof client.rollback<'bytes'>>;
  readonly purge: Client['purge'];
  readonly status: Client['historyStatus'];
  readonly setEnabled: Client['setHistory'];
}

export interface CallOptions {
  readonly blocking: boolean;
  readonly timeoutMs?: number;
  readonly regions?: RegionCount;
  readonly signal: AbortSignal;
}

export interface ReadOptions extends CallOptions {
  readonly consistent: boolean;
  /** The number of local views to merge. */
  readonly r?: number;
  readonly revision?: number;
  readonly time?: Date;
}

export interface WriteOptions extends CallOptions {
  readonly consistent: boolean;
  /** The number of replicas that must store the write before the response. */
  readonly w?: number;
  /** The message that the history records. */
  readonly message?: string;
  /** Writes the value although it may violate a schema. */
  readonly skipSchema?: boolean;
  /** The reason for writing despite protections and freezes. */
  readonly bypass?: string;
}

export interface ListOptions extends CallOptions {
  readonly consistent: boolean;
  readonly after: string;
  readonly limit: number;
  readonly keysOnly: boolean;
}

export type ConflictRecord = Conflict<Uint8Array>;
export type TypedValueType = Exclude<ValueType, 'register'>;

/** The TypeScript type of each kind of argument of a change. */
interface Arguments {
  readonly bytes: Uint8Array;
  readonly integer: bigint;
  readonly amount: bigint;
  readonly contextOrNull: string | null;
}
type ChangesOf<Type extends Exclude<TypedValueType, 'document'>> = (typeof valueTypes)[Type]['changes'];

/** A change to a value that is not a register. */
export type Change =
  | {
      [Type in Exclude<TypedValueType, 'document'>]: {
        [Action in keyof ChangesOf<Type>]: { readonly type: Type } & (Action extends ''
          ? unknown
          : { readonly action: Action }) & {
            readonly [Name in keyof ChangesOf<Type>[Action]]: Arguments[ChangesOf<Type>[Action][Name] &
              keyof Arguments];
          };
      }[keyof ChangesOf<Type>];
    }[Exclude<TypedValueType, 'document'>]
  | { readonly type: 'document'; readonly edit: DocumentEdit; readonly initial?: Readonly<Record<string, unknown>> }
  /** Automerge changes that were made elsewhere. */
  | { readonly type: 'document'; readonly changes: Uint8Array };

/** Changes the draft in place. */
export type DocumentEdit = (draft: Record<string, unknown>, text: TextEdits) => void;

/** The response to a call on one key; see docs/client.md. */
export interface Answered {
  /** The version's parts, for display. */
  readonly stamp?: object | null;
  /** The response may be older than one that this client has already seen, for example in another region. */
  readonly behind?: true;
  readonly valid: boolean;
  readonly timeout: boolean;
  readonly version: string | null;
  readonly outcome?: Outcome;
  readonly receipt?: string;
  readonly ticket?: string;
  readonly replicatedTo?: readonly string[];
  /** The region that responded, or null if none did in time. */
  readonly region?: string | null | undefined;
}

/** The response for a register. */
export interface KeyResult extends Answered {
  readonly value: Uint8Array | null;
}

/** The response for any other type. */
export interface ViewResult extends Answered {
  /** Null if the key does not exist, or if the response omits the value. */
  readonly view: Shown | null;
}

export interface DeleteResult extends KeyResult {
  readonly existed?: boolean;
}

export interface LockOptions {
  readonly scope: Scope;
  readonly holder: string;
  readonly onWait: (waiting: Waiting) => void;
  readonly wait: boolean;
  readonly ttlMs: number;
  readonly signal: AbortSignal;
}

export interface ListPage {
  readonly entries: readonly Entry<Uint8Array>[];
  /** Null on the last page. */
  readonly next: string | null;
  readonly timeout: boolean;
  /** As in {@link Answered}. */
  readonly behind?: true;
  readonly region?: string | null | undefined;
}

export interface WatchTarget {
  readonly key: string;
  readonly prefix: boolean;
  readonly cursor: string | null;
}

export interface WatchBatch {
  readonly events: readonly WatchedChange<Uint8Array>[];
  readonly cursor: string;
  /** The events are the current state, not changes. */
  readonly reset: boolean;
  /** As in {@link Answered}. */
  readonly behind?: true;
  readonly region: string;
}

export interface ReceiptResult {
  readonly region?: string | null | undefined;
  readonly state: ReceiptState;
  readonly reason?: string;
  readonly replicatedTo?: readonly string[];
  readonly version: string | null;
  readonly timeout: boolean;
}
