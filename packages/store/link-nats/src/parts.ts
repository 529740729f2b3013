/** One part of data that is too large for a single message. It starts at `offset` of `total` bytes. */
export interface Part {
  readonly offset: number;
  readonly total: number;
  readonly bytes: Uint8Array;
}

/** Splits `bytes` into views of at most `size` bytes each. It always returns at least one part, which may be empty. */
export function splitParts(bytes: Uint8Array, size: number): Part[] {
  const parts: Part[] = [];
  let offset = 0;
  do {
    parts.push({ offset, total: bytes.length, bytes: bytes.subarray(offset, offset + size) });
    offset += size;
  } while (offset < bytes.length);
  return parts;
}

/**
 * Reassembles the parts from one sender, one message (`id`) at a time. A part that does not continue the current
 * message discards that message. If it is a first part, it starts a new message. Otherwise it is dropped, and the
 * joiner waits for the next first part.
 */
export class PartJoiner {
  readonly #bytesMax: number;
  #id = '';
  #bytes: Uint8Array | null = null;
  #length = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /**
   * Returns the complete data after its last part, `'waiting'` if more parts are needed, or `'broken'` if this part was
   * dropped.
   */
  add(id: string, part: Part): Uint8Array | 'waiting' | 'broken' {
    const end = part.offset + part.bytes.length;
    if (part.total > this.#bytesMax || end > part.total || (part.bytes.length === 0 && part.total > 0)) return 'broken';
    if (part.offset === 0) {
      this.#length = 0;
      this.#bytes = null;
      this.#id = id;
      if (end === part.total) return part.bytes;
      this.#bytes = new Uint8Array(part.total);
    }
    if (this.#bytes === null || id !== this.#id || part.offset > this.#length || part.total !== this.#bytes.length) {
      return 'broken';
    }
    // This part is a duplicate.
    if (end <= this.#length) return 'waiting';
    this.#bytes.set(part.bytes, part.offset);
    this.#length = end;
    if (end < part.total) return 'waiting';
    const whole = this.#bytes;
    this.#bytes = null;
    return whole;
  }
}
