import { assert, ByteReader, ByteWriter, DecodeError, fromHex, toHex, type ReplicaId } from '@skerry/base';
import type { Dot } from './dot.ts';
import { IntervalSet } from './intervals.ts';

/** The dots that a context has from one replica, for printing and iteration. */
export interface ContextEntry {
  readonly replica: ReplicaId;
  /** Every dot from 1 up to this sequence is in the context. */
  readonly prefix: number;
  /** The exceptions: inclusive ranges of sequences above the prefix, each preceded by a gap. */
  readonly beyond: readonly (readonly [number, number])[];
}

/**
 * A causal context: the set of dots (write IDs, see {@link Dot}) that a replica has seen, as a version vector plus
 * exceptions (Malkhi and Terry 2005; Almeida et al. 2014 for its use in CRDTs). The set is exact: adding a dot above a
 * gap does not mark the dots in the gap as seen.
 */
export class CausalContext {
  /** Sequences seen per replica; never an empty set, so that equal contexts have equal entries. */
  readonly #seen = new Map<ReplicaId, IntervalSet>();

  static empty(): CausalContext {
    return new CausalContext();
  }

  static of(dots: Iterable<Dot>): CausalContext {
    const context = new CausalContext();
    for (const dot of dots) context.add(dot);
    return context;
  }

  has(dot: Dot): boolean {
    return this.#seen.get(dot.replica)?.has(dot.sequence) ?? false;
  }

  /** Returns false if the context already had the dot. */
  add(dot: Dot): boolean {
    if (!(dot.sequence >= 1)) assert(false, 'a dot sequence starts from 1', { ...dot });
    return this.#sequencesOf(dot.replica).add(dot.sequence);
  }

  /** Adds the dots `from` to `to` of a replica, both included. */
  addRange(replica: ReplicaId, from: number, to: number): void {
    assert(from >= 1, 'a dot sequence starts from 1', { replica, from });
    this.#sequencesOf(replica).addRange(from, to);
  }

  merge(other: CausalContext): void {
    for (const [replica, seen] of other.#seen) this.#sequencesOf(replica).addAll(seen);
  }

  /** Returns the dots of this context that are not in `other`. */
  minus(other: CausalContext): CausalContext {
    const rest = new CausalContext();
    for (const [replica, seen] of this.#seen) {
      const theirs = other.#seen.get(replica);
      const remaining = theirs === undefined ? seen.clone() : seen.minus(theirs);
      if (remaining.rangeCount > 0) rest.#seen.set(replica, remaining);
    }
    return rest;
  }

  clone(): CausalContext {
    const copy = new CausalContext();
    for (const [replica, seen] of this.#seen) copy.#seen.set(replica, seen.clone());
    return copy;
  }

  /**
   * The end of a replica's contiguous prefix: the context has every dot from 1 up to it. Returns 0 if dot 1 is missing.
   */
  prefixEndOf(replica: ReplicaId): number {
    return this.#seen.get(replica)?.prefixEndFrom(1) ?? 0;
  }

  /** The highest sequence of a replica, regardless of gaps below it; 0 if there is none. */
  lastOf(replica: ReplicaId): number {
    return this.#seen.get(replica)?.last ?? 0;
  }

  /** The exceptions of a replica: dots above its contiguous prefix. */
  exceptionsOf(replica: ReplicaId): readonly (readonly [number, number])[] {
    const ranges = this.#seen.get(replica)?.ranges() ?? [];
    return ranges[0]?.[0] === 1 ? ranges.slice(1) : ranges;
  }

  /** True if the context has all dots of a replica from `from` to `to`, inclusive. */
  hasRange(replica: ReplicaId, from: number, to: number): boolean {
    return this.#seen.get(replica)?.hasRange(from, to) ?? false;
  }

  /** True if this context has every dot of `other`. */
  covers(other: CausalContext): boolean {
    for (const [replica, seen] of other.#seen) {
      const mine = this.#seen.get(replica);
      if (mine === undefined) return false;
      if (!seen.ranges().every(([from, to]) => mine.hasRange(from, to))) return false;
    }
    return true;
  }

  equals(other: CausalContext): boolean {
    if (this.#seen.size !== other.#seen.size) return false;
    for (const [replica, seen] of this.#seen) {
      const theirs = other.#seen.get(replica);
      if (theirs === undefined || !seen.equals(theirs)) return false;
    }
    return true;
  }

  get isEmpty(): boolean {
    return this.#seen.size === 0;
  }

  /** The number of stored ranges, which determines the context's size. */
  get rangeCount(): number {
    let count = 0;
    for (const seen of this.#seen.values()) count += seen.rangeCount;
    return count;
  }

  /** All dots, in order; null if there are more than `max`. */
  dots(max: number): readonly Dot[] | null {
    let count = 0;
    for (const seen of this.#seen.values()) count += seen.size;
    if (count > max) return null;
    const dots: Dot[] = [];
    for (const replica of this.replicas()) {
      for (const [from, to] of this.#sequencesOf(replica).ranges()) {
        for (let sequence = from; sequence <= to; sequence++) dots.push({ replica, sequence });
      }
    }
    return dots;
  }

  replicas(): readonly ReplicaId[] {
    return [...this.#seen.keys()].sort((a, b) => a - b);
  }

  entries(): readonly ContextEntry[] {
    return this.replicas().map((replica) => ({
      replica,
      prefix: this.prefixEndOf(replica),
      beyond: this.exceptionsOf(replica),
    }));
  }

  /** `00000000000a:1-7,9 00000000000b:3`: one column per replica, in order. */
  toText(): string {
    const range = ([from, to]: readonly [number, number]): string => (from === to ? `${from}` : `${from}-${to}`);
    return this.replicas()
      .map(
        (replica) =>
          `${replica.toString(16).padStart(12, '0')}:${this.#sequencesOf(replica).ranges().map(range).join(',')}`,
      )
      .join(' ');
  }

  /** The encoding is canonical: replicas are sorted. */
  encode(w: ByteWriter): void {
    w.varint(this.#seen.size);
    for (const replica of this.replicas()) {
      w.u48(replica);
      this.#sequencesOf(replica).encode(w);
    }
  }

  static decode(r: ByteReader): CausalContext {
    const context = new CausalContext();
    const count = r.count(9);
    let previous = -1;
    for (let i = 0; i < count; i++) {
      const replica = r.u48() as ReplicaId;
      const seen = IntervalSet.decode(r);
      if (replica <= previous) throw new DecodeError('replicas of a context are out of order');
      if (seen.rangeCount === 0 || seen.has(0)) throw new DecodeError('a context entry is empty or holds dot 0');
      context.#seen.set(replica, seen);
      previous = replica;
    }
    return context;
  }

  /** Encodes the context as the opaque string that clients receive. */
  toHandle(): string {
    const writer = new ByteWriter(64);
    this.encode(writer);
    return toHex(writer.finish());
  }

  /** Inverse of {@link toHandle}. Returns null if `handle` is malformed. */
  static fromHandle(handle: string): CausalContext | null {
    const bytes = fromHex(handle);
    if (bytes === null) return null;
    try {
      const reader = new ByteReader(bytes);
      const context = CausalContext.decode(reader);
      reader.end();
      return context;
    } catch {
      return null;
    }
  }

  #sequencesOf(replica: ReplicaId): IntervalSet {
    let seen = this.#seen.get(replica);
    if (seen === undefined) {
      seen = new IntervalSet();
      this.#seen.set(replica, seen);
    }
    return seen;
  }
}
