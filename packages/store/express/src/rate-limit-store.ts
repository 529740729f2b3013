import { checkOptions } from '@skerry/base';
import type { Counter } from '@skerry/client';
import { checkDuration, hashOf, Keyspace, lifetimeOf, type StoreClient, type StoreOptions } from './keyspace.ts';

/** The hits of one caller in the current window. */
export interface RateLimitHits {
  totalHits: number;
  resetTime: Date;
}

/** A store for express-rate-limit, created by {@link rateLimitStore}. */
export interface RateLimitStore {
  /** False, because all processes share the counts. */
  readonly localKeys: false;
  /** The prefix of the keys, which includes the length of the window. */
  readonly prefix: string;
  /** express-rate-limit calls this with its options. */
  init(options: { readonly windowMs: number }): void;
  get(caller: string): Promise<RateLimitHits | undefined>;
  increment(caller: string): Promise<RateLimitHits>;
  decrement(caller: string): Promise<void>;
  resetKey(caller: string): Promise<void>;
}

/**
 * Returns a store for express-rate-limit, which counts the requests of all regions in fixed windows. It needs no quorum.
 * Give each limiter a store of its own, with its own `prefix`.
 */
export function rateLimitStore(db: StoreClient, options: StoreOptions = {}): RateLimitStore {
  checkOptions('rateLimitStore()', options, ['prefix', 'timeoutMs']);
  return new SkerryRateLimitStore(new Keyspace(db, { ...options, prefix: options.prefix ?? 'rate/' }));
}

interface Window {
  readonly counter: Counter;
  readonly resetTime: Date;
  readonly expiresInMs: number;
}

class SkerryRateLimitStore implements RateLimitStore {
  readonly localKeys = false;
  readonly #keys: Keyspace;
  #windowMs: number | null = null;

  constructor(keys: Keyspace) {
    this.#keys = keys;
  }

  get prefix(): string {
    return this.#windowMs === null ? this.#keys.prefix : `${this.#keys.prefix}${this.#windowMs}/`;
  }

  init({ windowMs }: { readonly windowMs: number }): void {
    this.#windowMs = checkDuration('windowMs', windowMs);
  }

  async get(caller: string): Promise<RateLimitHits | undefined> {
    const { counter, resetTime } = this.#windowOf(caller);
    const totalHits = await this.#hitsOf(counter);
    return totalHits > 0 ? { totalHits, resetTime } : undefined;
  }

  /** A request that is in flight during a failover can count twice, which is better than failing it. */
  async increment(caller: string): Promise<RateLimitHits> {
    const { counter, resetTime, expiresInMs } = this.#windowOf(caller);
    const { value } = await this.#keys.repeatable((options) => counter.add(1, { ...options, expiresInMs }));
    if (value === null) throw new Error(`the access token needs the right to read ${JSON.stringify(this.prefix)}`);
    // Concurrent decrements can take the counter below 0, which must not allow further requests.
    if (value < 1n) await this.#keys.once((options) => counter.add(1n - value, { ...options, expiresInMs }));
    return { totalHits: Math.max(1, Number(value)), resetTime };
  }

  async decrement(caller: string): Promise<void> {
    const { counter, expiresInMs } = this.#windowOf(caller);
    // The request may have been counted in the previous window, and must not raise the limit of this one.
    if ((await this.#hitsOf(counter)) > 0)
      await this.#keys.once((options) => counter.add(-1, { ...options, expiresInMs }));
  }

  async resetKey(caller: string): Promise<void> {
    const { key } = this.#windowOf(caller).counter;
    await this.#keys.repeatable((options) => this.#keys.db.delete(key, options));
  }

  async #hitsOf(counter: Counter): Promise<number> {
    return Number((await this.#keys.once((options) => counter.get(options))).value ?? 0);
  }

  /** Each window has its own key, because a deadline alone would let an expired count from another region merge into a new one. */
  #windowOf(caller: string): Window {
    const windowMs = this.#windowMs;
    if (windowMs === null) throw new Error('the store has no window yet; pass it to rateLimit() first');
    const { db } = this.#keys;
    const window = Math.floor((db.runtime.wallMs?.() ?? Date.now()) / windowMs);
    return {
      counter: db.counter(`${this.prefix}${hashOf(String(caller))}/${window}`),
      resetTime: new Date((window + 1) * windowMs),
      expiresInMs: lifetimeOf(2 * windowMs),
    };
  }
}
