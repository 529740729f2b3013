import { equalBytes, messageOf, utf8Decode } from '@skerry/base';
import type { View, WatchedChange } from '@skerry/client';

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

/**
 * Converts a view to the input of a parser or schema. Types other than a register convert as follows:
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

export function isRounded(value: bigint): boolean {
  const number = Number(value);
  return !Number.isFinite(number) || BigInt(number) !== value;
}

export function textOf(bytes: Uint8Array): string {
  const text = utf8Decode(bytes);
  if (text === null) throw new Error('the value is not UTF-8');
  return text;
}
