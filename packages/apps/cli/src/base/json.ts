import { withoutMark } from '@skerry/base';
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
    const { message } = error as Error;
    const said = `not valid JSON: ${message}`.replace(
      / at position (\d+)$/,
      (_, position) => ` ${placeIn(bare, Number(position))}`,
    );
    throw new Error(`${said}${hintFor(message, bare)}`, { cause: error });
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

function hintFor(message: string, text: string): string {
  if (/ got '[/#]'/.test(message)) return '; JSON does not allow comments';
  const [, bracket, position] = / got '([\]}])' at position (\d+)$/.exec(message) ?? [];
  const followsComma = bracket !== undefined && text.slice(0, Number(position)).trimEnd().endsWith(',');
  return followsComma ? `; JSON does not allow a trailing comma: remove the comma before '${bracket}'` : '';
}

function exactNumber(digits: string): number | bigint {
  const number = Number(digits);
  if (!Number.isFinite(number)) throw new Error(`the number ${digits} is too large`);
  if (!/^-?\d+$/.test(digits) || Number.isSafeInteger(number)) return number;
  const exact = BigInt(digits);
  const fits = BigInt.asIntN(64, exact) === exact || BigInt.asUintN(64, exact) === exact;
  return fits || BigInt(number) !== exact ? exact : number;
}

function placeIn(text: string, position: number): string {
  const lines = text.slice(0, position).split('\n');
  return `in line ${lines.length}, column ${(lines.at(-1)?.length ?? 0) + 1}`;
}
