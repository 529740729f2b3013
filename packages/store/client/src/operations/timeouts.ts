/*
 * Decides how long a call may take, and whether it throws when that time is over (I39).
 *
 * Only a call with `blocking: false` returns a timeout or an undecided outcome. Every other call gets the same response from its
 * requests, and throws it.
 */
import type { Outcome } from '@skerry/protocol';
import type { WriteInSteps } from '../dispatch/call-entry.ts';
import { SkerryError } from '../errors.ts';
import type { CallOptions } from '../types.ts';

export const timeoutMsDefault = 30_000;
export const nonBlockingTimeoutMsDefault = 1_000;

/* These options tie the requests of one call together. They survive copies, and the checks of options skip them. */
const deadline: unique symbol = Symbol('deadline');
export const stepOf: unique symbol = Symbol('stepOf');

type TimeOptions = Pick<CallOptions, 'blocking' | 'timeoutMs'>;
export type Limited = TimeOptions & { readonly [deadline]?: number; readonly [stepOf]?: WriteInSteps };

/** The fields with which every kind of response reports a timeout. */
export interface Progress {
  readonly timeout?: boolean;
  readonly outcome?: Outcome | null;
  readonly ticket?: string | null;
  readonly replicatedTo?: readonly string[];
  readonly region?: string | null | undefined;
}

/** What the message of a timeout says about its call. */
export interface Subject {
  /** The call's first key, or its prefix. */
  readonly key?: string | undefined;
  readonly waitedFor?: string | undefined;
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
    return blocking !== false;
  }

  /** True if nobody has asked for a prompt response, so that the call uses all of its time to wait out an overload. */
  outlastsOverload(options: Limited): boolean {
    const isDefault = options.blocking === undefined && options.timeoutMs == null && this.clientMs === null;
    return options[stepOf]?.outlastsOverload ?? (isDefault || this.#limitMs(options) === null);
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

  /** Like {@link start}, for a call whose first request was sent at `sentMs`. Most such calls need no second one, and so no copy. */
  startedAt<O extends Limited>(options: O, sentMs: number | null): O {
    const limitMs = this.throws(options) && options[deadline] === undefined ? this.#limitMs(options) : null;
    return limitMs === null ? options : { ...options, [deadline]: (sentMs ?? this.#nowMs()) + limitMs };
  }

  /** Like {@link start} if the call has a `timeoutMs` of its own. Otherwise each request gets the full time, so that progress never fails. */
  startBulk<O extends TimeOptions>(options: O): O {
    return options.timeoutMs == null ? options : this.start(options);
  }

  /** Like {@link start}, for the calls whose requests also share the deadline of `blocking: false`. */
  share<O extends TimeOptions>(options: O): O {
    // A single request takes `timeoutMs: null` for no limit, but these calls take it for an absent option.
    const isAbsent = options.blocking === false && options.timeoutMs === null;
    const leftMs = this.remainingMs(options) ?? (isAbsent ? nonBlockingTimeoutMsDefault : null);
    return leftMs === null ? options : { ...options, [deadline]: this.#nowMs() + leftMs };
  }

  /** Makes `options` part of the call that they serve. */
  inherit<O extends CallOptions>(options: O, { [deadline]: endMs, [stepOf]: write }: Limited): O {
    return { ...options, ...(endMs !== undefined && { [deadline]: endMs }), ...(write && { [stepOf]: write }) };
  }

  /** The options with which a call's requests return the timeouts that they would otherwise throw. */
  returning<O extends TimeOptions>(options: O): O {
    return { ...options, blocking: false, timeoutMs: this.#limitMs(options) ?? Number.POSITIVE_INFINITY };
  }

  #limitMs({ blocking, timeoutMs }: TimeOptions): number | null {
    if (blocking === true) {
      if (timeoutMs == null) return null;
      throw new TypeError('blocking: true waits without a limit, so it excludes timeoutMs; remove one of the two');
    }
    const limitMs =
      blocking === undefined
        ? (timeoutMs ?? this.clientMs ?? timeoutMsDefault)
        : timeoutMs === undefined
          ? nonBlockingTimeoutMsDefault
          : timeoutMs;
    return limitMs === Number.POSITIVE_INFINITY ? null : limitMs;
  }
}

/** Turns the response of a call that has timed out into its error. A response without an outcome is that of a read. */
export function timeoutError(progress: Progress, { key, waitedFor }: Subject = {}): SkerryError {
  const { outcome = null, ticket, replicatedTo, region } = progress;
  const ofKey = key === undefined ? '' : ` of ${JSON.stringify(key)}`;
  const parts = [resultText(progress, ofKey), ...(waitedFor === undefined ? [] : [`it waited for ${waitedFor}`])];
  if (outcome === 'undecided' && ticket != null) parts.push('resolve its ticket to learn the outcome');
  return new SkerryError({
    code: 'TIMEOUT',
    detail: parts.join('; '),
    definite: outcome !== 'applied' && outcome !== 'undecided',
    outcome,
    replicatedTo,
    region,
    ...(key !== undefined && { details: { key } }),
    ...(ticket != null && { ticket }),
  });
}

function resultText({ outcome = null, replicatedTo }: Progress, ofKey: string): string {
  const confirmed = `too few regions have confirmed it${replicatedTo?.length ? `: only ${replicatedTo.join(', ')}` : ''}`;
  switch (outcome) {
    case null:
      if (replicatedTo !== undefined) return `the data is still replicating, and ${confirmed}`;
      return ofKey === '' ? 'the call did not finish' : `the read${ofKey} did not finish`;
    case 'applied':
      return `the write${ofKey} was applied, but ${confirmed}`;
    case 'refused':
      return `the write${ofKey} was refused, but ${confirmed}`;
    case 'notApplied':
      return `the write${ofKey} was not applied`;
    case 'undecided':
      return `the write${ofKey} may have been applied`;
  }
}
