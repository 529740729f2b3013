/* Checks the deadlines that callers give, and converts them for a request. */
import { expiryProblem, isSystemKey, type Expiry } from '@skerry/protocol';
import { wrongKind } from './arguments.ts';
import { SkerryError } from './errors.ts';
import type { ExpiryOptions } from './types.ts';

const never: Expiry = { kind: 'never' };

/** Returns the deadline in the options of an update, or undefined if the value keeps its own. */
export function expiryOf({ expiresInMs, expiresAtMs }: ExpiryOptions): Expiry | undefined {
  if (expiresAtMs === undefined) return expiresInMs === undefined ? undefined : expiryIn(expiresInMs);
  if (expiresInMs !== undefined) throw new TypeError('expiresInMs and expiresAtMs: give only one of them');
  return expiryAt(expiresAtMs);
}

/** Like {@link expiryOf}, for a write that replaces a register and its deadline, so that "never" needs no field. */
export function registerExpiryOf(options: ExpiryOptions & { readonly lease?: string | undefined }): Expiry | undefined {
  const expiry = expiryOf(options);
  if (expiry === undefined || expiry === never) return undefined;
  if (options.lease != null) throw badRequest('a key cannot have both a lease and a deadline; give only one of them');
  return expiry;
}

/** Like {@link registerExpiryOf}, for a swap of one value for another, which keeps the deadline unless it says "never". */
export function swapExpiryOf(
  key: string,
  options: ExpiryOptions & { readonly lease?: string | undefined },
): Expiry | undefined {
  return options.lease != null || isSystemKey(key) ? registerExpiryOf(options) : expiryOf(options);
}

/** Converts a duration. A fraction is rounded up, so that the value never expires early. */
export function expiryIn(ms: number | null): Expiry {
  if (ms === null) return never;
  if (typeof ms !== 'number') throw wrongKind('expiresInMs', 'a number of milliseconds, or null for never', ms);
  return checked({ kind: 'in', ms: Math.ceil(ms) });
}

/** Converts an absolute time, which may have passed. */
export function expiryAt(time: Date | number | null): Expiry {
  if (time === null) return never;
  const ms: unknown = typeof time === 'object' ? time.valueOf() : time;
  if (typeof ms !== 'number')
    throw wrongKind('expiresAtMs', 'milliseconds since the Unix epoch, or null for never', time);
  return checked({ kind: 'at', ms: Math.ceil(ms) });
}

function checked(expiry: Expiry): Expiry {
  const problem = expiryProblem(expiry);
  if (problem !== null) throw badRequest(problem);
  return expiry;
}

function badRequest(detail: string): SkerryError {
  return new SkerryError({ code: 'BAD_REQUEST', detail });
}
