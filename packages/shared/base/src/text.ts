const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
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

/** The input is not UTF-8 text. The message starts with the line, so that a caller can put the file's name before it. */
export class TextError extends Error {
  override readonly name = 'TextError';
  readonly line: number;

  constructor(line: number) {
    super(`line ${line} is not UTF-8 text; save it as UTF-8`);
    this.line = line;
  }
}

/**
 * Decodes UTF-8 and removes a byte-order mark, or throws {@link TextError}. By default a null byte is not text, because ASCII
 * that was saved as UTF-16 is valid UTF-8, and would otherwise be read as a different token or name.
 */
export function readText(bytes: Uint8Array, { allowsNull = false }: { readonly allowsNull?: boolean } = {}): string {
  const text = allowsNull || !bytes.includes(0) ? utf8Decode(bytes) : null;
  if (text === null) throw new TextError(firstInvalidLine(bytes, { allowsNull }));
  return withoutMark(text);
}

/** The number of the line that keeps `bytes` from being text. */
export function firstInvalidLine(bytes: Uint8Array, { allowsNull }: { readonly allowsNull: boolean }): number {
  for (let line = 1, start = 0; ; line++) {
    const end = bytes.indexOf(lineFeed, start);
    const part = bytes.subarray(start, end);
    if (end === -1 || (!allowsNull && part.includes(0)) || utf8Decode(part) === null) return line;
    start = end + 1;
  }
}

/** Removes a leading byte-order mark, if there is one. */
export function withoutMark(text: string): string {
  return text.charCodeAt(0) === 0xfeff ? text.slice(1) : text;
}

/** A place in a text. Both numbers start at 1. */
export interface TextPlace {
  readonly line: number;
  readonly column: number;
}

/** The place of an offset. The end of the text, where a parser reports a missing part, counts as the end of its content. */
export function placeAt(text: string, offset: number): TextPlace {
  const end = offset < text.length ? offset : text.trimEnd().length;
  let [line, start] = [1, 0];
  for (let at = text.indexOf('\n'); at !== -1 && at < end; at = text.indexOf('\n', start)) {
    line++;
    start = at + 1;
  }
  return { line, column: end - start + 1 };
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
