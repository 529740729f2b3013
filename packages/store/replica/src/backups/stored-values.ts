import { compareText, partitionId, type RegionId } from '@skerry/base';
import type { ConflictEntry, ListEntry } from '@skerry/api';
import { stampToText, valueVersion } from '@skerry/crdt';
import type { StorageReader } from '../ports/storage.ts';
import { keyFilterOf } from '../state/header.ts';
import { leaseOriginOf } from '../state/leases/lease-owner.ts';
import { decodeLease } from '../state/leases/leases.ts';
import { mergeRules } from '../state/regions/lock-regions/record.ts';
import { lockRecordsIn } from '../state/regions/lock-regions/stored.ts';
import { decodeKeyRecord, type KeyRecord } from '../state/values/key-record.ts';
import { conflictEntry, decodeConflict } from '../state/values/ledger.ts';
import { BackupRecording, type RecordedKey } from '../state/backups/recording.ts';
import type { StateMachine } from '../state/state-machine.ts';
import { storedHeaders, activeKeys, userRange } from '../state/stored.ts';
import { flagsOf, entryFieldsOf, viewOf, deadlineFieldOf } from '../state/values/view.ts';
import type { StateKeys } from '../store/keys.ts';
import { scanOver } from '../store/scan-over.ts';

/** The committed state of one partition in a storage view. */
export interface StoredPartition {
  readonly partition: number;
  /** The index of the last log entry that the state includes. */
  readonly applied: number;
  readonly keys: StateKeys;
  /**
   * The partition owns the keys whose hash modulo this value equals its number. It is 0 if the partition has never
   * begun a split.
   */
  readonly modulus: number;
  /** False for a key that a split has moved to another partition, and whose record here has not been deleted yet. */
  readonly owns: (key: string) => boolean;
  /** Records that replace those of the view. */
  readonly newer?: readonly RecordedKey[];
}

export function storedPartitions(view: StorageReader): StoredPartition[] {
  return storedHeaders(view).map((header, partition) => ({
    partition,
    applied: header.applied,
    keys: activeKeys(view, partition),
    modulus: header.split.modulus,
    owns: keyFilterOf(partitionId(partition), header),
  }));
}

/** A placeholder for a lease of another region, whose name is not replicated. */
const remoteLease = 'remote';

/** A key with its value; `lease` is the lease that will delete it. A session that only releases the key does not count. */
export type StoredEntry = ListEntry & { readonly lease: string | null };

/** Yields the entries under `prefix` in key order, including expired ones. Finish iterating before the view is closed. */
export function* storedEntries(
  view: StorageReader,
  { keys, owns, newer = [] }: StoredPartition,
  prefix: string,
): Generator<StoredEntry, void, undefined> {
  const range = userRange(keys, prefix);
  const overrides = new Map(
    newer.filter(([key]) => key.startsWith(prefix)).map(([key, record]) => [keys.user(key), record]),
  );
  const records = scanOver(
    view,
    range,
    [...overrides.keys()].sort(compareText).values(),
    (key) => overrides.get(key) ?? null,
  );
  for (const { key: storageKey, value: record } of records) {
    const decoded = decodeKeyRecord(record);
    const { value } = decoded;
    const valueView = viewOf(value);
    const key = storageKey.slice(keys.userFrom.length);
    if (valueView === null || !owns(key)) continue;
    yield {
      key,
      version: stampToText(valueVersion(value)),
      ...entryFieldsOf(valueView),
      ...flagsOf(value),
      ...deadlineFieldOf(value),
      lease: deletingLease(view, keys, { key, record: decoded }),
    };
  }
}

/** See {@link StoredEntry}. */
export function deletingLease(
  view: StorageReader,
  keys: StateKeys,
  { key, record }: { readonly key: string; readonly record: KeyRecord },
): string | null {
  const { lease } = record;
  const stored = lease === null ? undefined : view.get(keys.lease(lease));
  if (stored !== undefined && decodeLease(stored).keyless?.session?.behavior === 'release') return null;
  return lease ?? (leaseOriginOf(key, record) === null ? null : remoteLease);
}

/** The lock-region rules whose prefixes start with `prefix`, including those that are not in effect yet. */
export function storedLockRules(
  view: StorageReader,
  { keys }: StoredPartition,
  prefix: string,
): { readonly prefix: string; readonly region: RegionId }[] {
  return mergeRules(lockRecordsIn(view, keys).map(({ rules }) => rules)).flatMap(({ prefix: own, region }) =>
    region !== null && own.startsWith(prefix) ? [{ prefix: own, region }] : [],
  );
}

/** Yields the conflict ledger's records for keys under `prefix`, oldest first. */
export function* storedConflicts(
  view: StorageReader,
  { keys, partition }: StoredPartition,
  prefix: string,
): Generator<ConflictEntry, void, undefined> {
  const range = keys.range('o');
  for (const { key, value } of view.scan(range)) {
    const entry = conflictEntry(decodeConflict(value), partition, Number.parseInt(key.slice(-12), 16));
    if (entry.key.startsWith(prefix)) yield entry;
  }
}

export interface OpenRecording {
  readonly recording: BackupRecording;
  /** False if the recording has a gap, because the state was replaced or split meanwhile. */
  readonly stop: () => boolean;
}

/** `current` returns the state that the partition has at the moment. */
export function startRecording(current: () => StateMachine): OpenRecording {
  const state = current();
  const { modulus } = state.header.split;
  const recording = new BackupRecording((key) => state.store.get(state.keys.user(key))?.slice() ?? null);
  state.recordings.add(recording);
  const stop = (): boolean => {
    state.recordings.delete(recording);
    return current() === state && state.header.split.modulus === modulus;
  };
  return { recording, stop };
}
