import { randomHex, type ClientId, type Random, type RegionId } from '@skerry/base';
import type { WriteId } from '@skerry/protocol';

/**
 * Creates a client ID: 12 hex digits of a time in milliseconds, then 20 random hex digits. A session begins at the region's
 * time, and a global write at the wall-clock time of its first attempt.
 */
export function newClientId(startMs: number, random: Random): ClientId {
  return (startMs.toString(16).padStart(12, '0').slice(-12) + randomHex(random, 10)) as ClientId;
}

/**
 * One client ID in one region. It allocates sequence numbers per partition, and tracks which of them have a response.
 */
export class Session {
  readonly client: ClientId;
  readonly region: RegionId;
  readonly #partitions = new Map<number, Sequences>();

  constructor(client: ClientId, region: RegionId) {
    this.client = client;
    this.region = region;
  }

  /** Returns the next sequence number for `partition`. */
  allocate(partition: number): number {
    return this.#of(partition).allocate();
  }

  /** Builds the ID that a write of this session carries in its request. */
  writeId(partition: number, sequence: number, retry: boolean): WriteId {
    const sequences = this.#of(partition);
    sequences.sentBelow = sequences.answeredBelow;
    return { client: this.client, sequence, answeredBelow: sequences.answeredBelow, retry };
  }

  /**
   * Records that the write's result is no longer needed. `isLarge` marks a result that the region should discard even
   * if no later write acknowledges it.
   */
  finish(partition: number, sequence: number, isLarge = false): void {
    const sequences = this.#of(partition);
    sequences.finish(sequence);
    if (isLarge) sequences.lastLarge = Math.max(sequences.lastLarge, sequence);
  }

  /** Partitions that may still store a large result, because no write has acknowledged it. */
  get unacknowledged(): number[] {
    return [...this.#partitions].filter(([, { lastLarge, sentBelow }]) => lastLarge >= sentBelow).map(([at]) => at);
  }

  #of(partition: number): Sequences {
    let sequences = this.#partitions.get(partition);
    if (sequences === undefined) this.#partitions.set(partition, (sequences = new Sequences()));
    return sequences;
  }
}

class Sequences {
  #next = 1;
  #low = 1;
  /** The sequence numbers above `#low` that finished out of order. */
  readonly #answered = new Set<number>();
  /** The `answeredBelow` of the last write that was sent. */
  sentBelow = 1;
  /** The highest sequence number with a large result, or 0 if there is none. */
  lastLarge = 0;

  get answeredBelow(): number {
    return this.#low;
  }

  allocate(): number {
    return this.#next++;
  }

  finish(sequence: number): void {
    if (sequence > this.#low) this.#answered.add(sequence);
    if (sequence !== this.#low) return;
    this.#low++;
    while (this.#answered.delete(this.#low)) this.#low++;
  }
}
