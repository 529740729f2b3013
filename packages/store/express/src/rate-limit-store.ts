import { checkOptions } from '@skerry/base';
import { SkerryError, type Counter, type Response } from '@skerry/client';
import { warn, warnUnlessAwaited } from './failures.ts';
import {
  checkDuration,
  hashOf,
  Keyspace,
  lifetimeOf,
  type Call,
  type StoreClient,
  type StoreOptions,
} from './keyspace.ts';
import { LeaderCalls } from './leader-calls.ts';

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
  /** Never rejects, because express-rate-limit before 8.7.4 does not catch that. A failure is a process warning. */
  decrement(caller: string): Promise<void>;
  resetKey(caller: string): Promise<void>;
}

/**
 * Returns a store for express-rate-limit, which counts the requests of all regions in fixed windows. The count is exact within a
 * region that has a quorum, and continues without one. Give each limiter a store of its own.
 */
export function rateLimitStore(db: StoreClient, options: StoreOptions = {}): RateLimitStore {
  checkOptions('rateLimitStore()', options, ['prefix', 'timeoutMs']);
  const keys = new Keyspace(db, { ...options, prefix: options.prefix ?? 'rate/' });
  return new SkerryRateLimitStore(keys, { hasOwnPrefix: options.prefix != null });
}

interface Window {
  readonly counter: Counter;
  readonly resetTime: Date;
  readonly expiresInMs: number;
}

/** How many limiters without a prefix each client has, by the length of their window. */
const limiterCounts = new WeakMap<StoreClient, Map<number, number>>();
/** An application with more creates them for each request, and each would count from 0. */
const limiterCountMax = 100;

/** Tells apart the limiters that have the same window and no prefix. Every server of an application creates them in the same order. */
function nextSuffix(db: StoreClient, windowMs: number): string {
  const counts = limiterCounts.get(db) ?? new Map<number, number>();
  const count = (counts.get(windowMs) ?? 0) + 1;
  if (count > limiterCountMax)
    throw new Error(
      `the client already has ${limiterCountMax} limiters with a window of ${windowMs} ms; create each limiter once, or give it a prefix`,
    );
  limiterCounts.set(db, counts.set(windowMs, count));
  return count === 1 ? '' : `-${count}`;
}

class SkerryRateLimitStore implements RateLimitStore {
  readonly localKeys = false;
  prefix: string;
  readonly #keys: Keyspace;
  readonly #leader: LeaderCalls;
  readonly #hasOwnPrefix: boolean;
  #windowMs: number | null = null;

  constructor(keys: Keyspace, { hasOwnPrefix }: { readonly hasOwnPrefix: boolean }) {
    this.prefix = keys.prefix;
    this.#keys = keys;
    this.#leader = new LeaderCalls(keys);
    this.#hasOwnPrefix = hasOwnPrefix;
  }

  init({ windowMs }: { readonly windowMs: number }): void {
    if (checkDuration('windowMs', windowMs) === this.#windowMs) return;
    this.prefix = `${this.#keys.prefix}${windowMs}${this.#hasOwnPrefix ? '' : nextSuffix(this.#keys.db, windowMs)}/`;
    this.#windowMs = windowMs;
  }

  async get(caller: string): Promise<RateLimitHits | undefined> {
    const { counter, resetTime } = this.#windowOf(caller);
    const totalHits = await this.#hitsOf(counter);
    return totalHits > 0 ? { totalHits, resetTime } : undefined;
  }

  /**
   * Concurrent decrements can take the counter below 0. A request then adds 1 until its own result is positive, so that each positive
   * count goes to one request. Adding the whole deficit would make up for it once for each concurrent request.
   */
  async increment(caller: string): Promise<RateLimitHits> {
    const window = this.#windowOf(caller);
    const { db, timeoutMs } = this.#keys;
    const endMs = db.runtime.nowMs() + timeoutMs;
    do {
      const { value } = await this.#add(window, 1, ({ ticket }) => this.#refundIfApplied(window, ticket));
      if (value === null) throw new Error(`the access token needs the right to read ${JSON.stringify(this.prefix)}`);
      if (value > 0n) return { totalHits: Number(value), resetTime: window.resetTime };
    } while (db.runtime.nowMs() < endMs);
    throw new SkerryError({ code: 'TIMEOUT', detail: `the counter ${window.counter.key} is still below 0` });
  }

  async decrement(caller: string): Promise<void> {
    try {
      await this.#refund(this.#windowOf(caller));
    } catch (error) {
      warn(error);
    }
  }

  resetKey(caller: string): Promise<void> {
    const reset = async (): Promise<void> => {
      const { key } = this.#windowOf(caller).counter;
      await this.#leader.run(key, (options) => this.#keys.db.delete(key, options));
    };
    return warnUnlessAwaited(reset());
  }

  /** An undecided subtraction is not repeated, because a second one would allow an extra request. */
  async #refund(window: Window): Promise<void> {
    // The request may have been counted in the previous window, or before a reset.
    if ((await this.#hitsOf(window.counter)) > 0) await this.#add(window, -1, () => false);
  }

  /** Lets an undecided addition be repeated, which is better than failing its request, and takes it back if it turns out to count. */
  #refundIfApplied(window: Window, ticket: string | undefined): true {
    if (ticket !== undefined)
      this.#keys.db
        .resolve(ticket, { timeoutMs: window.expiresInMs })
        .then(({ outcome }) => (outcome === 'applied' ? this.#refund(window) : undefined))
        // The request has succeeded, and at worst counts twice until its window ends.
        .catch(() => {});
    return true;
  }

  #add(
    { counter, expiresInMs }: Window,
    amount: number,
    mayRepeat: (first: Response<bigint>) => boolean,
  ): Promise<Response<bigint>> {
    return this.#leader.run(counter.key, (options) => counter.add(amount, { ...options, expiresInMs }), mayRepeat);
  }

  async #hitsOf(counter: Counter): Promise<number> {
    const read: Call<bigint> = (options) => counter.get({ ...options, catchUpMs: 0 });
    const { value } = await this.#leader.run(counter.key, read).catch((error: unknown) => {
      // After a failover, the region can lack this client's earlier counts.
      if (error instanceof SkerryError && error.code === 'BEHIND') return this.#keys.once(read);
      throw error;
    });
    return Number(value ?? 0);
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
