import { randomInt, type NodeId, type Random } from '@skerry/base';
import type { LogIndex } from './types.ts';

/** A request that another node forwarded to this one. */
export interface RemoteRead {
  readonly from: NodeId;
  readonly request: number;
}

/** Reads that wait for one round of heartbeats. */
export interface ReadRound {
  /** The commit index when the round began. */
  readonly index: LogIndex;
  readonly contexts: readonly number[];
  readonly remote: readonly RemoteRead[];
}

/** A request ID is a random number times this value, plus a counter below this value. The result is a safe integer. */
const requestsPerDraw = 2 ** 20;

/** The ReadIndex requests that are queued or in progress. */
export class ReadQueues {
  /**
   * Local reads that have not been assigned to a round or forwarded yet. A new leader keeps them here until it has
   * committed an entry in its term.
   */
  contexts: number[] = [];
  remote: RemoteRead[] = [];
  /** On a leader, the rounds in progress, oldest first. */
  readonly rounds: Map<number, ReadRound> = new Map();
  /** On a follower, the read contexts of each forwarded request that has no response yet, oldest first. */
  readonly forwarded: Map<number, readonly number[]> = new Map();
  /** On a follower, the tick at which the last request was sent. */
  forwardedTick = 0;
  readonly #random: Random;
  #requestBase = 0;
  #requestCount = requestsPerDraw;

  constructor(random: Random) {
    this.#random = random;
  }

  get asked(): boolean {
    return this.contexts.length > 0 || this.remote.length > 0;
  }

  /**
   * Returns a request ID that this node has not used, even before a restart. The response to a request from before a
   * restart may still be in transit, and matching it with a new request would allow a stale read (etcd #20418).
   */
  requestNext(): number {
    if (this.#requestCount === requestsPerDraw) {
      this.#requestBase = randomInt(this.#random, 0, 2 ** 32 - 1) * requestsPerDraw;
      this.#requestCount = 0;
    }
    return this.#requestBase + this.#requestCount++;
  }

  /** Removes and returns the queued local and remote reads. */
  takeAsked(): { contexts: number[]; remote: RemoteRead[] } {
    const { contexts, remote } = this;
    this.contexts = [];
    this.remote = [];
    return { contexts, remote };
  }
}
