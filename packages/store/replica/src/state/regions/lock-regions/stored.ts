import type { NodeId, RegionId } from '@skerry/base';
import { equalStamps, registerValue, valueStamp, type Stamp } from '@skerry/crdt';
import { prefixEnd } from '@skerry/api';
import type { StorageReader } from '../../../ports/storage.ts';
import { hex, type StateKeys } from '../../../store/keys.ts';
import { lockRegionsFeature, recordFeature } from '../../upgrades/features.ts';
import { deleteKey, valueAt, type Machine } from '../../machine.ts';
import { decoded, encoded, list, node } from '../../encoding/record.ts';
import { isRemoved } from '../removals.ts';
import { decodeKeyRecord } from '../../values/key-record.ts';
import { nextRecord, type ClaimView } from './claims.ts';
import { LeasedKeys } from './leased-keys.ts';
import { blankRecord, lockRecordLayout, type Incarnation, type LockRecord } from './record.ts';

/*
 * The records are ordinary registers under the reserved prefix, so region logs and anti-entropy carry them.
 */
const recordPrefix = '\u0000skerry/lock-regions/';
const frontEndPrefix = '\u0000skerry/front-ends/';
const nodesLayout = list(node);

/** The region's own record is read for every guarded write, and changes rarely. */
const ownRecordCache: WeakMap<Machine, { readonly stamp: Stamp; readonly record: LockRecord }> = new WeakMap();

function keyOf({ region, origin }: Incarnation): string {
  return `${recordPrefix}${region}/${hex(origin, 12)}`;
}

function incarnationOf({ regions, header }: Machine): Incarnation {
  return { region: regions.own, origin: header.origin };
}

/** The other regions, without the evicted ones. */
export function peersOf({ header }: Machine): RegionId[] {
  return [...header.regions.values()].flatMap(({ region, evicted }) => (evicted ? [] : [region]));
}

/** The record of this region's current incarnation; null: it has not written one. */
export function ownRecord(machine: Machine): LockRecord | null {
  const value = valueAt(machine, keyOf(incarnationOf(machine)));
  const bytes = registerValue(value);
  if (value === null || bytes === null) return null;
  const stamp = valueStamp(value);
  const cached = ownRecordCache.get(machine);
  if (cached !== undefined && equalStamps(cached.stamp, stamp)) return cached.record;
  const record = decoded(lockRecordLayout, bytes);
  ownRecordCache.set(machine, { stamp, record });
  return record;
}

/** All records but that of {@link ownRecord}. */
export function otherRecords(machine: Machine): LockRecord[] {
  const { store, keys } = machine;
  return lockRecordsIn(store, keys, keys.user(keyOf(incarnationOf(machine))));
}

/** The records of a state, without the one under the storage key `except`. */
export function lockRecordsIn(store: Pick<StorageReader, 'scan'>, keys: StateKeys, except?: string): LockRecord[] {
  const range = { from: keys.user(recordPrefix), to: keys.user(prefixEnd(recordPrefix) as string) };
  const records: LockRecord[] = [];
  for (const { key, value } of store.scan(range)) {
    const bytes = key === except ? null : registerValue(decodeKeyRecord(value).value);
    if (bytes !== null) records.push(decoded(lockRecordLayout, bytes));
  }
  return records;
}

/** The stored records, and the next record that this region derives from them. */
export interface LockState {
  readonly stored: LockRecord | null;
  readonly next: LockRecord;
  readonly view: ClaimView;
  readonly leasedKeys: LeasedKeys;
}

export function readLockState(machine: Machine): LockState {
  const { header, regions } = machine;
  const leasedKeys = new LeasedKeys(machine);
  const view: ClaimView = {
    records: otherRecords(machine),
    peers: peersOf(machine),
    isEvicted: (region) => header.regions.get(region)?.evicted === true || isRemoved(header, region),
    hasApplied: (positions) =>
      [...positions].every(([origin, sequence]) => origin === header.origin || regions.taken(origin) >= sequence),
    hasLeases: (kind, prefix, includes) => leasedKeys.findLocal(kind, { prefix, includes }) !== null,
  };
  const stored = ownRecord(machine);
  return { stored, next: nextRecord(stored ?? blankRecord(incarnationOf(machine)), view), view, leasedKeys };
}

/** True if {@link saveLockState} has something to write. A cluster without rules stores nothing. */
export function hasUnsavedLockState({ stored, next, view }: LockState): boolean {
  if (next.rules.length === 0) return false;
  if (stored === null || view.records.some(({ region }) => region === next.region)) return true;
  const [before, after] = [encoded(lockRecordLayout, stored), encoded(lockRecordLayout, next)];
  return before.length !== after.length || before.some((byte, at) => byte !== after[at]);
}

/** Writes the next record. It has the rules of the region's earlier incarnations, whose claims have ended with them. */
export function saveLockState(machine: Machine, state: LockState): void {
  if (!hasUnsavedLockState(state)) return;
  const { next, view } = state;
  write(machine, keyOf(next), encoded(lockRecordLayout, { ...next, positions: machine.values.own.positions() }));
  for (const earlier of view.records) if (earlier.region === next.region) deleteKey(machine, keyOf(earlier));
}

/** The nodes of a region that serve the etcd or Consul API. */
export function frontEndsOf(machine: Machine, region: RegionId): readonly NodeId[] {
  return decoded(nodesLayout, registerValue(valueAt(machine, frontEndPrefix + region)) ?? undefined) ?? [];
}

export function saveFrontEnds(machine: Machine, nodes: readonly NodeId[]): void {
  const key = frontEndPrefix + machine.regions.own;
  if (nodes.length === 0) deleteKey(machine, key);
  else write(machine, key, encoded(nodesLayout, nodes));
}

function write({ values }: Machine, key: string, value: Uint8Array): void {
  // A write whose timestamp is given is exempt from `valueBytesMax`, which an operator may have set very low.
  values.write(key, { type: 'register', value }, null, values.nextStamp());
}

/** Notes that the log holds a lock-region command. Returns false if the partition has split, since the records need a single log. */
export function beginLockCommand({ header }: Machine): boolean {
  recordFeature(lockRegionsFeature, header);
  return header.split.modulus === 0;
}
