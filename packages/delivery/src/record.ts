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

/** A git commit. */
export interface Commit {
  /** The full hash, in hexadecimal. */
  readonly hash: string;
  readonly subject: string;
  /** The committer's time, in milliseconds since the Unix epoch. */
  readonly timeMs: number;
  /** The hashes of its parents, which relate two commits even in a shallow clone. */
  readonly parents: readonly string[];
  /** True if the applied files may differ from the commit: the checkout had uncommitted changes, or a later apply named no commit. */
  readonly modified: boolean;
}

/** What the last apply wrote or found equal under one prefix. An apply that only records a newer commit keeps the attribution. */
export interface ApplyRecord extends Attribution {
  /** The last commit of a repository that was applied. Release 0.4 ignores this field. */
  readonly commit?: Commit | undefined;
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

export function encodeRecord({ author, message, timeMs, commit, hashes }: ApplyRecord): Uint8Array {
  const record = { version: formatVersion, author, message, timeMs, commit, hashes: Object.fromEntries(hashes) };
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
  const commit = commitIn(parsed['commit']);
  const by = { author: textOrNull(author), message: textOrNull(message), timeMs };
  return { ...by, ...(commit && { commit }), hashes: new Map(entries) };
}

/**
 * Validates the commit of a stored record. Its hashes become arguments of git, and any token that may write the prefix
 * can store a record.
 */
function commitIn(value: unknown): Commit | null {
  if (!isObject(value)) return null;
  const { hash, subject, timeMs, parents, modified } = value;
  if (!isCommitHash(hash) || typeof subject !== 'string' || typeof timeMs !== 'number') return null;
  if (!Array.isArray(parents) || !parents.every(isCommitHash)) return null;
  return { hash, subject, timeMs, parents, modified: modified === true };
}

function isCommitHash(value: unknown): value is string {
  return typeof value === 'string' && /^[0-9a-f]{40,64}$/.test(value);
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function textOrNull(value: unknown): string | null {
  return typeof value === 'string' ? value : null;
}
