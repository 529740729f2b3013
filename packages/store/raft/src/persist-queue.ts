import { assert, type NodeId } from '@skerry/base';
import type { LogIndex, Term } from './types.ts';

/** A disk write that was emitted and has not been reported as durable yet. */
export interface PersistPending {
  readonly id: number;
  readonly term: Term;
  readonly vote: NodeId | null;
  /**
   * The index up to which the log is durable once this write completes. It is 0 if the write has no entries, or if all
   * of them have been replaced since. It is lowered when a newer leader replaces entries, so that a late completion
   * cannot mark entries as durable that were not part of the write.
   */
  durableTo: LogIndex;
  /** True if this write installs a snapshot. */
  readonly snapshot: boolean;
  readonly handedAtTick: number;
}

/** The outstanding disk writes in the order in which they were emitted. They become durable in that order. */
export class PersistQueue {
  readonly #pending = new Map<number, PersistPending>();
  #idLast = 0;

  get empty(): boolean {
    return this.#pending.size === 0;
  }

  /** The ID of the next write. IDs start at 1. */
  get idNext(): number {
    return this.#idLast + 1;
  }

  /** The tick at which the oldest outstanding write was emitted, or null if none is outstanding. */
  get oldestTick(): number | null {
    if (this.empty) return null;
    for (const persist of this.#pending.values()) return persist.handedAtTick;
    return null;
  }

  push(persist: PersistPending): void {
    assert(persist.id === this.idNext, 'persist ids count up', { id: persist.id, idNext: this.idNext });
    this.#idLast = persist.id;
    this.#pending.set(persist.id, persist);
  }

  /** Removes and returns the oldest write if its ID is at most `id`. */
  takeUpTo(id: number): PersistPending | null {
    assert(id <= this.#idLast, 'acknowledged a persist that was never emitted', { id, idLast: this.#idLast });
    for (const persist of this.#pending.values()) {
      if (persist.id > id) return null;
      this.#pending.delete(persist.id);
      return persist;
    }
    return null;
  }

  /** Records that the entries from `index` on were replaced, so the outstanding writes no longer make them durable. */
  replacedFrom(index: LogIndex): void {
    for (const persist of this.#pending.values()) {
      if (persist.durableTo >= index) persist.durableTo = (index - 1) as LogIndex;
    }
  }
}
