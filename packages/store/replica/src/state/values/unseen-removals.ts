import { compareText, DecodeError, replicaId, type ByteReader, type ByteWriter, type ReplicaId } from '@skerry/base';
import {
  CausalContext,
  removedWrites,
  type Dot,
  type IncrementSum,
  type Operation,
  type OperationBody,
} from '@skerry/crdt';
import type { Field } from '../encoding/record.ts';

/**
 * Tracks writes that were removed (overwritten or deleted) before they arrived in this partition. Such a write may
 * arrive in an `offer` after the tombstone has been collected, and must not restore the key (I11).
 *
 * Most writes are tracked by dot. A counter folds its increments into sums and forgets their dots. For those, this
 * class records that all increments of one key, writer and generation up to a sequence number are removed.
 */
export class UnseenRemovals {
  readonly #dots: CausalContext;
  /** Removed counter increments by key, then by writer and generation. */
  readonly #sums: Map<string, Map<string, IncrementSum>>;

  private constructor(dots: CausalContext, sums: Map<string, Map<string, IncrementSum>>) {
    this.#dots = dots;
    this.#sums = sums;
  }

  static empty(): UnseenRemovals {
    return new UnseenRemovals(CausalContext.empty(), new Map());
  }

  /**
   * Records the writes that an applied write of `key` removes. Skips those in `context`, which have already arrived.
   */
  record(key: string, body: OperationBody, context: CausalContext): void {
    if (body.type === 'register' && body.clears === undefined && (body.replaces === null || context.has(body.replaces)))
      return;
    const { dots, sums = [] } = removedWrites(body);
    for (const dot of dots) if (!context.has(dot)) this.#dots.add(dot);
    for (const sum of sums) if (!isSeen(sum, context)) this.#addSum(key, sum);
  }

  /** Records a write that a merge has discarded before it arrived in a log. */
  recordDiscarded(dot: Dot): void {
    this.#dots.add(dot);
  }

  /** True if an earlier operation removed this write. The caller must know that the write has not been applied here. */
  has(key: string, { dot, body }: Operation): boolean {
    if (this.#dots.has(dot)) return true;
    if (body.type !== 'counter' || body.action !== 'add') return false;
    const sum = this.#sums.get(key)?.get(sumKey({ replica: dot.replica, generation: body.generation }));
    return (sum?.upTo ?? 0) >= dot.sequence;
  }

  /** The highest removed sequence number of this writer, or 0 if there is none. */
  lastOf(writer: ReplicaId): number {
    return this.#dots.lastOf(writer);
  }

  /**
   * Returns a function that gives, for a key, the union of `context` and the removed writes that can affect that key.
   */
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

  /** Returns a copy without the writes in `context`. */
  without(context: CausalContext): UnseenRemovals {
    const sums = Array.from(this.#sums, ([key, ofKey]) => {
      const left = Array.from(ofKey).filter(([, sum]) => !isSeen(sum, context));
      return [key, new Map(left)] as const;
    });
    return new UnseenRemovals(this.#dots.minus(context), new Map(sums.filter(([, ofKey]) => ofKey.size > 0)));
  }

  merge(other: UnseenRemovals): void {
    this.#dots.merge(other.#dots);
    for (const [key, ofKey] of other.#sums) for (const sum of ofKey.values()) this.#addSum(key, sum);
  }

  clone(): UnseenRemovals {
    const copy = UnseenRemovals.empty();
    copy.merge(this);
    return copy;
  }

  /** Formats the dots, followed by `key=replica:generation-upTo` for each key in order. */
  toText(): string {
    const textOf = ({ replica, generation, upTo }: IncrementSum): string =>
      `${replica.toString(16).padStart(12, '0')}:${generation}-${upTo}`;
    const sums = this.#sorted().map(([key, ofKey]) => `${key}=${ofKey.map(textOf).join(',')}`);
    return [...(this.#dots.isEmpty ? [] : [this.#dots.toText()]), ...sums].join(' ');
  }

  /** The encoding is canonical: equal contents produce equal bytes. */
  encode(writer: ByteWriter): void {
    this.#dots.encode(writer);
    writer.varint(this.#sums.size);
    for (const [key, ofKey] of this.#sorted()) {
      writer.text(key).varint(ofKey.length);
      for (const { replica, generation, upTo } of ofKey) writer.u48(replica).varint(generation).varint(upTo);
    }
  }

  static decode(reader: ByteReader): UnseenRemovals {
    const removals = new UnseenRemovals(CausalContext.decode(reader), new Map());
    for (let keys = reader.count(); keys > 0; keys--) {
      const key = reader.text();
      const count = reader.count();
      if (count === 0 || removals.#sums.has(key)) throw new DecodeError('a key without increments, or named twice');
      for (let left = count; left > 0; left--)
        removals.#addSum(key, { replica: replicaId(reader.u48()), generation: reader.varint(), upTo: reader.varint() });
    }
    return removals;
  }

  #addSum(key: string, sum: IncrementSum): void {
    const ofKey = this.#sums.get(key) ?? new Map<string, IncrementSum>();
    this.#sums.set(key, ofKey);
    const name = sumKey(sum);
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

export const unseenRemovalsLayout: Field<UnseenRemovals> = {
  write: (w, removals) => removals.encode(w),
  read: (r) => UnseenRemovals.decode(r),
};

/**
 * True if the write removes another write that is not in `context`. Regions that have the removed write need to receive
 * the removal.
 */
export function removesUnseenWrite(body: OperationBody, context: CausalContext): boolean {
  const { dots, sums = [] } = removedWrites(body);
  return dots.some((dot) => !context.has(dot)) || sums.some((sum) => !isSeen(sum, context));
}

function isSeen({ replica, generation, upTo }: IncrementSum, context: CausalContext): boolean {
  return context.hasRange(replica, generation, upTo);
}

function sumKey({ replica, generation }: Pick<IncrementSum, 'replica' | 'generation'>): string {
  return `${replica}/${generation}`;
}
