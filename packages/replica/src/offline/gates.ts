import type { HeldWrite } from './pending.ts';

/**
 * Runs callbacks once given pending writes are settled, that is, once this replica has applied their outcome from the
 * Raft log. A consistent call uses this to wait for the pending writes that its node already had.
 */
export class Gates {
  readonly #byWrite: Map<HeldWrite, Set<Gate>> = new Map();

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
    const gate: Gate = { left: new Set(held), run, isOpen };
    for (const one of held) {
      const gates = this.#byWrite.get(one);
      if (gates === undefined) this.#byWrite.set(one, new Set([gate]));
      else gates.add(gate);
    }
  }

  /** Drops cancelled barriers, which would otherwise accumulate while there is no quorum. */
  prune(): void {
    for (const [held, gates] of this.#byWrite) {
      for (const gate of gates) if (!gate.isOpen()) gates.delete(gate);
      if (gates.size === 0) this.#byWrite.delete(held);
    }
  }

  /** The writes that a barrier waits for. This node promotes them even if another node accepted them. */
  wanted(): Iterable<HeldWrite> {
    return this.#byWrite.keys();
  }

  settled(held: HeldWrite): void {
    const gates = this.#byWrite.get(held);
    if (gates === undefined) return;
    this.#byWrite.delete(held);
    for (const gate of gates) {
      gate.left.delete(held);
      if (gate.left.size === 0) gate.run();
    }
  }
}

interface Gate {
  readonly left: Set<HeldWrite>;
  readonly run: () => void;
  readonly isOpen: () => boolean;
}
