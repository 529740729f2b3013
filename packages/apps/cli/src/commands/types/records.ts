import { isWellFormed, utf8Decode } from '@skerry/base';
import {
  expiryProblem,
  fieldsProblem,
  isFlags,
  parseFields,
  valueTypes,
  type FieldKinds,
  type ValueType,
} from '@skerry/protocol';
import type { ListPage } from '../../shared/cluster/results.ts';

/** The field kinds of a view that an export keeps. The other kinds only describe how the value came about. */
interface ExportedFieldKinds {
  readonly bytes: Uint8Array;
  readonly byteStrings: readonly Uint8Array[];
  readonly decimal: bigint;
  readonly boolean: boolean;
  readonly jsonObject: Uint8Array;
}
type Views = { readonly [Type in Exclude<ValueType, 'document' | 'register'>]: (typeof valueTypes)[Type]['view'] };

/** The complete value of a key, as an export or a backup stores it. */
export type ExportedValue =
  | {
      [Type in keyof Views]: { readonly type: Type } & {
        readonly [
          Name in keyof Views[Type] as Views[Type][Name] extends keyof ExportedFieldKinds ? Name : never
        ]: ExportedFieldKinds[Views[Type][Name] & keyof ExportedFieldKinds];
      };
    }[keyof Views]
  /** `flags` are Consul's flags, in decimal. They are absent if they are 0. */
  | { readonly type: 'register'; readonly value: Uint8Array; readonly flags?: string }
  /** Automerge changes, with the history that lets them merge. With `operations`, they need not be loaded to be counted. */
  | { readonly type: 'document'; readonly changes: Uint8Array; readonly operations?: number };

export interface ExportedKey {
  readonly key: string;
  readonly stored: ExportedValue;
  /** The value's deadline, in milliseconds since the Unix epoch. */
  readonly expiresAtMs?: number | undefined;
}

/** A line of an export. */
export type ExportLine =
  | { readonly kind: 'begin' }
  | ({ readonly kind: 'key' } & ExportedKey)
  /** An export without this line is truncated. */
  | { readonly kind: 'end' };

/** The version of the line format, not of the values. An export in any other format is refused. */
const format = 1;

/**
 * An import loads a document to count its operations. An export gives that count only for a larger document, which may not
 * fit in memory.
 */
const loadedOperationsMax = 100_000;

/** A line with a field named "flags" would be taken for Consul's format, whose values are base64. */
const flagsField = 'consulFlags';

export function storedRegister(value: Uint8Array, flags: string | undefined): ExportedValue {
  return flags === undefined || flags === '0' ? { type: 'register', value } : { type: 'register', value, flags };
}

/** Converts a JSON number or string to flags in decimal. `name` is the field's name, for the error message. */
export function toFlags(value: unknown, name: string): string {
  const isExact = typeof value === 'string' || typeof value === 'bigint' || Number.isSafeInteger(value);
  if (isExact && isFlags(String(value))) return String(value);
  throw new Error(`"${name}" must be an unsigned 64-bit integer`);
}

/** Converts an entry of a listing with values. Returns null if the key was deleted meanwhile. */
export function storedOf({ value, view, flags }: ListPage['entries'][number]): ExportedValue | null {
  if (value !== undefined) return storedRegister(value, flags);
  if (view === undefined) return null;
  if (view.type === 'map') return { type: 'map', fields: Buffer.from(JSON.stringify(view.map)) };
  if (view.type !== 'document') return view;
  return { type: 'document', changes: Buffer.concat(view.chunks), operations: view.operations };
}

/** The total size of the value's byte strings. */
export function storedBytes(stored: ExportedValue): number {
  const parts = Object.values(stored).flat() as readonly unknown[];
  return parts.reduce<number>((bytes, part) => bytes + (part instanceof Uint8Array ? part.length : 0), 0);
}

/**
 * Formats one JSON object on one line. Bytes that are not UTF-8 are written as base64, in a field whose name ends in
 * `Base64`.
 */
export function formatLine(line: ExportLine): string {
  switch (line.kind) {
    case 'begin':
      return `${JSON.stringify({ skerry: 'export', format })}\n`;
    case 'end':
      return `${JSON.stringify({ skerry: 'end' })}\n`;
    case 'key': {
      const { key, stored, expiresAtMs } = line;
      return `${JSON.stringify({ key, type: stored.type, ...fieldsOf(stored), expiresAtMs })}\n`;
    }
  }
}

function fieldsOf(stored: ExportedValue): object {
  if (stored.type === 'document') {
    const { changes, operations = 0 } = stored;
    return { changesBase64: base64(changes), ...(operations > loadedOperationsMax && { operations }) };
  }
  if (stored.type === 'map') return { fields: parseFields(stored.fields) };
  if (stored.type === 'register') return { ...fieldOf('value', stored.value), [flagsField]: stored.flags };
  const fields = Object.entries<unknown>(stored).filter(([name]) => isKept(kindsOf(stored.type)[name]));
  return Object.assign({}, ...fields.map(([name, field]) => fieldOf(name, field))) as object;
}

function kindsOf(type: ValueType): Readonly<Record<string, keyof FieldKinds>> {
  return valueTypes[type].view;
}

function isKept(kind: keyof FieldKinds | undefined): kind is keyof ExportedFieldKinds {
  return kind === 'bytes' || kind === 'byteStrings' || kind === 'decimal' || kind === 'boolean';
}

function fieldOf(name: string, field: unknown): object {
  if (field instanceof Uint8Array) {
    const text = utf8Decode(field);
    return text === null ? { [`${name}Base64`]: base64(field) } : { [name]: text };
  }
  if (Array.isArray(field)) return listOf(name, field as readonly Uint8Array[]);
  return { [name]: typeof field === 'bigint' ? field.toString() : field };
}

function listOf(name: string, all: readonly Uint8Array[]): object {
  const texts = all.map((each) => utf8Decode(each));
  return texts.includes(null) ? { [`${name}Base64`]: all.map(base64) } : { [name]: texts };
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64');
}

/** Parses the JSON value of a line. Throws an Error that describes the problem and the remedy. */
export function lineOf(line: unknown): ExportLine {
  if (typeof line !== 'object' || line === null) throw new Error('expected a JSON object with a "key" field');
  // jq and databases write null for a field that has no value.
  const fields = new Map(Object.entries(line).filter(([, value]) => value !== null));
  if (fields.has('skerry')) return markOf(fields);
  const key = fields.get('key');
  if (typeof key !== 'string') throw new Error('"key" is missing or is not a string');
  const type = fields.get('type') ?? 'register';
  fields.delete('key');
  fields.delete('type');
  const stored = storedFrom(type, fields);
  const hasDeadline = fields.has('expiresAtMs') && stored.type !== 'boundedCounter';
  const deadline = hasDeadline && { expiresAtMs: toDeadline(take(fields, 'expiresAtMs')) };
  const [unknown] = fields.keys();
  if (unknown !== undefined) throw new Error(`a ${stored.type} has no field ${JSON.stringify(unknown)}`);
  return { kind: 'key', key, stored, ...deadline };
}

/** A time in seconds would make an import leave out a live key, and so never reach the node that refuses it. */
function toDeadline(value: unknown): number {
  if (typeof value === 'number' && expiryProblem({ kind: 'at', ms: value }) === null) return value;
  throw new Error(
    `"expiresAtMs" must be an integer of milliseconds (not seconds) since the Unix epoch, not ${describe(value)}`,
  );
}

function describe(value: unknown): string {
  if (typeof value === 'string') return `the string ${JSON.stringify(value)}`;
  if (typeof value !== 'object' || value === null) return String(value);
  return Array.isArray(value) ? 'an array' : 'an object';
}

function markOf(fields: ReadonlyMap<string, unknown>): ExportLine {
  const mark = fields.get('skerry');
  if (mark === 'end') return { kind: 'end' };
  if (mark === 'backup') throw new Error('this is a backup, not an export. Load it with skerry backup restore');
  const given = fields.get('format');
  if (mark !== 'export' || String(given) !== String(format))
    throw new Error(
      `the export has format ${JSON.stringify(given)}, but this version of skerry reads only format ${format}. ` +
        'Try a newer version',
    );
  return { kind: 'begin' };
}

type Fields = Map<string, unknown>;

/** Removes the fields that it reads from `fields`. */
function storedFrom(type: unknown, fields: Fields): ExportedValue {
  if (!isType(type))
    throw new Error(`unknown type ${JSON.stringify(type)}; the types are ${Object.keys(valueTypes).join(', ')}`);
  if (type === 'document') {
    const changes = decodeBase64(take(fields, 'changesBase64'), 'changesBase64');
    return { type, changes, ...(fields.has('operations') && { operations: toCount(take(fields, 'operations')) }) };
  }
  if (type === 'register')
    return storedRegister(
      takeBytes(fields, 'value'),
      fields.has(flagsField) ? toFlags(take(fields, flagsField), flagsField) : undefined,
    );
  const stored = { type, ...Object.fromEntries(Object.entries(kindsOf(type)).flatMap(readField)) } as ExportedValue;
  if (stored.type === 'multiRegister' && stored.values.length === 0)
    throw new Error('a multiRegister needs at least one value');
  return stored;

  function readField([name, kind]: readonly [string, keyof FieldKinds]): (readonly [string, unknown])[] {
    switch (kind) {
      case 'bytes':
        return [[name, takeBytes(fields, name)]];
      case 'byteStrings':
        return [[name, takeList(fields, name)]];
      case 'jsonObject': {
        const json = Buffer.from(JSON.stringify(take(fields, name)));
        const problem = fieldsProblem(json);
        if (problem !== null) throw new Error(problem);
        return [[name, json]];
      }
      case 'decimal':
        return [[name, toTotal(take(fields, name))]];
      case 'boolean': {
        const value = take(fields, name);
        if (typeof value !== 'boolean') throw new Error(`"${name}" must be true or false`);
        return [[name, value]];
      }
      default:
        return [];
    }
  }
}

function isType(type: unknown): type is ValueType {
  return typeof type === 'string' && Object.hasOwn(valueTypes, type);
}

function take(fields: Fields, name: string): unknown {
  const value = fields.get(name);
  if (!fields.delete(name)) throw new Error(`"${name}" is missing`);
  return value;
}

function takeBytes(fields: Fields, name: string): Uint8Array {
  const encoded = `${name}Base64`;
  return fields.has(encoded) ? decodeBase64(take(fields, encoded), encoded) : toText(take(fields, name), name);
}

function takeList(fields: Fields, name: string): Uint8Array[] {
  const encoded = `${name}Base64`;
  const isEncoded = fields.has(encoded);
  const list = take(fields, isEncoded ? encoded : name);
  if (!Array.isArray(list)) throw new Error(`"${isEncoded ? encoded : name}" must be an array`);
  return list.map((each) => (isEncoded ? decodeBase64(each, encoded) : toText(each, name)));
}

export function toText(value: unknown, name: string): Uint8Array {
  if (typeof value === 'object' && value !== null)
    throw new Error(`"${name}" must be a string, not ${describe(value)}: encode it with jq's tojson`);
  if (typeof value !== 'string')
    throw new Error(
      `"${name}" must be a string: quote it, as in "${String(value)}", or encode JSON values with jq's tojson`,
    );
  if (!isWellFormed(value)) throw new Error(`"${name}" contains an unpaired surrogate, such as half of an emoji`);
  return Buffer.from(value);
}

export function decodeBase64(value: unknown, name: string): Uint8Array {
  const bytes = fromBase64(value);
  if (bytes === null) throw new Error(`"${name}" is not valid base64`);
  return bytes;
}

/** Null unless `value` is canonical base64. Node skips other characters, and would return wrong bytes. */
export function fromBase64(value: unknown): Uint8Array | null {
  const bytes = typeof value === 'string' ? Buffer.from(value, 'base64') : null;
  return bytes?.toString('base64') === value ? bytes : null;
}

function toCount(value: unknown): number {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return value;
  throw new Error('"operations" must be an integer of at least 0');
}

function toTotal(value: unknown): bigint {
  if (typeof value === 'bigint' || (typeof value === 'number' && Number.isSafeInteger(value))) return BigInt(value);
  if (typeof value === 'string' && /^-?\d+$/.test(value)) return BigInt(value);
  throw new Error('"total" must be an integer');
}
