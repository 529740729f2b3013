import type { NodeStatus } from '@skerry/replica';

/** A node that stays in contact with its leaders counts as current for this long after a consistent read. */
const trustedMs = 30_000;

interface ObservedNode {
  readonly status: () => NodeStatus;
  /** True if all partitions of the node are quiet. */
  readonly isQuiet: () => boolean;
}

/**
 * Decides when a census needs a consistent read. That read wakes every partition, so one for each scrape would keep a
 * region awake for as long as it is scraped often.
 */
export class CensusFreshness {
  readonly #node: ObservedNode;
  #readMs: number = Number.NEGATIVE_INFINITY;

  constructor(node: ObservedNode) {
    this.#node = node;
  }

  /** Resolves once local reads are current, and rejects if `readConsistently` does. */
  async ensure(readConsistently: () => Promise<unknown>): Promise<void> {
    const startMs = performance.now();
    const { partitions, storageFull } = this.#node.status();
    const isFollowing = !storageFull && partitions.every(({ quorum }) => quorum);
    if (isFollowing && (this.#node.isQuiet() || startMs - this.#readMs < trustedMs)) return;
    this.#readMs = Number.NEGATIVE_INFINITY;
    await readConsistently();
    this.#readMs = startMs;
  }
}
