import { shareList } from '@skerry/api';
import type { StateMachine } from '../state/state-machine.ts';
import type { NodeContext } from '../node/node-context.ts';
import { WatchIndex, type Watched } from './watch-index.ts';
import type { ReplicaContext } from '../group/replica-context.ts';

/**
 * The size of a node's cached results, including their encodings. Beyond this limit or `resultsMax`, the least recently
 * used results are dropped.
 */
export const readCacheBytesMax: number = 32 * 1_024 * 1_024;
const resultsMax = 1_024;
/** A larger result would leave no room for its encodings. */
export const resultBytesMax: number = 10 * 1_024 * 1_024;
const unusedMsMax = 60_000;
/** The heap that the objects of one entry or event take. */
export const itemHeapBytes = 256;

/** A read that is in progress. */
export interface Reservation<Result> {
  /** Keeps the result, unless one of its keys has changed since the read began. `bytes` is the size of the keys and values in `items`. */
  fill(result: Result, contents: { readonly items: readonly unknown[]; readonly bytes: number }): void;
}

interface Slot {
  readonly name: string;
  /** A change of one of these keys drops the slot; null: the result never changes. */
  readonly keys: Watched | null;
  /** undefined: the read is in progress. */
  result: unknown;
  bytes: number;
  usedMs: number;
}

/** The state and hash range of a partition. All results depend on these, in addition to their keys. */
interface Source {
  readonly state: StateMachine;
  readonly modulus: number;
  readonly knownModulus: number;
}

/**
 * The results of a node's recent scans, for all APIs. A result is dropped at the moment at which the state machine changes one of its
 * keys, so a hit always equals a new scan. The cache lies below access control, sessions and linearization: a read passes those first,
 * and its name includes the prefixes to which it was narrowed.
 */
export class ReadCache {
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly ReplicaContext[];
  /** The slots by name, least recently used first. */
  readonly #slots: Map<string, Slot> = new Map();
  readonly #byKeys: WatchIndex<Slot> = new WatchIndex();
  #sources: readonly Source[] = [];
  #bytes = 0;
  #hitCount = 0;
  #missCount = 0;

  constructor(nodeContext: NodeContext, replicas: readonly ReplicaContext[]) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
  }

  metrics(): Readonly<Record<string, number>> {
    return {
      read_cache_bytes: this.#bytes,
      read_cache_hits_total: this.#hitCount,
      read_cache_misses_total: this.#missCount,
    };
  }

  /** `name` must identify the kind of the read and all of its parameters. */
  find<Result>(name: string): Result | undefined {
    const result = this.#touch(name)?.result as Result | undefined;
    if (result === undefined) this.#missCount++;
    else this.#hitCount++;
    return result;
  }

  /** Call it before the read looks at its first key. */
  reserve<Result>(name: string, keys: Watched | null): Reservation<Result> {
    const slot = this.#add(name, keys);
    return {
      fill: (result, { items, bytes }) => {
        const size = bytes + items.length * itemHeapBytes;
        if (size > resultBytesMax) return this.#drop(slot);
        slot.result = result;
        this.#grow(slot, size);
        if (this.#has(slot)) shareList(items, (added) => this.#grow(slot, added));
      },
    };
  }

  /**
   * Returns a cached object of at most `bytes` that collects facts about past revisions or log entries. No write
   * invalidates those facts.
   */
  getOrCreate<Facts>(name: string, bytes: number, make: () => Facts): Facts {
    const slot = this.#touch(name) ?? this.#add(name, null);
    if (slot.result === undefined) {
      slot.result = make();
      this.#grow(slot, bytes);
    }
    return slot.result as Facts;
  }

  tick(): void {
    if (this.#sources.length === 0) return;
    for (const slot of this.#slots.values()) {
      if (this.#nodeContext.now.monoMs - slot.usedMs < unusedMsMax) return;
      this.#drop(slot);
    }
    this.#sources = [];
  }

  #touch(name: string): Slot | undefined {
    this.#dropIfSourcesChanged();
    const slot = this.#slots.get(name);
    if (slot === undefined) return undefined;
    this.#slots.delete(name);
    this.#slots.set(name, slot);
    slot.usedMs = this.#nodeContext.now.monoMs;
    return slot;
  }

  #add(name: string, keys: Watched | null): Slot {
    const earlier = this.#touch(name);
    if (earlier !== undefined) this.#drop(earlier);
    const slot: Slot = { name, keys, result: undefined, bytes: 0, usedMs: this.#nodeContext.now.monoMs };
    this.#slots.set(name, slot);
    if (keys !== null) this.#byKeys.add(keys, slot);
    this.#grow(slot, name.length);
    return slot;
  }

  #has(slot: Slot): boolean {
    return this.#slots.get(slot.name) === slot;
  }

  #grow(slot: Slot, bytes: number): void {
    if (!this.#has(slot)) return;
    slot.bytes += bytes;
    this.#bytes += bytes;
    for (const oldest of this.#slots.values()) {
      if (this.#bytes <= readCacheBytesMax && this.#slots.size <= resultsMax) return;
      this.#drop(oldest);
    }
  }

  #drop(slot: Slot): void {
    if (!this.#has(slot)) return;
    this.#slots.delete(slot.name);
    if (slot.keys !== null) this.#byKeys.delete(slot.keys, slot);
    this.#bytes -= slot.bytes;
  }

  readonly #onChange = (key: string): void => {
    if (this.#byKeys.all.size === 0) return;
    for (const slots of this.#byKeys.matching(key)) for (const slot of slots) this.#drop(slot);
  };

  /** A snapshot, a move or a split changes keys without writing them one by one, so it drops all results. */
  #dropIfSourcesChanged(): void {
    const { slices } = this.#nodeContext;
    const isKnown = ({ id, state }: ReplicaContext): boolean => {
      const source = this.#sources[id];
      return (
        source?.state === state &&
        source.modulus === state.header.split.modulus &&
        source.knownModulus === slices.of(id).modulus
      );
    };
    if (this.#replicas.every(isKnown)) return;
    for (const slot of this.#slots.values()) this.#drop(slot);
    this.#sources = this.#replicas.map(({ id, state }) => {
      state.values.records.onChange = this.#onChange;
      return { state, modulus: state.header.split.modulus, knownModulus: slices.of(id).modulus };
    });
  }
}
