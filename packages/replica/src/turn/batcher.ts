/** When what is ready to go waits for more to join it. */
export interface Batching {
  /** It waits at most so long after the last batch. */
  readonly waitMsMax: number;
  /** As much as this does not wait. Absent: no amount is enough. */
  readonly countMax?: number;
  readonly bytesMax?: number;
  /** While fewer calls than this are open at once, none waits. Absent: how many are open does not matter. */
  readonly openMin?: number;
}

/**
 * Every place where a replica holds work back to make batches, after Nagle (RFC 896). A batch costs turns, messages or syncs whatever is
 * in it; but what comes after a pause goes at once.
 */
export const batchings: Readonly<Record<'forward' | 'promotions' | 'entry' | 'toRegion' | 'fromRegion', Batching>> = {
  /** Consistent writes, from a follower to the leader, while others are not answered. */
  forward: { waitMsMax: 5, openMin: 8 },
  /** Pending writes, from their node to the leader, while others are not settled. */
  promotions: { waitMsMax: 25, countMax: 1_024, bytesMax: 512 * 1_024 },
  /** Commands, into one entry of the leader's log. */
  entry: { waitMsMax: 10, countMax: 256, openMin: 16 },
  /** Entries of a region log, into one frame. */
  toRegion: { waitMsMax: 5, countMax: 64 },
  /** Entries that other regions sent, into one command. */
  fromRegion: { waitMsMax: 5, countMax: 64 },
};

/**
 * Callers that wait for their answers before they ask again send no more than they did before: once this share of all that is open is
 * there, waiting would only cost time.
 */
const enoughOfOpen = 0.75;

/** What is ready to go. */
export interface Ready {
  readonly count?: number;
  readonly bytes?: number;
  /** Calls that are open at once, ready or under way. */
  readonly open?: number;
  /** Waiting is worth no more than this at the moment. */
  readonly waitMs?: number;
}

/** Says whether a batch goes now. It holds nothing itself, and who owns it asks again in a later turn. */
export class Batcher {
  readonly #batching: Required<Batching>;
  #sentMs = Number.NEGATIVE_INFINITY;

  constructor({ waitMsMax, countMax = Infinity, bytesMax = Infinity, openMin = 0 }: Batching) {
    this.#batching = { waitMsMax, countMax, bytesMax, openMin };
  }

  waits(nowMs: number, { count = 0, bytes = 0, open = Infinity, waitMs = Infinity }: Ready): boolean {
    const { waitMsMax, countMax, bytesMax, openMin } = this.#batching;
    if (count >= countMax || bytes >= bytesMax || open < openMin || count >= open * enoughOfOpen) return false;
    return nowMs - this.#sentMs < Math.min(waitMs, waitMsMax);
  }

  sent(nowMs: number): void {
    this.#sentMs = nowMs;
  }
}
