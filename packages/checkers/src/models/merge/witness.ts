import type { Writer } from './names.ts';
import type { Call } from './records.ts';
import type { Stamp } from './stamps.ts';

export interface KeyWitness {
  /** Deeds that have had their effect here. */
  readonly deeds: Set<Call>;
  /** The timestamp of the last delete. Unlike `KeyState.deleted`, it is never forgotten. */
  lastDelete: Stamp;
  /** How far others were in each log when pages of this key were read there. */
  readonly readAt: Map<Writer, number>;
}

/** Goes wherever the state of a region goes, and is for the judge alone: the rule never reads it. */
export class Witness {
  readonly keys: readonly KeyWitness[];
  /** Keys at which something has happened since the judge looked. */
  readonly touched: Set<number> = new Set();
  /** Something was written into the ledger that was there already. */
  hasLostTwice = false;

  constructor(from: number | Witness) {
    const before = typeof from === 'number' ? Array.from({ length: from }, () => null) : from.keys;
    this.keys = before.map((key) => ({
      deeds: new Set(key?.deeds),
      lastDelete: key?.lastDelete ?? 0,
      readAt: new Map(key?.readAt),
    }));
  }

  key(index: number): KeyWitness {
    return this.keys[index] as KeyWitness;
  }

  hear(index: number, deeds: Iterable<Call>): void {
    const key = this.key(index);
    for (const deed of deeds) key.deeds.add(deed);
  }

  noteDelete(index: number, stamp: Stamp): void {
    const key = this.key(index);
    key.lastDelete = Math.max(key.lastDelete, stamp);
  }

  /** A page came with what its giver knew of the key, and how far he was in each log. */
  takePage(index: number, theirs: KeyWitness, positions: ReadonlyMap<Writer, number>): void {
    this.hear(index, theirs.deeds);
    this.noteDelete(index, theirs.lastDelete);
    const { readAt } = this.key(index);
    for (const [log, n] of [...positions, ...theirs.readAt]) readAt.set(log, Math.max(n, readAt.get(log) ?? 0));
  }
}
