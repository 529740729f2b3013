import type { ReplicaId } from '@skerry/base';
import type { Dot } from '@skerry/crdt';

/**
 * If a refused write is not pushed again within this time, the sender no longer has it, and later writes stop waiting
 * for it.
 */
const giveUpMs = 10_000;

interface RefusedRange {
  /** The first refused sequence number that is still missing, and the last refused one. */
  next: number;
  last: number;
  /** When `next` was refused. */
  refusedMs: number;
}

/**
 * Tracks the pushed writes that this node had no room for, by writer. That writer's later writes must be refused too,
 * or this node might promote them without their predecessors: nodes promote in dot order. A writer's dots have no gaps.
 */
export class RefusedPushes {
  readonly #ranges: Map<ReplicaId, RefusedRange> = new Map();

  refuse({ replica, sequence }: Dot, nowMs: number): void {
    const range = this.#ranges.get(replica);
    if (range === undefined) {
      this.#ranges.set(replica, { next: sequence, last: sequence, refusedMs: nowMs });
      return;
    }
    if (sequence <= range.next) range.refusedMs = nowMs;
    range.next = Math.min(range.next, sequence);
    range.last = Math.max(range.last, sequence);
  }

  /**
   * True if an earlier write of this writer was refused and is still missing. `isKnown` returns whether a dot is pending
   * or settled.
   */
  followsRefusedWrite({ replica, sequence }: Dot, isKnown: (dot: Dot) => boolean, nowMs: number): boolean {
    const range = this.#ranges.get(replica);
    if (range === undefined) return false;
    while (range.next <= range.last && isKnown({ replica, sequence: range.next })) {
      range.next++;
      range.refusedMs = nowMs;
    }
    if (range.next <= range.last && nowMs - range.refusedMs <= giveUpMs) return sequence > range.next;
    this.#ranges.delete(replica);
    return false;
  }
}
