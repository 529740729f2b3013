import { compareText, DecodeError, type ByteReader, type ByteWriter } from '@skerry/base';
import { DotEntries } from '../../dot-entries.ts';
import { compareDots, decodeDot, dotBytesMin, dotToText, encodeDot, equalDots, type Dot } from '../../dot.ts';
import type { DotRenamer } from '../../type-description.ts';
import { decodeAscending, indexOf, type FieldEntry, type MapState } from './fields.ts';

/** The fields of one earlier write that an operation replaces or removes. Lists of these are sorted by dot. */
export interface ReplacedFields {
  readonly dot: Dot;
  /** Sorted, and not empty. */
  readonly names: readonly string[];
  /** True if the writer saw no other field of that write, so that nothing of it remains. */
  readonly isLast: boolean;
}

/** Groups entries of `state` by their write. */
export function replacing(state: MapState, entries: readonly FieldEntry[]): readonly ReplacedFields[] {
  const index = indexOf(state.writes.entries);
  const groups = combine(entries.map(({ dot, field }) => ({ dot, names: [field], isLast: false })));
  return groups.map((one) => ({ ...one, isLast: one.names.length === index.countOfDot(one.dot) }));
}

/** Sorts the list, and joins the items that have the same dot. */
export function combine(replaced: readonly ReplacedFields[]): readonly ReplacedFields[] {
  const byDot = new Map<string, { dot: Dot; names: Set<string>; isLast: boolean }>();
  for (const { dot, names, isLast } of replaced) {
    const group = byDot.get(dotToText(dot)) ?? { dot, names: new Set<string>(), isLast };
    byDot.set(dotToText(dot), group);
    for (const name of names) group.names.add(name);
    group.isLast ||= isLast;
  }
  return Array.from(byDot.values(), (group) => ({ ...group, names: [...group.names].sort(compareText) })).sort((a, b) =>
    compareDots(a.dot, b.dot),
  );
}

export function renameReplaced(replaced: readonly ReplacedFields[], renamer: DotRenamer): readonly ReplacedFields[] {
  return combine(replaced.map((one) => ({ ...one, dot: renamer.dot(one.dot) })));
}

/** The dots of the writes of which nothing remains. */
export function endedDots(replaced: readonly ReplacedFields[]): readonly Dot[] {
  return replaced.filter(({ isLast }) => isLast).map(({ dot }) => dot);
}

/**
 * The removals for a delta whose context has the dots in `whole`. Even the last fields of a write are removed by name.
 * Otherwise its other fields would be missing here until the writes that replaced them have arrived too.
 */
export function earlyRemovals(replaced: readonly ReplacedFields[], whole: readonly Dot[]): DotEntries<null> {
  const partial = replaced.filter(({ dot }) => !whole.some((one) => equalDots(one, dot)));
  return DotEntries.of(partial.flatMap(({ dot, names }) => names.map((field) => ({ dot, field, payload: null }))));
}

export function encodeNames(w: ByteWriter, names: readonly string[]): void {
  w.varint(names.length);
  for (const name of names) w.text(name);
}

export function decodeNames(r: ByteReader): readonly string[] {
  return decodeAscending(r, { bytesMin: 1, next: () => r.text(), compare: compareText });
}

export function encodeReplaced(w: ByteWriter, replaced: readonly ReplacedFields[]): void {
  w.varint(replaced.length);
  for (const { dot, names, isLast } of replaced) {
    encodeDot(w, dot);
    encodeNames(w.bool(isLast), names);
  }
}

export function decodeReplaced(r: ByteReader): readonly ReplacedFields[] {
  const next = (): ReplacedFields => {
    const one = { dot: decodeDot(r), isLast: r.bool(), names: decodeNames(r) };
    if (one.names.length === 0) throw new DecodeError('a write of a map replaces no field of a write that it lists');
    return one;
  };
  return decodeAscending(r, { bytesMin: dotBytesMin, next, compare: (a, b) => compareDots(a.dot, b.dot) });
}
