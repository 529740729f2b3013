import type { Partition } from '../partition.ts';

/** A partition counts as behind this long after its last contact with a leader. An ordinary election takes less. */
export const behindAfterMs = 2_000;

/** Finds the partitions whose changes no longer reach this node, so that watches can report `behind` (I16). */
export class LeaderContact {
  readonly #onChange: (partition: Partition) => void;
  /** Since when each partition has been out of contact. */
  readonly #lostSinceMs: WeakMap<Partition, number> = new WeakMap();
  readonly #behind: WeakSet<Partition> = new WeakSet();
  readonly #catchingUp: WeakSet<Partition> = new WeakSet();

  constructor(onChange: (partition: Partition) => void) {
    this.#onChange = onChange;
  }

  isBehind(partition: Partition): boolean {
    // A rebuilt region lacks the other regions' data. The partition is recorded, so that its watchers learn when that ends.
    if (!partition.turn.isSynchronized) this.#behind.add(partition);
    return this.#behind.has(partition) || partition.outOfService !== null;
  }

  check(partition: Partition): void {
    const { now, storageStalled, isSynchronized } = partition.turn;
    // A follower with a full disk is in contact with the leader, but cannot store its entries.
    const isInService = partition.outOfService === null;
    if (!partition.hasState || (isInService && partition.canPropose && (partition.isLeader || !storageStalled))) {
      this.#lostSinceMs.delete(partition);
      if (this.#behind.has(partition) && partition.hasState && isSynchronized) this.#catchUp(partition);
      return;
    }
    const lostMs = this.#lostSinceMs.get(partition) ?? now.monoMs - (partition.staleness.contactMs ?? 0);
    this.#lostSinceMs.set(partition, lostMs);
    if ((isInService && now.monoMs - lostMs < behindAfterMs) || this.#behind.has(partition)) return;
    this.#behind.add(partition);
    this.#onChange(partition);
  }

  /** The partition stays behind until this node has applied what was committed meanwhile. */
  #catchUp(partition: Partition): void {
    if (this.#catchingUp.has(partition)) return;
    this.#catchingUp.add(partition);
    const serve = (): void => {
      this.#catchingUp.delete(partition);
      this.#behind.delete(partition);
      this.#onChange(partition);
    };
    partition.linearize({ serve, isOpen: () => true });
  }
}
