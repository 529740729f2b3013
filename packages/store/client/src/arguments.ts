/*
 * Runtime checks of the callers' arguments. TypeScript checks neither JavaScript applications nor values parsed from
 * JSON. Without these checks, a value such as a Blob would reach the node as a frame that it cannot decode.
 */
import { notAGlobalCall } from '@skerry/protocol';
import { SkerryError } from './errors.ts';

/** The advice in the error message for each type that callers often pass as a value by mistake. */
const cures: Readonly<Record<string, string>> = {
  number: 'use String(value), or a counter',
  bigint: 'use String(value), or a counter',
  boolean: 'use String(value), or a flag',
  Object: 'use JSON.stringify(value), or a map',
  Array: 'use JSON.stringify(value), or a set',
  Promise: 'await it first',
  Blob: 'use new Uint8Array(await blob.arrayBuffer())',
  File: 'use new Uint8Array(await file.arrayBuffer())',
  SharedArrayBuffer: 'use new Uint8Array(buffer)',
};

/**
 * Builds the error for an argument of the wrong type. The message names the argument and describes the received value.
 */
export function wrongKind(what: string, expected: string, got: unknown): TypeError {
  return new TypeError(`${what}: expected ${expected}, got ${shown(got)}`);
}

/** Throws a TypeError unless a required argument is a string. */
export function checkText(given: string, what: string): void {
  if (typeof given !== 'string') throw wrongKind(what, 'a string', given);
}

/**
 * True for a Uint8Array or a Buffer, even if it comes from another JavaScript realm, as in test runners and sandboxes.
 */
export function isBytes(value: unknown): value is Uint8Array {
  return (
    value instanceof Uint8Array ||
    (ArrayBuffer.isView(value) && Object.prototype.toString.call(value) === '[object Uint8Array]')
  );
}

/** The other byte containers that are accepted as values. `fetch`, files and canvases return these types. */
const otherBytes: ReadonlySet<string> = new Set(['ArrayBuffer', 'Int8Array', 'Uint8ClampedArray']);

/**
 * Copies a byte container, because the caller may modify it before the request is sent at the end of the event-loop
 * iteration. Returns null if the value is not a byte container.
 */
export function copyOfBytes(value: unknown): Uint8Array | null {
  // `Buffer.slice` returns a view instead of a copy, so use the constructor.
  if (isBytes(value)) return new Uint8Array(value);
  return otherBytes.has(kindOf(value)) ? new Uint8Array(value as ArrayBuffer).slice() : null;
}

export function wrongValue(what: string, value: unknown, expected = 'a string or a Uint8Array'): TypeError {
  const name = kindOf(value);
  const cure =
    cures[name] ??
    (ArrayBuffer.isView(value) ? 'use new Uint8Array(view.buffer, view.byteOffset, view.byteLength)' : '');
  const error = wrongKind(what, expected, value);
  return cure === '' ? error : new TypeError(`${error.message}: ${cure}`);
}

interface Kind {
  readonly expected: string;
  readonly test: (value: unknown) => boolean;
}

const yesOrNo: Kind = { expected: 'a boolean', test: (value) => typeof value === 'boolean' };
const text: Kind = { expected: 'a string', test: (value) => typeof value === 'string' };
const textOrNull: Kind = { expected: 'a string or null', test: (value) => value === null || typeof value === 'string' };
const textOrFunction: Kind = {
  expected: 'a string or a function',
  test: (value) => typeof value === 'string' || typeof value === 'function',
};
const number: Kind = { expected: 'a number', test: (value) => typeof value === 'number' };
const list: Kind = { expected: 'an array', test: (value) => Array.isArray(value) };
const milliseconds: Kind = {
  expected: 'a number of milliseconds, 0 or more',
  test: (value) => typeof value === 'number' && value >= 0,
};
const regionCount: Kind = {
  expected: "a positive integer, 'majority', 'all' or, for one plain value, 'global'",
  test: (value) =>
    value === 'majority' ||
    value === 'all' ||
    value === 'reachable' ||
    (Number.isSafeInteger(value) && (value as number) >= 1),
};
const scope: Kind = {
  expected: "'region' or 'global'",
  test: (value) => value === 'region' || value === 'global' || value === 'current',
};
const form: Kind = { expected: "'text' or 'bytes'", test: (value) => value === 'text' || value === 'bytes' };
const abortSignal: Kind = {
  expected: 'an AbortSignal',
  test: (value) => typeof (value as AbortSignal).addEventListener === 'function',
};

/** The text of a PEM file that is given as a string or as bytes. Undefined for any other value. */
export function pemText(file: unknown): string | undefined {
  if (isBytes(file)) return new TextDecoder().decode(file);
  return typeof file === 'string' ? file : undefined;
}

const pems: Kind = {
  expected: 'an object with ca, cert and key, each holding the contents of a PEM file',
  test: (value) =>
    typeof value === 'object' &&
    value !== null &&
    Object.entries(value).every(
      ([name, part]) =>
        ['ca', 'cert', 'key'].includes(name) &&
        (part === undefined || (pemText(part)?.includes('-----BEGIN ') ?? false)),
    ),
};

/** Accepts null too, because JavaScript applications often pass it for an absent option: `{ lease: lease?.id ?? null }`. */
function orNull({ expected, test }: Kind): Kind {
  return { expected, test: (value) => value === null || test(value) };
}

/**
 * The expected type of each option or argument, by name. A name means the same in every call. The nodes check the
 * remaining limits on numbers.
 */
const kinds: ReadonlyMap<string, Kind> = new Map(
  Object.entries({
    consistent: yesOrNo,
    blocking: yesOrNo,
    keysOnly: yesOrNo,
    fromNow: yesOrNo,
    withExpired: yesOrNo,
    all: yesOrNo,
    dryRun: yesOrNo,
    atomic: yesOrNo,
    force: yesOrNo,
    enabled: yesOrNo,
    skipSchema: yesOrNo,
    allowPlaintext: yesOrNo,
    bypass: orNull(text),
    revision: orNull(number),
    message: orNull(text),
    ifVersion: textOrNull,
    failover: orNull(yesOrNo),
    timeoutMs: orNull(milliseconds),
    catchUpMs: orNull(milliseconds),
    maxStalenessMs: orNull(milliseconds),
    ttlMs: number,
    r: orNull(number),
    w: orNull(number),
    regions: orNull(regionCount),
    scope: orNull(scope),
    limit: number,
    bufferBytesMax: number,
    after: textOrNull,
    under: text,
    before: orNull(text),
    afterRevisions: list,
    cursor: textOrNull,
    context: textOrNull,
    lease: orNull(text),
    id: orNull(text),
    ticket: text,
    receipt: text,
    region: orNull(text),
    urls: list,
    endpoints: list,
    tls: pems,
    accessToken: textOrFunction,
    add: list,
    remove: list,
    as: orNull(form),
    signal: orNull(abortSignal),
  }),
);

/**
 * Throws a TypeError if a property has the wrong type. It ignores unknown names and undefined values. It also refuses
 * `regions: 'global'`, so that no call can run with a weaker guarantee because it overlooks that value.
 */
export function checkKinds(given: object, what = 'options'): void {
  if (typeof given !== 'object' || given === null) throw wrongKind(what, 'an object', given);
  for (const name in given) {
    const value: unknown = (given as Record<string, unknown>)[name];
    const kind = value === undefined ? undefined : kinds.get(name);
    if (kind?.test(value) !== false) continue;
    if (name === 'regions' && value === 'global')
      throw new SkerryError({ code: 'BAD_REQUEST', detail: notAGlobalCall });
    throw wrongKind(name, kind.expected, value);
  }
}

/** Describes a value for an error message, such as `a number (5)`, `a Blob` or `null`. */
function shown(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  if (typeof value === 'string') return `the string '${value.length > 20 ? `${value.slice(0, 20)}…` : value}'`;
  const name = kindOf(value);
  const named = `${/^[aeio]/i.test(name) ? 'an' : 'a'} ${name}`;
  return typeof value === 'number' || typeof value === 'bigint' || typeof value === 'boolean'
    ? `${named} (${String(value)})`
    : named;
}

export function kindOf(value: unknown): string {
  if (value === null || typeof value !== 'object') return typeof value;
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}
