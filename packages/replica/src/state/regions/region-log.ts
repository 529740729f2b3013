import { hashText, replicaId, type PartitionId, type RegionId, type ReplicaId } from '@skerry/base';
import type { StateKeys } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import { count, list, record, region, replica, type Field } from '../record.ts';
import { decodeEntryList } from './region-entry.ts';
import type { Positions } from './region-record.ts';

/** One origin's log in one region, and how much of it there is. */
export interface OriginState {
  readonly region: RegionId;
  /** Entries up to here took effect here. */
  applied: number;
  /** Entries from here on are kept. */
  first: number;
  /** Of the entries that are kept. */
  bytes: number;
  /** 0, or of a log that was ended: entries up to here were taken as an offer, into this region's own log. */
  offered: number;
  /** Its region was re-seeded since, and has begun another one. */
  ended: boolean;
  /**
   * What its region had applied of all logs when it first reported as another one: all that is left of this one is in there. It
   * is emptied once every region has that. null: it has not reported as another one.
   */
  endedAt: Positions | null;
}

/** A log is named after the leader that founded it: drawn once, and the same on every replica. */
export function originOf(region: RegionId, partition: PartitionId, founder: ReplicaId | string): ReplicaId {
  const seed = `${region}/${partition}/${founder}`;
  return replicaId((hashText(`origin ${seed}`) & 0xffff) * 0x1_0000_0000 + (hashText(`log ${seed}`) || 1));
}

/** A log of which nothing came as entries yet, or all up to `applied` otherwise. */
export function originState(region: RegionId, applied = 0, offered = 0): OriginState {
  return { region, applied, first: applied + 1, bytes: 0, offered, ended: false, endedAt: null };
}

/** How far a region has applied one origin's log. */
export interface OriginPosition {
  readonly origin: ReplicaId;
  /** The region that the origin belongs to. */
  readonly region: RegionId;
  readonly applied: number;
  /** See {@link OriginState}. */
  readonly offered: number;
}

export const positionListLayout: Field<readonly OriginPosition[]> = list(
  record<OriginPosition>({ origin: replica, region, applied: count, offered: count }),
);

/** What a region has of each log, be it as entries or as offers that were made of them. */
export function takenPositions(positions: readonly OriginPosition[]): Map<ReplicaId, number> {
  return new Map(positions.map(({ origin, applied, offered }) => [origin, Math.max(applied, offered)] as const));
}

/**
 * The logs of all origins as this region applied them (docs/internals/replication.md), kept until every known region has them. One
 * record holds the entries of one batch, under the number of its first.
 */
export class RegionLog {
  readonly #keys: StateKeys;
  readonly #store: StagedStore;
  /** The newest entries once more, so that passing them on reads no storage. */
  readonly #tails: Map<ReplicaId, Tail> = new Map();

  constructor(keys: StateKeys, store: StagedStore) {
    this.#keys = keys;
    this.#store = store;
  }

  /** Appends what follows the last entry: so many entries, as `encodeEntryList` gives them. */
  append(
    origin: ReplicaId,
    state: OriginState,
    { count, record }: { readonly count: number; readonly record: Uint8Array },
  ): void {
    const first = state.applied + 1;
    this.#store.defer(this.#keys.regionLog(origin, first), record);
    state.bytes += record.length;
    this.#remember(origin, { first, last: first + count - 1, record });
  }

  /** Entries from `from` on, at least one if there is one, else at most about `bytesMax`. The caller knows that `from` is kept. */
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

  /** Forgets whole records that lie below `until`, at most `limit` of them. */
  trim(origin: ReplicaId, state: OriginState, until: number, limit: number): void {
    let previous: { key: string; bytes: number } | null = null;
    let left = limit;
    const range = {
      from: this.#keys.regionLog(origin, state.first),
      to: this.#keys.regionLog(origin, until + 1),
      limit: limit + 1,
    };
    for (const { key, value } of this.#store.scan(range)) {
      const sequence = sequenceOf(key);
      // A record goes once the next one starts at or below `until`: then all of its entries lie below.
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

  #remember(origin: ReplicaId, appended: TailRecord): void {
    let tail = this.#tails.get(origin);
    if (tail === undefined || tail.records.at(-1)?.last !== appended.first - 1) {
      tail = { records: [], bytes: 0 };
      this.#tails.set(origin, tail);
    }
    tail.records.push(appended);
    tail.bytes += appended.record.length;
    if (tail.bytes <= 2 * tailBytes) return;
    let drop = 0;
    while (tail.bytes > tailBytes && drop < tail.records.length - 1)
      tail.bytes -= (tail.records[drop++] as TailRecord).record.length;
    tail.records.splice(0, drop);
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

/** Each record follows on the one before. */
interface Tail {
  readonly records: TailRecord[];
  bytes: number;
}

const tailBytes = 1_024 * 1_024;

function sequenceOf(key: string): number {
  return Number.parseInt(key.slice(-12), 16);
}
