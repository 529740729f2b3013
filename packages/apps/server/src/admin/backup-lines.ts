import { createHash } from 'node:crypto';
import {
  changeRulesIn,
  changeRulesPrefix,
  parseRecordKey,
  recordsUnder,
  schemaPrefixOf,
} from '@skerry/delivery-records';
import {
  storedConflicts,
  storedEntries,
  storedLockRules,
  type StorageReader,
  type StoredPartition,
} from '@skerry/replica';
import { isSystemKey, type ListEntry } from '@skerry/protocol';
import { accessPrefix, readRecord, schemaPrefix } from '@skerry/node';
import { readSchema } from '@skerry/node/delivery';
import { conflictBody, entryBody } from '../http/bodies.ts';

/**
 * The `format` numbers of a complete backup, and of one part of a backup that has several. They describe the line
 * structure, not the values.
 */
const formats = { whole: 1, part: 2 } as const;

/** The fields of a backup's header line. */
export interface BackupHeader {
  readonly cluster: string;
  readonly region: string;
  readonly node: string;
  readonly prefix: string;
  readonly timeMs: number;
  /** Set if the backup includes roles and token hashes. */
  readonly access?: true;
  /** For a partial backup: the partitions that it contains. `of` is the region's partition count. */
  readonly partitions?: readonly number[];
  readonly of?: number;
  /** The partitions that this backup lacks, and that no further part supplies. */
  readonly missing?: readonly number[];
  /** Present in a local backup: all nodes of the cluster that the node knows, as `region/node`. */
  readonly nodes?: readonly string[];
  /** Set if the node could not store its latest state, so that the backup lacks recent writes. */
  readonly isUnsaved?: true;
  /** The partitions whose replica has diverged, so that their values may be wrong. */
  readonly diverged?: readonly number[];
  /** The keys that lack a pending write, because applying it has thrown. */
  readonly failedKeys?: readonly string[];
}

export interface BackupContents {
  readonly view: StorageReader;
  readonly partitions: readonly StoredPartition[];
  /** The lines that follow the last partition. */
  readonly moreLines?: Iterable<object>;
}

/** The approximate length of one piece of text. The event loop runs between pieces. */
const pieceLength = 128 * 1_024;
/** A checksum line follows after this much text, so that corruption can be located. */
const checksumEveryLength = 1_024 * 1_024;

/**
 * Generates a backup as JSON Lines, in pieces. Each key has the same form as in HTTP responses, with its version, flags,
 * lease and deadline. Hidden values are included. A partition's conflict ledger follows its keys. Each `{"skerry":"sum"}`
 * line, and the last line, has the SHA-256 of all bytes before it.
 */
export function* backupPieces(
  { view, partitions, moreLines = [] }: BackupContents,
  header: BackupHeader,
): Generator<string, void, undefined> {
  const hash = createHash('sha256');
  const counts = { keys: 0, conflicts: 0 };
  let text = '';
  let lengthSinceChecksum = 0;
  const add = (line: object): void => {
    text += `${JSON.stringify(line)}\n`;
  };
  const takePiece = (): string => {
    const piece = text;
    hash.update(piece);
    lengthSinceChecksum += piece.length;
    text = '';
    return piece;
  };
  const checksum = (): string => hash.copy().digest('hex');
  function* flushIfFull(): Generator<string, void, undefined> {
    if (text.length < pieceLength) return;
    yield takePiece();
    if (lengthSinceChecksum < checksumEveryLength) return;
    add({ skerry: 'sum', sha256: checksum() });
    lengthSinceChecksum = 0;
  }
  add({ skerry: 'backup', format: header.of === undefined ? formats.whole : formats.part, ...header });
  for (const partition of partitions) {
    add({ skerry: 'partition', partition: partition.partition, applied: partition.applied });
    for (const { lease, flags, ...entry } of storedEntries(view, partition, header.prefix)) {
      if (isSystemKey(entry.key)) continue;
      add({ ...keyLine(entry), flags, lease: lease ?? undefined });
      counts.keys++;
      yield* flushIfFull();
    }
    for (const line of systemLines(view, partition, header)) {
      add(line);
      yield* flushIfFull();
    }
    for (const conflict of storedConflicts(view, partition, header.prefix)) {
      if (isSystemKey(conflict.key)) continue;
      add({ skerry: 'conflict', ...conflictBody(conflict) });
      counts.conflicts++;
      yield* flushIfFull();
    }
  }
  for (const line of moreLines) {
    add(line);
    yield* flushIfFull();
  }
  yield takePiece();
  add({ skerry: 'end', ...counts, sha256: checksum() });
  yield text;
}

/** A map has the line of a register that holds its JSON, and a `type`. The other types have `value: null`. */
function keyLine(entry: ListEntry): object {
  const { view, ...rest } = entry;
  if (view?.type === 'map') return { ...entryBody({ ...rest, value: view.fields }), type: view.type };
  return Object.assign({ key: entry.key, value: null }, entryBody(entry));
}

/** Readers skip lines of kinds that they do not know, so a new kind needs no new format. */
function* systemLines(
  view: StorageReader,
  partition: StoredPartition,
  { prefix, access }: BackupHeader,
): Generator<object, void, undefined> {
  for (const rule of storedLockRules(view, partition, prefix)) yield { skerry: 'lockRegion', ...rule };
  // Include access records only on request, because restoring them revives tokens that were revoked since.
  for (const entry of access === true ? storedEntries(view, partition, accessPrefix) : []) {
    const found = readRecord(entry.key, entry.value);
    if (found === null || found.record === null) continue;
    yield { skerry: found.kind, id: found.name, record: found.record };
  }
  for (const { key, value } of storedEntries(view, partition, recordsUnder('apply', prefix))) {
    const about = parseRecordKey(key);
    if (about !== null && value !== null)
      yield { skerry: 'applyRecord', prefix: about.prefix, valueBase64: Buffer.from(value).toString('base64') };
  }
  for (const entry of storedEntries(view, partition, schemaPrefix)) {
    const schema = readSchema(entry);
    if (schema === null || !schema.keys.every((pattern) => pattern.startsWith(prefix))) continue;
    const { name, ...record } = schema;
    yield { skerry: 'schema', name, record };
  }
  for (const rule of changeRulesIn(storedEntries(view, partition, changeRulesPrefix)))
    if (rule.keys.every((pattern) => pattern.startsWith(prefix))) yield { skerry: 'changeRule', rule };
  // The other schema records belong to rollouts, which a backup omits.
  for (const { key, value } of storedEntries(view, partition, recordsUnder('schema', prefix))) {
    const about = schemaPrefixOf(key);
    if (about !== null && value !== null)
      yield { skerry: 'schemaRecord', prefix: about, valueBase64: Buffer.from(value).toString('base64') };
  }
}
