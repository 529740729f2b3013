import type { PartitionCore } from '../group/core.ts';
import type { WaitingRead } from '../group/reads.ts';

type Source = Pick<PartitionCore, 'state'> & { linearize(read: WaitingRead): void };

interface Wait {
  /** Transactions that may be about to change what is to be read. */
  left: readonly string[];
  readonly run: () => void;
  readonly isOpen: () => boolean;
}

/**
 * Consistent reads of keys that a transaction over several partitions holds for writing. It may be decided already, and its caller
 * answered, while this partition has not heard of that; so the read waits until it has ended here.
 */
export class HeldKeys {
  readonly #partition: Source;
  #waits: Wait[] = [];

  constructor(partition: Source) {
    this.#partition = partition;
  }

  /** Runs a consistent read of some keys: once this node has applied what is committed now, and no transaction holds them. */
  whenReadable(isMeant: (key: string) => boolean, wait: Omit<Wait, 'left'>): void {
    this.#partition.linearize({ isOpen: wait.isOpen, serve: () => this.#whenFree(isMeant, wait) });
  }

  /** Later transactions do not matter, because the read can be ordered before them. */
  #whenFree(isMeant: (key: string) => boolean, { run, isOpen }: Omit<Wait, 'left'>): void {
    const { spanning } = this.#partition.state;
    const left = spanning.prepared.size === 0 ? [] : spanning.writersOf(isMeant);
    if (left.length === 0) run();
    else this.#waits.push({ left, run, isOpen });
  }

  /** The state has gone on. */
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
