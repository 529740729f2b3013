import { utf8Decode } from '@skerry/base';
import type { Client } from '@skerry/client';

export const prefix = 'app/';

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

export async function storedValues(db: Client): Promise<Values> {
  const { entries } = await db.list(prefix);
  return new Map(entries.map(({ key, value }) => [key.slice(prefix.length), value ?? '']));
}
