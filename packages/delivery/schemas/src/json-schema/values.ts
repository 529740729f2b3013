import type { KeywordDefinition } from 'ajv';
import { isRecord } from '@skerry/base';
import { decimalOf, isNumeric, type Numeric } from '../parsing/numbers.ts';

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

function isMultiple(value: Numeric, divisor: Numeric): boolean {
  if (!isFiniteNumber(value) || !isFiniteNumber(divisor) || divisor === 0) return false;
  if (Number.isSafeInteger(value) && Number.isSafeInteger(divisor)) return Number(value) % Number(divisor) === 0;
  const [a, b] = [decimalOf(String(value)), decimalOf(String(divisor))];
  const scale = 10n ** BigInt(Math.abs(a.exponent - b.exponent));
  return (a.exponent > b.exponent ? (a.digits * scale) % b.digits : a.digits % (b.digits * scale)) === 0n;
}

function isFiniteNumber(value: Numeric): boolean {
  return typeof value === 'bigint' || Number.isFinite(value);
}

/** `types` includes `integer` or `number`. */
function hasType(types: readonly unknown[]): (value: unknown) => boolean {
  const allowsFractions = types.includes('number');
  return (value) => {
    if (isNumeric(value)) return allowsFractions || typeof value === 'bigint' || Number.isInteger(value);
    return types.includes(value === null ? 'null' : Array.isArray(value) ? 'array' : typeof value);
  };
}

function numericKeyword(keyword: string, holds: (value: Numeric, operand: Numeric) => boolean): KeywordDefinition {
  const validate = (operand: Numeric, value: unknown): boolean => !isNumeric(value) || holds(value, operand);
  return { keyword, errors: false, validate };
}

/** The arrays that {@link forMetaSchema} has copied, by their copies. */
const exactItems = new WeakMap<object, readonly unknown[]>();

/**
 * Converts each `bigint` in a schema to a `number`, for the check against its meta-schema. Ajv compiles the
 * meta-schemas itself, and does not accept a `bigint` as a number.
 */
export function forMetaSchema(value: unknown): unknown {
  if (typeof value === 'bigint') return Number(value);
  if (typeof value !== 'object' || value === null) return value;
  const members = Object.values(value);
  const rounded = members.map(forMetaSchema);
  if (rounded.every((member, at) => Object.is(member, members[at]))) return value;
  if (!Array.isArray(value)) return Object.fromEntries(Object.keys(value).map((key, at) => [key, rounded[at]]));
  exactItems.set(rounded, value);
  return rounded;
}

/** Replaces Ajv's keyword, which compares every pair of items. */
export const uniqueItems: KeywordDefinition = {
  keyword: 'uniqueItems',
  type: 'array',
  schemaType: 'boolean',
  errors: false,
  validate: (isRequired: boolean, items: unknown[]) =>
    !isRequired || firstDuplicate(exactItems.get(items) ?? items) === null,
};

export const valueKeywords: readonly KeywordDefinition[] = [
  // Ajv's `type` refuses a `bigint`, and accepts infinity as an integer.
  { keyword: 'numericType', errors: false, before: 'not', compile: hasType },
  uniqueItems,
  // Ajv's comparison fails on objects with keys such as `constructor` and `valueOf`.
  { keyword: 'enum', schemaType: 'array', errors: false, compile: isAmong },
  { keyword: 'const', errors: false, compile: (allowed: unknown) => isAmong([allowed]) },
  // Ajv's bounds skip a `bigint`.
  numericKeyword('maximum', (value, limit) => value <= limit),
  numericKeyword('minimum', (value, limit) => value >= limit),
  numericKeyword('exclusiveMaximum', (value, limit) => value < limit),
  numericKeyword('exclusiveMinimum', (value, limit) => value > limit),
  // Ajv divides in binary floating point, where 0.07 is not a multiple of 0.01.
  numericKeyword('multipleOf', isMultiple),
];
