import { compareText } from '@skerry/base';
import { isEmptyInterval, type KeyInterval, type KeyState } from '@skerry/api';
import type { StorageRange, StorageRecord } from '../../ports/storage.ts';
import type { Machine } from '../machine.ts';
import { deletedRecord, type ScannedRecord } from '../values/deleted-ranges.ts';
import { decodeKeyRecord, viewKeyRecord, type KeyRecord } from '../values/key-record.ts';
import type { RegisterVersion } from './chunk.ts';
import type { HistoryMeta } from './meta.ts';
import { hasHistory } from './history.ts';
import { HistoryReader, TrimmedMeanwhile } from './reader.ts';

/** The maximum number of records and bytes that one step reads. */
const stepRecordsMax = 128;
const stepBytesMax = 64 * 1_024;

/**
 * Yields keys in ascending order, and undefined as a pause between two steps. The state machine may continue after any
 * item.
 */
export type KeyStateScan = Generator<KeyState | void, void, undefined>;

export function stateOf(key: string, version: RegisterVersion, value: Uint8Array | null = version.value): KeyState {
  const { createRevision, modRevision, changeCount, lease, flags, lockIndex } = version;
  const state: { -readonly [Name in keyof KeyState]: KeyState[Name] } = {
    key,
    value,
    createRevision,
    modRevision,
    changeCount,
  };
  if (lease !== undefined) state.lease = lease;
  if (flags !== undefined) state.flags = flags;
  if (lockIndex !== undefined) state.lockIndex = lockIndex;
  return state;
}

/** The key's register now, or null if it holds none. */
export function currentState({ values }: Machine, key: string): KeyState | null {
  const version = hasHistory(key) ? values.history.versionOf(key, values.read(key)) : null;
  return version && stateOf(key, version);
}

/** Why the front ends cannot read at `revision`, or null if they can. */
export function revisionErrorOf(meta: HistoryMeta, revision: number): 'compacted' | 'futureRevision' | null {
  if (revision > meta.revision) return 'futureRevision';
  return revision < Math.max(meta.compactedRevision, meta.oldestRevision) ? 'compacted' : null;
}

/**
 * The registers of an interval as of a readable revision (null: the latest one). A purged value is null. All replicas
 * yield the same states, but may pause at different points.
 */
export function statesIn(machine: Machine, interval: KeyInterval, revision: number | null): KeyStateScan {
  return scanInterval(machine, interval, { revision: revision ?? machine.header.history.revision });
}

export interface IntervalScan {
  readonly revision: number;
  /** Receives the revision of each tombstone. Without this callback, the scan can skip tombstones. */
  readonly onDeletion?: ((revision: number) => void) | undefined;
  /**
   * Called for each key that the scan visits. With this callback, no tombstones are skipped, so all replicas see the
   * same calls and pauses.
   */
  readonly onKey?: (isUnchanged: boolean) => void;
  /** The states have no values, which saves copying them. */
  readonly isWithoutValues?: boolean;
  /** The number of keys after which the caller may stop. The scan then begins with a smaller step. */
  readonly wantedCount?: number | undefined;
}

export function* scanInterval(machine: Machine, interval: KeyInterval, scan: IntervalScan): KeyStateScan {
  const { revision, onDeletion, onKey, isWithoutValues = false } = scan;
  const { history } = machine.values;
  // Within a Raft entry, the changes of its earlier commands are not stored yet.
  if (revision < history.meta.revision) history.log.flush();
  const reader = new HistoryReader(machine);
  const withTombstones = (onDeletion ?? onKey) !== undefined;
  let size = firstStepSize(scan);
  for (
    let rest = isEmptyInterval(interval) ? null : interval;
    rest !== null;
    size = Math.min(stepRecordsMax, 2 * size)
  ) {
    // Trimming removes the only trace of a deleted key, so the step could miss that key.
    if (revision < history.meta.oldestRevision) throw new TrimmedMeanwhile();
    const step = readStep(machine, rest, { size, withTombstones, isWithoutValues });
    if (revision < history.meta.revision) addRemovedKeys(machine, rest, step);
    for (const [key, record] of step.records) {
      let version = history.versionOf(key, record);
      if (version === null && record?.revisions !== undefined) onDeletion?.(record.revisions.modRevision);
      const isUnchanged = version === null ? revision === history.meta.revision : version.modRevision <= revision;
      onKey?.(isUnchanged);
      if (!isUnchanged) version = yield* reader.versionAt(key, revision);
      if (version === null) continue;
      yield stateOf(key, version, isWithoutValues ? null : isUnchanged ? version.value : copyValue(version));
    }
    rest = step.next === null ? null : { ...rest, key: step.next };
    if (rest !== null) yield;
  }
}

export interface OrderedScan extends IntervalScan {
  readonly descending?: boolean;
}

/** Like {@link scanInterval}, in either order of the keys. */
export function scanInOrder(machine: Machine, { key, end }: KeyInterval, scan: OrderedScan): KeyStateScan {
  if (end === undefined) return scanInterval(machine, { key }, scan);
  return (scan.descending === true ? scanIntervalDescending : scanInterval)(machine, { key, end }, scan);
}

function* scanIntervalDescending(machine: Machine, interval: Required<KeyInterval>, scan: IntervalScan): KeyStateScan {
  let { end } = interval;
  for (let size = firstStepSize(scan); ; size = Math.min(stepRecordsMax, 2 * size)) {
    const key = startOfLastStep(machine, { key: interval.key, end }, size);
    const states: KeyState[] = [];
    for (const state of scanInterval(machine, { key, end }, { ...scan, wantedCount: undefined })) {
      if (state === undefined) yield;
      else states.push(state);
    }
    yield* states.reverse();
    if (key === interval.key) return;
    end = key;
    yield;
  }
}

function firstStepSize({ wantedCount = stepRecordsMax }: IntervalScan): number {
  return Math.min(stepRecordsMax, wantedCount);
}

function startOfLastStep({ keys, store }: Machine, interval: Required<KeyInterval>, size: number): string {
  if (isEmptyInterval(interval)) return interval.key;
  let [count, bytes] = [0, 0];
  for (const { key, value } of store.scan({ ...storageRangeOf(keys, interval), reverse: true })) {
    bytes += value.length;
    if (++count === size || bytes >= stepBytesMax) return key.slice(keys.userFrom.length);
  }
  return interval.key;
}

export function storageRangeOf(keys: Machine['keys'], { key, end }: Required<KeyInterval>): StorageRange {
  return { from: keys.user(key), to: end === '' ? keys.userTo : keys.user(end) };
}

/** Copies the value, because a view would keep its whole chunk in memory. */
function copyValue({ value }: RegisterVersion): Uint8Array | null {
  return value?.slice() ?? null;
}

interface Step {
  /** In key order. null: the key has no record now, or the scan skipped its tombstone. */
  records: (readonly [key: string, record: KeyRecord | null])[];
  /** Where the next step begins; null: the interval ends with this one. */
  next: string | null;
}

interface StepOptions {
  readonly size: number;
  readonly withTombstones: boolean;
  readonly isWithoutValues: boolean;
}

function readStep({ values, keys, store }: Machine, { key: from, end }: KeyInterval, options: StepOptions): Step {
  const { size, withTombstones, isWithoutValues } = options;
  if (end === undefined) return { records: hasHistory(from) ? [[from, values.read(from)]] : [], next: null };
  const range = storageRangeOf(keys, { key: from, end });
  const decode = isWithoutValues ? viewKeyRecord : decodeKeyRecord;
  const scan = (part: StorageRange): Iterable<StorageRecord> => store.scan(part);
  const all: Iterable<StorageRecord & Partial<ScannedRecord>> = withTombstones
    ? scan(range)
    : values.records.deletedRanges.scan(range, scan);
  const records: Step['records'] = [];
  let [count, bytes] = [0, 0];
  for (const stored of all) {
    const key = stored.key.slice(keys.userFrom.length);
    if (count++ === size || bytes >= stepBytesMax) return { records, next: key };
    if (!hasHistory(key)) continue;
    bytes += stored.value.length;
    const record = stored.record?.(isWithoutValues) ?? decode(stored.value);
    records.push([key, stored.value === deletedRecord ? null : record]);
  }
  return { records, next: null };
}

/** Adds the keys that the history's index has and the scan did not find. There can be many, so this may shorten the step. */
function addRemovedKeys({ values }: Machine, { key: from, end }: KeyInterval, step: Step): void {
  if (end === undefined) return;
  const records = new Map(step.records);
  let count = 0;
  for (const key of values.history.log.indexedKeys(from, step.next ?? end)) {
    if (count++ === stepRecordsMax) {
      step.next = key;
      break;
    }
    if (!records.has(key)) records.set(key, null);
  }
  const { next } = step;
  if (count === 0) return;
  step.records = [...records]
    .filter(([key]) => next === null || compareText(key, next) < 0)
    .sort(([a], [b]) => compareText(a, b));
}
