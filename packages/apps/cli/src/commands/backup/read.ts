import { createHash } from 'node:crypto';
import type { RegionId } from '@skerry/base';
import type { ChangeRule } from '@skerry/delivery-records';
import { valueTypes, type HttpEntry, type HttpSchemaResponse, type HttpView } from '@skerry/protocol';
import { CliError } from '@skerry/processes';
import { decompressed } from '../../shared/files/decompress.ts';
import { lineBytesMax } from '../../shared/files/lines.ts';
import type { LockAssignment } from '../../shared/regions/lock-rules.ts';
import { storedRegister, type ExportedKey, type ExportedValue } from '../types/records.ts';

/** The header line of a backup. */
export interface BackupHeader {
  readonly cluster: string;
  readonly region: string;
  readonly node: string;
  readonly prefix: string;
  readonly timeMs: number;
  /** It includes roles and token hashes. */
  readonly access?: boolean;
  /**
   * Set in a multi-part backup, where each node supplies one part: this part's partitions. `of` is the total number of
   * partitions.
   */
  readonly partitions?: readonly number[];
  readonly of?: number;
  /** The partitions that a local or merged backup lacks. */
  readonly missing?: readonly number[];
  /** Present in a local backup: all nodes of the cluster, as `region/node`. */
  readonly nodes?: readonly string[];
  /** Set if the node could not store its latest state. */
  readonly isUnsaved?: boolean;
  /** The partitions whose replica has diverged. */
  readonly diverged?: readonly number[];
  /** The keys that lack a pending write, because the node could not apply it. */
  readonly failedKeys?: readonly string[];
}

/** A key and its value at the time of the backup. */
export interface BackupKey extends ExportedKey {
  readonly version: string;
  /** The lease that the key was attached to, if any. */
  readonly lease: string | null;
  /** The size of the key's line in the backup. */
  readonly bytes: number;
}

/** An access record, such as a role or a token with the hash of its secret, as the access API takes it. */
export interface BackupAccess {
  readonly kind: 'role' | 'token' | 'issuer' | 'binding';
  readonly id: string;
  readonly record: object;
}

export interface BackupSchema {
  readonly kind: 'schema';
  readonly name: string;
  readonly record: Pick<HttpSchemaResponse, 'keys' | 'format' | 'schema' | 'secret'>;
}

/** A record of `skerry apply` for a prefix: its hashes of the files, or the schemas of its manifest. */
export interface BackupRecord<Kind = 'applyRecord' | 'schemaRecord'> {
  readonly kind: Kind;
  readonly prefix: string;
  readonly value: Uint8Array;
}

/** The bytes of a backup, and its name for messages. */
export interface BackupInput {
  readonly name: string;
  readonly bytes: () => AsyncIterable<Uint8Array>;
}

export type BackupItem =
  | BackupAccess
  | BackupSchema
  | BackupRecord<'applyRecord'>
  | BackupRecord<'schemaRecord'>
  | { readonly kind: 'head'; readonly head: BackupHeader }
  | { readonly kind: 'key'; readonly key: BackupKey }
  | { readonly kind: 'lockRegion'; readonly rule: LockAssignment }
  | { readonly kind: 'changeRule'; readonly rule: ChangeRule }
  /** A line of a local backup that only a merge needs. */
  | { readonly kind: 'replicaState'; readonly fields: object }
  | { readonly kind: 'conflict' };

type KeyLine = HttpEntry & { readonly lease?: string; readonly flags?: string; readonly type?: string };

/** The supported format versions: single-part and multi-part backups. */
const formats: readonly unknown[] = [1, 2];
const partitionsMax = 65_536;
const lineFeed = 10;

/**
 * Reads a backup, compressed or not, and verifies its checksums along the way. Items are yielded before the checksum
 * that covers them, so a caller must read the entire backup once before it changes anything. Throws {@link CliError}
 * with the range of corrupt lines.
 */
export async function* readBackup(input: BackupInput): AsyncGenerator<BackupItem, void, undefined> {
  const path = input.name;
  let hash = createHash('sha256');
  let number = 0;
  /** The last line that a checksum has verified. */
  let lastVerifiedLine = 0;
  let isOpen = false;
  const parts = new BackupParts();
  const damaged = (why: string): CliError =>
    new CliError(`${path} is corrupt between lines ${lastVerifiedLine + 1} and ${number}: ${why}. Use another backup`);
  for await (const line of linesOf(input)) {
    number++;
    let fields: Record<string, unknown>;
    try {
      fields = JSON.parse(line.toString()) as Record<string, unknown>;
    } catch {
      throw number === 1 ? new CliError(`${path} is not a Skerry backup`) : damaged('invalid JSON');
    }
    if (number === 1 || (!isOpen && parts.missing.length > 0)) {
      const head = headOf(fields);
      if (typeof head === 'string')
        throw number === 1 ? new CliError(`${path} ${head}`) : damaged(`the next part ${head}`);
      if (!parts.add(head)) throw damaged('it contains parts of different backups');
      isOpen = true;
      hash = createHash('sha256');
      if (number === 1) yield { kind: 'head', head };
    } else if (!isOpen) throw damaged('unexpected data after the end marker');
    else if (fields['skerry'] === 'sum' || fields['skerry'] === 'end') {
      if (fields['sha256'] !== hash.copy().digest('hex')) throw damaged('checksum mismatch');
      lastVerifiedLine = number;
      isOpen = fields['skerry'] === 'sum';
    } else if (fields['skerry'] !== undefined) {
      const item = itemOf(fields);
      if (item !== null) yield item;
    } else {
      const key = keyOf(fields as unknown as KeyLine, line.length);
      if (key === null)
        throw new CliError(
          `${path}, line ${number}: unknown value type. Use a newer version of skerry to read this backup`,
        );
      yield { kind: 'key', key };
    }
    hash.update(line);
  }
  if (number === 0) throw new CliError(`${path} is empty`);
  if (isOpen) throw new CliError(`${path} is truncated after line ${number}: the end marker is missing`);
  if (parts.missing.length > 0)
    throw new CliError(`${path} is truncated after line ${number}: partitions ${parts.missing.join(', ')} are missing`);
}

/** Null for a kind of line that a restore does not use, or that a later version has added. */
function itemOf(fields: Record<string, unknown>): BackupItem | null {
  const kind = fields['skerry'];
  switch (kind) {
    case 'conflict':
      return { kind };
    case 'replica':
    case 'state':
    case 'pending':
      return { kind: 'replicaState', fields };
    case 'lockRegion':
      return { kind, rule: { prefix: String(fields['prefix']), region: fields['region'] as RegionId } };
    case 'changeRule':
      return { kind, rule: fields['rule'] as ChangeRule };
    case 'role':
    case 'schemaRole':
    case 'bypassRole': {
      // In a backup of 0.8 or earlier, `withSchema` lacks the action "bypass", and `record` also lacks "schema".
      const record = (fields['withBypass'] ?? fields['withSchema'] ?? fields['record']) as object;
      return { kind: 'role', id: String(fields['id']), record };
    }
    case 'token':
    case 'issuer':
    case 'binding':
      return { kind, id: String(fields['id']), record: fields['record'] as object };
    case 'schema':
      return { kind, name: String(fields['name']), record: fields['record'] as BackupSchema['record'] };
    case 'applyRecord':
    case 'schemaRecord':
      return { kind, prefix: String(fields['prefix']), value: Buffer.from(String(fields['valueBase64']), 'base64') };
    default:
      return null;
  }
}

/** Tracks the part headers read so far. Together they must cover every partition, except those that the first declares missing. */
class BackupParts {
  #first: BackupHeader | null = null;
  /** The partitions that no part has covered yet. Empty for a complete backup. */
  missing: readonly number[] = [];

  /** Returns false if the part does not belong to the same backup, or repeats a partition. */
  add(head: BackupHeader): boolean {
    const { cluster, region, prefix, partitions = [], missing = [], of = 0 } = head;
    if (this.#first === null) {
      this.#first = head;
      this.missing = Array.from({ length: of }, (_, partition) => partition).filter((one) => !missing.includes(one));
    } else {
      const first = this.#first;
      if (cluster !== first.cluster || region !== first.region || prefix !== first.prefix || of !== first.of)
        return false;
      if (!partitions.every((partition) => this.missing.includes(partition))) return false;
    }
    this.missing = this.missing.filter((partition) => !partitions.includes(partition));
    return true;
  }
}

function headOf(fields: Record<string, unknown>): BackupHeader | string {
  if (fields['skerry'] === 'export') return 'is an export, not a backup. Load it with skerry kv import';
  if (fields['skerry'] !== 'backup') return 'is not a Skerry backup';
  if (!formats.includes(fields['format']))
    return (
      `has format ${String(fields['format'])}, but this version of skerry reads only formats ` +
      `${formats.join(' and ')}. Try a newer version`
    );
  const { partitions = [], missing = [], of = 0 } = fields;
  const isCount = (value: unknown): value is number =>
    typeof value === 'number' && value >= 0 && value <= partitionsMax;
  if (!isCount(of) || ![partitions, missing].every((list) => Array.isArray(list) && list.every(isCount)))
    return 'has an invalid partition list in its header';
  return fields as unknown as BackupHeader;
}

function keyOf({ key, version, lease, expiresAtMs, ...entry }: KeyLine, bytes: number): BackupKey | null {
  const stored = entry.view === undefined ? registerOrMapOf(entry) : storedOf(entry.view);
  if (stored === null) return null;
  // A value with a deadline has no lease. In a backup of 0.7 or 0.8, its line names a placeholder.
  return { key, stored, expiresAtMs, version, lease: expiresAtMs === undefined ? (lease ?? null) : null, bytes };
}

/** A map has the line of a register that holds its JSON, and a `type`. */
function registerOrMapOf({ value, encoding, flags, type }: Omit<KeyLine, 'key' | 'version'>): ExportedValue | null {
  if (value == null) return null;
  const bytes = Buffer.from(value, encoding ?? 'utf8');
  if (type === undefined) return storedRegister(bytes, flags);
  return type === 'map' ? { type, fields: bytes } : null;
}

/** Decoders by field kind. Fields of other kinds are dropped, because they only describe how a value came about. */
const readers: Readonly<Record<string, (value: never, encoding: 'base64' | 'utf8') => unknown>> = {
  bytes: (value: string, encoding) => Buffer.from(value, encoding),
  byteStrings: (values: readonly string[], encoding) => values.map((value) => Buffer.from(value, encoding)),
  decimal: (value: string) => BigInt(value),
  boolean: (value: boolean) => value,
};

/** Returns null for a type that this version does not know. */
function storedOf(view: HttpView): ExportedValue | null {
  if (view.type === 'document') {
    const changes = Buffer.concat(view.chunks.map((chunk) => Buffer.from(chunk, 'base64')));
    return { type: view.type, changes, operations: view.operations };
  }
  if (!Object.hasOwn(valueTypes, view.type)) return null;
  const fields = Object.entries(valueTypes[view.type].view).flatMap(([name, kind]) => {
    const read = readers[kind];
    const value = (view as Readonly<Record<string, unknown>>)[name];
    return read === undefined ? [] : [[name, read(value as never, view.encoding ?? 'utf8')] as const];
  });
  return { type: view.type, ...Object.fromEntries(fields) } as ExportedValue;
}

/** Yields each line, including its newline. */
async function* linesOf({ name, bytes: open }: BackupInput): AsyncGenerator<Buffer, void, undefined> {
  let parts: Uint8Array[] = [];
  let length = 0;
  let isFirst = true;
  for await (const chunk of decompressed(open())) {
    let from = 0;
    for (let end = chunk.indexOf(lineFeed); end >= 0; end = chunk.indexOf(lineFeed, from)) {
      yield Buffer.concat([...parts, chunk.subarray(from, end + 1)]);
      [parts, length, isFirst, from] = [[], 0, false, end + 1];
    }
    parts.push(chunk.subarray(from));
    length += chunk.length - from;
    if (isFirst && length > lineBytesMax.first) throw new CliError(`${name} is not a Skerry backup`);
    if (length > lineBytesMax.later)
      throw new CliError(`${name} is corrupt: a line exceeds ${lineBytesMax.later} bytes`);
  }
  if (length > 0) yield Buffer.concat(parts);
}
