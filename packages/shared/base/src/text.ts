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

/**
 * The input is not valid text. The message starts with the location, as in `line 3 has the byte 0xE9, which is not
 * UTF-8`.
 */
export class TextError extends Error {
  override readonly name = 'TextError';
}

/**
 * Decodes text as editors, shells and spreadsheets save it: UTF-8, or UTF-16 with a byte-order mark. The mark is
 * removed. Invalid input throws {@link TextError} instead of being replaced with U+FFFD.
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
  // This is probably UTF-16, which Windows calls "Unicode". Read as UTF-8, it would contain invisible null characters.
  if (first === 0 || second === 0)
    throw new TextError('line 1 has null bytes, which suggests UTF-16 without a byte-order mark; save it as UTF-8');
  return withoutMark(text);
}

/** Removes a leading byte-order mark, if there is one. */
export function withoutMark(text: string): string {
  return text.charCodeAt(0) === 0xfeff ? text.slice(1) : text;
}

/** Describes the first invalid byte, which is found by decoding leniently, re-encoding and comparing with the input. */
function notUtf8At(bytes: Uint8Array): string {
  const again = utf8Encode(lenientDecoder.decode(bytes));
  let at = 0;
  let line = 1;
  while (at < bytes.length && bytes[at] === again[at]) if (bytes[at++] === lineFeed) line++;
  const odd = (bytes[at] ?? 0).toString(16).toUpperCase().padStart(2, '0');
  return `line ${line} has the byte 0x${odd}, which is not UTF-8 (possibly Latin-1 or Windows-1252)`;
}

const asciiBytesMax = 64;
/** A reusable array of code units for each length of short text. Each is filled and read within one call. */
const unitsOfLength: readonly number[][] = Array.from({ length: asciiBytesMax + 1 }, (_, length) =>
  Array.from({ length }, () => 0),
);

/**
 * Decodes the bytes from `start` up to `end` if there are at most 64 and all are ASCII, and otherwise returns null. For
 * short text this is faster than a TextDecoder. Unlike concatenation, it yields a flat string, which is faster to look
 * up and compare.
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

/** The text as one word of a shell command. */
export function shellWord(text: string): string {
  return /^[\w./][\w./-]*$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}
