import { hashText, replicaId, type PartitionId, type RegionId, type ReplicaId } from '@skerry/base';
import type { StateKeys } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import { bool, count, list, map, optional, record, region, replica, type Field } from '../encoding/record.ts';
import { decodeEntryList } from './region-entry.ts';
import { positionsLayout, type Positions } from './region-record.ts';

/** This partition's state of one region log. A log's ID is called its origin. */
export interface OriginState {
  readonly region: RegionId;
  /** The last entry received. All entries up to it are applied, except those that `Arrivals` holds back. */
  applied: number;
  /** The first entry that is still stored. */
  first: number;
  /** The size of the stored entries. */
  bytes: number;
  /**
   * Legacy re-seeding: the last entry of this ended log that was accepted as an offer and copied into this region's own
   * log, or 0.
   */
  offered: number;
  /** True if the log's region has since started another log. */
  ended: boolean;
  /**
   * The positions in the first report that the log's region sent under another log, or null if there was none. They
   * cover everything that survives of this log. The map is emptied once every region has reached them.
   */
  endedAt: Positions | null;
}

export const originsLayout: Field<Map<ReplicaId, OriginState>> = map(
  replica,
  record<OriginState>({
    region,
    applied: count,
    first: count,
    bytes: count,
    offered: count,
    ended: bool,
    endedAt: optional(positionsLayout),
  }),
);

/** Derives a log's ID from the leader that founded it, so that every replica computes the same ID. */
export function originOf(region: RegionId, partition: PartitionId, founder: ReplicaId | string): ReplicaId {
  const seed = `${region}/${partition}/${founder}`;
  return replicaId((hashText(`origin ${seed}`) & 0xffff) * 0x1_0000_0000 + (hashText(`log ${seed}`) || 1));
}

/**
 * The state of a log without stored entries. `applied` is above 0 if the effects up to there arrived by anti-entropy or
 * re-seeding.
 */
export function originState(region: RegionId, applied = 0, offered = 0): OriginState {
  return { region, applied, first: applied + 1, bytes: 0, offered, ended: false, endedAt: null };
}

/** How far a region has applied one origin's log. */
export interface OriginPosition {
  readonly origin: ReplicaId;
  /** The region that the origin belongs to. */
  readonly region: RegionId;
  readonly applied: number;
  /** See `offered` in {@link OriginState}. */
  readonly offered: number;
}

export const positionListLayout: Field<readonly OriginPosition[]> = list(
  record<OriginPosition>({ origin: replica, region, applied: count, offered: count }),
);

/**
 * Stores the entries of all region logs until every known region has them (docs/internals/replication.md). One record
 * holds the entries of one batch, under the sequence number of the first.
 */
export class RegionLog {
  readonly #keys: StateKeys;
  readonly #store: StagedStore;
  /** A cache of each log's newest entries, so that sending them to other regions needs no storage read. */
  readonly #tails: Map<ReplicaId, Tail> = new Map();

  constructor(keys: StateKeys, store: StagedStore) {
    this.#keys = keys;
    this.#store = store;
  }

  /** Appends `count` entries after the last one. `record` has the format of `encodeEntryList`. */
  append(
    origin: ReplicaId,
    state: OriginState,
    { count, record }: { readonly count: number; readonly record: Uint8Array },
  ): void {
    const first = state.applied + 1;
    this.#store.defer(this.#keys.regionLog(origin, first), record);
    state.bytes += record.length;
    this.#cacheInTail(origin, { first, last: first + count - 1, record });
  }

  /**
   * Reads entries starting at `from`, up to about `bytesMax`, but at least one if any exists. The caller has checked
   * that `from` is still stored.
   */
  read(origin: ReplicaId, from: number, bytesMax: number): Uint8Array[] {
    const found: Uint8Array[] = [];
    let bytes = 0;
    let next: number | null = null;
    for (const { first, record } of this.#recordsFrom(origin, from)) {
      if (first !== (next ??= first)) break;
      for (const entry of decodeEntryList(record)) {
        if (next++ < from) continue;
        if (found.length > 0 && bytes + entry.length > bytesMax) return found;
        found.push(entry);
        bytes += entry.length;
      }
    }
    return found;
  }

  /** True if {@link trim} would delete a record. A record stays whole while any of its entries is needed. */
  canTrim(origin: ReplicaId, { bytes, first, applied }: OriginState, until: number): boolean {
    if (bytes === 0 || until <= first) return false;
    const laterRecords = { from: this.#keys.regionLog(origin, first + 1), to: this.#keys.regionLog(origin, until + 1) };
    return until > applied || [...this.#store.scan({ ...laterRecords, limit: 1 })].length > 0;
  }

  /** Deletes at most `limit` records whose entries are all below `until`. */
  trim(origin: ReplicaId, state: OriginState, until: number, limit: number): void {
    this.#trimStored(origin, state, until, limit);
    const tail = this.#tails.get(origin);
    if (tail !== undefined) dropOldest(tail, ({ last }) => last < state.first);
  }

  #trimStored(origin: ReplicaId, state: OriginState, until: number, limit: number): void {
    let previous: { key: string; bytes: number } | null = null;
    let left = limit;
    const range = {
      from: this.#keys.regionLog(origin, state.first),
      to: this.#keys.regionLog(origin, until + 1),
      limit: limit + 1,
    };
    for (const { key, value } of this.#store.scan(range)) {
      const sequence = sequenceOf(key);
      // If this record starts at or below `until`, all entries of the previous record are below `until`.
      if (previous !== null) {
        this.#store.deferDelete(previous.key);
        state.bytes -= previous.bytes;
        state.first = sequence;
        if (--left === 0) return;
      }
      previous = { key, bytes: value.length };
    }
    if (previous === null || until <= state.applied) return;
    this.#store.deferDelete(previous.key);
    state.bytes -= previous.bytes;
    state.first = state.applied + 1;
  }

  /** Drops all entries of an origin. */
  clear(origin: ReplicaId): void {
    this.#tails.delete(origin);
    for (const { key } of [
      ...this.#store.scan({ from: this.#keys.regionLog(origin, 0), to: this.#keys.regionLogEnd(origin) }),
    ]) {
      this.#store.deferDelete(key);
    }
  }

  #cacheInTail(origin: ReplicaId, appended: TailRecord): void {
    const known = this.#tails.get(origin);
    const tail: Tail = known?.records.at(-1)?.last === appended.first - 1 ? known : { records: [], bytes: 0 };
    if (tail !== known) this.#tails.set(origin, tail);
    tail.records.push(appended);
    tail.bytes += appended.record.length;
    if (tail.bytes > 2 * tailBytes) dropOldest(tail, () => tail.bytes > tailBytes);
  }

  /** The record that holds entry `sequence`, and the later ones. */
  *#recordsFrom(origin: ReplicaId, sequence: number): Iterable<Pick<TailRecord, 'first' | 'record'>> {
    const tail = this.#tails.get(origin)?.records ?? [];
    const at = tail.findLastIndex(({ first }) => first <= sequence);
    if (at >= 0) return yield* tail.slice(at).filter(({ last }) => last >= sequence);
    const before = { from: this.#keys.regionLog(origin, 0), to: this.#keys.regionLog(origin, sequence + 1) };
    const [start] = this.#store.scan({ ...before, limit: 1, reverse: true });
    if (start === undefined) return;
    for (const { key, value } of this.#store.scan({ from: start.key, to: this.#keys.regionLogEnd(origin) }))
      yield { first: sequenceOf(key), record: value.slice() };
  }
}

/** Entries `first` to `last`, as they are stored. */
interface TailRecord {
  readonly first: number;
  readonly last: number;
  readonly record: Uint8Array;
}

/** Consecutive records at the end of a log. */
interface Tail {
  readonly records: TailRecord[];
  bytes: number;
}

const tailBytes = 1_024 * 1_024;

/** Drops records while `shouldDrop` holds. The newest stays, so that a read at the end of the log needs no storage. */
function dropOldest(tail: Tail, shouldDrop: (oldest: TailRecord) => boolean): void {
  let count = 0;
  while (count < tail.records.length - 1 && shouldDrop(tail.records[count] as TailRecord))
    tail.bytes -= (tail.records[count++] as TailRecord).record.length;
  tail.records.splice(0, count);
}

function sequenceOf(key: string): number {
  return Number.parseInt(key.slice(-12), 16);
}
