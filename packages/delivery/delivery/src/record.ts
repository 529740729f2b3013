import { sha256 } from '@noble/hashes/sha2.js';
import { isRecord, isTextList, jsonOrNull, utf8Encode, utf8Length } from '@skerry/base';
import { prefixProblem, recordKey, valueHash, valueHashLength } from '@skerry/delivery-records';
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
  /** The last commit of a repository that was applied. */
  readonly commit?: Commit | undefined;
  /** The hash of each managed value, by its key without the prefix. */
  readonly hashes: ReadonlyMap<string, string>;
  /** The path of the manifest in its git checkout. A record of release 0.5 lacks this field and the following ones. */
  readonly manifest?: string | undefined;
  /** The paths in `hashes` whose values another manifest or another git history has applied. */
  readonly inherited?: readonly string[] | undefined;
  /** The paths in `hashes` whose files git ignored, so that no history holds their values. */
  readonly generated?: readonly string[] | undefined;
  /** The paths that applies have pruned, the oldest first. A key that returns under such a path is drift. */
  readonly pruned?: readonly string[] | undefined;
  /** The number of instances that the manifest expects, if it states one. */
  readonly minInstances?: number | undefined;
}

/** An apply record without its lists of paths. The attribution is that of the last apply that changed something. The commit can be later. */
export type LastApply = Omit<ApplyRecord, 'hashes' | 'inherited' | 'generated' | 'pruned'>;

export function lastApplyOf({
  hashes: _hashes,
  inherited: _inherited,
  generated: _generated,
  pruned: _pruned,
  ...rest
}: ApplyRecord): LastApply {
  return rest;
}

const formatVersion = 1;

/** Throws if no record can be about this prefix. */
export function applyRecordKey(prefix: string): string {
  const problem = prefixProblem(prefix);
  if (problem !== null) throw new DeliveryError('BAD_PREFIX', `the prefix ${JSON.stringify(prefix)} ${problem}`);
  return recordKey('apply', prefix);
}

/** The bytes that one file adds to a record. */
export function recordEntryBytes(path: string): number {
  return utf8Length(JSON.stringify(path)) + valueHashLength + ':"",'.length;
}

/** The {@link valueHash}. Web Crypto is missing on pages that are served over plain HTTP. */
export function hashOf(value: Uint8Array): string {
  return valueHash(value, sha256);
}

export function encodeRecord(record: ApplyRecord): Uint8Array {
  const { author, message, timeMs, commit, manifest, minInstances, hashes, inherited, generated, pruned } = record;
  const fields = { version: formatVersion, author, message, timeMs, commit, manifest, minInstances };
  const lists = {
    ...(inherited?.length && { inherited }),
    ...(generated?.length && { generated }),
    ...(pruned?.length && { pruned }),
  };
  return utf8Encode(JSON.stringify({ ...fields, hashes: Object.fromEntries(hashes), ...lists }));
}

/** Drops the oldest pruned paths, and then the list of generated ones, until the record fits, so that they never take the room of files. */
export function fitRecord(record: ApplyRecord, bytesMax: number): ApplyRecord {
  const { pruned = [], generated = [] } = record;
  let excessBytes = pruned.length + generated.length === 0 ? 0 : encodeRecord(record).length - bytesMax;
  let dropped = 0;
  for (; excessBytes > 0 && dropped < pruned.length; dropped++)
    excessBytes -= utf8Length(JSON.stringify(pruned[dropped])) + ','.length;
  if (excessBytes > 0) return { ...record, pruned: [], generated: [] };
  return dropped === 0 ? record : { ...record, pruned: pruned.slice(dropped) };
}

/** Returns null if the value is not a record that this release can read. */
export function decodeRecord(value: Uint8Array): ApplyRecord | null {
  const parsed = jsonOrNull(value);
  if (!isRecord(parsed)) return null;
  const { version, author, message, timeMs, hashes } = parsed;
  if (version !== formatVersion || typeof timeMs !== 'number' || !isRecord(hashes)) return null;
  const entries = Object.entries(hashes);
  if (!entries.every((entry): entry is [string, string] => typeof entry[1] === 'string')) return null;
  const commit = commitIn(parsed['commit']);
  const by = { author: textOrNull(author), message: textOrNull(message), timeMs };
  const { manifest, inherited, generated, pruned, minInstances } = parsed;
  return {
    ...by,
    ...(commit && { commit }),
    hashes: new Map(entries),
    ...(typeof manifest === 'string' && { manifest }),
    ...(isTextList(inherited) && { inherited }),
    ...(isTextList(generated) && { generated }),
    ...(isTextList(pruned) && { pruned }),
    ...(typeof minInstances === 'number' && minInstances >= 0 && { minInstances }),
  };
}

/**
 * Validates the commit of a stored record. Its hashes become arguments of git, and any token that may write the prefix
 * can store a record.
 */
function commitIn(value: unknown): Commit | null {
  if (!isRecord(value)) return null;
  const { hash, subject, timeMs, parents, modified } = value;
  if (!isCommitHash(hash) || typeof subject !== 'string' || typeof timeMs !== 'number') return null;
  if (!Array.isArray(parents) || !parents.every(isCommitHash)) return null;
  return { hash, subject, timeMs, parents, modified: modified === true };
}

export function isCommitHash(value: unknown): value is string {
  return typeof value === 'string' && /^[0-9a-f]{40,64}$/.test(value);
}

function textOrNull(value: unknown): string | null {
  return typeof value === 'string' ? value : null;
}
