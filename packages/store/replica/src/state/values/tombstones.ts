import { crc32, replicaId, type ReplicaId } from '@skerry/base';
import { compareStamps, isTombstone, stampMax, valueStamp, type Stamp, type Value } from '@skerry/crdt';
import { decoded, encoded, keyValue, record as recordOf, stamp as stampField, uint48 } from '../encoding/record.ts';
import type { StorageRecord } from '../../ports/storage.ts';
import type { StateKeys } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import type { KeyRecord } from './key-record.ts';
import type { KeyRecords } from './key-records.ts';
import { positionsLayout, type Positions } from '../regions/region-record.ts';

/**
 * The pseudo-origin of tombstones that arrived through anti-entropy. Their records hold the log positions that they
 * wait for.
 */
const antiEntropyOrigin = replicaId(0);

/** Consecutive tombstones from anti-entropy that wait for the same positions. */
interface Run {
  /** The numbers of the first and last tombstone. */
  first: number;
  last: number;
  readonly positions: Positions;
}

interface StableRange {
  readonly from: string;
  readonly to: string;
  /** Null for the range of a region log. */
  readonly run: Run | null;
}

/**
 * Indexes tombstones by the region-log entry that created them, for garbage collection. A tombstone is collected when
 * that entry is stable: every region has applied it, and this region has applied everything that those regions wrote
 * before then. No write older than the delete can arrive after that (causal stability; Baquero, Almeida and Shoker
 * 2014). Only regions in the region list are awaited.
 */
export class Tombstones {
  readonly #keys: StateKeys;
  readonly #store: StagedStore;
  readonly #records: KeyRecords;
  /**
   * All runs in order, or null until they are read from storage. One anti-entropy exchange adds only a few runs, however
   * many tombstones it brings.
   */
  #runs: Run[] | null = null;

  constructor(keys: StateKeys, store: StagedStore, records: KeyRecords) {
    this.#keys = keys;
    this.#store = store;
    this.#records = records;
  }

  /**
   * Indexes `value`, which is a tombstone after entry `sequence` of `origin`. For a type such as a set, that entry does
   * not list what earlier entries removed. The tombstone therefore also waits for `positions`, which cover everything
   * applied here so far. A register depends only on its last delete.
   */
  add(
    key: string,
    value: Value,
    at: {
      readonly origin: ReplicaId;
      readonly sequence: number;
      readonly clusterMs: number;
      readonly positions: () => Positions;
    },
  ): void {
    const isRegister = value.parts.length === 1 && value.parts[0]?.type === 'register';
    const record = encodeRecord(value, at.clusterMs, isRegister ? new Map() : at.positions());
    this.#store.defer(this.#keys.tombstone(at.origin, at.sequence, key), record);
  }

  /**
   * Indexes a tombstone that arrived through anti-entropy from a region that had applied `positions`. `number` makes
   * the record unique.
   */
  addExchanged(
    key: string,
    value: Value,
    at: { readonly positions: Positions; readonly number: number; readonly clusterMs: number },
  ): void {
    const record = encodeRecord(value, at.clusterMs, at.positions);
    this.#store.defer(this.#keys.tombstone(antiEntropyOrigin, at.number, key), record);
    if (this.#runs !== null) extendRuns(this.#runs, at.number, at.positions);
  }

  /**
   * Deletes the tombstones that are stable and older than `untilMs`, and passes each to `onDropped`. Examines at most
   * `limit` records per origin. Returns the highest timestamp among the deleted tombstones, or null if there were none.
   */
  collect(
    stable: Positions,
    { untilMs, limit }: { readonly untilMs: number; readonly limit: number },
    onDropped: (key: string, record: KeyRecord) => void,
  ): Stamp | null {
    let highest: Stamp | null = null;
    let exchangedLeft = limit;
    for (const range of this.#stableRanges(stable)) {
      const { from, run } = range;
      for (const { key: indexKey, value: record } of this.#firstRecords(range, run === null ? limit : exchangedLeft)) {
        const tombstone = decoded(recordLayout, record);
        // The later records in this range wait at least as long.
        if (!isCollectable(tombstone, stable, untilMs)) break;
        this.#store.deferDelete(indexKey);
        if (run !== null) {
          exchangedLeft--;
          run.first = numberOf(indexKey, from) + 1;
        }
        const key = indexKey.slice(from.length);
        const removed = this.#drop(key, tombstone);
        if (removed === null) continue;
        onDropped(key, removed);
        highest = stampMax(highest ?? tombstone.stamp, tombstone.stamp);
      }
    }
    this.#runs = this.#runs?.filter(({ first, last }) => first <= last) ?? null;
    return highest;
  }

  /** The origins of the logs that tombstones from anti-entropy are waiting for. */
  awaitedOrigins(): readonly ReplicaId[] {
    return this.#exchangedRuns().flatMap(({ positions }) => [...positions.keys()]);
  }

  /** The index key of the first record that {@link collect} may drop, or null if there is none. */
  firstCollectable(stable: Positions, untilMs: number): string | null {
    for (const range of this.#stableRanges(stable))
      for (const { key, value: record } of this.#firstRecords(range, 1))
        if (isCollectable(decoded(recordLayout, record), stable, untilMs)) return key;
    return null;
  }

  /** The range of a run already begins at its first record. */
  #firstRecords({ from, to, run }: StableRange, limit: number): StorageRecord[] {
    if (limit === 0) return [];
    return run === null ? this.#store.scanQueue({ from, to, limit }) : [...this.#store.scan({ from, to, limit })];
  }

  /**
   * Yields the storage ranges of stable records, each ordered from oldest to newest. Records that still wait are never
   * scanned.
   */
  *#stableRanges(stable: Positions): Generator<StableRange> {
    const { tombstone } = this.#keys;
    for (const run of this.#exchangedRuns()) {
      if (isReached(run.positions, stable))
        yield {
          from: tombstone(antiEntropyOrigin, run.first, ''),
          to: tombstone(antiEntropyOrigin, run.last + 1, ''),
          run,
        };
    }
    for (const [origin, sequence] of stable)
      yield { from: tombstone(origin, 0, ''), to: tombstone(origin, sequence + 1, ''), run: null };
  }

  #exchangedRuns(): readonly Run[] {
    if (this.#runs !== null) return this.#runs;
    const runs: Run[] = [];
    const from = this.#keys.tombstone(antiEntropyOrigin, 0, '');
    for (const { key, value } of this.#store.scan({ from, to: this.#keys.tombstone(antiEntropyOrigin, 2 ** 47, '') })) {
      const { positions } = decoded(recordLayout, value);
      extendRuns(runs, numberOf(key, from), positions);
    }
    return (this.#runs = runs);
  }

  /**
   * Deletes and returns the tombstone, unless the key has since been written or deleted again. The checksum detects a
   * second delete with an earlier timestamp, which may have removed writes that other regions still have.
   */
  #drop(key: string, { stamp, sum }: TombstoneRecord): KeyRecord | null {
    const record = this.#records.read(key);
    const value = record?.value ?? null;
    if (value === null || !isTombstone(value)) return null;
    if (compareStamps(valueStamp(value), stamp) !== 0 || checksumOf(value) !== sum) return null;
    this.#records.delete(key);
    return record;
  }
}

interface TombstoneRecord {
  readonly clusterMs: number;
  readonly stamp: Stamp;
  /** The CRC-32 of the encoded value. */
  readonly sum: number;
  /** The log positions that must be stable before the tombstone is collected. */
  readonly positions: Positions;
}

const recordLayout = recordOf<TombstoneRecord>({
  clusterMs: uint48,
  stamp: stampField,
  sum: { write: (w, sum) => w.u32(sum), read: (r) => r.u32() },
  positions: positionsLayout,
});

function encodeRecord(value: Value, clusterMs: number, positions: Positions): Uint8Array {
  return encoded(recordLayout, { clusterMs, stamp: valueStamp(value), sum: checksumOf(value), positions });
}

/**
 * True if the record is old enough and its positions are stable. A log that is missing from `stable` counts as stable:
 * this region has since been re-seeded by a region without that log, so the log's removals were discarded with the old
 * state.
 */
export function isCollectable(
  { clusterMs, positions }: Pick<TombstoneRecord, 'clusterMs' | 'positions'>,
  stable: Positions,
  untilMs: number,
): boolean {
  if (clusterMs > untilMs) return false;
  return Array.from(positions).every(([origin, sequence]) => (stable.get(origin) ?? sequence) >= sequence);
}

/** Returns the higher position for each log. */
export function laterPositions(a: Positions, b: Positions): Map<ReplicaId, number> {
  const later = new Map(a);
  for (const [origin, sequence] of b) later.set(origin, Math.max(sequence, later.get(origin) ?? 0));
  return later;
}

function isReached(positions: Positions, stable: Positions): boolean {
  return Array.from(positions).every(([origin, sequence]) => (stable.get(origin) ?? 0) >= sequence);
}

function checksumOf(value: Value): number {
  return crc32(encoded(keyValue, value));
}

/**
 * Extracts the number from the index key of a tombstone from anti-entropy. `from` is an index key with an empty user
 * key.
 */
function numberOf(indexKey: string, from: string): number {
  return Number.parseInt(indexKey.slice(from.length - 13, from.length - 1), 16);
}

function extendRuns(runs: Run[], number: number, positions: Positions): void {
  const run = runs.at(-1);
  if (run !== undefined && (run.positions === positions || samePositions(run.positions, positions))) run.last = number;
  else runs.push({ first: number, last: number, positions });
}

function samePositions(a: Positions, b: Positions): boolean {
  return a.size === b.size && Array.from(a).every(([origin, sequence]) => b.get(origin) === sequence);
}
