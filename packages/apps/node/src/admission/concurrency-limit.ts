const limitMin = 8;
/** A burst on an idle node starts with this many requests, because their cost is still unknown. */
const limitInitial = 32;
const limitMax = 4_096;
/** How long admitted requests may delay those of other clients: per busy client, and in total. */
const delayMsPerClient = 15;
const delayMsShared = 50;
/** A client that delays no other client gets large batches. */
const delayMsAlone = 100;
/**
 * Under CPU starvation, a round is slow regardless of its size, and a lower limit only lowers the throughput. The total
 * allowed delay therefore rises by up to these factors as the limit falls toward one full batch.
 */
const starvedFactorsMax = { alone: 3, shared: 2 };
const fullBatch = 256;
/** The most that one response adds to the limit. After a full round of responses, the limit has changed by this factor. */
const gain = 0.75;
/** Responses report a delay one round late, so the limit overshoots. It grows more slowly where that would delay other clients. */
const growthShared = 1 / 2;

/** The other users of a queue: none, only clients of other nodes, or clients of this node. */
export type Sharing = 'none' | 'remote' | 'local';

/**
 * How many requests of one queue may be in progress. More would finish no sooner, and would delay Raft and other clients inside the
 * replica, where nothing can be reordered or rejected. The limit follows the delay, not the rate: smaller batches lower the rate, so a
 * limit derived from the rate shrinks itself.
 */
export class ConcurrencyLimit {
  value: number = limitInitial;
  /** The service time without load: the disk, and the round trip to the other replicas. */
  #baseMs = 0;
  /** The limit has reached its minimum, and has not doubled since. */
  #isNearMinimum = false;

  recordSample(serviceMs: number, { overlapping, busyClients, sharing, isReached }: Sample): void {
    // A delay is not caused by load if the request ran alone, or if the lowest limit has not cured it. Other slow responses, such as the
    // first ones of a burst on cold code, must not raise the target.
    this.#isNearMinimum = this.value <= (this.#isNearMinimum ? 2 * limitMin : limitMin);
    const isUnloaded = overlapping <= (this.#isNearMinimum ? 2 * limitMin : 1);
    if (isUnloaded || serviceMs < this.#baseMs) this.#baseMs += (serviceMs - this.#baseMs) / 8;
    // A request waits for the batch before it, and then for its own.
    const headroom = 1 - serviceMs / (2 * this.#baseMs + this.#allowedDelayMs(sharing, busyClients));
    const change = gain * Math.max(-0.5, headroom > 0 && sharing !== 'none' ? growthShared * headroom : headroom);
    if (change < 0 || isReached) this.value = Math.min(limitMax, Math.max(limitMin, this.value + change));
  }

  /**
   * Moves an unused limit toward its initial value, because the next requests may cost more. Returns false once the
   * limit is at or below that value.
   */
  decay(): boolean {
    if (this.value <= limitInitial) return false;
    this.value = Math.max(limitInitial, 0.9 * this.value);
    return true;
  }

  #allowedDelayMs(sharing: Sharing, busyClients: number): number {
    const factorMax = sharing === 'none' ? starvedFactorsMax.alone : starvedFactorsMax.shared;
    const starvedFactor = Math.max(1, factorMax * Math.min(1, fullBatch / this.value));
    switch (sharing) {
      case 'none':
        return starvedFactor * delayMsAlone;
      case 'remote':
        // Any number of the other nodes' clients may be busy.
        return delayMsShared;
      case 'local':
        return Math.min(starvedFactor * delayMsShared, delayMsPerClient * busyClients);
    }
  }
}

interface Sample {
  /** The requests that were in progress at some time during this one. */
  readonly overlapping: number;
  readonly busyClients: number;
  readonly sharing: Sharing;
  /** Whether demand has reached the limit. The limit grows only then. */
  readonly isReached: boolean;
}
