/* Searches bytes for text, through the encodings of Skerry's files and messages. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { constants, inflateRawSync } from 'node:zlib';
import { inflate } from '../../../packages/store/storage-lmdb/src/compression.ts';

/** A backup can be gzip of JSON with base64 of a record that has base64 in it. */
const nestingMax = 5;
/** Each half of a text counts, so that the search also finds a value that a table has truncated or a page has split. */
const halfLengthMin = 12;

/** Returns the names of the texts that occur in the bytes. */
export function search(contents: Iterable<Uint8Array | string>, texts: Readonly<Record<string, string>>): string[] {
  const halves = Object.entries(texts).flatMap(([name, text]) => {
    if (text.length < 2 * halfLengthMin) throw new Error(`${name} is too short to be found by its halves`);
    return [text.slice(0, text.length / 2), text.slice(text.length / 2)].map((half) => ({ name, half }));
  });
  const found = new Set<string>();
  for (const content of contents)
    for (const view of views(Buffer.from(content), nestingMax))
      for (const { name, half } of halves) if (view.includes(half)) found.add(name);
  return Object.keys(texts).filter((name) => found.has(name));
}

/** The content of each regular file below a directory, apart from the path `except`. Symbolic links are not followed. */
export function filesBelow(directory: string, except: string | null = null): Buffer[] {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (path === except) return [];
    if (entry.isDirectory()) return filesBelow(path, except);
    return entry.isFile() ? [readFileSync(path)] : [];
  });
}

function* views(bytes: Buffer, nesting: number): Generator<Buffer> {
  yield bytes;
  if (nesting === 0) return;
  const text = bytes.toString('latin1');
  for (const decoded of [fromBase64(text), fromHex(text), unescaped(text), decompressed(bytes)])
    if (decoded.length > 0) yield* views(Buffer.concat(decoded), nesting - 1);
}

/** The bytes before an encoded value can belong to its alphabet, so each run is decoded from every offset in a group. */
function fromBase64(text: string): Buffer[] {
  const runs = (text.match(/[\w+/\r\n-]{16,}/g) ?? []).map((run) => run.replaceAll(/\s/g, ''));
  return runs.flatMap((run) => [0, 1, 2, 3].map((offset) => Buffer.from(run.slice(offset), 'base64')));
}

function fromHex(text: string): Buffer[] {
  const runs = text.match(/[\da-f]{24,}/gi) ?? [];
  return runs.flatMap((run) => [0, 1].map((offset) => Buffer.from(run.slice(offset), 'hex')));
}

const escape = /\\(?:u00([\da-fA-F]{2})|([nrt"/\\]))/g;

function unescaped(text: string): Buffer[] {
  const character = (match: string, code?: string): string =>
    code === undefined ? (JSON.parse(`"${match}"`) as string) : String.fromCodePoint(Number.parseInt(code, 16));
  return (text.match(/[ -~]{12,}/g) ?? []).flatMap((run) => {
    const plain = run.replaceAll(escape, character);
    return plain === run ? [] : [Buffer.from(`${plain}\0`, 'latin1')];
  });
}

/** Finds gzip and zlib streams, and the Brotli records of a data directory, at any offset. */
function decompressed(bytes: Buffer): Uint8Array[] {
  const streams: (Uint8Array | null)[] = [];
  for (let at = 0; at + 5 < bytes.length; at++) {
    const magic = bytes.readUInt16BE(at);
    // The headers are skipped, because gunzip fails if other bytes follow the stream. No gzip header here has a file name.
    if (magic === 0x1f8b) streams.push(inflatedRaw(bytes.subarray(at + 10)));
    if (magic >> 8 === 0x78 && magic % 31 === 0) streams.push(inflatedRaw(bytes.subarray(at + 2)));
    // A record starts with its length, which is at most 2 MiB, and then with the bits of Brotli's default window size.
    if (magic <= 0x20 && (bytes.readUInt8(at + 4) & 0x0f) === 0x0b) streams.push(inflate(bytes.subarray(at)));
  }
  return streams.filter((stream) => stream !== null);
}

function inflatedRaw(bytes: Buffer): Uint8Array | null {
  try {
    return inflateRawSync(bytes, { finishFlush: constants.Z_SYNC_FLUSH });
  } catch {
    return null;
  }
}
