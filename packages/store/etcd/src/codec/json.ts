import { formOf, isSharedList } from '@skerry/api';
import { fixedShapeProblem } from '@skerry/base';
import { refusal } from '../errors.ts';
import { schemas } from '../generated/rpc.ts';
import type { FieldSchema } from './schema.ts';
import { elementsMax, noBytes, type Bytes } from './wire.ts';

// The JSON mapping of Protocol Buffers, as etcd's gateway applies it.

type Fields = Record<string, unknown>;

const zeros = { bool: false, int: 0, id: 0n, enum: 0, string: '', bytes: noBytes, message: null } as const;

/** A string, or a number that `JSON.parse` could round. */
const stringOrLongNumber =
  /"[^"\\]*(?:\\.[^"\\]*)*"|(?<![\d.])(?=[\d-]{16}|[\d-]{1,15}[.eE])-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/gs;

/** Parses a request of the message type `type`. The caller bounds the nesting of `text`. Throws an `EtcdError` if it is invalid. */
export function requestOfJson(type: string, text: string): unknown {
  let json: unknown;
  try {
    json = JSON.parse(text.replace(stringOrLongNumber, (token) => (token.startsWith('"') ? token : `"${token}"`)));
  } catch {
    throw refusal('INVALID_ARGUMENT', 'the request is not valid JSON');
  }
  const problem = fixedShapeProblem(text);
  if (problem !== null) throw refusal('INVALID_ARGUMENT', problem);
  return new JsonReader().message(type, json);
}

class JsonReader {
  #elements = 0;

  /** Unknown fields are ignored, and null stands for an absent field. */
  message(type: string, json: unknown): Fields {
    if (typeof json !== 'object' || json === null || Array.isArray(json)) throw invalid(type, 'must be an object');
    const message: Fields = {};
    const chosen = new Set<string>();
    for (const field of fieldsOf(type)) {
      const { protoName, jsonName, oneOf } = field;
      const [snake, camel] = [(json as Fields)[protoName] ?? null, (json as Fields)[jsonName] ?? null];
      if (protoName !== jsonName && snake !== null && camel !== null) throw invalid(protoName, 'is given twice');
      const given = snake ?? camel;
      if (given !== null && oneOf !== null) {
        if (chosen.has(oneOf)) throw invalid(protoName, `conflicts with another field of ${oneOf}`);
        chosen.add(oneOf);
      }
      if (field.isRepeated) message[field.name] = this.#list(field, given ?? []);
      else
        message[field.name] =
          (given === null ? null : this.#value(field, given)) ?? (oneOf === null ? zeros[field.kind] : null);
    }
    return message;
  }

  #list(field: FieldSchema, json: unknown): unknown[] {
    if (!Array.isArray(json)) throw invalid(field.protoName, 'must be an array');
    this.#elements += json.length;
    if (this.#elements > elementsMax) throw invalid(field.protoName, `exceeds the limit of ${elementsMax} elements`);
    return json.map((each) => this.#value(field, each)).filter((value) => value !== null);
  }

  /** Null for the name of an unknown enum value, which etcd ignores like an unknown field. */
  #value({ kind, protoName, message, values }: FieldSchema, json: unknown): unknown {
    switch (kind) {
      case 'message':
        return this.message(message, json);
      case 'bool':
      case 'string':
        if (typeof json !== typeof zeros[kind]) throw invalid(protoName, `must be a ${typeof zeros[kind]}`);
        return json;
      case 'bytes':
        return bytesOf(protoName, json);
      case 'id':
        return integerOf(protoName, json);
      case 'int':
        return Number(integerOf(protoName, json));
      case 'enum':
        if (typeof json === 'string' && !/^-?\d/.test(json)) return values.includes(json) ? values.indexOf(json) : null;
        return Number(integerOf(protoName, json));
    }
  }
}

function bytesOf(name: string, json: unknown): Buffer {
  const text = typeof json === 'string' ? json.replaceAll(/[\r\n]/g, '') : '!';
  const isWhole = text.endsWith('=') ? text.length % 4 === 0 : text.length % 4 !== 1;
  // Node skips characters that are not base64, which would store other bytes than the client meant.
  if (!isWhole || !/^[\w+/-]*={0,2}$/.test(text)) throw invalid(name, 'must be a string in base64');
  return Buffer.from(text, 'base64');
}

function integerOf(name: string, json: unknown): bigint {
  const text = typeof json === 'number' || typeof json === 'string' ? String(json) : '';
  const [, whole, fraction = '', exponent = '0'] =
    /^(-?\d{1,40})(?:\.(\d{1,40}))?(?:[eE]([+-]?\d{1,2}))?$/.exec(text) ?? [];
  if (whole !== undefined) {
    const shift = Number(exponent) - fraction.length;
    const [digits, scale] = [BigInt(whole + fraction), 10n ** BigInt(Math.abs(shift))];
    const value = shift < 0 ? digits / scale : digits * scale;
    if ((shift >= 0 || digits % scale === 0n) && BigInt.asIntN(64, value) === value) return value;
  }
  throw invalid(name, 'must be a 64-bit integer');
}

function invalid(name: string, problem: string): Error {
  return refusal('INVALID_ARGUMENT', `${name} ${problem}`);
}

/** Text beyond this length moves into a buffer, so that a long response is never on the heap as a whole. */
const pieceLength = 64 * 1_024;

/** The JSON form of a response of the message type `type`, in pieces: integers are strings, and default values are omitted. */
export function jsonOfResponse(
  type: string,
  response: unknown,
  { open = '', close = '' }: { readonly open?: string; readonly close?: string } = {},
): Buffer[] {
  return new JsonWriter(open).message(type, response as Fields).finish(close);
}

class JsonWriter {
  readonly #pieces: Buffer[] = [];
  #text: string;

  constructor(open = '') {
    this.#text = open;
  }

  message(type: string, message: Fields): this {
    let separator = '';
    this.#text += '{';
    for (const field of fieldsOf(type)) {
      const value = message[field.name];
      if (!value || (value as { readonly length?: number }).length === 0) continue;
      this.#text += `${separator}"${field.protoName}":`;
      separator = ',';
      if (!Array.isArray(value)) this.#value(field, value);
      else if (isSharedList(value)) this.#sharedList(field, value);
      else this.#list(field, value);
    }
    this.#text += '}';
    return this;
  }

  finish(close = ''): Buffer[] {
    this.#text += close;
    this.#endPiece();
    return this.#pieces;
  }

  #list(field: FieldSchema, items: readonly unknown[]): this {
    for (const [at, each] of items.entries()) {
      this.#text += at === 0 ? '[' : ',';
      this.#value(field, each);
    }
    this.#text += ']';
    return this;
  }

  #sharedList(field: FieldSchema, items: readonly unknown[]): void {
    const pieces = formOf(items, 'gateway', (count) => {
      const made = new JsonWriter().#list(field, items).finish();
      for (const { length } of made) count(length);
      return made;
    });
    this.#endPiece();
    this.#pieces.push(...pieces);
  }

  #value(field: FieldSchema, value: unknown): void {
    if (field.kind === 'message') this.message(field.message, value as Fields);
    else this.#text += JSON.stringify(scalarJson(field, value));
    if (this.#text.length >= pieceLength) this.#endPiece();
  }

  #endPiece(): void {
    this.#pieces.push(Buffer.from(this.#text));
    this.#text = '';
  }
}

function scalarJson({ kind, values }: FieldSchema, value: unknown): unknown {
  switch (kind) {
    case 'message':
    case 'bool':
    case 'string':
      return value;
    case 'bytes':
      return Buffer.from(value as Bytes).toString('base64');
    case 'id':
    case 'int':
      return String(value);
    case 'enum':
      return values[value as number] ?? value;
  }
}

function fieldsOf(type: string): readonly FieldSchema[] {
  const fields = schemas[type];
  if (fields === undefined) throw new Error(`there is no message type ${type}`);
  return fields;
}
