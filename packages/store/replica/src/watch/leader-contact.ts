import type { Replica } from '../replica.ts';

/** A partition counts as behind this long after its last contact with a leader. An ordinary election takes less. */
export const behindAfterMs = 2_000;

/** Finds the partitions whose changes no longer reach this node, so that watches can report `behind` (I16). */
export class LeaderContact {
  readonly #onChange: (replica: Replica) => void;
  /** Since when each partition has been out of contact. */
  readonly #lostSinceMs: WeakMap<Replica, number> = new WeakMap();
  readonly #behind: WeakSet<Replica> = new WeakSet();
  readonly #catchingUp: WeakSet<Replica> = new WeakSet();
  /** The partitions whose watchers must learn that the region has synchronized. */
  readonly #unsynchronized: WeakSet<Replica> = new WeakSet();

  constructor(onChange: (replica: Replica) => void) {
    this.#onChange = onChange;
  }

  isBehind(replica: Replica): boolean {
    // A rebuilt region lacks the other regions' data.
    const { isSynchronized } = replica.nodeContext;
    if (!isSynchronized) this.#unsynchronized.add(replica);
    return !isSynchronized || this.#behind.has(replica) || replica.outOfService !== null;
  }

  check(replica: Replica): void {
    const { now, storageStalled, isSynchronized } = replica.nodeContext;
    if (isSynchronized && this.#unsynchronized.delete(replica)) this.#onChange(replica);
    // A follower with a full disk is in contact with the leader, but cannot store its entries.
    const isInService = replica.outOfService === null;
    if (!replica.hasState || (isInService && replica.canPropose && (replica.isLeader || !storageStalled))) {
      this.#lostSinceMs.delete(replica);
      if (this.#behind.has(replica) && replica.hasState) this.#catchUp(replica);
      return;
    }
    const lostMs = this.#lostSinceMs.get(replica) ?? now.monoMs - (replica.staleness.contactMs ?? 0);
    this.#lostSinceMs.set(replica, lostMs);
    if ((isInService && now.monoMs - lostMs < behindAfterMs) || this.#behind.has(replica)) return;
    this.#behind.add(replica);
    this.#onChange(replica);
  }

  /** The partition stays behind until this node has applied what was committed meanwhile. */
  #catchUp(replica: Replica): void {
    if (this.#catchingUp.has(replica)) return;
    this.#catchingUp.add(replica);
    const serve = (): void => {
      this.#catchingUp.delete(replica);
      this.#behind.delete(replica);
      this.#onChange(replica);
    };
    replica.linearize({ serve, isOpen: () => true });
  }
}
