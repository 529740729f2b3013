import { parse, TomlError } from 'smol-toml';
import { depthMax, ParseError, tooDeep, type ParsedDocument } from './document.ts';

/** The parser reports lines only for syntax errors. */
export function parseToml(text: string): ParsedDocument {
  try {
    return { value: jsonOf(parse(text, { integersAsBigInt: 'asNeeded' }), 0), lineOf: () => null };
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    const [detail = ''] = error.message.replace('Invalid TOML document: ', '').split('\n');
    throw new ParseError('is not valid TOML', { line: error.line, detail });
  }
}

/** Dates and times become RFC 3339 strings. */
function jsonOf(value: unknown, depth: number): unknown {
  if (typeof value === 'bigint') return Number(value);
  if (value instanceof Date) return value.toISOString().replace('.000', '');
  if (typeof value !== 'object' || value === null) return value;
  if (depth === depthMax) throw tooDeep(null);
  if (Array.isArray(value)) return value.map((item) => jsonOf(item, depth + 1));
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, jsonOf(item, depth + 1)]));
}
