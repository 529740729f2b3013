import { locateJsonError, withoutMark } from '@skerry/base';
import { parse, stringify } from 'lossless-json';

const minusZero = { test: (value: unknown): boolean => Object.is(value, -0), stringify: () => '-0' };

/** Serializes JSON with exact numbers. `JSON.stringify` throws on a bigint, and writes 0 for -0. */
export function jsonText(value: unknown, indent?: number): string {
  return stringify(value, undefined, indent, [minusZero]) ?? 'null';
}

/**
 * Parses JSON, or throws an Error with the problem and its position. An integer that a `number` would round becomes a
 * bigint. That includes integers of more than 64 bits, which documents later reject with their location.
 */
export function parseJson(text: string): unknown {
  const bare = withoutMark(text);
  try {
    // As in `JSON.parse`, the last of two members with the same name wins.
    return parse(bare, null, { parseNumber: exactNumber, onDuplicateKey: ({ newValue }) => newValue });
  } catch (error) {
    if (error instanceof RangeError) throw new Error('nested too deeply to parse', { cause: error });
    const found = locateJsonError(error, bare);
    const problem = found && `${found.reason} in line ${found.line}, column ${found.column}`;
    throw new Error(`not valid JSON: ${problem ?? (error as Error).message}`, { cause: error });
  }
}

/** Parses JSON as a node does, which keeps a member named `__proto__` and has no bigints. Errors are those of {@link parseJson}. */
export function parsePlainJson(text: string): unknown {
  try {
    return JSON.parse(withoutMark(text));
  } catch (error) {
    parseJson(text);
    throw new Error(`not valid JSON: ${(error as Error).message}`, { cause: error });
  }
}

function exactNumber(digits: string): number | bigint {
  const number = Number(digits);
  if (!Number.isFinite(number)) throw new Error(`the number ${digits} is too large`);
  if (!/^-?\d+$/.test(digits) || Number.isSafeInteger(number)) return number;
  const exact = BigInt(digits);
  const fits = BigInt.asIntN(64, exact) === exact || BigInt.asUintN(64, exact) === exact;
  return fits || BigInt(number) !== exact ? exact : number;
}
