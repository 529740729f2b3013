import { utf8Decode, utf8Encode } from '@skerry/base';
import type { Client, TxnResponse } from '@skerry/client';

/** Values by key, without the prefix. For an instance's merged layers, the layer is omitted too. */
export type Values = ReadonlyMap<string, string>;

/** New values by their keys without the prefix. Null deletes the key. */
export type Changes = ReadonlyMap<string, string | null>;

export function textOf(value: string | Uint8Array): string {
  return typeof value === 'string' ? value : (utf8Decode(value) ?? '');
}

export function valuesText(values: Changes): string {
  return [...values]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([key, value]) => `${key}=${value}`)
    .join(' ');
}

export async function storedValues(db: Client, prefix: string): Promise<Values> {
  const { entries } = await db.list(prefix);
  return new Map(entries.map(({ key, value }) => [key.slice(prefix.length), value ?? '']));
}

/** The entries under a prefix, by the rest of their keys. */
export function below<Value>(prefix: string, entries: ReadonlyMap<string, Value>): ReadonlyMap<string, Value> {
  return new Map(
    [...entries].flatMap(([key, value]) => (key.startsWith(prefix) ? [[key.slice(prefix.length), value]] : [])),
  );
}

/** Writes the changes atomically, as a transaction only if there are several. */
export async function commit(db: Client, prefix: string, changes: Changes): Promise<TxnResponse['outcome']> {
  const then = [...changes].map(([key, value]) =>
    value === null ? { delete: prefix + key } : { set: prefix + key, value },
  );
  const [only] = then;
  if (only === undefined || then.length > 1) return (await db.txn({ then })).outcome;
  const { outcome } = await (only.set === undefined ? db.delete(only.delete) : db.set(only.set, only.value));
  return outcome ?? 'undecided';
}

export function filesOf(values: Values): Map<string, Uint8Array> {
  return new Map([...values].map(([name, text]) => [name, utf8Encode(text)]));
}
