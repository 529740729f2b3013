import { countdown } from '@skerry/node';
import { durationMsOf, isName } from '@skerry/base';
import { localTimestampOf, timestampOf } from '@skerry/processes';
import {
  deadlineOfTimeText,
  expiryOfDurationText,
  leaseTtlMsMax,
  type Expiry,
  type RegionCount,
  type Scope,
} from '@skerry/protocol';
import { z } from 'zod';
import { pathOf } from '../network/request-path.ts';
import { HttpError } from './problem.ts';

/** Case-insensitive, because Python sends `False` for `params={"blocking": False}`. */
const flag = z
  .stringFormat('flag', /^(true|false)$/i, { error: 'must be true or false' })
  .transform((text) => text.toLowerCase() === 'true')
  .optional();
const count = z
  .string()
  .regex(/^[1-9]\d{0,8}$/, 'must be a positive integer')
  .transform(Number)
  .optional();
const milliseconds = z
  .string()
  .regex(/^\d{1,9}$/, 'must be a number of milliseconds')
  .transform(Number)
  .optional();
const regionCount = z
  .string()
  .regex(/^(majority|all|global|[1-9]\d{0,8})$/, 'must be majority, all, global or a positive integer')
  .transform((text) => (/^\d/.test(text) ? Number(text) : text))
  .optional();
const ttl = z
  .string()
  .transform((text) => Math.ceil(durationMsOf(/^\d+$/.test(text) ? `${text}ms` : text) ?? 0))
  .refine((ms) => ms > 0, 'must be a positive number of milliseconds, or a duration such as 30s, 1h30m or 7d')
  .refine((ms) => ms <= leaseTtlMsMax, 'must be at most one year')
  .optional();
const revision = z
  .string()
  .regex(/^[1-9]\d{0,14}$/, 'must be a positive integer')
  .transform(Number)
  .optional();
/** Parses a timestamp, or a duration before now, to Unix milliseconds. */
const time = z
  .string()
  .transform((text) => {
    const agoMs = durationMsOf(text);
    return agoMs === null ? timestampMsOf(text) : Date.now() - agoMs;
  })
  .refine(Number.isFinite, 'must be a timestamp with a zone, such as 2026-12-24T09:00:00Z, or a duration such as 1h30m')
  .transform((ms) => Math.max(0, ms))
  .optional();
const expiresIn = z
  .string()
  .transform(expiryOfDurationText)
  .refine(
    (expiry) => expiry !== null,
    'must be never, or a duration with a unit from 1ms to 100 years, such as 90s, 1h30m or 7d; for a point in time, use expiresAt',
  )
  .optional();
const expiresAt = z
  .string()
  .transform((text) => ({ kind: 'at', ms: deadlineOfTimeText(text, timestampMsOf) }))
  .refine(
    ({ ms }) => ms !== null,
    'must be a timestamp with a zone from 1973 to 9999, such as 2027-12-24T09:00:00Z, or milliseconds (not seconds) since the Unix epoch',
  )
  .optional();
const text = z.string().optional();
const numbers = z
  .string()
  .regex(/^\d{1,5}(,\d{1,5})*$/, 'must be a comma-separated list of numbers')
  .transform((text) => text.split(',').map(Number))
  .optional();

/** Returns NaN for invalid text, and for a timestamp without a zone, because the caller's zone is unknown. */
function timestampMsOf(given: string): number {
  // An unencoded plus sign before the zone's offset arrives as a space.
  const restored = given.trim().replace(/(:\d\d(?:[.,]\d+)? ?) (?=\d)/, '$1+');
  return (localTimestampOf(restored) === null ? timestampOf(restored)?.getTime() : undefined) ?? Number.NaN;
}

export interface Parameters {
  readonly consistent?: boolean | undefined;
  readonly blocking?: boolean | undefined;
  readonly timeout?: number | undefined;
  readonly maxStalenessMs?: number | undefined;
  readonly wait?: boolean | undefined;
  readonly keysOnly?: boolean | undefined;
  readonly all?: boolean | undefined;
  readonly access?: boolean | undefined;
  readonly raw?: boolean | undefined;
  readonly conflicts?: boolean | undefined;
  readonly r?: number | undefined;
  readonly w?: number | undefined;
  readonly regions?: RegionCount | 'global' | undefined;
  readonly scope?: Scope | undefined;
  readonly ttl?: number | undefined;
  readonly expiresIn?: Expiry | undefined;
  readonly expiresAt?: Expiry | undefined;
  readonly lease?: string | undefined;
  readonly limit?: number | undefined;
  readonly prefix?: string | undefined;
  readonly after?: string | undefined;
  readonly before?: string | undefined;
  readonly key?: string | undefined;
  readonly cursor?: string | undefined;
  readonly revision?: number | undefined;
  readonly since?: number | undefined;
  readonly time?: number | undefined;
  readonly message?: string | undefined;
  readonly dryRun?: boolean | undefined;
  readonly atomic?: boolean | undefined;
  readonly skipSchema?: boolean | undefined;
  readonly bypass?: string | undefined;
  readonly allowExisting?: boolean | undefined;
  readonly allowWeaker?: boolean | undefined;
  readonly prefixes?: boolean | undefined;
  readonly schema?: string | undefined;
  readonly mode?: string | undefined;
  readonly partitions?: readonly number[] | undefined;
}

const kinds: { readonly [Name in keyof Parameters]-?: z.ZodType } = {
  consistent: flag,
  blocking: flag,
  timeout: milliseconds,
  maxStalenessMs: milliseconds,
  wait: flag,
  keysOnly: flag,
  all: flag,
  access: flag,
  conflicts: z.preprocess((text) => (text === '' ? 'true' : text), flag),
  raw: z.preprocess((text) => (text === '' ? 'true' : text), flag),
  r: count,
  w: count,
  regions: regionCount,
  scope: z.enum(['region', 'global'], { error: 'must be region or global' }).optional(),
  ttl,
  expiresIn,
  expiresAt,
  lease: text,
  limit: count,
  prefix: text,
  after: text,
  before: text,
  key: text,
  cursor: text,
  revision,
  since: time,
  time,
  message: text,
  dryRun: flag,
  atomic: flag,
  skipSchema: flag,
  bypass: text,
  allowExisting: flag,
  allowWeaker: flag,
  prefixes: flag,
  schema: text,
  mode: text,
  partitions: numbers,
};

/** Parses the query string, which may contain only the parameters in `names`. Throws {@link HttpError}. */
export function readParameters(url: string, names: readonly (keyof Parameters)[]): Parameters {
  const schema = z.strictObject(Object.fromEntries(names.map((name) => [name, kinds[name]])));
  const result = schema.safeParse(readQuery(url));
  if (result.success) return result.data as Parameters;
  const [issue] = result.error.issues;
  if (issue?.code === 'unrecognized_keys') {
    throw new HttpError(
      'UNKNOWN_FIELD',
      `unknown query parameter: ${issue.keys.join(', ')}; this endpoint accepts ${names.join(', ')}`,
    );
  }
  throw new HttpError('BAD_REQUEST', `${issue?.path.join('.')}: ${issue?.message}`);
}

/** The meaning of a query parameter, which is the same for all of its spellings. A time that is relative to now stays a duration. */
export function meaningOf(name: string, given: string): unknown {
  const kind = Object.hasOwn(kinds, name) ? kinds[name as keyof Parameters] : text;
  return (kind === time ? durationMsOf(given) : null) ?? kind.safeParse(given).data;
}

/**
 * Decodes the query string strictly. The router leaves invalid UTF-8 undecoded, so `?prefix=%E9` would match the wrong
 * keys.
 */
export function readQuery(url: string): Record<string, string> {
  const at = url.indexOf('?');
  const query: Record<string, string> = {};
  for (const pair of at < 0 ? [] : url.slice(at + 1).split('&')) {
    if (pair === '') continue;
    const [name = '', ...value] = pair.replaceAll('+', ' ').split('=').map(decodePercent);
    if (Object.hasOwn(query, name)) throw new HttpError('BAD_REQUEST', `${name}: must not be repeated`);
    Object.defineProperty(query, name, { value: value.join('='), enumerable: true });
  }
  return query;
}

/** Without it, proxies and callers would wait forever while the region has no quorum. */
export const timeoutMsDefault = 30_000;
const nonBlockingTimeoutMsDefault = 1_000;

/**
 * Returns the request's timeout, or null if it blocks. A `timeout` implies `blocking=false`, and cannot be combined
 * with `blocking=true`.
 */
export function timeoutMsOf({ blocking, timeout }: Parameters): number | null {
  if (blocking === true && timeout !== undefined)
    throw new HttpError('BAD_REQUEST', 'timeout: cannot be combined with blocking=true');
  if (blocking === true) return null;
  return timeout ?? (blocking === false ? nonBlockingTimeoutMsDefault : timeoutMsDefault);
}

export function hasDefaultTimeout({ blocking, timeout }: Parameters): boolean {
  return blocking === undefined && timeout === undefined;
}

/** The time for the next step of a bulk request. By default, each step gets the full time, so that progress never fails. */
export function bulkCountdown(parameters: Parameters): () => number | null {
  return hasDefaultTimeout(parameters) ? () => timeoutMsDefault : countdown(timeoutMsOf(parameters));
}

/**
 * Returns the percent-decoded path after `prefix`. Bypasses the router's decoding, which does not distinguish invalid
 * UTF-8 from an unknown path.
 */
export function pathRest(url: string, prefix: string): string {
  return decodePercent(pathOf(url).slice(prefix.length));
}

/** The name of a role, token or schema that follows `prefix` in the path. */
export function nameIn(url: string, prefix: string): string {
  const name = pathRest(url, prefix);
  if (isName(name)) return name;
  throw new HttpError(
    'BAD_REQUEST',
    `${JSON.stringify(name)} is not a valid name: use 1 to 64 characters from A-Z a-z 0-9 . _ -`,
  );
}

function decodePercent(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw new HttpError('KEY_NOT_UTF8', 'the URL is not percent-encoded UTF-8');
  }
}
