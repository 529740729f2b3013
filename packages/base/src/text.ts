const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const lenientDecoder = new TextDecoder('utf-8', { ignoreBOM: true });
const lineFeed = 0x0a;

/** UTF-8 bytes of `text`. A lone surrogate becomes U+FFFD; check {@link isWellFormed} where that matters. */
export function utf8Encode(text: string): Uint8Array<ArrayBuffer> {
  return encoder.encode(text);
}

/** The text of UTF-8 `bytes`, or null when they are not valid UTF-8. */
export function utf8Decode(bytes: Uint8Array): string | null {
  try {
    return decoder.decode(bytes);
  } catch {
    return null;
  }
}

/** Bytes that are no text. The message begins with the place, as in `line 3 has the byte 0xE9, which is not UTF-8`. */
export class TextError extends Error {
  override readonly name = 'TextError';
}

/**
 * The text of a file or a stream as editors, shells and spreadsheets save it: UTF-8, or UTF-16 that begins with its byte-order
 * mark. The mark is passed over. Throws {@link TextError} rather than put U+FFFD in place of anything.
 */
export function readText(bytes: Uint8Array): string {
  const [first, second] = bytes;
  const utf16 = first === 0xff && second === 0xfe ? 'utf-16le' : first === 0xfe && second === 0xff ? 'utf-16be' : null;
  if (utf16 !== null) {
    try {
      return new TextDecoder(utf16, { fatal: true }).decode(bytes);
    } catch {
      throw new TextError('the text starts as UTF-16 but is truncated or corrupt; save it as UTF-8');
    }
  }
  const text = utf8Decode(bytes);
  if (text === null) throw new TextError(`${notUtf8At(bytes)}; save it as UTF-8`);
  // Windows calls it Unicode; JSON in it would begin with a character that nobody sees.
  if (first === 0 || second === 0)
    throw new TextError('line 1 has null bytes, which suggests UTF-16 without a byte-order mark; save it as UTF-8');
  return withoutMark(text);
}

/** `text` without the byte-order mark that it begins with, if it does. */
export function withoutMark(text: string): string {
  return text.charCodeAt(0) === 0xfeff ? text.slice(1) : text;
}

/** Where it stops being UTF-8: what is read with U+FFFD for the rest differs from there on. */
function notUtf8At(bytes: Uint8Array): string {
  const again = utf8Encode(lenientDecoder.decode(bytes));
  let at = 0;
  let line = 1;
  while (at < bytes.length && bytes[at] === again[at]) if (bytes[at++] === lineFeed) line++;
  const odd = (bytes[at] ?? 0).toString(16).toUpperCase().padStart(2, '0');
  return `line ${line} has the byte 0x${odd}, which is not UTF-8 (possibly Latin-1 or Windows-1252)`;
}

const asciiBytesMax = 64;
/** By length: the units of one short text. Filled and read within one call. */
const unitsOfLength: readonly number[][] = Array.from({ length: asciiBytesMax + 1 }, (_, length) =>
  Array.from({ length }, () => 0),
);

/**
 * The text of the bytes from `start` up to `end` if they are ASCII, and at most 64, else null. Faster than a decoder for a
 * short text, and in one piece, unlike one that was put together: it is looked up and compared afterwards.
 */
export function asciiText(bytes: Uint8Array, start: number, end: number): string | null {
  const units = unitsOfLength[end - start];
  if (units === undefined) return null;
  let all = 0;
  for (let i = 0; i < units.length; i++) {
    const byte = bytes[start + i] as number;
    all |= byte;
    units[i] = byte;
  }
  return all < 0x80 ? String.fromCharCode(...units) : null;
}

/** Writes `text` at `start`, where `bytes` must have room for its length. Returns false if it is not ASCII. */
export function writeAscii(text: string, bytes: Uint8Array, start: number): boolean {
  // Any other character takes several bytes, so the encoder runs out of room before the end of the text.
  if (text.length > asciiBytesMax)
    return encoder.encodeInto(text, bytes.subarray(start, start + text.length)).read === text.length;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit >= 0x80) return false;
    bytes[start + i] = unit;
  }
  return true;
}

/** Number of bytes that `text` takes in UTF-8. */
export function utf8Length(text: string): number {
  let bytes = 0;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) bytes += 1;
    else if (unit < 0x800) bytes += 2;
    else if (unit >= 0xd800 && unit < 0xdc00 && i + 1 < text.length && (text.charCodeAt(i + 1) & 0xfc00) === 0xdc00) {
      bytes += 4;
      i++;
    } else bytes += 3;
  }
  return bytes;
}

/** True if `text` has no lone surrogate, so that UTF-8 can carry it without loss. */
export function isWellFormed(text: string): boolean {
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if ((unit & 0xf800) !== 0xd800) continue;
    if (unit >= 0xdc00) return false;
    if (i + 1 >= text.length || (text.charCodeAt(i + 1) & 0xfc00) !== 0xdc00) return false;
    i++;
  }
  return true;
}

/**
 * Orders two well-formed strings by code point, which is the order of their UTF-8 bytes (and of LMDB). JavaScript's
 * own `<` orders by UTF-16 unit and differs above U+FFFF.
 */
export function compareText(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const x = a.charCodeAt(i);
    const y = b.charCodeAt(i);
    if (x === y) continue;
    const xHigh = (x & 0xf800) === 0xd800;
    const yHigh = (y & 0xf800) === 0xd800;
    if (xHigh !== yHigh) return xHigh ? 1 : -1;
    return x - y;
  }
  return a.length - b.length;
}
