import { partitionOf, type Causality } from '@skerry/api';
import { covers, hasKey, fromClientForm, overlaps, type Slice } from '../splits/slice.ts';

/**
 * The positions and dots of a session that apply to the hash range `slice`. Clients know only the `roots` initial
 * partitions, so `after` covers all hash ranges of one of them. Returns null if the session has already seen `slice`
 * split.
 */
export function causalityForSlice(after: Causality, slice: Slice, roots: number): Causality | null {
  const marks = [...after.positions, ...after.dots];
  if (marks.every((mark) => fromClientForm.rank(mark) === 0)) return after;
  const sliceOf = (mark: (typeof marks)[number]): Slice => fromClientForm.slice(mark, slice.id % roots, roots);
  if (marks.some((mark) => overlaps(sliceOf(mark), slice) && !covers(sliceOf(mark), slice))) return null;
  const coversSlice = (mark: (typeof marks)[number]): boolean => covers(sliceOf(mark), slice);
  return {
    positions: after.positions.filter(coversSlice).map((position) => fromClientForm.position(position)),
    dots: after.dots.filter(coversSlice).map((dot) => fromClientForm.dot(dot)),
  };
}

/** True if the session has a position or dot from a hash range that overlaps `slice`. */
export function isSeenIn({ positions, dots }: Causality, slice: Slice, roots: number): boolean {
  return [...positions, ...dots].some((mark) => overlaps(fromClientForm.slice(mark, slice.id % roots, roots), slice));
}

/**
 * True if a session's position or dot for the initial partition of `key` belongs to a hash range that contains the key.
 */
export function coversKey(mark: { readonly sequence: number }, key: string, roots: number): boolean {
  return hasKey(fromClientForm.slice(mark, partitionOf(key, roots), roots), key);
}

/**
 * Selects, from a session's positions for the initial partition of `key`, those of the smallest hash range that
 * contains the key.
 */
export function positionsOfKey(positions: Causality['positions'], key: string, roots: number): Causality['positions'] {
  const own = positions.filter((position) => coversKey(position, key, roots));
  const rank = Math.max(...own.map((position) => fromClientForm.rank(position)));
  return own.filter((position) => fromClientForm.rank(position) === rank);
}
