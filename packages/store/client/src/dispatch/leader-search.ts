import type { WelcomeMessage } from '@skerry/protocol';

/** An ordinary election takes less. */
const leaderlessMsMax = 3_000;
/** The pause between two searches doubles up to this limit, because the whole region may lack a quorum. */
const pauseMsMax = 30_000;
/** A client that has made no quorum-less call for this long is idle, and searches only after its next call. */
const idleAfterMs = 60_000;

/**
 * Decides when a client with quorum-less calls looks for a node that has more leaders than its own. Such calls succeed on a
 * node that is cut off from its region, so no failure makes the client leave it. Each search needs a call since the last one.
 */
export class LeaderSearch {
  readonly #search: () => void;
  /** When the next search may begin. It is infinite while the node knows all leaders. */
  #dueMs = Number.POSITIVE_INFINITY;
  #pauseMs = leaderlessMsMax;
  /** When the latest quorum-less call since the last search was made. */
  #calledMs = Number.NEGATIVE_INFINITY;

  constructor(search: () => void) {
    this.#search = search;
  }

  /** Records the leaders that the main node knows. */
  setLeaders(leaders: WelcomeMessage['leaders'], nowMs: number): void {
    if (leaders.includes(null)) this.#dueMs = Math.min(this.#dueMs, nowMs + this.#pauseMs);
    else [this.#dueMs, this.#pauseMs] = [Number.POSITIVE_INFINITY, leaderlessMsMax];
  }

  /** Records a quorum-less call. Returns when to call {@link tick}. */
  called(nowMs: number): number {
    this.#calledMs = nowMs;
    return this.#dueMs;
  }

  /** Returns when to call this method again. */
  tick(nowMs: number): number {
    if (nowMs >= this.#calledMs + idleAfterMs) return Number.POSITIVE_INFINITY;
    if (nowMs < this.#dueMs) return this.#dueMs;
    this.#pauseMs = Math.min(2 * this.#pauseMs, pauseMsMax);
    this.#dueMs = nowMs + this.#pauseMs;
    this.#calledMs = Number.NEGATIVE_INFINITY;
    this.#search();
    return nowMs;
  }
}
