import { continuesLock, type ClientRequest, type OverLimit } from '@skerry/protocol';
import { z } from 'zod';

/** The rate limit of one caller on one node. An absent field means no limit. */
export interface RateLimit {
  readonly requestsPerSecond?: number | undefined;
  /** Counts the keys and values that are written and read, but not watch events. */
  readonly bytesPerSecond?: number | undefined;
}

const perSecond = z.int().min(1).optional();
export const rateLimitSchema: z.ZodType<RateLimit> = z.strictObject({
  requestsPerSecond: perSecond,
  bytesPerSecond: perSecond,
});

/** Combines the limits of several roles. The largest one applies; they are not added up. */
export function largestLimit(limits: readonly (RateLimit | undefined)[]): RateLimit {
  const largest = (name: keyof RateLimit): number | undefined => {
    const rates = limits.map((limit) => limit?.[name] ?? Number.POSITIVE_INFINITY);
    const highest = Math.max(...rates);
    return rates.length === 0 || highest === Number.POSITIVE_INFINITY ? undefined : highest;
  };
  return { requestsPerSecond: largest('requestsPerSecond'), bytesPerSecond: largest('bytesPerSecond') };
}

/**
 * A token bucket that holds one second's allowance and refills continuously. A larger amount needs a full bucket and
 * leaves a debt, so it can still pass and is paid off afterwards.
 */
class TokenBucket {
  readonly perSecond: number;
  /** The available tokens as of `#refilledAtMs`. A negative number is a debt. */
  #tokens: number;
  #refilledAtMs: number;

  constructor(perSecondRate: number, nowMs: number) {
    this.perSecond = perSecondRate;
    this.#tokens = perSecondRate;
    this.#refilledAtMs = nowMs;
  }

  /** The time until `amount` can be taken, or 0 if it can be taken now. */
  waitMs(amount: number, nowMs: number): number {
    const refill = (Math.max(0, nowMs - this.#refilledAtMs) * this.perSecond) / 1_000;
    this.#tokens = Math.min(this.perSecond, this.#tokens + refill);
    this.#refilledAtMs = nowMs;
    const missing = Math.min(amount, this.perSecond) - this.#tokens;
    return missing <= 0 ? 0 : Math.ceil((missing * 1_000) / this.perSecond);
  }

  take(amount: number): void {
    this.#tokens -= amount;
  }
}

/** Enforces the rate limit of one caller, across all its connections. */
export class RateLimiter {
  #requestBucket: TokenBucket | null = null;
  #byteBucket: TokenBucket | null = null;
  /** The number of rejected requests. */
  refusedCount = 0;
  /**
   * True while delayed requests are waiting. No other request takes from the buckets meanwhile, or the delayed ones
   * could starve.
   */
  hasDelayed = false;

  /** Sets the limit. A bucket whose rate is unchanged keeps its level. */
  setLimit({ requestsPerSecond, bytesPerSecond }: RateLimit, nowMs: number): void {
    this.#requestBucket = bucketOf(this.#requestBucket, requestsPerSecond, nowMs);
    this.#byteBucket = bucketOf(this.#byteBucket, bytesPerSecond, nowMs);
  }

  get limit(): RateLimit {
    return { requestsPerSecond: this.#requestBucket?.perSecond, bytesPerSecond: this.#byteBucket?.perSecond };
  }

  get countsBytes(): boolean {
    return this.#byteBucket !== null;
  }

  /** Counts a request if the limit has room for it, and returns 0. Otherwise it returns the milliseconds until there is room. */
  take(bytes: number, nowMs: number): number {
    const waitMs = this.waitMs(nowMs, bytes);
    if (waitMs > 0) return waitMs;
    this.#requestBucket?.take(1);
    this.#byteBucket?.take(bytes);
    return 0;
  }

  /** Counts a request that may be refused. Returns the reason for the refusal, or null. */
  takeOrReject(bytes: number, nowMs: number): string | null {
    // Delayed requests have priority, so this one is refused even if the buckets have room.
    const waitMs = this.hasDelayed ? Math.max(1, this.waitMs(nowMs, bytes)) : this.take(bytes, nowMs);
    if (waitMs === 0) return null;
    this.refusedCount++;
    const limit =
      this.#byteBucket === null || (this.#requestBucket?.waitMs(1, nowMs) ?? 0) > 0
        ? `${this.#requestBucket?.perSecond} requests per second`
        : `${this.#byteBucket.perSecond} bytes per second`;
    return `the rate limit is ${limit} on each node; retry in ${waitMs} ms`;
  }

  /** Charges the bytes of a response, whose size is known only after the request was served. */
  chargeResponse(bytes: number): void {
    this.#byteBucket?.take(bytes);
  }

  /** How long until the next request may pass. */
  waitMs(nowMs: number, bytes = 1): number {
    return Math.max(this.#requestBucket?.waitMs(1, nowMs) ?? 0, this.#byteBucket?.waitMs(bytes, nowMs) ?? 0);
  }
}

/**
 * How to treat a request above the limit: `serve` it anyway, `delay` it until there is room, or `refuse` it. A limit
 * must never cost its caller a lock, a lease or a watch.
 */
export function overLimitOf(operation: ClientRequest['operation']): OverLimit {
  if (continuesLock(operation)) return 'serve';
  switch (operation.kind) {
    // A late renewal is as bad as a refused one. The holder of a global lock of 0.8 reads the voters with each renewal.
    case 'leaseKeepAlive':
    case 'renewLeases':
    case 'leaseRevoke':
    case 'voters':
      return 'serve';
    case 'watch':
    case 'changes':
      return 'delay';
    // The response to a renewal in the Consul API describes the session, which takes a read of that one lease.
    case 'leases':
      return !operation.prefix && operation.limit === 0 ? 'serve' : 'refuse';
    default:
      return 'refuse';
  }
}

function bucketOf(before: TokenBucket | null, perSecondRate: number | undefined, nowMs: number): TokenBucket | null {
  if (perSecondRate === undefined) return null;
  return before?.perSecond === perSecondRate ? before : new TokenBucket(perSecondRate, nowMs);
}

/** The approximate number of bytes of keys and values in a request. */
export function operationBytes(part: unknown): number {
  if (typeof part === 'string' || part instanceof Uint8Array) return part.length;
  if (typeof part !== 'object' || part === null) return 0;
  return Object.values(part).reduce<number>((sum, each) => sum + operationBytes(each), 0);
}
