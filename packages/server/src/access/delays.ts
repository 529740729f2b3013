import { bytesIn, type Meter } from './rate-limit.ts';
import type { Caller } from './table.ts';

/** A changed limit applies to waiting requests after at most this long. */
const recheckMs = 1_000;

/** The part of a request's record that {@link RateLimitDelays} uses. */
export interface Delayed {
  readonly request: { readonly operation: object };
  readonly source: { readonly caller: Caller | null };
}

export interface DelaysHost<R> {
  nowMs(): number;
  later(delayMs: number, run: () => void): void;
  /** Called when the rate limit has admitted and counted the request. */
  start(request: R): void;
}

/** Requests that wait for room in their caller's rate limit, in the order of their arrival. */
export class RateLimitDelays<R extends Delayed> {
  readonly #host: DelaysHost<R>;
  /**
   * The waiting requests of each limiter. Each queue has one pending timer, and is deleted when that timer finds it
   * empty.
   */
  readonly #queues = new Map<Meter, Set<R>>();
  /** The limiter in whose queue each request waits. */
  readonly #meters = new Map<R, Meter>();

  constructor(host: DelaysHost<R>) {
    this.#host = host;
  }

  get count(): number {
    return this.#meters.size;
  }

  /** Starts the request if the limit has room and no earlier request of its caller waits. Otherwise queues it. */
  add(request: R, meter: Meter): void {
    const queue = this.#queues.get(meter);
    this.#meters.set(request, meter);
    meter.hasDelayed = true;
    if (queue !== undefined) return void queue.add(request);
    const first = new Set([request]);
    this.#queues.set(meter, first);
    this.#advance(meter, first);
  }

  remove(request: R): void {
    const meter = this.#meters.get(request);
    if (meter === undefined) return;
    const queue = this.#queues.get(meter) as Set<R>;
    this.#meters.delete(request);
    queue.delete(request);
    meter.hasDelayed = queue.size > 0;
  }

  /** Starts the queued requests until one exceeds the limit, and schedules the next attempt for it. */
  #advance(meter: Meter, queue: Set<R>): void {
    for (const request of queue) {
      // Look up the limiter again, because the rules may have changed. A caller that is no longer limited does not
      // wait.
      const current = request.source.caller?.meter();
      const waitMs = current?.take(bytesIn(request.request.operation), this.#host.nowMs()) ?? 0;
      if (waitMs > 0) return this.#host.later(Math.min(waitMs, recheckMs), () => this.#advance(meter, queue));
      this.remove(request);
      this.#host.start(request);
    }
    this.#queues.delete(meter);
  }
}
