const limitMin = 8;
/** A burst on an idle node starts with this many requests, because nothing is known yet of what they cost. */
const limitInitial = 32;
const limitMax = 4_096;
/**
 * How long admitted requests may delay each other: per busy client, in all, and on a node with only one client. One loud client thus
 * adds little to the latency of the others, while a client that delays nobody else gets large batches.
 */
const delayMsPerClient = 15;
const delayMsMax = 50;
const delayMsAlone = 100;
/** The most that one response adds to the limit. After a full round of responses, the limit has changed by this factor. */
const gain = 0.75;

/**
 * How many requests of one queue may be in progress. More would finish no sooner, and would delay Raft and other clients inside the
 * replica, where nothing can be reordered or rejected. The limit follows the delay, not the rate: smaller batches lower the rate, so a
 * limit derived from the rate shrinks itself.
 */
export class ConcurrencyLimit {
  value: number = limitInitial;
  /** The service time without load: the disk, and the round trip to the other replicas. */
  #baseMs = 0;

  /** `overlapping` counts the requests that were in progress at some time during this one. `isReached`: the limit holds requests back. */
  sample(serviceMs: number, { overlapping, busyClients, isShared, isReached }: Sample): void {
    // A delay is not caused by load if the request ran alone, or if a low limit has not cured it. Other slow responses, such as the
    // first ones of a burst on cold code, must not raise the target. Learning goes on above the lowest limit: a target that stopped
    // just above the delay would leave the limit almost no room to grow.
    const isUnloaded = overlapping <= 1 || Math.max(this.value, overlapping) <= 2 * limitMin;
    if (isUnloaded || serviceMs < this.#baseMs) this.#baseMs += (serviceMs - this.#baseMs) / 8;
    // A request waits for the batch before it, and then for its own.
    const targetMs =
      2 * this.#baseMs + (isShared ? Math.min(delayMsMax, delayMsPerClient * busyClients) : delayMsAlone);
    const change = gain * Math.max(-0.5, 1 - serviceMs / targetMs);
    if (change < 0 || isReached) this.value = Math.min(limitMax, Math.max(limitMin, this.value + change));
  }

  /** Moves an unused limit toward its initial value, because the next requests may cost more. Returns false once it is there. */
  decay(): boolean {
    if (this.value <= limitInitial) return false;
    this.value = Math.max(limitInitial, 0.9 * this.value);
    return true;
  }
}

interface Sample {
  readonly overlapping: number;
  readonly busyClients: number;
  readonly isShared: boolean;
  readonly isReached: boolean;
}
