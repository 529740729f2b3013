import type { Violation } from './facts.ts';

/** Where a log is kept: the node and which of its states. */
export interface LogPlace {
  readonly node: string;
  readonly partition: number;
  readonly generation: number;
}

/** How far a node's state has come in one origin's log. */
export interface LogPosition {
  readonly origin: number;
  /** Entries up to here took effect. */
  readonly applied: number;
  /** Entries from here on are kept; what lies below was dropped, or came by state exchange. */
  readonly first: number;
}

interface Known {
  /** All entries up to here were stored, or stepped over by a state exchange. */
  upTo: number;
  applied: number;
  /** Entries that were stored behind `upTo`. */
  ahead: { readonly first: number; readonly last: number }[];
}

/**
 * I10: per origin, entries are taken in region-log order without gaps, and so take effect on each key in that order. To be told, of every node of every region, the
 * entries that it stores, and its positions whenever those become durable:
 *
 * - the entry of one number is the same everywhere, so that order and gaps cannot hide behind another numbering;
 * - a position moves over entries that the node has, or over what a state exchange brought, and over nothing else;
 * - a position never falls within one copy.
 */
export class RegionLogChecker {
  readonly #entries: Map<string, { readonly hash: number; readonly node: string }> = new Map();
  readonly #known: Map<string, Map<number, Known>> = new Map();
  /** Logs of which a number may stand for two entries. */
  readonly #reused: Set<number> = new Set();

  /**
   * Records that a node was restored from a backup. The node restarts from the backup's positions, and reuses sequence
   * numbers in its region's `logs`.
   */
  putBack(node: string, logs: readonly number[]): void {
    for (const name of this.#known.keys()) if (name.startsWith(`${node}/`)) this.#known.delete(name);
    for (const origin of logs) this.#reused.add(origin);
  }

  /** The node has deleted this copy. If it left the partition, it may rejoin from a snapshot that is older than the copy. */
  deleted(place: LogPlace): void {
    this.#known.delete(nameOf(place));
  }

  /** `hashes`: of the entries from `first` on, which the node now has. */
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
      const log = `of the log of ${origin}, partition ${place.partition}, ${place.node}`;
      if (applied < known.applied)
        return { invariant: 'I10', message: `${log} had applied ${known.applied} entries, and now ${applied}` };
      let upTo = Math.max(known.upTo, first - 1);
      known.ahead.sort((a, b) => a.first - b.first);
      for (const { first: from, last } of known.ahead) if (from <= upTo + 1) upTo = Math.max(upTo, last);
      if (upTo < applied)
        return { invariant: 'I10', message: `${log} has applied ${applied} entries, but ${upTo + 1} never came` };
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
