import type { Writer } from './names.ts';
import type { Call } from './records.ts';
import type { Stamp } from './stamps.ts';

export interface KeyWitness {
  /** The operations that have taken effect on this key in this region. */
  readonly deeds: Set<Call>;
  /** The timestamp of the last delete. Unlike `KeyState.deleted`, it is never forgotten. */
  lastDelete: Stamp;
  /** The highest position in each log at which another region read a page of this key for this region. */
  readonly readAt: Map<Writer, number>;
}

/**
 * Bookkeeping for the checker, which is copied and transferred with a region's state. The merge rule never reads it.
 */
export class Witness {
  readonly keys: readonly KeyWitness[];
  /** The keys that have changed since the last check. */
  readonly touched: Set<number> = new Set();
  /** True if a record was added to the conflict ledger a second time. */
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

  /** Merges the sender's witness of a key, and the sender's log positions, when a page is applied. */
  takePage(index: number, theirs: KeyWitness, positions: ReadonlyMap<Writer, number>): void {
    this.hear(index, theirs.deeds);
    this.noteDelete(index, theirs.lastDelete);
    const { readAt } = this.key(index);
    for (const [log, n] of [...positions, ...theirs.readAt]) readAt.set(log, Math.max(n, readAt.get(log) ?? 0));
  }
}
