import { assertPresent } from '@skerry/base';
import { nameOf, Names, type Name, type Writer } from './names.ts';
import type { Call, Living, Stored } from './records.ts';
import type { Stamp } from './stamps.ts';
import { Witness } from './witness.ts';

/** What a region has at one key. */
export interface KeyState {
  /** A name that was seen and has no record here is gone, and cannot come back. */
  readonly living: Map<Name, Stored>;
  /** The timestamp of the last delete. It is only a hint: it may be forgotten at any time, which resets it to 0. */
  deleted: Stamp;
}

/** One effect in a region's log: how some names stand since then, with their records or gone. */
export interface Entry {
  readonly key: number;
  readonly living: Living;
  readonly names: readonly Name[];
  readonly deleted: Stamp;
  /** For the judge: what had its effect. */
  readonly deeds: readonly Call[];
}

/** What is left of a log: `entries` from the number `first` on. */
export interface KeptLog {
  first: number;
  entries: readonly Entry[];
}

/** What a region says before its state: all names that it has seen, and how far it is in each log. */
export interface Opening {
  /** Under which it writes its own names at the moment. */
  readonly life: Writer;
  readonly seen: Names;
  readonly positions: ReadonlyMap<Writer, number>;
}

/** The state of another region, of which all keys before `next` are taken. */
export interface Taking extends Opening {
  readonly id: number;
  next: number;
}

/** The outcome of a call, kept for its duplicates and for later writes that saw one of them. */
export interface Outcome {
  /** Absent: somebody who saw it took its place before it came. */
  readonly name?: Name;
  readonly stamp?: Stamp;
  /** An increment: its number in the total `name`. */
  readonly number?: number;
  readonly begun?: readonly Name[];
}

/** All that a region keeps. The rule is in `join.ts`; this file only says what there is. */
export class Region {
  /** Names the region's log. */
  log: Writer;
  /** Names what the region writes itself: another one in each of its lives. */
  writer: Writer;
  #drawn = 0;
  readonly keys: readonly KeyState[];
  /** Every name of which the region has ever known how it stands. */
  readonly seen: Names;
  /** Writes that its nodes have handed in, under the names that those gave them. Of no interest to other regions. */
  readonly handedIn: Names;
  /** An upper bound on every timestamp that the region has ever held. */
  clock: Stamp = 0;
  readonly outcomes: Map<Call, Outcome>;
  /** By calls that have not come yet: what changes that came before them call the beginning of their document. */
  readonly beginnings: Map<Call, readonly Name[]>;
  /** By log: how many of its entries are applied. */
  readonly positions: Map<Writer, number>;
  readonly logs: Map<Writer, KeptLog>;
  /** What was lost by a decision of this region. */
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

  /** A name for a write of the region's own. */
  drawName(): Name {
    return nameOf(this.writer, ++this.#drawn);
  }

  position(log: Writer): number {
    return this.positions.get(log) ?? 0;
  }

  /**
   * Does the region know how this name stands at this key? While it takes the state of another one, the names of that one count for the
   * keys that are through.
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
 * Restores all nodes of a region from `backup`. Subsequent writes get new names. A region that is notified of the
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
