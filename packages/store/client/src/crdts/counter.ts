import { checkAmount, viewOf, Handle } from './typed.ts';
import type { Blocking, Done, Read, WithBlocking, Written } from '../responses.ts';
import type { Followed, FollowOptions, ReadOptions, Response, UpdateOptions } from '../types.ts';
import { responseOf, type KeyResult } from '../values.ts';

/**
 * A counter (PN-counter) in which concurrent additions from all regions are summed. Totals are always `bigint`, however
 * small they are.
 */
export class Counter extends Handle<'counter'> {
  /** Reads the total. `value` is null if the key does not exist. */
  get<B extends Blocking = undefined>(options?: WithBlocking<ReadOptions, B>): Promise<Read<bigint, B>>;
  async get(options: ReadOptions = {}): Promise<Response<bigint>> {
    return totalOf(await this.read(options));
  }

  /**
   * Adds an integer, which may be negative and defaults to 1, and returns the new total. The client's own retries never
   * count twice. Rejects with `BAD_REQUEST` unless the amount is an integer within ±(2^53 - 1). `value` is null only if the
   * caller may not read the key, or if the given deadline has passed.
   */
  add<B extends Blocking = undefined>(
    amount?: number | bigint,
    options?: WithBlocking<UpdateOptions, B>,
  ): Promise<Written<Done<bigint | null>, B>>;
  async add(amount: number | bigint = 1, options: UpdateOptions = {}): Promise<Response<bigint>> {
    const whole = checkAmount(amount, null);
    return totalOf(await this.update({ type: 'counter', action: 'add', amount: whole }, options));
  }

  /** Resets the counter by removing all additions seen so far. Concurrent additions are kept. */
  reset<B extends Blocking = undefined>(
    options?: WithBlocking<UpdateOptions, B>,
  ): Promise<Written<Done<bigint | null, string | null>, B>>;
  async reset(options: UpdateOptions = {}): Promise<Response<bigint>> {
    return totalOf(await this.update({ type: 'counter', action: 'reset' }, options));
  }

  /** Yields the current total, and the new total after each change. */
  watch(options: FollowOptions = {}): AsyncGenerator<Followed<bigint>, void, undefined> {
    return this.follow(options, ({ total }) => BigInt(total));
  }
}

function totalOf(answer: KeyResult): Response<bigint> {
  const view = viewOf(answer, 'counter');
  return responseOf(answer, view === null ? null : BigInt(view.total));
}
