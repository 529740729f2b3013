import { utf8Decode, withoutMark } from '@skerry/base';
import type { PlainFormat } from '@skerry/protocol';
import { withCause, type Source } from './causes.ts';
import { ParseError, type Note, type ParsedDocument } from './document.ts';
import { parseDotenv } from './dotenv.ts';
import { parseJson } from './json.ts';
import { notesOf } from './notes.ts';
import { parseToml } from './toml.ts';
import { parseYaml } from './yaml.ts';
import { withNewlines } from './yaml-tokens.ts';

const newline = 0x0a;

/** Returns at least one document, or throws {@link ParseError}. The key only helps to explain an error. */
export function parseValue(bytes: Uint8Array, format: PlainFormat, key = ''): ParsedDocument[] {
  const text = decodeValue(bytes, format);
  if (format === 'text') return [{ value: text, lineOf: () => null }];
  if (format === 'dotenv') return [parseDotenv(text)];
  let notes: readonly Note[] | undefined;
  return explaining(text, { format, key }, () => {
    if (format === 'yaml') return parseYaml(text, { isValue: true });
    return [format === 'json' ? parseJson(text, { isValue: true }) : parseToml(text)];
  }).map((document) => ({ ...document, notes: () => (notes ??= notesOf(text, format)) }));
}

/** Text that starts like JSON is never read as YAML, in which a `//` comment would silently become part of the next keyword. */
export function parseSchema(written: string): ParsedDocument {
  const text = written.replace(/^\uFEFF/, '');
  if (/^\s*(?:\/[/*]|\{\s*["/])/.test(text))
    return explaining(text, { format: 'json', key: '.json' }, () => parseJson(text));
  const [document, ...others] = explaining(text, { format: 'yaml', key: '' }, () => parseYaml(text));
  if (document === undefined || others.length > 0) throw new ParseError('must be one YAML document');
  return document;
}

function explaining<Result>(text: string, source: Source, parse: () => Result): Result {
  try {
    return parse();
  } catch (error) {
    if (!(error instanceof ParseError)) throw error;
    throw withCause(error, source.format === 'yaml' ? withNewlines(text) : text, source);
  }
}

/** Returns the text without a byte-order mark, or throws {@link ParseError}. */
export function decodeValue(bytes: Uint8Array, format: PlainFormat): string {
  const [first = 1, second = 1, third, fourth] = bytes;
  const hasMark = (first === 0xff && second === 0xfe) || (first === 0xfe && second === 0xff);
  // Without a mark, ASCII in UTF-16 is valid UTF-8 in which every other byte is zero. Only `text` may contain zeros.
  const hasZeros = (first === 0) !== (second === 0) && (third === 0 || fourth === 0) && format !== 'text';
  if (hasMark || hasZeros) {
    const isUtf32 = third === 0 && fourth === 0;
    throw new ParseError(`is encoded as ${isUtf32 ? 'UTF-32' : 'UTF-16'}; save it as UTF-8`);
  }
  const text = utf8Decode(bytes);
  if (text === null) throw new ParseError('is not valid UTF-8; save it as UTF-8', { line: firstInvalidLine(bytes) });
  return withoutMark(text);
}

function firstInvalidLine(bytes: Uint8Array): number {
  for (let line = 1, start = 0; ; line++) {
    const end = bytes.indexOf(newline, start);
    if (end === -1 || utf8Decode(bytes.subarray(start, end)) === null) return line;
    start = end + 1;
  }
}
