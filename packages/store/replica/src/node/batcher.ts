/** A policy for how long ready work waits so that more can join its batch. */
export interface BatchPolicy {
  /** The longest wait, measured from the previous batch. */
  readonly waitMsMax: number;
  /** A batch that reaches this count or `bytesMax` is sent immediately. Absent means no limit. */
  readonly countMax?: number;
  readonly bytesMax?: number;
  /** Nothing waits while fewer calls than this are open. If absent, there is no minimum. */
  readonly openMin?: number;
}

/**
 * The policies of all places where a node delays work to form batches, following Nagle's algorithm (RFC 896). Each
 * batch has a fixed cost in turns, messages or syncs. Work that arrives after an idle period is sent immediately.
 */
export const batchPolicies: Readonly<
  Record<'forward' | 'promotions' | 'entry' | 'toRegion' | 'toLinkLog' | 'fromRegion', BatchPolicy>
> = {
  /** Consistent writes from a follower to the leader, while earlier ones await their results. */
  forward: { waitMsMax: 5, openMin: 8 },
  /** Pending writes from their node to the leader, unless a call waits for them. */
  promotions: { waitMsMax: 25, countMax: 1_024, bytesMax: 512 * 1_024 },
  /** Commands that the leader combines into one log entry. */
  entry: { waitMsMax: 40, countMax: 256, openMin: 16 },
  /** Region-log entries that are combined into one frame. Each frame costs every other region a commit. */
  toRegion: { waitMsMax: 25, countMax: 64 },
  /** Region-log entries that are combined into one message of the link's log. The wait is shorter unless acknowledgments are late. */
  toLinkLog: { waitMsMax: 100, countMax: 64 },
  /** Entries from other regions that share a commit. The wait is shorter than a sender's, so that a single stream does not wait twice. */
  fromRegion: { waitMsMax: 20, countMax: 64 },
};

/**
 * A batch is sent once it has this fraction of the open calls. Clients that await each response before their next call
 * cannot add much more, so waiting would only add latency.
 */
const openFractionEnough = 0.75;

/** The work that is ready to be sent. */
export interface ReadyWork {
  readonly count?: number;
  readonly bytes?: number;
  /** The number of open calls, whether ready or in flight. */
  readonly openCount?: number;
  /** Lowers `waitMsMax` for this decision. */
  readonly waitMs?: number;
}

/** Decides whether a batch should wait. It buffers nothing itself, so its owner must check again in a later turn. */
export class Batcher {
  readonly #policy: Required<BatchPolicy>;
  #sentMs = Number.NEGATIVE_INFINITY;

  constructor({ waitMsMax, countMax = Infinity, bytesMax = Infinity, openMin = 0 }: BatchPolicy) {
    this.#policy = { waitMsMax, countMax, bytesMax, openMin };
  }

  shouldWait(nowMs: number, { count = 0, bytes = 0, openCount = Infinity, waitMs = Infinity }: ReadyWork): boolean {
    const { waitMsMax, countMax, bytesMax, openMin } = this.#policy;
    if (count >= countMax || bytes >= bytesMax || openCount < openMin || count >= openCount * openFractionEnough)
      return false;
    return nowMs - this.#sentMs < Math.min(waitMs, waitMsMax);
  }

  recordSend(nowMs: number): void {
    this.#sentMs = nowMs;
  }

  /** Lets the next batch go without a wait, as after an idle period. */
  skipNextWait(): void {
    this.#sentMs = Number.NEGATIVE_INFINITY;
  }
}
