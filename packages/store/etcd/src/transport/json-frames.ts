import { requestOfJson } from '../codec/json.ts';
import { nestingMax } from '../codec/wire.ts';
import { knownError, refusal } from '../errors.ts';
import type { RequestReader } from './call.ts';
import { ByteQueue } from './byte-queue.ts';

const [quote, backslash, comma, openBrace, closeBrace, openBracket, closeBracket] = Buffer.from('"\\,{}[]');
const whitespace = new Set(Buffer.from(' \t\r\n'));
/** Members and elements in one request, known or not. Parsing a body of tiny values would stall the node. */
const valuesMax = 100_000;

/** Reads a sequence of JSON objects. It finds where each one ends, and bounds its size and nesting before it is parsed. */
export class JsonRequestReader implements RequestReader {
  readonly #type: string;
  readonly #messageBytesMax: number;
  readonly #queue = new ByteQueue();
  /** The state after the first `#scanned` bytes of the current object. */
  #scanned = 0;
  #depth = 0;
  #values = 0;
  #place: 'outside' | 'string' | 'escape' = 'outside';

  constructor(type: string, messageBytesMax: number) {
    this.#type = type;
    this.#messageBytesMax = messageBytesMax;
  }

  get bufferedBytes(): number {
    return this.#queue.length;
  }

  push(chunk: Buffer): void {
    this.#queue.push(chunk);
  }

  next(): unknown {
    const queue = this.#queue;
    while (this.#scanned === 0 && queue.length > 0 && queue.buffer[queue.start] !== openBrace) {
      if (!whitespace.has(queue.buffer[queue.start++] as number))
        throw refusal('INVALID_ARGUMENT', 'the request must be a JSON object');
    }
    const isComplete = this.#scan();
    if (this.#scanned > this.#messageBytesMax)
      throw knownError('requestTooLarge', `the request is larger than ${this.#messageBytesMax} bytes`);
    if (!isComplete) return null;
    const text = queue.buffer.toString('utf8', queue.start, queue.start + this.#scanned);
    queue.start += this.#scanned;
    this.#scanned = this.#values = 0;
    return requestOfJson(this.#type, text);
  }

  /** Returns true at the end of the object. */
  #scan(): boolean {
    const { buffer, start, length } = this.#queue;
    while (this.#scanned < length) {
      const byte = buffer[start + this.#scanned++];
      if (this.#place === 'string') {
        if (byte === quote) this.#place = 'outside';
        else if (byte === backslash) this.#place = 'escape';
      } else if (this.#place === 'escape' || byte === quote) this.#place = 'string';
      else if (byte === closeBrace || byte === closeBracket) {
        if (--this.#depth === 0) return true;
      } else if (byte === comma || byte === openBrace || byte === openBracket) {
        if (byte !== comma && ++this.#depth > nestingMax)
          throw refusal('INVALID_ARGUMENT', `the request is nested more than ${nestingMax} deep`);
        if (++this.#values > valuesMax)
          throw refusal('INVALID_ARGUMENT', `the request has more than ${valuesMax} values`);
      }
    }
    return false;
  }
}
