import { assertPresent } from '@skerry/base';
import { nameOf, Names, type Name, type Writer } from './names.ts';
import type { Call, Living, Stored } from './records.ts';
import type { Stamp } from './stamps.ts';
import { Witness } from './witness.ts';

/** A region's state for one key. */
export interface KeyState {
  /** The live records by dot. A dot that was seen and has no record here is removed, and cannot reappear. */
  readonly living: Map<Name, Stored>;
  /** The timestamp of the last delete. It is only a hint: it may be forgotten at any time, which resets it to 0. */
  deleted: Stamp;
}

/** An entry of a region log. It gives the new state of each dot in `names`: its record in `living`, or removed. */
export interface Entry {
  readonly key: number;
  readonly living: Living;
  readonly names: readonly Name[];
  readonly deleted: Stamp;
  /** The operations that took effect with this entry. Only the checker reads them. */
  readonly deeds: readonly Call[];
}

/** The retained part of a log. `first` is the sequence number of `entries[0]`. */
export interface KeptLog {
  first: number;
  entries: readonly Entry[];
}

/** The header of a state transfer: all dots that the sender has seen, and its position in each log. */
export interface Opening {
  /** The sender's current writer ID, which changes when it is restored from a backup. */
  readonly life: Writer;
  readonly seen: Names;
  readonly positions: ReadonlyMap<Writer, number>;
}

/** An incoming state transfer. The pages of all keys before `next` have been applied. */
export interface Taking extends Opening {
  readonly id: number;
  next: number;
}

/** The outcome of a call, kept for its duplicates and for later writes that saw one of them. */
export interface Outcome {
  /** The write's dot. It is absent if a later write replaced this one before it arrived. */
  readonly name?: Name;
  readonly stamp?: Stamp;
  /** For an increment, its number within the total that `name` identifies. */
  readonly number?: number;
  readonly begun?: readonly Name[];
}

/** The complete state of a region in the model. The merge rule itself is in `join.ts`. */
export class Region {
  /** The ID of the region's own log. */
  log: Writer;
  /** The writer ID in the region's own dots. Each restore from a backup assigns a new ID. */
  writer: Writer;
  #drawn = 0;
  readonly keys: readonly KeyState[];
  /** Every dot that the region has seen, whether its record is live or removed. */
  readonly seen: Names;
  /** The original dots of the writes that the region's nodes have submitted. They are not sent to other regions. */
  readonly handedIn: Names;
  /** An upper bound on every timestamp that the region has ever held. */
  clock: Stamp = 0;
  readonly outcomes: Map<Call, Outcome>;
  /**
   * For each call that has not arrived yet, the dots by which changes that arrived earlier identify the start of its
   * document.
   */
  readonly beginnings: Map<Call, readonly Name[]>;
  /** The number of applied entries of each log. */
  readonly positions: Map<Writer, number>;
  readonly logs: Map<Writer, KeptLog>;
  /** The conflict ledger: the records that this region discarded in conflicts. */
  readonly ledger: Map<Name, Stored>;
  taking: Taking | null = null;
  readonly witness: Witness;

  constructor(writer: Writer, from: number | Region) {
    this.log = writer;
    this.writer = writer;
    const before = typeof from === 'number' ? null : from;
    this.keys =
      before?.keys.map(({ living, deleted }) => ({ living: new Map(living), deleted })) ??
      Array.from({ length: from as number }, () => ({ living: new Map(), deleted: 0 }));
    this.seen = before?.seen.copy() ?? new Names();
    this.handedIn = before?.handedIn.copy() ?? new Names();
    this.outcomes = new Map(before?.outcomes);
    this.beginnings = new Map(before?.beginnings);
    this.positions = new Map(before?.positions);
    this.logs = new Map([...(before?.logs ?? [])].map(([log, kept]) => [log, { ...kept }]));
    this.ledger = new Map(before?.ledger);
    this.witness = new Witness(before?.witness ?? this.keys.length);
    if (before === null) return;
    this.log = before.log;
    this.clock = before.clock;
  }

  key(index: number): KeyState {
    return assertPresent(this.keys[index], 'no such key', { index });
  }

  /** Allocates a dot for one of the region's own writes. */
  drawName(): Name {
    return nameOf(this.writer, ++this.#drawn);
  }

  position(log: Writer): number {
    return this.positions.get(log) ?? 0;
  }

  /**
   * Returns true if the region has seen the dot. During a state transfer, the sender's dots also count for the keys
   * whose pages have been applied.
   */
  hasSeen(key: number, name: Name): boolean {
    if (this.seen.has(name)) return true;
    return this.taking !== null && key < this.taking.next && this.taking.seen.has(name);
  }

  knowsWrite(name: Name): boolean {
    return this.seen.has(name) || this.handedIn.has(name);
  }
}

/**
 * Restores all nodes of a region from `backup`. Subsequent writes get new dots. A region that is notified of the
 * restore (`isTold`) starts a new log immediately. Otherwise it starts one when it learns that another region has more
 * entries of its log than it has itself (`hearOfOwnLog`).
 */
export function restored(backup: Region, writer: Writer, isTold: boolean): Region {
  const region = new Region(writer, backup);
  if (!isTold) return region;
  region.log = writer;
  region.outcomes.clear();
  return region;
}

export function hearOfOwnLog(region: Region, { positions }: Region): void {
  if ((positions.get(region.log) ?? 0) > region.position(region.log)) region.log = region.writer;
}
