/* The structure of an age file, as https://age-encryption.org/v1 specifies it. */
import { base64Bytes, utf8Decode } from '@skerry/base';
import { lineAt, ParseError } from '../parsing/document.ts';

const versionLine = 'age-encryption.org/v1';
const armorBegin = '-----BEGIN AGE ENCRYPTED FILE-----';
const armorEnd = '-----END AGE ENCRYPTED FILE-----';
/** The width of base64 lines, in the header and in the armor. */
const columns = 64;
const nonceBytes = 16;
const tagBytes = 16;
const chunkBytes = 65_536 + tagBytes;
const newline = 0x0a;
/** An agent tries its keys on each recipient in turn. */
export const recipientsMax = 1_024;

/** Throws {@link ParseError} unless the bytes are a binary or an armored age file. */
export function checkAge(bytes: Uint8Array): void {
  checkBinary(startsWith(bytes, versionLine) ? bytes : withoutArmor(bytes));
}

function startsWith(bytes: Uint8Array, text: string): boolean {
  return String.fromCharCode(...bytes.subarray(0, text.length)) === text;
}

function checkBinary(bytes: Uint8Array): void {
  if (startsWith(bytes, `${versionLine}\r\n`))
    throw new ParseError('was damaged by a conversion of line endings; add "*.age binary" to .gitattributes');
  const chunksBytes = bytes.length - headerLength(bytes) - nonceBytes;
  const lastChunkBytes = chunksBytes % chunkBytes || chunkBytes;
  // Only an empty plaintext ends in a chunk that has nothing but its tag.
  if (chunksBytes < tagBytes || (chunksBytes > tagBytes && lastChunkBytes <= tagBytes))
    throw new ParseError('is truncated');
}

/** The header is the version line, one stanza for each recipient, and the MAC line. */
function headerLength(bytes: Uint8Array): number {
  const damaged = (): ParseError => new ParseError('has a damaged or truncated header');
  let offset = 0;
  const nextLine = (): string => {
    const end = bytes.indexOf(newline, offset);
    const text = end === -1 ? null : utf8Decode(bytes.subarray(offset, end));
    if (text === null) throw damaged();
    offset = end + 1;
    return text;
  };
  if (nextLine() !== versionLine) throw damaged();
  let line = nextLine();
  let recipients = 0;
  do {
    if (++recipients > recipientsMax)
      throw new ParseError(`has more than ${recipientsMax} recipients; let the instances share a key`, {
        rule: 'limit',
      });
    if (!/^-> [!-~][ -~]*$/.test(line)) throw damaged();
    // A stanza's body ends with its first short line, which may be empty.
    do {
      line = nextLine();
      if (line.length > columns || !/^[A-Za-z0-9+/]*$/.test(line)) throw damaged();
    } while (line.length === columns);
    line = nextLine();
  } while (!/^--- [A-Za-z0-9+/]{43}$/.test(line));
  return offset;
}

function withoutArmor(bytes: Uint8Array): Uint8Array {
  const text = utf8Decode(bytes);
  if (text === null) throw new ParseError('has no age header, and is not UTF-8 text');
  const start = text.indexOf(armorBegin);
  if (start === -1) throw new ParseError('has no age header');
  const before = text.search(/[^ \t\r\n]/);
  if (before < start) throw new ParseError('has text before its armor', { line: lineAt(text, before) });
  const lines = text.slice(start).split(/\r?\n/);
  const errorAt = (message: string, index: number): ParseError =>
    new ParseError(message, { line: lineAt(text, start) + index });
  const end = lines.findIndex((line) => line.trimEnd() === armorEnd);
  if (end === -1) throw new ParseError('lacks the last line of its armor');
  const stray = lines.findIndex((line, index) => {
    if (index === 0) return line !== armorBegin;
    if (index >= end) return index > end && line.trim() !== '';
    return !(index < end - 1 ? /^[A-Za-z0-9+/]{64}$/.test(line) : isLastArmorLine(line));
  });
  if (stray !== -1) throw errorAt(stray > end ? 'has text after its armor' : 'has damaged armor', stray);
  return base64Bytes(lines.slice(1, end).join(''));
}

function isLastArmorLine(line: string): boolean {
  return line.length <= columns && line.length % 4 === 0 && /^[A-Za-z0-9+/]+={0,2}$/.test(line);
}
