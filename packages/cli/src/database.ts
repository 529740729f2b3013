import type { NodeId, RegionId } from '@skerry/base';
import type {
  Client,
  Conflict,
  ConflictPage,
  Entry,
  RegionCount,
  ReplicatedResponse,
  TextEdits,
  Voters,
  WatchedChange,
} from '@skerry/client';
import type {
  Member,
  MemberSpec,
  NodeStatus,
  Outcome,
  ReceiptState,
  RegionStatus,
  ValueType,
  valueTypes,
} from '@skerry/protocol';
import type { Hold, Scope, Waiting } from '@skerry/recipes';
import type { Shown } from './shown.ts';

/**
 * What the commands ask of a cluster, in bytes. `client-database.ts` gives it over a connection of `@skerry/client`;
 * tests give their own.
 */
export interface Database {
  /** The connection itself, for libraries that take a client. Test doubles have none. */
  readonly client?: Client;
  get(key: string, options: ReadOptions): Promise<KeyResult>;
  set(key: string, value: Uint8Array, options: WriteOptions): Promise<KeyResult>;
  /** A consistent one tells whether there was such a key. */
  /** Always a consistent write. False: it timed out. */
  setWithFlags(
    key: string,
    register: { readonly value: Uint8Array; readonly flags: string },
    options: CallOptions,
  ): Promise<boolean>;
  delete(key: string, options: WriteOptions): Promise<DeleteResult>;
  /** Keys of one partition, all or none: none if one of them is there, and then it is not valid. */
  createTogether(
    values: readonly { readonly key: string; readonly value: Uint8Array; readonly flags?: string | undefined }[],
    options: CallOptions,
  ): Promise<{ readonly valid: boolean; readonly timeout: boolean; readonly region?: string | null | undefined }>;
  /** All keys that begin with `prefix`; every one where it is empty. */
  deletePrefix(
    prefix: string,
    options: WriteOptions & { readonly onProgress: (deleted: number) => void },
  ): Promise<{ readonly deleted: number; readonly timeout: boolean; readonly region: string | null }>;
  /** `null`: no such key, before or after. */
  swap(
    key: string,
    change: { readonly newValue: Uint8Array | null; readonly oldValue: Uint8Array | null },
    options: CallOptions & Pick<WriteOptions, 'message' | 'skipSchema'>,
  ): Promise<KeyResult>;
  /** A value of any type but the register; rejects with WRONG_TYPE. */
  read(key: string, type: TypedValueType, options: ReadOptions): Promise<ViewResult>;
  /** A write of any type but the register; rejects with WRONG_TYPE. */
  update(key: string, change: Change, options: WriteOptions): Promise<ViewResult>;
  /** One page of the keys that start with `prefix` and lie above `after`. */
  list(prefix: string, options: ListOptions): Promise<ListPage>;
  /** Ends when `signal` is aborted. */
  watch(target: WatchTarget, signal: AbortSignal): AsyncIterable<WatchBatch>;
  receipt(receipt: string, options: CallOptions & { readonly waitUntilKnown: boolean }): Promise<ReceiptResult>;
  resolve(ticket: string, options: CallOptions): Promise<KeyResult>;
  /** One page of the region's ledger, the newest first; `before` is `next` of an earlier page (see the client). */
  conflicts(
    prefix: string,
    options: CallOptions & { readonly limit: number; readonly before?: string },
  ): Promise<ConflictPage<Uint8Array>>;
  readonly history: HistoryCalls;
  readonly validate: Client['validate'];
  /** What the node that answers says of itself. Not blocking: rejects with TIMEOUT. */
  status(options: Pick<CallOptions, 'signal' | 'timeoutMs'>): Promise<NodeStatus>;
  /** The region that answers; null: none at the moment. */
  region(): string | null;
  home(): string;
  /** The name of the cluster; null: nobody has told it. */
  cluster(): string | null;
  /** The address of the connected node; null: none at the moment. */
  endpoint(): string | null;
  /** The nodes of the region as the cluster tells its clients, with the addresses to ask each by. */
  members(): Promise<readonly Member[]>;
  changeMembers(
    change: { readonly add: readonly MemberSpec[]; readonly remove: readonly NodeId[] },
    options: CallOptions,
  ): Promise<void>;
  transferLeadership(
    target: { readonly partition: number | null; readonly to: NodeId | null },
    options: CallOptions,
  ): Promise<void>;
  /** All regions as the connected node sees them. Not blocking: rejects with TIMEOUT. */
  regions(options: Pick<CallOptions, 'signal' | 'timeoutMs'>): Promise<readonly RegionStatus[]>;
  /** `urls`: where nodes of the region listen for nodes. */
  addRegion(region: RegionId, urls: readonly string[], options: CallOptions): Promise<void>;
  evictRegion(region: RegionId, options: CallOptions): Promise<void>;
  votingRegions(options: CallOptions): Promise<Voters>;
  readonly lockRegions: Client['lockRegions'];
  readonly setLockRegion: Client['setLockRegion'];
  forceVoters(region: RegionId, options: CallOptions & { readonly voting: boolean }): Promise<void>;
  /** Waits until other regions have everything that this region has committed. */
  replicated(options: CallOptions): Promise<ReplicatedResponse>;
  splitPartitions(count: number, options: CallOptions): Promise<void>;
  /** Recipe lock; null: `wait` is false and another holder has it. Rejects when `signal` is aborted. */
  lock(name: string, options: LockOptions): Promise<Hold | null>;
  /** Recipe getLastLog: the suffix of `rawLogs`, in whole lines, that was not returned before for this server. */
  getLastLog(server: string, rawLogs: string, signal: AbortSignal): Promise<string>;
  close(): Promise<void>;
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
  /** Local views to merge. */
  readonly r?: number;
  readonly revision?: number;
}

export interface WriteOptions extends CallOptions {
  readonly consistent: boolean;
  /** Durable copies wanted before the answer. */
  readonly w?: number;
  /** For the history. */
  readonly message?: string;
  /** Writes the value although it may violate a schema. */
  readonly skipSchema?: boolean;
}

export interface ListOptions extends CallOptions {
  readonly consistent: boolean;
  readonly after: string;
  readonly limit: number;
  readonly keysOnly: boolean;
}

export type ConflictRecord = Conflict<Uint8Array>;
export type TypedValueType = Exclude<ValueType, 'register'>;

/** How arguments of changes are given here. */
interface Arguments {
  readonly bytes: Uint8Array;
  readonly integer: bigint;
  readonly amount: bigint;
  readonly contextOrNull: string | null;
}
type ChangesOf<Type extends Exclude<TypedValueType, 'document'>> = (typeof valueTypes)[Type]['changes'];

/** A write of any type but the register, by its actions. */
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

/** The answer to a call on one key; docs/client.md. */
export interface Answered {
  /** The version's parts, for display. */
  readonly stamp?: object | null;
  /** It may be older than what was seen before, in another region for example. */
  readonly behind?: true;
  readonly valid: boolean;
  readonly timeout: boolean;
  readonly version: string | null;
  readonly outcome?: Outcome;
  readonly receipt?: string;
  readonly ticket?: string;
  readonly replicatedTo?: readonly string[];
  /** Which region answered; null: none did in time. */
  readonly region?: string | null | undefined;
}

/** Of a register. */
export interface KeyResult extends Answered {
  readonly value: Uint8Array | null;
}

/** Of any other type. */
export interface ViewResult extends Answered {
  /** null: no such key, or not told. */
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
  /** null: that was all. */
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
