import { parse, TomlError } from 'smol-toml';
import { quoted } from '../wording.ts';
import { dateExists, timesExist } from './dates.ts';
import { depthMax, lineAt, ParseError, tooDeep, type ParsedDocument } from './document.ts';
import { exactNumber, isNumeric } from './numbers.ts';
import { tomlTokens } from './toml-tokens.ts';

const time = String.raw`\d\d:\d\d(?::\d\d(?:\.\d+)?)?`;
const dateOrTime = new RegExp(String.raw`^(?:\d{4}-\d\d-\d\d(?:[T ]${time}(?:Z|[-+]\d\d:\d\d)?)?|${time})$`, 'i');

/** The parser reports lines only for syntax errors. */
export function parseToml(text: string): ParsedDocument {
  // The caller has removed one byte-order mark, and the library would skip another.
  if (text.startsWith('\uFEFF'))
    throw new ParseError('is not valid TOML', { line: 1, hint: 'it has two byte-order marks' });
  let table: unknown;
  try {
    table = parse(text, { integersAsBigInt: 'asNeeded' });
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    const [detail = ''] = error.message.replace('Invalid TOML document: ', '').split('\n');
    throw new ParseError('is not valid TOML', { line: error.line, column: error.column, detail });
  }
  for (const { type, source, offset } of tomlTokens(text)) {
    const problem = type === 'bare' ? problemOf(source) : null;
    if (problem !== null) throw new ParseError(problem, { line: lineAt(text, offset), detail: quoted(source) });
  }
  return { value: jsonOf(table, 0), lineOf: () => null };
}

/** The library reads February 30 as a day in March, and accepts numbers of any size. */
function problemOf(source: string): string | null {
  if (/^(?:\d{4}-|\d\d:)/.test(source)) {
    if (!dateOrTime.test(source)) return 'has a malformed date or time';
    const exists = (source[2] === ':' || dateExists(source)) && timesExist(source);
    return exists ? null : 'has a date or time that does not exist';
  }
  const digits = source.replaceAll('_', '');
  if (!/^(?:[-+]?\d+$|0[xob])/.test(digits))
    return Math.abs(Number(digits)) === Infinity ? 'has a number that is too large for a 64-bit float' : null;
  const integer = BigInt(digits);
  return BigInt.asIntN(64, integer) === integer ? null : "has an integer outside of TOML's signed 64-bit range";
}

/** Dates and times become RFC 3339 strings. */
function jsonOf(value: unknown, depth: number): unknown {
  if (isNumeric(value)) return Math.abs(Number(value)) > Number.MAX_SAFE_INTEGER ? exactNumber(String(value)) : value;
  if (value instanceof Date) return value.toISOString().replace('.000', '');
  if (typeof value !== 'object' || value === null) return value;
  if (depth === depthMax) throw tooDeep(null);
  if (Array.isArray(value)) return value.map((item) => jsonOf(item, depth + 1));
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, jsonOf(item, depth + 1)]));
}
