import { operationBytes, type RateLimiter } from './rate-limit.ts';
import type { Caller } from './table.ts';

/** A changed limit applies to waiting requests after at most this long. */
const recheckMs = 1_000;

/** The part of a request's record that {@link RateLimitDelays} uses. */
export interface DelayedRequest {
  readonly request: { readonly operation: object };
  readonly source: { readonly caller: Caller | null };
}

export interface DelaysHost<R> {
  nowMs(): number;
  schedule(delayMs: number, run: () => void): void;
  /** Called when the rate limit has admitted and counted the request. */
  start(request: R): void;
}

/** Requests that wait for room in their caller's rate limit, in the order of their arrival. */
export class RateLimitDelays<R extends DelayedRequest> {
  readonly #host: DelaysHost<R>;
  /**
   * The waiting requests of each limiter. Each queue has one pending timer, and is deleted when that timer finds it
   * empty.
   */
  readonly #queues = new Map<RateLimiter, Set<R>>();
  /** The limiter in whose queue each request waits. */
  readonly #limiters = new Map<R, RateLimiter>();

  constructor(host: DelaysHost<R>) {
    this.#host = host;
  }

  get count(): number {
    return this.#limiters.size;
  }

  /** Starts the request if the limit has room and no earlier request of its caller waits. Otherwise queues it. */
  add(request: R, limiter: RateLimiter): void {
    const queue = this.#queues.get(limiter);
    this.#limiters.set(request, limiter);
    limiter.hasDelayed = true;
    if (queue !== undefined) return void queue.add(request);
    const newQueue = new Set([request]);
    this.#queues.set(limiter, newQueue);
    this.#drain(limiter, newQueue);
  }

  remove(request: R): void {
    const limiter = this.#limiters.get(request);
    if (limiter === undefined) return;
    const queue = this.#queues.get(limiter) as Set<R>;
    this.#limiters.delete(request);
    queue.delete(request);
    limiter.hasDelayed = queue.size > 0;
  }

  /** Starts the queued requests until one exceeds the limit, and schedules the next attempt for it. */
  #drain(limiter: RateLimiter, queue: Set<R>): void {
    for (const request of queue) {
      // Look up the limiter again, because the rules may have changed. A caller that is no longer limited does not
      // wait.
      const currentLimiter = request.source.caller?.limiter();
      const waitMs = currentLimiter?.take(operationBytes(request.request.operation), this.#host.nowMs()) ?? 0;
      if (waitMs > 0) return this.#host.schedule(Math.min(waitMs, recheckMs), () => this.#drain(limiter, queue));
      this.remove(request);
      this.#host.start(request);
    }
    this.#queues.delete(limiter);
  }
}
