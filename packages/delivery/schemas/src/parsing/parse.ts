import { readText, TextError, withoutMark } from '@skerry/base';
import type { PlainFormat } from '@skerry/protocol';
import { ParseError, type ParsedDocument } from './document.ts';
import { parseDotenv } from './dotenv.ts';
import { parseJson } from './json.ts';
import { parseToml } from './toml.ts';
import { parseYaml } from './yaml.ts';

/** Returns at least one document, or throws {@link ParseError}. */
export function parseValue(bytes: Uint8Array, format: PlainFormat): ParsedDocument[] {
  const text = decodeValue(bytes, format);
  if (format === 'text') return [{ value: text, lineOf: () => null }];
  if (format === 'dotenv') return [parseDotenv(text)];
  if (format === 'yaml') return parseYaml(text, { isValue: true });
  return [format === 'json' ? parseJson(text, { isValue: true }) : parseToml(text)];
}

/** Text that starts like JSON is never read as YAML, in which a `//` comment would silently become part of the next keyword. */
export function parseSchema(written: string): ParsedDocument {
  const text = withoutMark(written);
  if (/^\s*(?:\/[/*]|\{\s*["/])/.test(text)) return parseJson(text);
  const [document, ...others] = parseYaml(text);
  if (document === undefined || others.length > 0) throw new ParseError('must be one YAML document');
  return document;
}

/** Returns the text without a byte-order mark, or throws {@link ParseError}. */
export function decodeValue(bytes: Uint8Array, format: PlainFormat): string {
  try {
    // A text may contain null bytes, and the dotenv parser refuses them with a remedy of its own.
    return readText(bytes, { allowsNull: format === 'text' || format === 'dotenv' });
  } catch (error) {
    if (!(error instanceof TextError)) throw error;
    throw new ParseError('is not UTF-8 text; save it as UTF-8', { line: error.line });
  }
}
