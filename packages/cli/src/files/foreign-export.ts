import { parseJson } from '../json.ts';
import { decodeBase64, toFlags } from './records.ts';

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
}

type Fields = Readonly<Record<string, unknown>>;

/** An array, or an object that has a field of Consul or etcd before any nested object. */
const foreignStart =
  /^\s*(?:\[|\{(?:"(?:[^"\\]|\\.)*"|[^"{}])*?"(?:header|kvs|[fF]lags|create_revision|mod_revision)"\s*:)/;
/** In JSON, only a new top-level value can follow a closing bracket and a newline without a comma. */
const documentBoundary = /(?<=[\]}][ \t\r]{0,16}\n)(?=\s{0,16}[[{])/;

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
export function parseForeignExport(text: string): ForeignExport {
  const keys: ForeignKey[] = [];
  let isPartial = false;
  let line = 1;
  for (const part of text.split(documentBoundary)) {
    const document = parseDocument(part, line);
    line += part.split('\n').length - 1;
    const isRange = isObject(document) && ('header' in document || 'kvs' in document);
    isPartial ||= isRange && document['more'] === true;
    for (const entry of isRange ? entriesOfRange(document) : [document].flat()) {
      try {
        keys.push(keyOf(entry, isRange));
      } catch (error) {
        throw new Error(`entry ${keys.length + 1}: ${(error as Error).message}`, { cause: error });
      }
    }
  }
  return { keys, isPartial };
}

function parseDocument(text: string, firstLine: number): unknown {
  try {
    return JSON.parse(text.trimStart().replace(longFlags, '$1"$2"'));
  } catch {
    // This parser is slower, but it names the line and the likely cause.
    return parseJson('\n'.repeat(firstLine - 1) + text.replaceAll('\ufeff', ''));
  }
}

function entriesOfRange({ kvs = [], count = 0 }: Fields): readonly unknown[] {
  if (!Array.isArray(kvs)) throw new Error('"kvs" must be an array, as etcdctl get -w json prints it');
  if (kvs.length === 0 && Number(count) > 0) throw new Error('the etcd export has a count but no keys');
  // etcd omits an empty value, so a listing of keys would overwrite every value with nothing.
  if (kvs.length > 0 && kvs.every((entry) => isObject(entry) && !('value' in entry)))
    throw new Error('the etcd export has no values; run etcdctl get again without --keys-only');
  return kvs;
}

function keyOf(entry: unknown, isEtcd: boolean): ForeignKey {
  if (!isObject(entry)) throw new Error('expected a JSON object with a "key" field');
  if (isEtcd || 'create_revision' in entry || 'mod_revision' in entry) {
    const { key, value = '', lease } = entry;
    return {
      key: decodeBase64(key, 'key'),
      value: decodeBase64(value, 'value'),
      isLeased: isSet(lease),
      flags: '0',
    };
  }
  // Consul's HTTP API capitalizes the names, and has null for an empty value.
  const { key = entry['Key'], flags = entry['Flags'], value = entry['Value'], Session: session } = entry;
  if (flags === undefined)
    throw new Error(
      'it has no "flags", so it is not from consul kv export, and its value may or may not be base64. If the values are ' +
        `base64, convert the file with jq 'map(.flags = 0)'. If they are plain text, use jq -c '.[]'`,
    );
  if (typeof key !== 'string' || /\p{Surrogate}/u.test(key)) throw new Error('"key" is missing or is not valid text');
  if (value === undefined) throw new Error('"value" is missing');
  return {
    key: Buffer.from(key),
    value: decodeBase64(value ?? '', 'value'),
    isLeased: isSet(session),
    flags: toFlags(flags, 'flags'),
  };
}

function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** etcd's HTTP API writes numbers as strings. */
function isSet(field: unknown): boolean {
  return Boolean(field) && field !== '0';
}
