import type { ByteReader, PartitionId } from '@skerry/base';
import { isTombstone, registerValue, valueAsOf, valueVersion, type Dot, type Value } from '@skerry/crdt';
import type { StateKeys } from '../store/keys.ts';
import type { StagedStore } from '../store/staged-store.ts';
import type { CommandId } from './retries/command-id.ts';
import type { DuplicateWrites } from './offline/duplicate-writes.ts';
import type { StateHeader } from './header.ts';
import type { IdempotencyRecords } from './retries/idempotency.ts';
import type { KeyRecord } from './values/key-record.ts';
import type { Leases } from './leases/leases.ts';
import type { Members } from './members/members.ts';
import type { Placement } from './placement/placement.ts';
import type { Receipts } from './offline/receipts.ts';
import type { BackupRecording } from './backups/recording.ts';
import type { Regions } from './regions/regions.ts';
import type { Field, Fields } from './encoding/record.ts';
import type { CommandResult, TxnResult } from './result.ts';
import type { RetryRecord, RetryTable } from './retries/retry-table.ts';
import type { CrossPartitionTxn, TxnAttemptName } from './transactions/cross-partition-txn.ts';
import type { CrossPartitionState } from './transactions/cross-partition-state.ts';
import type { Values } from './values/values.ts';
import { deadlineFieldOf } from './values/view.ts';

/** The results of one log entry's commands, apart from the changes to values. */
export interface EntryOutcome {
  readonly results: { readonly id: CommandId; readonly result: CommandResult }[];
  /** The pending (quorum-less) writes whose outcome is now final, so that the nodes that store them can drop them. */
  readonly settled: { readonly dot: Dot; readonly key: string }[];
  /** The cross-partition transactions that are known to have ended, and whose home is another partition. */
  readonly ended: TxnAttemptName[];
  /** The cross-partition transactions whose part this entry applied. */
  readonly txnParts: { readonly txn: CrossPartitionTxn; readonly branch: 'then' | 'otherwise' }[];
  membersChanged: boolean;
  regionsChanged: boolean;
  /** Conflicts that a full ledger dropped before their retention ended. */
  conflictsDropped: number;
}

/** The state of one partition, as commands see it. */
export interface Machine {
  readonly partition: PartitionId;
  readonly keys: StateKeys;
  readonly store: StagedStore;
  readonly header: StateHeader;
  readonly retries: RetryTable;
  readonly idempotency: IdempotencyRecords;
  readonly leases: Leases;
  readonly members: Members;
  readonly placement: Placement;
  readonly duplicates: DuplicateWrites;
  readonly receipts: Receipts;
  readonly values: Values;
  readonly regions: Regions;
  readonly crossPartition: CrossPartitionState;
  /** The recordings of backups in progress on this replica. They are not replicated state. */
  readonly recordings: ReadonlySet<BackupRecording>;
  readonly outcome: EntryOutcome;
  /** False for a key that a split has moved to another partition. */
  readonly owns: (key: string) => boolean;
  /**
   * Finds or creates the client's retry record. Returns null if it is unknown and older than `horizonMs`, because it may
   * have expired.
   */
  retryRecordOf(id: CommandId, horizonMs: number): RetryRecord | null;
  /**
   * Like {@link retryRecordOf}, for IDs that partitions use among themselves. No client could renew such an ID, so it is
   * never too old.
   */
  internalRetryRecordOf(id: CommandId): RetryRecord;
  /** The result of a completed write; null if the client has acknowledged it and it was dropped. */
  resultOf(retryRecord: RetryRecord, id: CommandId): CommandResult | null;
}

/** The definition of one kind of command. Related kinds share their feature's `commands.ts`. */
interface CommandDefinition<C> {
  /** The first byte of the encoded command, in the log and on disk. Never reuse a code. */
  readonly code: number;
  readonly fields: Fields<Omit<C, 'kind' | 'added'>>;
  /** The tagged fields, which follow the others if the command has `added`. */
  readonly added?: Field<C extends { readonly added?: infer Added } ? NonNullable<Added> : never>;
  /**
   * Decodes `fields` into one object literal, which is several times faster. Use it for commands that every node
   * applies in bulk.
   */
  readonly read?: (reader: ByteReader) => C;
}

/** A client's write. It takes effect once, and its result is kept until the client acknowledges it. */
export interface WriteDefinition<C> extends CommandDefinition<C> {
  /** Applies the write and returns its result. */
  answer(machine: Machine, command: C): CommandResult;
}

/** Any other command that changes the state. */
export interface ChangeDefinition<C> extends CommandDefinition<C> {
  apply(machine: Machine, command: C): void;
}

export type WriteDefinitions<C extends { readonly kind: string; readonly id: CommandId }> = {
  readonly [Kind in C['kind']]: WriteDefinition<Extract<C, { readonly kind: Kind }>>;
};
export type ChangeDefinitions<C extends { readonly kind: string }> = {
  readonly [Kind in C['kind']]: ChangeDefinition<Extract<C, { readonly kind: Kind }>>;
};

/** The value for consistent calls, to which an expired value is a tombstone. */
export function valueAt(machine: Machine, key: string): Value | null {
  return valueAsOf(storedValueAt(machine, key), machine.values.expiry.timeMs);
}

/** The committed value, even if it has expired; null if the key never existed or its tombstone was collected. */
export function storedValueAt({ values }: Machine, key: string): Value | null {
  return values.read(key)?.value ?? null;
}

/** The value and timestamp that a transaction's `get` or a refused swap returns for the key. */
export function registerAt(machine: Machine, key: string): Omit<TxnResult, 'key'> {
  const current = valueAt(machine, key);
  const value = registerValue(current);
  return {
    value,
    stamp: current === null || value === null ? null : valueVersion(current),
    ...deadlineFieldOf(current),
  };
}

/** Also removes an expired value, which an extension from another region would otherwise bring back. */
export function deleteKey({ values }: Machine, key: string): void {
  const existing: KeyRecord | null = values.read(key);
  if (existing !== null && !isTombstone(existing.value)) values.write(key, { type: 'delete' }, null);
}
