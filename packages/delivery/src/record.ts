import { sha256 } from '@noble/hashes/sha2.js';
import { utf8Decode, utf8Encode, utf8Length } from '@skerry/base';
import { prefixProblem, recordKey } from '@skerry/protocol';
import { DeliveryError } from './errors.ts';

/** Who made a change, when and why. */
export interface Attribution {
  /** The name of the access token, or null if it is unknown. */
  readonly author: string | null;
  readonly message: string | null;
  /** Milliseconds since the Unix epoch. */
  readonly timeMs: number;
}

/** What the last apply wrote or found equal under one prefix. */
export interface ApplyRecord extends Attribution {
  /** The hash of each managed value, by its key without the prefix. */
  readonly hashes: ReadonlyMap<string, string>;
}

const formatVersion = 1;
const hashLength = 22;

/** Throws if no record can be about this prefix. */
export function applyRecordKey(prefix: string): string {
  const problem = prefixProblem(prefix);
  if (problem !== null) throw new DeliveryError('BAD_PREFIX', `the prefix ${JSON.stringify(prefix)} ${problem}`);
  return recordKey('apply', prefix);
}

/** The bytes that one file adds to a record. */
export function recordEntryBytes(path: string): number {
  return utf8Length(JSON.stringify(path)) + hashLength + ':"",'.length;
}

/** The first 128 bits of SHA-256, as 22 characters of base64. Web Crypto is missing on pages that are served over plain HTTP. */
export function hashOf(value: Uint8Array): string {
  return btoa(String.fromCharCode(...sha256(value).subarray(0, 16))).slice(0, hashLength);
}

export function encodeRecord({ author, message, timeMs, hashes }: ApplyRecord): Uint8Array {
  const record = { version: formatVersion, author, message, timeMs, hashes: Object.fromEntries(hashes) };
  return utf8Encode(JSON.stringify(record));
}

/** Returns null if the value is not a record that this release can read. */
export function decodeRecord(value: Uint8Array): ApplyRecord | null {
  let parsed: unknown;
  try {
    parsed = JSON.parse(utf8Decode(value) ?? '');
  } catch {
    return null;
  }
  if (!isObject(parsed)) return null;
  const { version, author, message, timeMs, hashes } = parsed;
  if (version !== formatVersion || typeof timeMs !== 'number' || !isObject(hashes)) return null;
  const entries = Object.entries(hashes);
  if (!entries.every((entry): entry is [string, string] => typeof entry[1] === 'string')) return null;
  return { author: textOrNull(author), message: textOrNull(message), timeMs, hashes: new Map(entries) };
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function textOrNull(value: unknown): string | null {
  return typeof value === 'string' ? value : null;
}
