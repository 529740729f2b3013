import type { ByteReader, PartitionId } from '@skerry/base';
import { isTombstone, registerValue, valueStamp, type Dot, type Value } from '@skerry/crdt';
import type { StateKeys } from '../store/keys.ts';
import type { StagedStore } from '../store/staged-store.ts';
import type { CommandId } from './command-id.ts';
import type { Copies } from './promotion/copies.ts';
import type { StateHeader } from './header.ts';
import type { IdempotencyRecords } from './idempotency.ts';
import type { KeyRecord } from './values/key-record.ts';
import type { Leases } from './leases/leases.ts';
import type { Members } from './cluster/members.ts';
import type { Placement } from './cluster/placement.ts';
import type { Receipts } from './promotion/receipts.ts';
import type { Recording } from './recording.ts';
import type { Regions } from './regions/regions.ts';
import type { Fields } from './record.ts';
import type { CommandResult, TxnResult } from './result.ts';
import type { Session, Sessions } from './sessions.ts';
import type { SpanningName } from './transactions/spanning-txn.ts';
import type { Spanning } from './transactions/spanning.ts';
import type { Values } from './values/values.ts';

/** What the commands of one log entry come to, beside the changes of values. */
export interface Outcome {
  readonly results: { readonly id: CommandId; readonly result: CommandResult }[];
  /** Dots that are settled now: whoever holds such a pending write lets go of it. */
  readonly settled: { readonly dot: Dot; readonly key: string }[];
  /** Transactions with another home that are known to have ended. */
  readonly ended: SpanningName[];
  membersChanged: boolean;
  regionsChanged: boolean;
  /** Conflicts that a full ledger dropped before their retention ended. */
  conflictsDropped: number;
}

/** The state of one partition as commands work on it. */
export interface Machine {
  readonly partition: PartitionId;
  readonly keys: StateKeys;
  readonly store: StagedStore;
  readonly header: StateHeader;
  readonly sessions: Sessions;
  readonly idempotency: IdempotencyRecords;
  readonly leases: Leases;
  readonly members: Members;
  readonly placement: Placement;
  readonly copies: Copies;
  readonly receipts: Receipts;
  readonly values: Values;
  readonly regions: Regions;
  readonly spanning: Spanning;
  /** Of backups that are being taken from this replica. They are no part of the state. */
  readonly recordings: ReadonlySet<Recording>;
  readonly outcome: Outcome;
  /** False: the key has gone to another partition by a split. */
  readonly owns: (key: string) => boolean;
  /** The session, made when it is new; null if it may be one that was forgotten. */
  sessionOf(id: CommandId, horizonMs: number): Session | null;
  /** The same under a name that the partitions give: no client could take a new one, so it is never too old. */
  ownSessionOf(id: CommandId): Session;
  /** What a write came to that is done; null: its client has had the answer. */
  resultOf(session: Session, id: CommandId): CommandResult | null;
}

/** What every command says of itself: one entry per kind, in one file per family. */
interface Described<C> {
  /** Stands before it in the log and on the disk: never reuse one. */
  readonly code: number;
  readonly fields: Fields<Omit<C, 'kind'>>;
  /** Reads `fields` into one object literal, which is several times as fast: for commands that every node applies in bulk. */
  readonly read?: (reader: ByteReader) => C;
}

/** A client's write: it takes effect once, and its answer is kept until the client has it. */
export interface WriteType<C> extends Described<C> {
  answer(machine: Machine, command: C): CommandResult;
}

/** Anything else that changes the state. */
export interface ChangeType<C> extends Described<C> {
  apply(machine: Machine, command: C): void;
}

export type Writes<C extends { readonly kind: string; readonly id: CommandId }> = {
  readonly [Kind in C['kind']]: WriteType<Extract<C, { readonly kind: Kind }>>;
};
export type Changes<C extends { readonly kind: string }> = {
  readonly [Kind in C['kind']]: ChangeType<Extract<C, { readonly kind: Kind }>>;
};

/** The committed value; null: there never was one, or its tombstone is forgotten. */
export function valueAt({ values }: Machine, key: string): Value | null {
  return values.read(key)?.value ?? null;
}

/** What a transaction's `get`, or a refused swap, reports of the key. */
export function registerAt(machine: Machine, key: string): Omit<TxnResult, 'key'> {
  const current = valueAt(machine, key);
  const value = registerValue(current);
  return { value, stamp: current === null || value === null ? null : valueStamp(current) };
}

export function deleteKey({ values }: Machine, key: string): void {
  const existing: KeyRecord | null = values.read(key);
  if (existing !== null && !isTombstone(existing.value)) values.write(key, { type: 'delete' }, null);
}
