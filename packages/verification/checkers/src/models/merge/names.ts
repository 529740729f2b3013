import type { Branded } from '@skerry/base';

/** A source of writes with its own sequence numbers: a node, or one incarnation of a region. */
export type Writer = Branded<number, 'Writer'>;
/** A dot: the permanent, globally unique ID of a write. It consists of a writer and a sequence number. */
export type Name = Branded<number, 'Name'>;

const namesPerWriter = 2 ** 32;

/** `n` counts from 1. */
export function nameOf(writer: Writer, n: number): Name {
  return (writer * namesPerWriter + n) as Name;
}

export function writerOf(name: Name): Writer {
  return Math.floor(name / namesPerWriter) as Writer;
}

interface Known {
  /** All dots up to this sequence number are in the set. */
  upTo: number;
  /** The sequence numbers above `upTo` that are also in the set. */
  readonly beyond: Set<number>;
}

/** A compact set of dots. For each writer, it stores a contiguous prefix and the individual dots above it. */
export class Names {
  readonly #byWriter = new Map<Writer, Known>();

  has(name: Name): boolean {
    const known = this.#byWriter.get(writerOf(name));
    if (known === undefined) return false;
    const n = name % namesPerWriter;
    return n <= known.upTo || known.beyond.has(n);
  }

  add(name: Name): void {
    if (this.has(name)) return;
    const known = this.#of(writerOf(name));
    known.beyond.add(name % namesPerWriter);
    closeGaps(known);
  }

  addAll(others: Names): void {
    for (const [writer, { upTo, beyond }] of others.#byWriter) {
      const known = this.#of(writer);
      for (const n of beyond) known.beyond.add(n);
      known.upTo = Math.max(known.upTo, upTo);
      for (const n of known.beyond) if (n <= known.upTo) known.beyond.delete(n);
      closeGaps(known);
    }
  }

  copy(): Names {
    const copy = new Names();
    copy.addAll(this);
    return copy;
  }

  /** The number of contiguous ranges over all writers, which measures the size of the encoded set. */
  get size(): number {
    let size = 0;
    for (const { beyond } of this.#byWriter.values()) {
      size++;
      for (const n of beyond) if (!beyond.has(n - 1)) size++;
    }
    return size;
  }

  #of(writer: Writer): Known {
    let known = this.#byWriter.get(writer);
    if (known === undefined) {
      known = { upTo: 0, beyond: new Set() };
      this.#byWriter.set(writer, known);
    }
    return known;
  }
}

function closeGaps(known: Known): void {
  while (known.beyond.delete(known.upTo + 1)) known.upTo++;
}
