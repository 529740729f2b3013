import { inInterval, isEmptyInterval, type KeyInterval } from '@skerry/api';
import { deadlineOf, prepareExpiryDelete, valueType } from '@skerry/crdt';
import { isExpiredGlobalWrite } from '../global/global-state.ts';
import type { GlobalRequest } from '../global/messages.ts';
import { hasHistory } from '../history/history.ts';
import { storageRangeOf } from '../history/interval-reader.ts';
import type { Machine } from '../machine.ts';
import { deletedRecord } from '../values/deleted-ranges.ts';
import type { IndexedKey } from './expiry-index.ts';
import { isHiddenRecord, viewKeyRecord, type KeyRecord } from '../values/key-record.ts';

/* Finds, publishes and deletes the values that have reached their deadline (I34). */

/** Limits one command to a few milliseconds. The limits travel in the command, so a later release can change them. */
export interface SweepLimits {
  readonly countMax: number;
  readonly bytesMax: number;
}

/** Publishes the next expiries, and after a correction of the clock the next returns. */
export function publishExpiries(machine: Machine, limits: SweepLimits): void {
  const { values } = machine;
  const { expiry } = values;
  const publish = (key: string): void => values.publishExpiry(key);
  expiry.recordTaken(sweep(machine, expiry.waitingKeys(expiry.timeMs, limits.countMax), { ...limits, visit: publish }));
  if (expiry.isReturning)
    expiry.recordReviewed(sweep(machine, expiry.keysToReview(limits.countMax), { ...limits, visit: publish }));
}

/** The values that no region can extend any more. */
export interface DeletionBounds {
  /** They were hidden here up to this cluster time. */
  readonly hiddenUntilMs: number;
  /** Their deadline is at most this time, which all regions have passed. */
  readonly passedMs: number;
}

/** The first of those values. One that a region has not passed holds back the later ones, so that no scan repeats. */
export function deletableKeys({ values: { expiry } }: Machine, bounds: DeletionBounds, countMax: number): IndexedKey[] {
  const keys = expiry.hiddenKeys(bounds.hiddenUntilMs, countMax);
  const end = keys.findIndex(({ deadlineMs }) => deadlineMs > Math.min(bounds.passedMs, expiry.timeMs));
  return end < 0 ? keys : keys.slice(0, end);
}

/** A globally written value is deleted only by a decision (I37). The sweep requests that, and again after another retention. */
export function deleteExpired(machine: Machine, bounds: DeletionBounds, limits: SweepLimits): void {
  const { values } = machine;
  const requests: GlobalRequest[] = [];
  const visit = (key: string): void => {
    const record = values.global.isUsed ? values.read(key) : null;
    if (record === null || !isExpiredGlobalWrite(values.global, record.value, bounds.passedMs))
      return deleteIfHidden(machine, key);
    requests.push({ kind: 'expire', key, timeMs: bounds.passedMs });
    values.postponeDeletion(key, record);
  };
  values.expiry.recordTaken(sweep(machine, deletableKeys(machine, bounds, limits.countMax), { ...limits, visit }));
  if (requests.length === 0) return;
  values.global.apply({ kind: 'requests', requests });
  values.own.attach({ kind: 'requests', requests });
}

export function deleteIfHidden({ values }: Machine, key: string): void {
  const record = values.read(key);
  if (record?.hiddenAtMs !== undefined)
    values.writePrepared(key, { dot: values.own.nextDot(), ...prepareExpiryDelete(record.value) });
}

/** Visits keys up to the limit of bytes, and returns the last one. */
function sweep(
  { values, store, owns }: Machine,
  keys: readonly IndexedKey[],
  { bytesMax, visit }: SweepLimits & { readonly visit: (key: string) => void },
): IndexedKey | undefined {
  let bytes = 0;
  for (const indexed of keys) {
    // A split leaves the index records of the keys that it moved, because all replicas must drop them at the same entry.
    if (owns(indexed.key)) {
      // The read caches the record, so that its size and the visit need no further access to the storage.
      bytes += values.read(indexed.key) === null ? 0 : values.records.storedBytes(indexed.key);
      visit(indexed.key);
    } else store.deferDelete(indexed.name);
    if (bytes >= bytesMax) return indexed;
  }
  return keys.at(-1);
}

/** The deadlines after `afterMs` and up to `untilMs`. */
export interface Period {
  readonly afterMs: number;
  readonly untilMs: number;
}

/** With more due keys in the partition, a search reads the interval instead of the index. */
const indexedKeysMax = 256;

/**
 * Yields the keys of the interval whose expiry in `period`, or whose return, is not published yet. It yields null for each
 * other record that it reads, so that the caller can limit the work. Nothing may be written meanwhile.
 */
export function* unpublishedKeysIn(
  machine: Machine,
  interval: KeyInterval,
  { afterMs, untilMs }: Period,
): Generator<string | null, void, undefined> {
  const { values, store, keys, owns } = machine;
  const { expiry } = values;
  const isUnpublished = (record: KeyRecord | null): boolean => {
    const deadlineMs = deadlineOf(record?.value ?? null) ?? 0;
    return record?.hiddenAtMs === undefined
      ? afterMs < deadlineMs && deadlineMs <= untilMs
      : deadlineMs > expiry.timeMs;
  };
  const { key: first, end } = interval;
  if (end === undefined) return yield isUnpublished(values.read(first)) ? first : null;
  if (isEmptyInterval(interval)) return;
  const due = expiry.waitingKeys(untilMs, indexedKeysMax);
  if (due.length < indexedKeysMax && !expiry.isReturning)
    return yield* due
      .map(({ key }) => key)
      .filter((key) => inInterval(key, interval) && isUnpublished(values.read(key)));
  const range = { ...storageRangeOf(keys, { key: first, end }), deletedAs: deletedRecord };
  for (const { key: name, value } of store.scan(range)) {
    const key = name.slice(keys.userFrom.length);
    yield owns(key) && isUnpublished(viewKeyRecord(value)) ? key : null;
  }
}

/** Gives the expiries in these intervals their revision, before a command takes the next one. */
export function publishExpiriesIn(machine: Machine, intervals: readonly KeyInterval[]): void {
  const period = { afterMs: 0, untilMs: machine.values.expiry.timeMs };
  const found = intervals.flatMap((interval) => [...unpublishedKeysIn(machine, interval, period)]);
  for (const key of found) if (key !== null) machine.values.publishExpiry(key);
  machine.values.history.endRevision();
}

/** The hidden registers that a delete of the interval must remove too, because an extension would bring them back. */
export function* hiddenRegistersIn(
  { values, store, keys, header }: Machine,
  { key: first, end = `${first}\0` }: KeyInterval,
): Generator<string, void, undefined> {
  if (isEmptyInterval({ key: first, end }) || values.expiry.hiddenKeys(header.clusterMs, 1).length === 0) return;
  for (const { key: name, value } of store.scan(storageRangeOf(keys, { key: first, end }))) {
    const key = name.slice(keys.userFrom.length);
    if (isHiddenRecord(value) && hasHistory(key) && valueType(viewKeyRecord(value).value) === 'register') yield key;
  }
}
