import { compareText, DecodeError, utf8Length, type ByteReader, type ByteWriter } from '@skerry/base';
import { CausalContext } from '../../context.ts';
import { DotEntries, entryName, type DotEntry, type EntryIndex } from '../../dot-entries.ts';
import { resolveSameDot, type PayloadCodec } from '../../dot-store.ts';
import { compareDots, decodeDot, dotBytesMin, dotToText, encodeDot, type Dot } from '../../dot.ts';
import { decodeLifetime, encodeLifetime, mergeLifetimes } from '../../lifetime.ts';
import type { StoreState } from '../../observed-remove.ts';
import { compareStamps, decodeStamp, encodeStamp, type Stamp } from '../../stamp.ts';

/*
 * The state of a map. It is an observed-remove store like that of a set, except that one write has one dot and an entry
 * for each of its fields, and that later writes replace those entries one by one.
 */

/** The value that one write gave to one field. */
export interface FieldValue {
  readonly json: string;
  readonly stamp: Stamp;
}

export type FieldEntry<T = FieldValue> = DotEntry<T> & { readonly field: string };

export interface MapState extends StoreState<'map', FieldValue> {
  /**
   * The fields that were replaced or removed before their write arrived. Adding that write's dot to the context would
   * remove its other fields too. Invariant: none of these dots is in the context.
   */
  readonly removedEarly: DotEntries<null>;
}

/** Added to each field's length for the size limit, so that short fields count too. */
const fieldOverheadBytes = 16;

export function fieldBytes(name: string, json: string): number {
  return utf8Length(name) + utf8Length(json) + fieldOverheadBytes;
}

/** Finds entries by field and by dot, and tracks their total size. */
class FieldIndex<T extends FieldValue | null> implements EntryIndex<T> {
  bytes = 0;
  readonly #byField = new Map<string, Set<FieldEntry<T>>>();
  readonly #byDot = new Map<string, Set<FieldEntry<T>>>();

  add(entry: FieldEntry<T>): void {
    this.bytes += fieldBytes(entry.field, entry.payload?.json ?? '');
    addTo(this.#byField, entry.field, entry);
    addTo(this.#byDot, dotToText(entry.dot), entry);
  }

  delete(entry: FieldEntry<T>): void {
    this.bytes -= fieldBytes(entry.field, entry.payload?.json ?? '');
    deleteFrom(this.#byField, entry.field, entry);
    deleteFrom(this.#byDot, dotToText(entry.dot), entry);
  }

  ofField(name: string): readonly FieldEntry<T>[] {
    return [...(this.#byField.get(name) ?? [])];
  }

  ofDot(dot: Dot): readonly FieldEntry<T>[] {
    return [...(this.#byDot.get(dotToText(dot)) ?? [])];
  }

  countOfDot(dot: Dot): number {
    return this.#byDot.get(dotToText(dot))?.size ?? 0;
  }
}

function addTo<T>(groups: Map<string, Set<T>>, name: string, member: T): void {
  groups.set(name, (groups.get(name) ?? new Set<T>()).add(member));
}

function deleteFrom<T>(groups: Map<string, Set<T>>, name: string, member: T): void {
  const group = groups.get(name);
  if (group?.delete(member) === true && group.size === 0) groups.delete(name);
}

/** Read the result immediately: it follows whichever version of the entries was used last. */
export function indexOf<T extends FieldValue | null>(entries: DotEntries<T>): FieldIndex<T> {
  return entries.index(() => new FieldIndex<T>());
}

export function fieldEntries<T>(entries: DotEntries<T>): readonly FieldEntry<T>[] {
  return entries.values() as readonly FieldEntry<T>[];
}

/** Of concurrent writes of a field, the greater one is shown. */
export function compareWrites(a: FieldEntry, b: FieldEntry): number {
  return compareStamps(a.payload.stamp, b.payload.stamp) || compareDots(a.dot, b.dot);
}

/** The entries whose dots are in `context`. The cost follows the smaller of the two. */
function entriesIn<T extends FieldValue | null>(entries: DotEntries<T>, context: CausalContext): FieldEntry<T>[] {
  const dots = context.dots(entries.size);
  if (dots === null) return fieldEntries(entries).filter(({ dot }) => context.has(dot));
  return dots.flatMap((dot) => indexOf(entries).ofDot(dot));
}

function withoutEntries<T>(entries: DotEntries<T>, removed: readonly DotEntry<unknown>[]): DotEntries<T> {
  return removed.reduce((rest, entry) => rest.without(entryName(entry)), entries);
}

const valueCodec: PayloadCodec<FieldValue> = {
  encode(w, { stamp, json }) {
    encodeStamp(w, stamp);
    w.text(json);
  },
  decode: (r) => ({ stamp: decodeStamp(r), json: r.text() }),
};

/**
 * An entry survives if both sides have it, or if one side has it and the other has neither seen its write nor removed
 * it early. `added` has the entries that only `b` had. Merging a delta does not scan the entries of a large map.
 */
export function mergeFields(a: MapState, b: MapState): { state: MapState; added: readonly FieldEntry[] } {
  // The two sides may be versions of one table, so each is read once, before the result is built.
  const theirs = new Map(fieldEntries(b.writes.entries).map((entry) => [entryName(entry), entry] as const));
  const theirEarly = fieldEntries(b.removedEarly);
  const added = [...theirs.values()].filter(
    (entry) => !a.writes.context.has(entry.dot) && !a.removedEarly.has(entryName(entry)),
  );
  let { entries } = a.writes;
  for (const mine of entriesIn(entries, b.writes.context)) {
    const other = theirs.get(entryName(mine));
    entries =
      other === undefined ? entries.without(entryName(mine)) : entries.with(resolveSameDot(mine, other, valueCodec));
  }
  entries = added.reduce((all, entry) => all.with(entry), withoutEntries(entries, theirEarly));
  const removedEarly = theirEarly
    .filter(({ dot }) => !a.writes.context.has(dot))
    .reduce((all, entry) => all.with(entry), withoutArrived(a.removedEarly, b.writes.context));
  const context = a.writes.context.clone();
  context.merge(b.writes.context);
  return { state: { type: 'map', ...mergeLifetimes(a, b), writes: { entries, context }, removedEarly }, added };
}

export function withoutArrived(removedEarly: DotEntries<null>, arrived: CausalContext): DotEntries<null> {
  return removedEarly.size === 0 ? removedEarly : withoutEntries(removedEarly, entriesIn(removedEarly, arrived));
}

export function encodeFields(w: ByteWriter, state: MapState): void {
  encodeLifetime(w, state);
  state.writes.context.encode(w);
  encodeEntries(w, state.writes.entries, (value) => valueCodec.encode(w, value));
  encodeEntries(w, state.removedEarly, () => {});
}

export function decodeFields(r: ByteReader): MapState {
  const lifetime = decodeLifetime(r);
  const context = CausalContext.decode(r);
  const entries = decodeEntries(r, () => valueCodec.decode(r));
  const removedEarly = decodeEntries(r, () => null);
  if (!entries.every(({ dot }) => context.has(dot)) || removedEarly.some(({ dot }) => context.has(dot)))
    throw new DecodeError('the fields of a map contradict its context');
  return {
    type: 'map',
    ...lifetime,
    writes: { entries: DotEntries.of(entries), context },
    removedEarly: DotEntries.of(removedEarly),
  };
}

export function compareEntries(a: FieldEntry<unknown>, b: FieldEntry<unknown>): number {
  return compareDots(a.dot, b.dot) || compareText(a.field, b.field);
}

function encodeEntries<T>(w: ByteWriter, entries: DotEntries<T>, encodePayload: (payload: T) => void): void {
  w.varint(entries.size);
  for (const { dot, field, payload } of fieldEntries(entries).toSorted(compareEntries)) {
    encodeDot(w, dot);
    w.text(field);
    encodePayload(payload);
  }
}

function decodeEntries<T>(r: ByteReader, decodePayload: () => T): readonly FieldEntry<T>[] {
  return decodeAscending(r, {
    bytesMin: dotBytesMin,
    next: () => ({ dot: decodeDot(r), field: r.text(), payload: decodePayload() }),
    compare: compareEntries,
  });
}

/** Decodes a list that must be strictly ascending, which also rules out duplicates. */
export function decodeAscending<T>(
  r: ByteReader,
  { bytesMin, next, compare }: { bytesMin: number; next: () => T; compare: (a: T, b: T) => number },
): readonly T[] {
  const all = Array.from({ length: r.count(bytesMin) }, next);
  if (all.some((one, at) => at > 0 && compare(all[at - 1] as T, one) >= 0))
    throw new DecodeError('the fields of a map are out of order');
  return all;
}
