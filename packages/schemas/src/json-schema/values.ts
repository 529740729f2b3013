import type { KeywordDefinition } from 'ajv';
import { isRecord } from '../parsing/document.ts';

/* Replacements for the keywords of Ajv that compare values. */

/** Serializes a value so that two values have the same text if and only if they are equal. */
export function canonical(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(canonical).join()}]`;
  if (!isRecord(value)) return String(value);
  const members = Object.keys(value)
    .sort()
    .map((key) => `${JSON.stringify(key)}:${canonical(value[key])}`);
  return `{${members.join()}}`;
}

/** The indices of the first item that repeats, and of its repetition. */
export function firstDuplicate(items: readonly unknown[]): readonly [number, number] | null {
  const seen = new Map<string, number>();
  for (const [index, item] of items.entries()) {
    const text = canonical(item);
    const earlier = seen.get(text);
    if (earlier !== undefined) return [earlier, index];
    seen.set(text, index);
  }
  return null;
}

function isAmong(allowed: readonly unknown[]): (value: unknown) => boolean {
  const isCollection = (value: unknown): boolean => typeof value === 'object' && value !== null;
  const scalars = new Set(allowed);
  const collections = new Set(allowed.filter(isCollection).map(canonical));
  return (value) =>
    isCollection(value) ? collections.size > 0 && collections.has(canonical(value)) : scalars.has(value);
}

function isMultiple(value: number, divisor: number): boolean {
  if (!Number.isFinite(value) || !Number.isFinite(divisor) || divisor === 0) return false;
  if (Number.isInteger(value) && Number.isSafeInteger(divisor)) return value % divisor === 0;
  const [a, b] = [decimalOf(value), decimalOf(divisor)];
  const scale = 10n ** BigInt(Math.abs(a.exponent - b.exponent));
  return (a.exponent > b.exponent ? (a.digits * scale) % b.digits : a.digits % (b.digits * scale)) === 0n;
}

function decimalOf(value: number): { readonly digits: bigint; readonly exponent: number } {
  const [mantissa = '', exponent] = value.toExponential().split('e');
  const [whole = '', fraction = ''] = mantissa.split('.');
  return { digits: BigInt(whole + fraction), exponent: Number(exponent) - fraction.length };
}

/** Replaces Ajv's keyword, which compares every pair of items. */
export const uniqueItems: KeywordDefinition = {
  keyword: 'uniqueItems',
  type: 'array',
  schemaType: 'boolean',
  errors: false,
  validate: (isRequired: boolean, items: unknown[]) => !isRequired || firstDuplicate(items) === null,
};

export const valueKeywords: readonly KeywordDefinition[] = [
  uniqueItems,
  // Ajv's comparison fails on objects with keys such as `constructor` and `valueOf`.
  { keyword: 'enum', schemaType: 'array', errors: false, compile: isAmong },
  { keyword: 'const', errors: false, compile: (allowed: unknown) => isAmong([allowed]) },
  // Ajv divides in binary floating point, where 0.07 is not a multiple of 0.01.
  {
    keyword: 'multipleOf',
    type: 'number',
    schemaType: 'number',
    errors: false,
    validate: (divisor: number, value: number) => isMultiple(value, divisor),
  },
  // Ajv accepts infinity as an integer.
  {
    keyword: 'finite',
    type: 'number',
    errors: false,
    validate: (_: unknown, value: number) => Math.abs(value) !== Infinity,
  },
];
