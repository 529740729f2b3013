import { equalBytes, messageOf, readText, utf8Decode } from '@skerry/base';
import type { View, WatchedChange } from '@skerry/client';
import type { ConfigIssue } from './schema.ts';

/** A stored value before it is parsed and validated. */
export type Raw =
  | { readonly kind: 'register'; readonly bytes: Uint8Array }
  /** A value of any type other than a register, converted to JSON. */
  | { readonly kind: 'plain'; readonly value: unknown }
  | { readonly kind: 'unreadable'; readonly why: string };

/** Null stands for a missing key. */
export function isSameRaw(a: Raw | null, b: Raw | null): boolean {
  if (a === b) return true;
  if (a === null || b === null) return false;
  if (a.kind !== 'register' && b.kind !== 'register') return JSON.stringify(a) === JSON.stringify(b);
  return a.kind === 'register' && b.kind === 'register' && equalBytes(a.bytes, b.bytes);
}

/** How the bytes of a register are parsed: as JSON, as text, or by a function that throws on invalid input. */
export type Format = 'json' | 'text' | ((bytes: Uint8Array) => unknown);

/** A key, or all keys under one or several prefixes. `{region}` is not replaced yet. */
export type Binding = { readonly key: string } | { readonly prefix: string } | { readonly prefixes: readonly string[] };

/**
 * Converts a view to the input of a schema. Types other than a register convert as follows:
 * - A counter becomes a number, or a decimal string if it is too large for a number.
 * - A set or multi-value register becomes an array of strings.
 * - A flag becomes a boolean.
 * - A map becomes an object.
 * - A document becomes its JSON value. An integer that a `number` would round becomes a decimal string.
 */
export async function rawOfView(view: View<Uint8Array>): Promise<Raw> {
  try {
    return await shownOf(view);
  } catch (error) {
    return { kind: 'unreadable', why: messageOf(error) };
  }
}

/** Null for a delete. Only a view needs a promise. */
export function rawOfEvent({ value, view }: WatchedChange<Uint8Array>): Raw | null | Promise<Raw> {
  if (view !== undefined) return rawOfView(view);
  return value == null ? null : { kind: 'register', bytes: value };
}

async function shownOf(view: View<Uint8Array>): Promise<Raw> {
  switch (view.type) {
    case 'register':
      return { kind: 'register', bytes: view.value };
    case 'map':
      return { kind: 'plain', value: view.map };
    case 'counter':
    case 'boundedCounter': {
      const total = Number(view.total);
      return { kind: 'plain', value: Number.isSafeInteger(total) ? total : view.total.toString() };
    }
    case 'set':
      return { kind: 'plain', value: view.elements.map(textOf) };
    case 'multiRegister':
      return { kind: 'plain', value: view.values.map(textOf) };
    case 'flag':
      return { kind: 'plain', value: view.enabled };
    case 'document':
      return { kind: 'plain', value: withoutBigints(await view.read()) };
  }
}

function withoutBigints(value: unknown): unknown {
  if (typeof value === 'bigint') return isRounded(value) ? value.toString() : Number(value);
  if (Array.isArray(value)) return value.map(withoutBigints);
  if (Object.prototype.toString.call(value) !== '[object Object]') return value;
  return Object.fromEntries(Object.entries(value as object).map(([name, child]) => [name, withoutBigints(child)]));
}

export interface Assembled {
  /** The schema's input: the key's value (undefined if it is missing), or an object of the values under the prefix. */
  readonly input: unknown;
  /** The issues of values that could not be read or parsed. */
  readonly issues: readonly ConfigIssue[];
}

/**
 * Parses the entries into the input of a schema. `entries` are keyed by name, which is empty for a single key. If
 * `format` is `text`, each value passes through `asGiven`, which may change it.
 */
export function assemble(
  { binding, format }: { readonly binding: Binding; readonly format: Format },
  entries: ReadonlyMap<string, Raw>,
  asGiven: (key: string, text: string) => string,
): Assembled {
  const issues: ConfigIssue[] = [];
  const valueOf = (key: string, path: readonly string[]): unknown => {
    const raw = entries.get(key);
    if (raw === undefined) return undefined;
    if (raw.kind === 'plain') return raw.value;
    try {
      if (raw.kind === 'unreadable') throw new Error(raw.why);
      return format === 'text' ? asGiven(key, textOf(raw.bytes)) : parse(raw.bytes, format);
    } catch (error) {
      issues.push({ path, message: messageOf(error) });
      return undefined;
    }
  };
  if ('key' in binding) return { input: valueOf('', []), issues };
  const names = [...entries.keys()].toSorted();
  return { input: Object.fromEntries(names.map((name) => [name, valueOf(name, [name])])), issues };
}

function parse(bytes: Uint8Array, format: Exclude<Format, 'text'>): unknown {
  return typeof format === 'function' ? format(bytes) : parseJson(readText(bytes));
}

/** Matches strings too, so that digits inside them are skipped. */
const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** Parses JSON. As in a document, an integer that a `number` would round becomes a decimal string. */
function parseJson(text: string): unknown {
  // The original text is parsed first, so that a syntax error refers to the text as it is stored.
  const value: unknown = JSON.parse(text);
  const exact = text.replace(stringOrNumber, (token) =>
    /^-?\d{16,}$/.test(token) && isRounded(BigInt(token)) ? `"${token}"` : token,
  );
  return exact === text ? value : JSON.parse(exact);
}

function isRounded(value: bigint): boolean {
  const number = Number(value);
  return !Number.isFinite(number) || BigInt(number) !== value;
}

function textOf(bytes: Uint8Array): string {
  const text = utf8Decode(bytes);
  if (text === null) throw new Error('the value is not UTF-8');
  return text;
}
