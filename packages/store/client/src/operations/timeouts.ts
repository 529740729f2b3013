/*
 * Decides how long a call may take, and whether it throws when that time is over.
 *
 * On a client that was connected with `timeoutMs`, a call without `blocking` is a non-blocking call whose timeout is thrown
 * instead of returned. Both therefore report the same outcome.
 */
import type { Outcome } from '@skerry/protocol';
import { SkerryError } from '../errors.ts';
import type { CallOptions } from '../types.ts';

export const timeoutMsDefault = 1_000;

/** The option that holds the deadline of a call with several requests. It survives copies, and the checks of options skip it. */
const deadline: unique symbol = Symbol('deadline');

type TimeOptions = Pick<CallOptions, 'blocking' | 'timeoutMs'>;
type Limited = TimeOptions & { readonly [deadline]?: number };

/** The fields with which every kind of response reports a timeout. */
export interface Progress {
  readonly timeout?: boolean;
  readonly outcome?: Outcome | null;
  readonly ticket?: string | null;
  readonly replicatedTo?: readonly string[];
  readonly region?: string | null | undefined;
}

export class Timeouts {
  /** The option `timeoutMs` of `connect()`, or null. */
  readonly clientMs: number | null;
  readonly #nowMs: () => number;

  constructor(clientMs: number | null, nowMs: () => number) {
    this.clientMs = clientMs;
    this.#nowMs = nowMs;
  }

  /** True if a call with these options throws its timeout. */
  throws({ blocking }: TimeOptions): boolean {
    return this.clientMs !== null && blocking === undefined;
  }

  /** The time that the next request of a call may take, or null if there is no limit. */
  remainingMs(options: Limited): number | null {
    const ownMs = this.#limitMs(options);
    const endMs = options[deadline];
    if (endMs === undefined) return ownMs;
    return Math.min(ownMs ?? Number.POSITIVE_INFINITY, Math.max(0, endMs - this.#nowMs()));
  }

  /** Starts the time of a call that throws its timeout, so that all of its requests share one deadline. */
  start<O extends TimeOptions>(options: O): O {
    return this.throws(options) ? this.share(options) : options;
  }

  /** Like {@link start}, for the calls whose requests also share the deadline of `blocking: false`. */
  share<O extends TimeOptions>(options: O): O {
    // A single request takes `timeoutMs: null` for no limit, but these calls take it for an absent option.
    const leftMs =
      this.remainingMs(options) ?? (options.blocking === false && options.timeoutMs === null ? timeoutMsDefault : null);
    return leftMs === null ? options : { ...options, [deadline]: this.#nowMs() + leftMs };
  }

  /** Gives `options` the deadline of the call that they serve, if it has one. */
  inherit<O extends CallOptions>(options: O, { [deadline]: endMs }: Limited): O {
    return endMs === undefined ? options : { ...options, [deadline]: endMs };
  }

  /**
   * Runs a write that needs several requests. If the call throws its timeout, its requests are non-blocking, because only
   * `run` knows what the timeout of one request means for the whole write.
   */
  async write<O extends CallOptions, R extends Pick<Progress, 'timeout'>>(
    options: O,
    run: (options: O) => Promise<R>,
    errorOf: (response: R) => SkerryError = timeoutError,
  ): Promise<R> {
    if (!this.throws(options)) return run(options);
    const response = await run({ ...this.share(options), blocking: false, timeoutMs: Number.POSITIVE_INFINITY });
    if (response.timeout === true) throw errorOf(response);
    return response;
  }

  #limitMs({ blocking, timeoutMs }: TimeOptions): number | null {
    if (blocking === true || (blocking === undefined && this.clientMs === null)) return null;
    const limitMs =
      blocking === undefined ? (timeoutMs ?? this.clientMs) : timeoutMs === undefined ? timeoutMsDefault : timeoutMs;
    return limitMs === Number.POSITIVE_INFINITY ? null : limitMs;
  }
}

/** Turns the response of a call that has timed out into its error. A response without an outcome is that of a read. */
export function timeoutError({ outcome = null, ticket, replicatedTo, region }: Progress): SkerryError {
  return new SkerryError({
    code: 'TIMEOUT',
    detail: detailOf(outcome, ticket != null, replicatedTo),
    definite: outcome !== 'applied' && outcome !== 'undecided',
    outcome,
    replicatedTo,
    region,
    ...(ticket != null && { ticket }),
  });
}

function detailOf(outcome: Outcome | null, hasTicket: boolean, replicatedTo: readonly string[] | undefined): string {
  const confirmed = `too few regions have confirmed it${replicatedTo?.length ? `: only ${replicatedTo.join(', ')}` : ''}`;
  switch (outcome) {
    case null:
      return replicatedTo === undefined ? '' : `the data is still replicating, and ${confirmed}`;
    case 'applied':
      return `the write was applied, but ${confirmed}`;
    case 'refused':
      return `the write was refused, but ${confirmed}`;
    case 'notApplied':
      return 'the write was not applied';
    case 'undecided':
      return `the write may have been applied${hasTicket ? '; resolve its ticket to find out' : ''}`;
  }
}
