import { TextDecoder } from 'node:util';
import { utf8Decode, utf8Encode, withoutMark } from '@skerry/base';
import { peek } from './decompress.ts';

/** A line without its end, and its number, from 1. */
export interface Line {
  readonly number: number;
  readonly text: string;
}

/** Wrong input, with the line that it stands in. */
export class LineError extends Error {
  override readonly name = 'LineError';

  constructor(line: number, problem: string) {
    super(`line ${line}: ${problem}`);
  }
}

/** The largest value as base64 is far smaller: what has no line ends is no file of lines, and must not fill the memory. */
const lineBytesMax = 64 * 1_024 * 1_024;
const lineFeed = 10;

/** Lines as people save them: with or without a byte-order mark, with any line end or none at the last one; empty ones are left out. */
export async function* linesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Line> {
  let number = 0;
  /** Of a line that has not ended. */
  let parts: Uint8Array[] = [];
  let length = 0;
  /** Several where lines end with CR alone, which JSON never has within. */
  const ended = (): Line[] => {
    number++;
    const texts = textOf(Buffer.concat(parts), number).split('\r');
    parts = [];
    length = 0;
    return texts.filter((text) => text.trim() !== '').map((text) => ({ number, text }));
  };
  for await (const chunk of chunks) {
    let from = 0;
    for (let end = chunk.indexOf(lineFeed); end >= 0; end = chunk.indexOf(lineFeed, from)) {
      parts.push(chunk.subarray(from, end));
      from = end + 1;
      yield* ended();
    }
    parts.push(chunk.subarray(from));
    length += chunk.length - from;
    if (length > lineBytesMax) throw new LineError(number + 1, `the line is longer than ${lineBytesMax} bytes`);
  }
  if (length > 0) yield* ended();
}

function textOf(bytes: Uint8Array, number: number): string {
  const text = utf8Decode(bytes);
  if (text === null)
    throw new LineError(number, 'not UTF-8 (possibly Latin-1 or Windows-1252); save the file as UTF-8');
  if (text.includes('\0'))
    throw new LineError(
      number,
      'contains null bytes (possibly UTF-16 without a byte order mark); save the file as UTF-8',
    );
  // Also in the middle: where one file was put behind another one.
  return withoutMark(text);
}

/** Converts UTF-16 with a byte-order mark, which is what `>` writes in Windows PowerShell. */
export async function* asUtf8(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const { head, all } = await peek(chunks, ({ length }) => length >= 2);
  const decoder = utf16Decoder(head);
  if (decoder === null) return yield* all;
  for await (const chunk of all) yield utf8Encode(decode(decoder, chunk));
  yield utf8Encode(decode(decoder));
}

function utf16Decoder([first, second]: Uint8Array): TextDecoder | null {
  if (first === 0xff && second === 0xfe) return new TextDecoder('utf-16le', { fatal: true });
  return first === 0xfe && second === 0xff ? new TextDecoder('utf-16be', { fatal: true }) : null;
}

/** Without a chunk: the end. */
function decode(decoder: TextDecoder, chunk?: Uint8Array): string {
  try {
    return decoder.decode(chunk, { stream: chunk !== undefined });
  } catch {
    throw new Error('the input is truncated or invalid UTF-16; save it as UTF-8');
  }
}
