import { compareText, DecodeError, replicaId, type ByteReader, type ByteWriter, type ReplicaId } from '@skerry/base';
import { CausalContext, takenAway, type IncrementSum, type Operation, type OperationBody } from '@skerry/crdt';
import type { Field } from '../record.ts';

/**
 * Effects that writes of this state have taken away, and that it has not seen: if they come as an offer, it is when the tombstone
 * may be forgotten (I11). Nearly always dots. A counter sums up its increments, and which dots a sum is made of is not known any
 * more: of those stands here that all increments of a key and a replica's generation up to a sequence are gone.
 */
export class TakenAway {
  readonly #dots: CausalContext;
  /** By key, then by replica and generation. */
  readonly #sums: Map<string, Map<string, IncrementSum>>;

  private constructor(dots: CausalContext, sums: Map<string, Map<string, IncrementSum>>) {
    this.#dots = dots;
    this.#sums = sums;
  }

  static empty(): TakenAway {
    return new TakenAway(CausalContext.empty(), new Map());
  }

  /** A write of `key` takes effect. What it takes away and `context` holds has been here: it comes no more. */
  note(key: string, body: OperationBody, context: CausalContext): void {
    if (body.type === 'register' && (body.replaces === null || context.has(body.replaces))) return;
    const { dots, sums = [] } = takenAway(body);
    for (const dot of dots) if (!context.has(dot)) this.#dots.add(dot);
    for (const sum of sums) if (!isSeen(sum, context)) this.#addSum(key, sum);
  }

  /** The write comes after one that took it away. The caller knows that it has not been here. */
  has(key: string, { dot, body }: Operation): boolean {
    if (this.#dots.has(dot)) return true;
    if (body.type !== 'counter' || body.action !== 'add') return false;
    const sum = this.#sums.get(key)?.get(nameOf({ replica: dot.replica, generation: body.generation }));
    return (sum?.upTo ?? 0) >= dot.sequence;
  }

  /** The highest sequence of this writer that a write has named as gone; 0 if none has. */
  lastOf(writer: ReplicaId): number {
    return this.#dots.lastOf(writer);
  }

  /** `context` with the writes that are gone before they came, as far as they concern a key. */
  seenWith(context: CausalContext): (key: string) => CausalContext {
    const seen = context.clone();
    seen.merge(this.#dots);
    return (key) => {
      const sums = this.#sums.get(key);
      if (sums === undefined) return seen;
      const ofKey = seen.clone();
      for (const { replica, generation, upTo } of sums.values()) ofKey.addRange(replica, generation, upTo);
      return ofKey;
    };
  }

  /** Without what `context` holds. */
  without(context: CausalContext): TakenAway {
    const sums = Array.from(this.#sums, ([key, ofKey]) => {
      const left = Array.from(ofKey).filter(([, sum]) => !isSeen(sum, context));
      return [key, new Map(left)] as const;
    });
    return new TakenAway(this.#dots.minus(context), new Map(sums.filter(([, ofKey]) => ofKey.size > 0)));
  }

  merge(other: TakenAway): void {
    this.#dots.merge(other.#dots);
    for (const [key, ofKey] of other.#sums) for (const sum of ofKey.values()) this.#addSum(key, sum);
  }

  clone(): TakenAway {
    const copy = TakenAway.empty();
    copy.merge(this);
    return copy;
  }

  /** The dots, then `key=replica:generation-upTo`, in order. */
  toText(): string {
    const textOf = ({ replica, generation, upTo }: IncrementSum): string =>
      `${replica.toString(16).padStart(12, '0')}:${generation}-${upTo}`;
    const sums = this.#sorted().map(([key, ofKey]) => `${key}=${ofKey.map(textOf).join(',')}`);
    return [...(this.#dots.isEmpty ? [] : [this.#dots.toText()]), ...sums].join(' ');
  }

  /** One encoding for equal contents. */
  encode(writer: ByteWriter): void {
    this.#dots.encode(writer);
    writer.varint(this.#sums.size);
    for (const [key, ofKey] of this.#sorted()) {
      writer.text(key).varint(ofKey.length);
      for (const { replica, generation, upTo } of ofKey) writer.u48(replica).varint(generation).varint(upTo);
    }
  }

  static decode(reader: ByteReader): TakenAway {
    const taken = new TakenAway(CausalContext.decode(reader), new Map());
    for (let keys = reader.count(); keys > 0; keys--) {
      const key = reader.text();
      const count = reader.count();
      if (count === 0 || taken.#sums.has(key)) throw new DecodeError('a key without increments, or named twice');
      for (let left = count; left > 0; left--)
        taken.#addSum(key, { replica: replicaId(reader.u48()), generation: reader.varint(), upTo: reader.varint() });
    }
    return taken;
  }

  #addSum(key: string, sum: IncrementSum): void {
    const ofKey = this.#sums.get(key) ?? new Map<string, IncrementSum>();
    this.#sums.set(key, ofKey);
    const name = nameOf(sum);
    if ((ofKey.get(name)?.upTo ?? 0) < sum.upTo) ofKey.set(name, sum);
  }

  #sorted(): (readonly [string, readonly IncrementSum[]])[] {
    return Array.from(
      this.#sums,
      ([key, ofKey]) =>
        [key, [...ofKey.values()].sort((a, b) => a.replica - b.replica || a.generation - b.generation)] as const,
    ).sort(([a], [b]) => compareText(a, b));
  }
}

export const takenAwayLayout: Field<TakenAway> = {
  write: (w, taken) => taken.encode(w),
  read: (r) => TakenAway.decode(r),
};

/** True if a write takes something away that `context` does not hold: whoever has that must hear of it. */
export function takesUnseen(body: OperationBody, context: CausalContext): boolean {
  const { dots, sums = [] } = takenAway(body);
  return dots.some((dot) => !context.has(dot)) || sums.some((sum) => !isSeen(sum, context));
}

function isSeen({ replica, generation, upTo }: IncrementSum, context: CausalContext): boolean {
  return context.hasRange(replica, generation, upTo);
}

function nameOf({ replica, generation }: Pick<IncrementSum, 'replica' | 'generation'>): string {
  return `${replica}/${generation}`;
}
