/** A piece of a large log entry or frame, whose length is `total`. A part without bytes is a *probe*: it shows how much was sent. */
export interface Part {
  readonly total: number;
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** Parts can overtake each other when they enter a region through different nodes. This many wait for their predecessors. */
const earlyCountMax = 64;

/** Joins the parts of one log entry or frame. Parts may overlap, because their size changes when they are sent again. */
export class Reassembly {
  readonly total: number;
  /** The bytes that have arrived without a gap. */
  length = 0;
  readonly #chunks: Uint8Array[] = [];
  readonly #early: Part[] = [];

  constructor(total: number) {
    this.total = total;
  }

  /** Returns the whole if this part completes it, and otherwise null. */
  add({ total, offset, bytes }: Part): Uint8Array | null {
    const end = offset + bytes.length;
    if (total !== this.total || end > total || end <= this.length) return null;
    if (offset > this.length && this.#early.length >= earlyCountMax) return null;
    // Copy the bytes, because they are a view into the received frame.
    this.#early.push({ total, offset, bytes: bytes.slice() });
    this.#early.sort((a, b) => a.offset - b.offset);
    while ((this.#early[0]?.offset ?? Infinity) <= this.length) {
      const part = this.#early.shift() as Part;
      const chunk = part.bytes.subarray(this.length - part.offset);
      this.#chunks.push(chunk);
      this.length += chunk.length;
    }
    return this.length === total ? this.#join() : null;
  }

  #join(): Uint8Array {
    const whole = new Uint8Array(this.total);
    let at = 0;
    for (const chunk of this.#chunks.splice(0)) {
      whole.set(chunk, at);
      at += chunk.length;
    }
    return whole;
  }
}

/** Orders the places in a log as numbers: `offset` bytes into entry `next` lies between `next` and `next + 1`. */
export function placeOf(next: number, offset: number): number {
  return next + offset / (offset + 2 ** 20);
}
