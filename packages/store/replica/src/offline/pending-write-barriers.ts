import type { HeldWrite } from './pending.ts';

/**
 * Runs callbacks once given pending writes are settled, that is, once this replica has applied their outcome from the
 * Raft log. A consistent call uses this to wait for the pending writes that its node already had.
 */
export class PendingWriteBarriers {
  /** True if a call was released after the partition last sent its writes and reads, so that it needs another turn. */
  isBehind = false;
  readonly #byWrite: Map<HeldWrite, Set<Barrier>> = new Map();

  get isEmpty(): boolean {
    return this.#byWrite.size === 0;
  }

  /**
   * Runs `run` once all of `held` are settled, or immediately if it is empty. `isOpen` returns false once the caller
   * has cancelled.
   */
  wait(held: readonly HeldWrite[], run: () => void, isOpen: () => boolean): void {
    if (held.length === 0) {
      run();
      return;
    }
    const barrier: Barrier = { unsettled: new Set(held), run, isOpen };
    for (const one of held) {
      const barriers = this.#byWrite.get(one);
      if (barriers === undefined) this.#byWrite.set(one, new Set([barrier]));
      else barriers.add(barrier);
    }
  }

  /** Drops cancelled barriers, which would otherwise accumulate while there is no quorum. */
  prune(): void {
    for (const [held, barriers] of this.#byWrite) {
      for (const barrier of barriers) if (!barrier.isOpen()) barriers.delete(barrier);
      if (barriers.size === 0) this.#byWrite.delete(held);
    }
  }

  /** The writes that a barrier waits for. This node promotes them even if another node accepted them. */
  awaitedWrites(): Iterable<HeldWrite> {
    return this.#byWrite.keys();
  }

  onSettled(held: HeldWrite): void {
    const barriers = this.#byWrite.get(held);
    if (barriers === undefined) return;
    this.#byWrite.delete(held);
    for (const barrier of barriers) {
      barrier.unsettled.delete(held);
      if (barrier.unsettled.size > 0) continue;
      this.isBehind = true;
      barrier.run();
    }
  }
}

interface Barrier {
  readonly unsettled: Set<HeldWrite>;
  readonly run: () => void;
  readonly isOpen: () => boolean;
}
