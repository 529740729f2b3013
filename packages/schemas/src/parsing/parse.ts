import { utf8Decode, withoutMark } from '@skerry/base';
import type { PlainFormat } from '@skerry/protocol';
import { ParseError, type ParsedDocument } from './document.ts';
import { parseJson } from './json.ts';
import { parseToml } from './toml.ts';
import { parseYaml } from './yaml.ts';

const newline = 0x0a;

/** Returns at least one document, or throws {@link ParseError}. */
export function parseValue(bytes: Uint8Array, format: PlainFormat): ParsedDocument[] {
  const text = decodeValue(bytes, format);
  switch (format) {
    case 'json':
      return [parseJson(text)];
    case 'yaml':
      return parseYaml(text);
    case 'toml':
      return [parseToml(text)];
    case 'text':
      return [{ value: text, lineOf: () => null }];
  }
}

/** Text that starts like JSON is never read as YAML, in which a `//` comment would silently become part of the next keyword. */
export function parseSchema(written: string): ParsedDocument {
  const text = written.replace(/^\uFEFF/, '');
  if (/^\s*(?:\/[/*]|\{\s*["/])/.test(text)) return parseJson(text);
  const [document, ...others] = parseYaml(text);
  if (document === undefined || others.length > 0) throw new ParseError('must be one YAML document');
  return document;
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
