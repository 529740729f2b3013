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

/** Random part times this, plus a counter below it, is a request's name; it stays a safe integer. */
const requestsPerDraw = 2 ** 20;

/** Where reads wait. */
export class ReadQueues {
  /** Asked since the last output, or since before the leader had committed in its term. */
  contexts: number[] = [];
  remote: RemoteRead[] = [];
  /** Leader: rounds under way, oldest first. */
  readonly rounds: Map<number, ReadRound> = new Map();
  /** Follower: the contexts of the requests under way, oldest first. */
  readonly forwarded: Map<number, readonly number[]> = new Map();
  /** Follower: when the last request was sent. */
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

  /** Takes what was asked, leaving nothing. */
  takeAsked(): { contexts: number[]; remote: RemoteRead[] } {
    const { contexts, remote } = this;
    this.contexts = [];
    this.remote = [];
    return { contexts, remote };
  }
}
