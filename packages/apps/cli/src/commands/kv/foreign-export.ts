import { fixedShapeProblem, isRecord } from '@skerry/base';
import { parseJson } from '../../shared/base/json.ts';
import { toFlags } from '../types/records.ts';
import {
  decodeEntry,
  emptyValuesAdvice,
  EncodingEvidence,
  type Entry,
  type EntryEncoding,
  type EntryOptions,
} from './entry-encoding.ts';

/** A key of a Consul or etcd export. */
export interface ForeignKey {
  /** etcd allows any bytes. */
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** It is attached to an etcd lease or a Consul session. */
  readonly isLeased: boolean;
  /** Consul's flags, in decimal. */
  readonly flags: string;
}

export interface ForeignExport {
  readonly keys: readonly ForeignKey[];
  /** etcd reported more keys than it returned, as it does with `--limit`. */
  readonly isPartial: boolean;
  /** No entry has a value, as after `--keys-only`. */
  readonly lacksValues: boolean;
}

interface ForeignEntry extends Entry {
  readonly lease: unknown;
  readonly flags: unknown;
  /** Null if a filter has removed the fields that distinguish etcd, Consul and plain text. */
  readonly encoding: EntryEncoding | null;
}

type Fields = Readonly<Record<string, unknown>>;

/** An array, an indented object, or an object that has a field of Consul or etcd before any nested object. */
const foreignStart =
  /^\s*(?:\[|\{[ \t]*[\r\n]|\{(?:"(?:[^"\\]|\\.)*"|[^"{}])*?"(?:header|kvs|[fF]lags|create_revision|mod_revision|version|lease|Key)"\s*:)/;
/** In JSON, only a new top-level value can follow a closing bracket and a newline without a comma. */
const documentBoundary = /(?<=[\]}][ \t\r]{0,16}(?:\n|\r(?!\n)))(?=\s{0,16}[[{])/;

/** The fields that an entry may have if none of them shows its origin. */
const commonField = /^(?:[kK]ey|[vV]alue|version|lease|Invocation|(?:Create|Modify|Lock)Index)$/;

/** Flags that `JSON.parse` could round, so they are quoted first. Inside a string, the quotes around the name would be escaped. */
const longFlags = /("[fF]lags"\s*:\s*)(\d{16,})(?![\d.eE])/g;

/** Whether text that starts with `head` comes from Consul or etcd, and is not in Skerry's JSON Lines format. */
export function isForeignExport(head: string): boolean {
  return foreignStart.test(head);
}

/**
 * Reads the output of `consul kv export` or `etcdctl get -w json`, several of them in a row, or their entries one by one.
 * The HTTP APIs of both return the same shapes. Throws an Error that names the entry and the problem.
 */
export function parseForeignExport(
  text: string,
  { encoding: given, allowsEmpty = false }: EntryOptions,
): ForeignExport {
  const entries: ForeignEntry[] = [];
  let isPartial = false;
  let line = 1;
  for (const part of text.split(documentBoundary)) {
    const document = parseDocument(part, line);
    const problem = fixedShapeProblem(part);
    if (problem !== null) throw new Error(problem);
    line += part.split('\n').length - 1;
    const isRange = isRecord(document) && ('header' in document || 'kvs' in document);
    isPartial ||= isRange && document['more'] === true;
    const listed = isRange ? entriesOfRange(document) : [document].flat();
    if (isRange && !allowsEmpty) requireValues(listed, 'the etcd export has');
    for (const entry of listed)
      entries.push(inEntry(entries.length, () => entryOf(entry, { isEtcd: isRange, allowsEmpty })));
  }
  const unmarked = entries.filter(({ encoding }) => encoding === null);
  if (!allowsEmpty) requireValues(unmarked, 'the entries have');
  const fallback = given ?? encodingOf(unmarked);
  const keys = entries.map((entry, at) => inEntry(at, () => keyOf(entry, given ?? entry.encoding ?? fallback)));
  return { keys, isPartial, lacksValues: entries.length > 0 && entries.every(({ value }) => value === undefined) };
}

function inEntry<Result>(at: number, read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    throw new Error(`entry ${at + 1}: ${(error as Error).message}`, { cause: error });
  }
}

/** A wrong guess would store every value wrongly, so any doubt is an error. */
function encodingOf(entries: readonly Entry[]): EntryEncoding {
  const evidence = new EncodingEvidence();
  for (const entry of entries) evidence.add(entry);
  if (entries.length === 0 || evidence.isCertainlyPlain) return 'plain';
  throw new Error(`the entries have no field that shows their origin, and ${evidence.advice}`);
}

/** etcd omits an empty value, so a listing of keys would overwrite every value with nothing. */
function requireValues(entries: readonly unknown[], subject: string): void {
  if (entries.length > 0 && entries.every((entry) => isRecord(entry) && (entry['value'] ?? null) === null))
    throw new Error(`${subject} no values. ${emptyValuesAdvice}; otherwise, run etcdctl get again without --keys-only`);
}

function parseDocument(text: string, firstLine: number): unknown {
  try {
    return JSON.parse(text.trimStart().replace(longFlags, '$1"$2"'));
  } catch {
    // This parser is slower, but it names the line and the column.
    return parseJson('\n'.repeat(firstLine - 1) + text.replaceAll('\ufeff', ''));
  }
}

function entriesOfRange({ kvs = [], count = 0 }: Fields): readonly unknown[] {
  if (!Array.isArray(kvs)) throw new Error('"kvs" must be an array, as etcdctl get -w json prints it');
  if (kvs.length === 0 && Number(count) > 0) throw new Error('the etcd export has a count but no keys');
  return kvs;
}

function entryOf(entry: unknown, { isEtcd, allowsEmpty }: Record<'isEtcd' | 'allowsEmpty', boolean>): ForeignEntry {
  if (!isRecord(entry)) throw new Error('expected a JSON object with a "key" field');
  // Consul's HTTP API capitalizes the names, and has null for an empty value.
  const { key = entry['Key'], value = entry['Value'], flags = entry['Flags'], lease = entry['Session'] } = entry;
  if (isEtcd || 'create_revision' in entry || 'mod_revision' in entry)
    return { key, value, lease, flags: 0, encoding: 'base64' };
  if (flags !== undefined) {
    if (value === undefined && !allowsEmpty) throw new Error(`"value" is missing. ${emptyValuesAdvice}`);
    return { key, value, lease, flags, encoding: 'base64-values' };
  }
  const unknown = Object.keys(entry).find((name) => !commonField.test(name));
  if (unknown !== undefined)
    throw new Error(
      `Consul and etcd have no field ${JSON.stringify(unknown)}. An export of Skerry needs one object per line, as jq -c prints it`,
    );
  return { key, value, lease, flags: 0, encoding: null };
}

function keyOf(entry: ForeignEntry, encoding: EntryEncoding): ForeignKey {
  const flags = toFlags(entry.flags, 'flags');
  try {
    return { ...decodeEntry(entry, encoding), isLeased: isSet(entry.lease), flags };
  } catch (error) {
    const { message } = error as Error;
    if (!message.endsWith('base64')) throw error;
    const hint = 'If keys and values are already decoded, use --plain; if only the keys are, use --base64-values';
    throw new Error(`${message}. ${hint}`, { cause: error });
  }
}

/** etcd's HTTP API writes numbers as strings. */
function isSet(field: unknown): boolean {
  return Boolean(field) && field !== '0';
}
