import { noBytes } from '../codec/wire.ts';

/** Received bytes in one buffer. Decoded requests refer to its memory, so no byte is ever overwritten. */
export class ByteQueue {
  buffer: Buffer = noBytes;
  /** The offset of the first byte. A reader advances it. */
  start = 0;
  #end = 0;

  get length(): number {
    return this.#end - this.start;
  }

  push(chunk: Buffer): void {
    const { length } = this;
    if (length === 0) {
      this.buffer = chunk;
      this.start = 0;
      this.#end = chunk.length;
      return;
    }
    if (this.#end + chunk.length > this.buffer.length) {
      // Doubling keeps the cost linear for a message that arrives in tiny chunks.
      const grown = Buffer.allocUnsafe(2 * length + chunk.length);
      this.#end = this.buffer.copy(grown, 0, this.start, this.#end);
      this.start = 0;
      this.buffer = grown;
    }
    this.#end += chunk.copy(this.buffer, this.#end);
  }
}
