import type { ReplicaContext } from '../group/replica-context.ts';
import type { WaitingRead } from '../group/reads.ts';

type Source = Pick<ReplicaContext, 'state'> & { linearize(read: WaitingRead): void };

interface BlockedRead {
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
export class LockedKeyReads {
  readonly #replica: Source;
  #waits: BlockedRead[] = [];

  constructor(replica: Source) {
    this.#replica = replica;
  }

  /**
   * Runs a consistent read of the keys that `matchesKey` selects, once this node has applied everything committed so far
   * and no transaction locks them.
   */
  whenReadable(matchesKey: (key: string) => boolean, wait: Omit<BlockedRead, 'left'>): void {
    this.#replica.linearize({ isOpen: wait.isOpen, serve: () => this.#whenUnlocked(matchesKey, wait) });
  }

  /** Later transactions do not matter, because the read can be ordered before them. */
  #whenUnlocked(matchesKey: (key: string) => boolean, { run, isOpen }: Omit<BlockedRead, 'left'>): void {
    const { crossPartition } = this.#replica.state;
    const left = crossPartition.prepared.size === 0 ? [] : crossPartition.writersOf(matchesKey);
    if (left.length === 0) run();
    else this.#waits.push({ left, run, isOpen });
  }

  /** Runs the reads whose transactions have all ended. Called after the partition has applied entries. */
  onApplied(): void {
    if (this.#waits.length === 0) return;
    const { prepared } = this.#replica.state.crossPartition;
    const done: BlockedRead[] = [];
    this.#waits = this.#waits.filter((wait) => {
      wait.left = wait.left.filter((name) => prepared.has(name));
      if (wait.left.length === 0) done.push(wait);
      return wait.left.length > 0 && wait.isOpen();
    });
    for (const wait of done) if (wait.isOpen()) wait.run();
  }
}
