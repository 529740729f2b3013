import { SkerryError } from '../errors.ts';
import { expiryOf } from '../expiry.ts';
import { checkAmount, viewOf, Handle, type ViewOf } from './typed.ts';
import type { Applied, Blocking, Read, Refused, WithBlocking, Written } from '../responses.ts';
import type {
  BypassOptions,
  CallOptions,
  Followed,
  FollowOptions,
  ReadOptions,
  Response,
  UpdateOptions,
} from '../types.ts';
import { responseOf, type KeyResult } from '../values.ts';

/** The amount that remains in a bounded counter. */
export interface Left {
  /** The share of the responding region, which can be taken without contacting other regions. */
  readonly here: bigint;
  /** The sum over all regions, as far as the responding region knows. */
  readonly total: bigint;
  /** The share of each region. */
  readonly regions: readonly { readonly region: string; readonly left: bigint }[];
}

type BoundedView = ViewOf<'boundedCounter'>;

/**
 * A counter that never drops below 0 (Balegas et al. 2015), for stock or quotas that several regions share. Each region
 * takes from its own share without coordination, and shares move automatically to regions that run low. Amounts must be
 * integers from 1 to 2^53 - 1, or the call rejects with `BAD_REQUEST`.
 */
export class BoundedCounter extends Handle<'boundedCounter'> {
  /** Reads the remaining amount. `value` is null if the key does not exist. */
  get<B extends Blocking = undefined>(options?: WithBlocking<ReadOptions, B>): Promise<Read<Left, B>>;
  async get(options: ReadOptions = {}): Promise<Response<Left>> {
    return leftOf(await this.read(options));
  }

  /** Adds `amount` (1 by default) to the share of the current region. */
  add<B extends Blocking = undefined>(
    amount?: number | bigint,
    options?: WithBlocking<CallOptions & BypassOptions, B>,
  ): Promise<Written<Applied<Left | null>, B>>;
  add(amount: number | bigint = 1, options: CallOptions & BypassOptions = {}): Promise<Response<Left>> {
    return this.#change('add', amount, options);
  }

  /**
   * Takes `amount` (1 by default) in full or not at all. The client's own retries never take twice.
   *
   * If the region's share is too small, `valid` is false, `outcome` is `refused`, and `value` shows what remains. If
   * `value.total` is large enough, the region has requested more from the other regions, so retry shortly.
   */
  take<B extends Blocking = undefined>(
    amount?: number | bigint,
    options?: WithBlocking<CallOptions & BypassOptions, B>,
  ): Promise<Written<Applied<Left | null> | Refused<Left>, B>>;
  take(amount: number | bigint = 1, options: CallOptions & BypassOptions = {}): Promise<Response<Left>> {
    return this.#change('take', amount, options);
  }

  /** Requests shares from other regions until this region has `amount`. Returns without waiting for the transfer. */
  gather<B extends Blocking = undefined>(
    amount: number | bigint,
    options?: WithBlocking<CallOptions & BypassOptions, B>,
  ): Promise<Written<Applied<Left | null>, B>>;
  gather(amount: number | bigint, options: CallOptions & BypassOptions = {}): Promise<Response<Left>> {
    return this.#change('gather', amount, options);
  }

  /** Yields the remaining amount now, and again after each change. */
  watch(options: FollowOptions = {}): AsyncGenerator<Followed<Left>, void, undefined> {
    return this.follow(options, sharesOf);
  }

  async #change(
    action: 'add' | 'take' | 'gather',
    amount: number | bigint,
    options: UpdateOptions,
  ): Promise<Response<Left>> {
    if (expiryOf(options) !== undefined)
      throw new SkerryError({
        code: 'BAD_REQUEST',
        detail: 'a bounded counter cannot have a deadline; use a counter, or delete the key',
      });
    const whole = checkAmount(amount, 1);
    return leftOf(await this.update({ type: 'boundedCounter', action, amount: whole }, options));
  }
}

function leftOf(answer: KeyResult): Response<Left> {
  const view = viewOf(answer, 'boundedCounter');
  return responseOf(answer, view === null ? null : sharesOf(view, answer.region));
}

function sharesOf({ total, regions }: BoundedView, region: string | null): Left {
  const all = regions.map((one) => ({ region: one.region, left: BigInt(one.left) }));
  return { here: all.find((one) => one.region === region)?.left ?? 0n, total: BigInt(total), regions: all };
}
