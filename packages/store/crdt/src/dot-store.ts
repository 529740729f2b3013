import { compareBytes, ByteWriter, DecodeError, type ByteReader } from '@skerry/base';
import { CausalContext } from './context.ts';
import { compareDots, decodeDot, dotBytesMin, dotToText, encodeDot, type Dot } from './dot.ts';
import { DotEntries, type DotEntry } from './dot-entries.ts';

/**
 * The common state of observed-remove types (Almeida, Shoker and Baquero 2018, "causal CRDTs"): the live writes by dot
 * (write ID), and the context of all dots ever seen. A dot that is in the context but not among the entries was
 * removed. A remove leaves nothing else behind, so elements need no tombstones. The store is immutable. Invariant:
 * every entry's dot is in the context.
 */
export interface DotStore<T> {
  readonly entries: DotEntries<T>;
  readonly context: CausalContext;
}

export interface PayloadCodec<T> {
  encode(w: ByteWriter, payload: T): void;
  decode(r: ByteReader): T;
}

/**
 * The delta of one write, which adds `payload` under `dot` and removes the dots in `observed`. Deltas can be merged
 * into a state in any order and any number of times.
 */
export function writeDelta<T>(dot: Dot, payload: T, observed: readonly Dot[]): DotStore<T> {
  return { entries: DotEntries.of([{ dot, payload }]), context: CausalContext.of([...observed, dot]) };
}

/** The delta of one remove, which removes the dots in `observed` and adds no entry. */
export function removeDelta<T>(dot: Dot, observed: readonly Dot[]): DotStore<T> {
  return { entries: DotEntries.of<T>([]), context: CausalContext.of([...observed, dot]) };
}

/**
 * An entry survives if both sides have it, or if one side has it and the other has not seen it. Only the dots in the
 * context of `b` can change `a`, so merging a small delta does not scan the entries of a large store.
 */
export function mergeStores<T>(a: DotStore<T>, b: DotStore<T>, codec: PayloadCodec<T>): DotStore<T> {
  const context = a.context.clone();
  context.merge(b.context);
  const seen = b.context.dots(deltaDotsMax);
  return { entries: seen === null ? mergeAllEntries(a, b, codec) : mergeSmallDelta(a, b, { seen, codec }), context };
}

/** A context with more dots belongs to a full state or to a large remove. Scanning all entries is then no slower. */
const deltaDotsMax = 64;

function mergeSmallDelta<T>(
  a: DotStore<T>,
  b: DotStore<T>,
  { seen, codec }: { readonly seen: readonly Dot[]; readonly codec: PayloadCodec<T> },
): DotEntries<T> {
  let { entries } = a;
  for (const dot of seen) {
    const name = dotToText(dot);
    const mine = a.context.has(dot);
    const theirs = b.entries.get(name);
    if (theirs === undefined) entries = entries.without(name);
    else if (!mine) entries = entries.with(theirs);
    else {
      const known = entries.get(name);
      if (known !== undefined) entries = entries.with(resolveSameDot(known, theirs, codec));
    }
  }
  return entries;
}

function mergeAllEntries<T>(a: DotStore<T>, b: DotStore<T>, codec: PayloadCodec<T>): DotEntries<T> {
  const theirs = new Map(b.entries.values().map((entry) => [dotToText(entry.dot), entry] as const));
  const merged: DotEntry<T>[] = [];
  for (const mine of a.entries.values()) {
    const name = dotToText(mine.dot);
    const other = theirs.get(name);
    theirs.delete(name);
    if (other !== undefined) merged.push(resolveSameDot(mine, other, codec));
    else if (!b.context.has(mine.dot)) merged.push(mine);
  }
  for (const other of theirs.values()) if (!a.context.has(other.dot)) merged.push(other);
  return DotEntries.of(merged);
}

/**
 * Returns the store with fewer gaps in its context. `seen` must contain only dots that are already applied to the store
 * or that belong to other keys. For the replicas that wrote this key, its contiguous prefixes can then replace the
 * exceptions (the node-wide clocks of Gonçalves et al. 2015).
 */
export function compactStore<T>(store: DotStore<T>, seen: CausalContext): DotStore<T> {
  const context = store.context.clone();
  for (const replica of store.context.replicas()) {
    const prefix = seen.prefixEndOf(replica);
    if (prefix > 0) context.addRange(replica, 1, prefix);
  }
  return { entries: store.entries, context };
}

export function sortedEntries<T>(store: DotStore<T>): readonly DotEntry<T>[] {
  return store.entries.values().toSorted((a, b) => compareDots(a.dot, b.dot));
}

export function sortedDots<T>(store: DotStore<T>): readonly Dot[] {
  return sortedEntries(store).map((entry) => entry.dot);
}

export function encodeStore<T>(w: ByteWriter, store: DotStore<T>, codec: PayloadCodec<T>): void {
  store.context.encode(w);
  w.varint(store.entries.size);
  for (const { dot, payload } of sortedEntries(store)) {
    encodeDot(w, dot);
    codec.encode(w, payload);
  }
}

export function decodeStore<T>(r: ByteReader, codec: PayloadCodec<T>): DotStore<T> {
  const context = CausalContext.decode(r);
  const entries: DotEntry<T>[] = [];
  // The dots must be strictly ascending, which also rules out duplicates.
  decodeSorted(r, () => {
    const dot = decodeDot(r);
    if (!context.has(dot)) throw new DecodeError(`dot ${dotToText(dot)} is not in its context`);
    entries.push({ dot, payload: codec.decode(r) });
    return dot;
  });
  return { entries: DotEntries.of(entries), context };
}

export function encodeDots(w: ByteWriter, dots: readonly Dot[]): void {
  w.varint(dots.length);
  for (const dot of dots) encodeDot(w, dot);
}

export function decodeDots(r: ByteReader): readonly Dot[] {
  return decodeSorted(r, () => decodeDot(r));
}

function decodeSorted(r: ByteReader, next: () => Dot): readonly Dot[] {
  const count = r.count(dotBytesMin);
  const dots: Dot[] = [];
  for (let i = 0; i < count; i++) {
    const dot = next();
    const previous = dots[i - 1];
    if (previous !== undefined && compareDots(previous, dot) >= 0) throw new DecodeError('dots are out of order');
    dots.push(dot);
  }
  return dots;
}

/**
 * Chooses between two entries with the same dot. Their payloads are equal unless a replica ID was reused (a data
 * directory restored from an old backup). The larger bytes then win on every replica, so the fault loses one write but
 * the replicas still converge.
 */
export function resolveSameDot<T>(a: DotEntry<T>, b: DotEntry<T>, codec: PayloadCodec<T>): DotEntry<T> {
  if (a.payload === b.payload) return a;
  const bytesOf = (payload: T): Uint8Array => {
    const w = new ByteWriter();
    codec.encode(w, payload);
    return w.finish();
  };
  return compareBytes(bytesOf(a.payload), bytesOf(b.payload)) >= 0 ? a : b;
}
