import type { PartitionCore } from '../group/core.ts';
import type { WaitingRead } from '../group/reads.ts';

type Source = Pick<PartitionCore, 'state'> & { linearize(read: WaitingRead): void };

interface Wait {
  /** The names of the transactions that must still end, because they may write the keys being read. */
  left: readonly string[];
  readonly run: () => void;
  readonly isOpen: () => boolean;
}

/**
 * Delays consistent reads of keys that a cross-partition transaction has locked for writing. The transaction may
 * already be committed and acknowledged before this partition learns of the decision, so a read waits until the
 * transaction has ended in this partition.
 */
export class HeldKeys {
  readonly #partition: Source;
  #waits: Wait[] = [];

  constructor(partition: Source) {
    this.#partition = partition;
  }

  /**
   * Runs a consistent read of the keys that `matchesKey` selects, once this node has applied everything committed so far
   * and no transaction locks them.
   */
  whenReadable(matchesKey: (key: string) => boolean, wait: Omit<Wait, 'left'>): void {
    this.#partition.linearize({ isOpen: wait.isOpen, serve: () => this.#whenFree(matchesKey, wait) });
  }

  /** Later transactions do not matter, because the read can be ordered before them. */
  #whenFree(matchesKey: (key: string) => boolean, { run, isOpen }: Omit<Wait, 'left'>): void {
    const { spanning } = this.#partition.state;
    const left = spanning.prepared.size === 0 ? [] : spanning.writersOf(matchesKey);
    if (left.length === 0) run();
    else this.#waits.push({ left, run, isOpen });
  }

  /** Runs the reads whose transactions have all ended. Called after the partition has applied entries. */
  applied(): void {
    if (this.#waits.length === 0) return;
    const { prepared } = this.#partition.state.spanning;
    const done: Wait[] = [];
    this.#waits = this.#waits.filter((wait) => {
      wait.left = wait.left.filter((name) => prepared.has(name));
      if (wait.left.length === 0) done.push(wait);
      return wait.left.length > 0 && wait.isOpen();
    });
    for (const wait of done) if (wait.isOpen()) wait.run();
  }
}
