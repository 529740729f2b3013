import { bytesIn, type Meter } from './rate-limit.ts';
import type { Caller } from './table.ts';

/** A changed limit applies to waiting requests after at most this long. */
const recheckMs = 1_000;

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
  /** A meter has a queue exactly while a timer is set for it. */
  readonly #queues = new Map<Meter, Set<R>>();
  readonly #meters = new Map<R, Meter>();

  constructor(host: DelaysHost<R>) {
    this.#host = host;
  }

  get count(): number {
    return this.#meters.size;
  }

  /** Starts the request now or later. */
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

  #advance(meter: Meter, queue: Set<R>): void {
    for (const request of queue) {
      // The caller may have lost its limit meanwhile.
      const current = request.source.caller?.meter();
      const waitMs = current?.take(bytesIn(request.request.operation), this.#host.nowMs()) ?? 0;
      if (waitMs > 0) return this.#host.later(Math.min(waitMs, recheckMs), () => this.#advance(meter, queue));
      this.remove(request);
      this.#host.start(request);
    }
    this.#queues.delete(meter);
  }
}
