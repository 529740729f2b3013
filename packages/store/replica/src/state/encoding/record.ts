import {
  DecodeError,
  replicaId,
  ByteReader,
  ByteWriter,
  type ClientId,
  type NodeId,
  type RegionId,
  type ReplicaId,
} from '@skerry/base';
import {
  CausalContext,
  decodeDot,
  decodeStamp,
  encodeDot,
  encodeStamp,
  encodeValue,
  decodeValue,
  type Dot,
  type Stamp,
  type Value,
} from '@skerry/crdt';
import { readClient, readNode, readRegion } from './fields.ts';

/** A binary codec for one type. A decoded value may be a view of the input. */
export interface Field<T> {
  write(w: ByteWriter, value: T): void;
  read(r: ByteReader): T;
}

/** A codec for each field of `T`, in encoding order. */
export type Fields<T> = { readonly [Name in keyof T]-?: Field<T[Name]> };

export const text: Field<string> = { write: (w, value) => w.text(value), read: (r) => r.text() };
export const bytes: Field<Uint8Array> = { write: (w, value) => w.bytes(value), read: (r) => r.bytes() };
export const bool: Field<boolean> = { write: (w, value) => w.bool(value), read: (r) => r.bool() };
/** A varint, for counts, indexes and short durations. */
export const count: Field<number> = { write: (w, value) => w.varint(value), read: (r) => r.varint() };
export const client: Field<ClientId> = { write: (w, value) => w.text(value), read: readClient };
export const node: Field<NodeId> = { write: (w, value) => w.text(value), read: readNode };
export const region: Field<RegionId> = { write: (w, value) => w.text(value), read: readRegion };
export const uint32: Field<number> = { write: (w, value) => w.u32(value), read: (r) => r.u32() };
/** A 48-bit number, such as a time in milliseconds. */
export const uint48: Field<number> = { write: (w, value) => w.u48(value), read: (r) => r.u48() };
/** The ID of a node's incarnation or of a region log. */
export const replica: Field<ReplicaId> = {
  write: (w, value) => w.u48(value),
  read: (r) => replicaId(r.u48()),
};
export const stamp: Field<Stamp> = { write: encodeStamp, read: decodeStamp };
export const dot: Field<Dot> = { write: encodeDot, read: decodeDot };
export const keyValue: Field<Value> = { write: encodeValue, read: decodeValue };
export const context: Field<CausalContext> = {
  write: (w, value) => value.encode(w),
  read: (r) => CausalContext.decode(r),
};

export function encoded<T>(field: Field<T>, value: T, sizeHint = 64): Uint8Array {
  const writer = new ByteWriter(sizeHint);
  field.write(writer, value);
  return writer.finish();
}

/** Decodes a copy, because storage reuses its memory. Returns null if there is no record. */
export function decoded<T>(field: Field<T>, stored: Uint8Array): T;
export function decoded<T>(field: Field<T>, stored: Uint8Array | undefined): T | null;
export function decoded<T>(field: Field<T>, stored: Uint8Array | undefined): T | null {
  return stored === undefined ? null : field.read(new ByteReader(stored.slice()));
}

export function optional<T>(field: Field<T>): Field<T | null> {
  return {
    write(w, value) {
      w.bool(value !== null);
      if (value !== null) field.write(w, value);
    },
    read: (r) => (r.bool() ? field.read(r) : null),
  };
}

/** Like {@link optional}, for a property that is `undefined` rather than null when it is absent. */
export function undefinable<T>(field: Field<T>): Field<T> {
  return {
    write(w, value: T | undefined) {
      w.bool(value !== undefined);
      if (value !== undefined) field.write(w, value);
    },
    read: (r) => (r.bool() ? field.read(r) : undefined) as T,
  };
}

/**
 * An optional field that was added to an existing record, and takes no space when it is absent. The next field must never
 * begin with the byte `marker`.
 */
export function marked<T>(marker: number, field: Field<T>): Field<T> {
  return {
    write(w, value: T | undefined) {
      if (value !== undefined) field.write(w.u8(marker), value);
    },
    read: (r) => (r.skipU8(marker) ? field.read(r) : undefined) as T,
  };
}

/** A deadline. */
export const deadline: Field<number> = marked(0x40, uint48);

export function list<T>(field: Field<T>): Field<readonly T[]> {
  return {
    write(w, values) {
      w.varint(values.length);
      for (const value of values) field.write(w, value);
    },
    read(r) {
      const values: T[] = [];
      for (let remaining = r.count(); remaining > 0; remaining--) values.push(field.read(r));
      return values;
    },
  };
}

/** Entries are written with their keys sorted by `order`, or in insertion order without it. */
export function map<K, V>(key: Field<K>, value: Field<V>, order?: (a: K, b: K) => number): Field<Map<K, V>> {
  const entry = list(pair(key, value));
  return {
    write: (w, all) => entry.write(w, order === undefined ? [...all] : [...all].sort(([a], [b]) => order(a, b))),
    read: (r) => new Map(entry.read(r)),
  };
}

function pair<K, V>(key: Field<K>, value: Field<V>): Field<readonly [K, V]> {
  return {
    write(w, [first, second]) {
      key.write(w, first);
      value.write(w, second);
    },
    read: (r) => [key.read(r), value.read(r)],
  };
}

/** One string from a fixed list, encoded as its index. `what` names the field in errors. */
export function oneOf<T extends string>(what: string, texts: readonly T[]): Field<T> {
  return {
    write: (w, value) => w.u8(texts.indexOf(value)),
    read(r) {
      const value = texts[r.u8()];
      if (value === undefined) throw new DecodeError(`unknown ${what}`);
      return value;
    },
  };
}

export function record<T extends object>(fields: Fields<T>): Field<T> {
  const plan = fieldListOf(fields);
  return { write: (w, value) => writeFields(plan, w, value), read: (r) => readFields(plan, r, {}) as T };
}

/** Encoded values by key, as anti-entropy exchanges them. */
export const valuesLayout: Field<readonly { readonly key: string; readonly value: Uint8Array }[]> = list(
  record<{ readonly key: string; readonly value: Uint8Array }>({ key: text, value: bytes }),
);

/** The fields of a record, as a list in encoding order. */
export type FieldList = readonly (readonly [name: string, field: Field<unknown>])[];

export function fieldListOf(fields: object): FieldList {
  return Object.entries(fields) as [string, Field<unknown>][];
}

export function writeFields(plan: FieldList, w: ByteWriter, value: object): void {
  for (const [name, field] of plan) field.write(w, (value as Record<string, unknown>)[name]);
}

export function readFields(plan: FieldList, r: ByteReader, into: Record<string, unknown>): object {
  for (const [name, field] of plan) {
    const value = field.read(r);
    if (value !== undefined) into[name] = value;
  }
  return into;
}

/** The variants of a union by `kind`, each with its tag byte and its fields. Never reuse a tag. */
export type Alternatives<T extends { readonly kind: string }> = {
  readonly [Kind in T['kind']]: readonly [
    tag: number,
    fields: Fields<Omit<Extract<T, { readonly kind: Kind }>, 'kind'>>,
  ];
};

export function union<T extends { readonly kind: string }>(what: string, alternatives: Alternatives<T>): Field<T> {
  const all = Object.entries<readonly [number, object]>(alternatives).map(([kind, [tag, fields]]) => {
    return { kind, tag, plan: fieldListOf(fields) };
  });
  const byKind = new Map(all.map((one) => [one.kind, one] as const));
  const byTag = new Map(all.map((one) => [one.tag, one] as const));
  return {
    write(w, value) {
      const { tag, plan } = byKind.get(value.kind) as (typeof all)[number];
      writeFields(plan, w.u8(tag), value);
    },
    read(r) {
      const found = byTag.get(r.u8());
      if (found === undefined) throw new DecodeError(`unknown ${what}`);
      return readFields(found.plan, r, { kind: found.kind }) as T;
    },
  };
}
