import { constants } from 'node:buffer';
import { readText, TextError } from '@skerry/base';

/** A line without its terminator, and its number, counted from 1. */
export interface Line {
  readonly number: number;
  readonly text: string;
}

/** Invalid input, with its line number. */
export class LineError extends Error {
  override readonly name = 'LineError';

  constructor(line: number, problem: string) {
    super(`line ${line}: ${problem}`);
  }
}

/**
 * The limit of the first line keeps a file without newlines from filling memory. A later line may hold a value that merges
 * have grown to any size, so it may be as long as the string from which it was written.
 */
export const lineBytesMax: { readonly first: number; readonly later: number } = {
  first: 64 * 1_024 * 1_024,
  later: constants.MAX_STRING_LENGTH,
};
const lineFeed = 10;

/**
 * Splits input into lines. Accepts a byte-order mark, any line terminator, and a last line without one. Skips blank
 * lines.
 */
export async function* linesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Line> {
  let number = 0;
  /** The chunks of the current, incomplete line. */
  let parts: Uint8Array[] = [];
  let length = 0;
  /**
   * Finishes the current line. Returns several lines if the terminator is a bare CR, which never occurs inside a JSON
   * line.
   */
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
    const bytesMax = number === 0 ? lineBytesMax.first : lineBytesMax.later;
    if (length > bytesMax) throw new LineError(number + 1, `the line is longer than ${bytesMax} bytes`);
  }
  if (length > 0) yield* ended();
}

/** Each line may start with a byte-order mark, because files may have been concatenated. */
function textOf(bytes: Uint8Array, number: number): string {
  try {
    return readText(bytes);
  } catch {
    throw new TextError(number);
  }
}
