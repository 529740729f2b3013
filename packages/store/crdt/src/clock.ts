import type { ReplicaId } from '@skerry/base';
import { stampAfter, stampMax, stampZero, type Stamp } from './stamp.ts';

/**
 * A hybrid logical clock (Kulkarni, Demirbas et al. 2014). It never reads a wall clock: `nowMs` is an argument.
 * The caller must:
 * - persist `last` with each write and restore it, so that no timestamp is reused after a restart with the clock set
 *   back;
 * - clamp another node's timestamp before observing it, so that one fast clock does not advance all the others.
 */
export class HybridClock {
  readonly #replica: ReplicaId;
  /** The highest timestamp issued or observed. It never decreases. */
  #last: Stamp;

  constructor(replica: ReplicaId, restored: Stamp | null = null) {
    this.#replica = replica;
    this.#last = restored ?? stampZero;
  }

  /**
   * Returns a timestamp above all issued and observed ones. Its `wallMs` is `nowMs`, or that of `last` if that is
   * later.
   */
  next(nowMs: number): Stamp {
    this.#last = stampAfter(this.#last, nowMs, this.#replica);
    return this.#last;
  }

  observe(stamp: Stamp): void {
    this.#last = stampMax(this.#last, stamp);
  }

  get last(): Stamp {
    return this.#last;
  }
}
