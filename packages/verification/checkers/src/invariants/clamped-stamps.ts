import type { Violation } from './facts.ts';

/**
 * Checks that no committed timestamp exceeds the leader's clock plus the allowed clock skew. The leader writes this
 * limit into each entry. The check applies to a single region only, because timestamps from other regions are not bound
 * by the limit.
 */
export class ClampChecker {
  /** The limit for each partition and index. If entries of several terms had that index, the highest limit applies. */
  readonly #limits: Map<string, number> = new Map();
  /** The highest committed timestamp of each partition. */
  readonly #highestWallMs: Map<number, number> = new Map();
  /** The highest limit of any entry of each partition. */
  readonly #highestLimitMs: Map<number, number> = new Map();
  readonly #promises: boolean;

  /**
   * Set `promises` if the run has cross-partition transactions. Such a transaction's writes get their timestamp from an
   * earlier entry, possibly under another leader, and later timestamps continue from it.
   */
  constructor({ promises }: { readonly promises: boolean } = { promises: false }) {
    this.#promises = promises;
  }

  /** Records that a node wrote an entry with this timestamp limit at this index. */
  limited({ partition, index, limitMs }: { partition: number; index: number; limitMs: number }): void {
    const name = `${partition}/${index}`;
    this.#limits.set(name, Math.max(this.#limits.get(name) ?? 0, limitMs));
    this.#highestLimitMs.set(partition, Math.max(this.#highestLimitMs.get(partition) ?? 0, limitMs));
  }

  /** Records that partition `half` was split from `whole`, and so continues from its timestamps. */
  split(half: number, whole: number): void {
    for (const highest of [this.#highestWallMs, this.#highestLimitMs])
      highest.set(half, Math.max(highest.get(half) ?? 0, highest.get(whole) ?? 0));
  }

  /** The highest timestamp allowed in this entry: its limit, or the highest committed timestamp if that is higher. */
  limitAt(partition: number, index: number): number {
    const own = this.#limits.get(`${partition}/${index}`) ?? 0;
    const earlier = this.#promises ? (this.#highestLimitMs.get(partition) ?? 0) : 0;
    return Math.max(this.#highestWallMs.get(partition) ?? 0, own, earlier);
  }

  committed(change: {
    readonly partition: number;
    readonly index: number;
    readonly key: string;
    readonly wallMs: number;
    readonly version: string;
    readonly limitMs: number;
  }): Violation | null {
    const { partition, index, key, wallMs, version, limitMs } = change;
    this.#highestWallMs.set(partition, Math.max(this.#highestWallMs.get(partition) ?? 0, wallMs));
    // Incrementing the highest timestamp may carry into the next millisecond.
    if (wallMs <= limitMs + 1) return null;
    return {
      invariant: 'clamp',
      message: `${key} got the timestamp ${version} at ${partition}/${index}, ${wallMs - limitMs} ms beyond the leader's limit`,
    };
  }
}
