import type { ClientRequest, OverLimit } from '@skerry/protocol';
import { z } from 'zod';

/** What one caller may ask of one node. What is absent is not limited. */
export interface RateLimit {
  readonly requestsPerSecond?: number | undefined;
  /** Of keys and values, written and read; not of what watches tell. */
  readonly bytesPerSecond?: number | undefined;
}

const perSecond = z.int().min(1).optional();
export const rateLimitSchema: z.ZodType<RateLimit> = z.strictObject({
  requestsPerSecond: perSecond,
  bytesPerSecond: perSecond,
});

/** What all of them allow together: limits are not added up, the largest one counts. */
export function largestLimit(limits: readonly (RateLimit | undefined)[]): RateLimit {
  const largest = (name: keyof RateLimit): number | undefined => {
    const given = limits.map((limit) => limit?.[name] ?? Number.POSITIVE_INFINITY);
    const most = Math.max(...given);
    return given.length === 0 || most === Number.POSITIVE_INFINITY ? undefined : most;
  };
  return { requestsPerSecond: largest('requestsPerSecond'), bytesPerSecond: largest('bytesPerSecond') };
}

/**
 * A token bucket: it holds what one second allows, and fills evenly. What is larger than that needs a full one and leaves a debt, so
 * that it passes, and is paid for after.
 */
class Bucket {
  readonly perSecond: number;
  #level: number;
  #atMs: number;

  constructor(size: number, nowMs: number) {
    this.perSecond = size;
    this.#level = size;
    this.#atMs = nowMs;
  }

  /** How long until `amount` may be taken; 0: now. */
  waitMs(amount: number, nowMs: number): number {
    const filled = (Math.max(0, nowMs - this.#atMs) * this.perSecond) / 1_000;
    this.#level = Math.min(this.perSecond, this.#level + filled);
    this.#atMs = nowMs;
    const missing = Math.min(amount, this.perSecond) - this.#level;
    return missing <= 0 ? 0 : Math.ceil((missing * 1_000) / this.perSecond);
  }

  take(amount: number): void {
    this.#level -= amount;
  }
}

/** One caller against its limit, whatever connections it comes by. */
export class Meter {
  #requests: Bucket | null = null;
  #bytes: Bucket | null = null;
  /** Requests that were refused. */
  refused = 0;
  /** Delayed requests wait for their turn. No other request takes from the buckets meanwhile, or they could wait forever. */
  hasDelayed = false;

  /** What was taken under the same limit stays taken. */
  setLimit({ requestsPerSecond, bytesPerSecond }: RateLimit, nowMs: number): void {
    this.#requests = bucketOf(this.#requests, requestsPerSecond, nowMs);
    this.#bytes = bucketOf(this.#bytes, bytesPerSecond, nowMs);
  }

  get limit(): RateLimit {
    return { requestsPerSecond: this.#requests?.perSecond, bytesPerSecond: this.#bytes?.perSecond };
  }

  get countsBytes(): boolean {
    return this.#bytes !== null;
  }

  /** Counts a request if the limit has room for it, and returns 0. Otherwise it returns the milliseconds until there is room. */
  take(bytes: number, nowMs: number): number {
    const waitMs = this.waitMs(nowMs, bytes);
    if (waitMs > 0) return waitMs;
    this.#requests?.take(1);
    this.#bytes?.take(bytes);
    return 0;
  }

  /** Counts a request that may be refused. Returns the reason for the refusal, or null. */
  enter(bytes: number, nowMs: number): string | null {
    const waitMs = this.hasDelayed ? Math.max(1, this.waitMs(nowMs, bytes)) : this.take(bytes, nowMs);
    if (waitMs === 0) return null;
    this.refused++;
    const limit =
      this.#bytes === null || (this.#requests?.waitMs(1, nowMs) ?? 0) > 0
        ? `${this.#requests?.perSecond} requests per second`
        : `${this.#bytes.perSecond} bytes per second`;
    return `the rate limit is ${limit} on each node; retry in ${waitMs} ms`;
  }

  /** What was read, which is known only then. */
  spend(bytes: number): void {
    this.#bytes?.take(bytes);
  }

  /** How long until the next request may pass. */
  waitMs(nowMs: number, bytes = 1): number {
    return Math.max(this.#requests?.waitMs(1, nowMs) ?? 0, this.#bytes?.waitMs(bytes, nowMs) ?? 0);
  }
}

/** What happens to a request above the limit. A limit must never cost its caller a lock, a lease or a watch. */
export function overLimitOf(operation: ClientRequest['operation']): OverLimit {
  switch (operation.kind) {
    // A late renewal is as bad as a refused one. The holder of a global lock reads the voters with each renewal.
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

function bucketOf(before: Bucket | null, size: number | undefined, nowMs: number): Bucket | null {
  if (size === undefined) return null;
  return before?.perSecond === size ? before : new Bucket(size, nowMs);
}

/** About how many bytes of keys and values stand in a request. */
export function bytesIn(part: unknown): number {
  if (typeof part === 'string' || part instanceof Uint8Array) return part.length;
  if (typeof part !== 'object' || part === null) return 0;
  return Object.values(part).reduce<number>((sum, each) => sum + bytesIn(each), 0);
}
