import type { Violation } from './facts.ts';

/** Identifies the replica that stores a log: its node, its partition and the generation of its state. */
export interface LogPlace {
  readonly node: string;
  readonly partition: number;
  readonly generation: number;
}

/** A replica's progress in the log of one origin. */
export interface LogPosition {
  readonly origin: number;
  /** The last entry that has been applied. */
  readonly applied: number;
  /** The first entry that is still stored. Earlier entries were dropped, or were covered by anti-entropy. */
  readonly first: number;
}

interface Known {
  /** All entries up to this number were stored, or were skipped by anti-entropy. */
  upTo: number;
  applied: number;
  /** Ranges of stored entries after `upTo`. */
  ahead: { readonly first: number; readonly last: number }[];
}

/**
 * Checks I10: the entries of each origin's log are applied in order and without gaps, and so take effect on each key in
 * that order. For every node of every region, the caller reports the entries that the node stores, and its positions
 * whenever they become durable. The checker requires that:
 *
 * - a sequence number identifies the same entry everywhere, so that renumbering cannot hide a gap or a reordering;
 * - a position advances only over entries that the node stored or that anti-entropy covered;
 * - a replica's position never decreases.
 */
export class RegionLogChecker {
  readonly #entries: Map<string, { readonly hash: number; readonly node: string }> = new Map();
  readonly #known: Map<string, Map<number, Known>> = new Map();
  /** Logs in which a restore may have reused sequence numbers for different entries. */
  readonly #reused: Set<number> = new Set();

  /**
   * Records that a node was restored from a backup. The node restarts from the backup's positions, and reuses sequence
   * numbers in its region's `logs`.
   */
  putBack(node: string, logs: readonly number[]): void {
    for (const name of this.#known.keys()) if (name.startsWith(`${node}/`)) this.#known.delete(name);
    for (const origin of logs) this.#reused.add(origin);
  }

  /** Records that a node deleted its replica. The node may later rejoin the partition from an older snapshot. */
  deleted(place: LogPlace): void {
    this.#known.delete(nameOf(place));
  }

  /** Records that a node stored consecutive entries. `hashes` has one hash for each entry, starting at `first`. */
  stored(
    place: LogPlace,
    { origin, first, hashes }: { origin: number; first: number; hashes: readonly number[] },
  ): Violation | null {
    const known = this.#of(place, origin);
    known.ahead.push({ first, last: first + hashes.length - 1 });
    if (this.#reused.has(origin)) return null;
    for (const [i, hash] of hashes.entries()) {
      const name = `${place.partition}/${origin}/${first + i}`;
      const other = this.#entries.get(name);
      if (other === undefined) this.#entries.set(name, { hash, node: place.node });
      else if (other.hash !== hash)
        return {
          invariant: 'I10',
          message: `${place.node} and ${other.node} have different entries at partition/origin/number ${name}`,
        };
    }
    return null;
  }

  positions(place: LogPlace, positions: readonly LogPosition[]): Violation | null {
    for (const { origin, applied, first } of positions) {
      const known = this.#of(place, origin);
      const log = `in the log of origin ${origin} for partition ${place.partition}, ${place.node}`;
      if (applied < known.applied)
        return {
          invariant: 'I10',
          message: `${log} had applied ${known.applied} entries, but now reports only ${applied}`,
        };
      let upTo = Math.max(known.upTo, first - 1);
      known.ahead.sort((a, b) => a.first - b.first);
      for (const { first: from, last } of known.ahead) if (from <= upTo + 1) upTo = Math.max(upTo, last);
      if (upTo < applied)
        return {
          invariant: 'I10',
          message: `${log} has applied ${applied} entries, but never received entry ${upTo + 1}`,
        };
      known.ahead = known.ahead.filter(({ last }) => last > applied);
      known.upTo = applied;
      known.applied = applied;
    }
    return null;
  }

  #of(place: LogPlace, origin: number): Known {
    const name = nameOf(place);
    const logs = this.#known.get(name) ?? new Map<number, Known>();
    this.#known.set(name, logs);
    const known = logs.get(origin) ?? { upTo: 0, applied: 0, ahead: [] };
    logs.set(origin, known);
    return known;
  }
}

function nameOf({ node, partition, generation }: LogPlace): string {
  return `${node}/${partition}/${generation}`;
}
