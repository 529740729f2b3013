import { partitionOf, type Causality } from '@skerry/api';
import { covers, hasKey, meant, overlaps, type Slice } from '../slice.ts';

/** What a session has seen of the keys of `slice`, out of all that it saw of its root; null: it has seen the slice split. */
export function partIn(after: Causality, slice: Slice, roots: number): Causality | null {
  const marks = [...after.positions, ...after.dots];
  if (marks.every((mark) => meant.rank(mark) === 0)) return after;
  const sliceOf = (mark: (typeof marks)[number]): Slice => meant.slice(mark, slice.id % roots, roots);
  if (marks.some((mark) => overlaps(sliceOf(mark), slice) && !covers(sliceOf(mark), slice))) return null;
  const isMeant = (mark: (typeof marks)[number]): boolean => covers(sliceOf(mark), slice);
  return {
    positions: after.positions.filter(isMeant).map((position) => meant.position(position)),
    dots: after.dots.filter(isMeant).map((dot) => meant.dot(dot)),
  };
}

/** True if the session has seen anything of the keys of `slice`. */
export function isSeenIn({ positions, dots }: Causality, slice: Slice, roots: number): boolean {
  return [...positions, ...dots].some((mark) => overlaps(meant.slice(mark, slice.id % roots, roots), slice));
}

/** True if a position or a dot, as it is shown of the root of `key`, is of a slice that has the key. */
export function isOfKey(mark: { readonly sequence: number }, key: string, roots: number): boolean {
  return hasKey(meant.slice(mark, partitionOf(key, roots), roots), key);
}

/** Of all positions of the root of `key`, those of the smallest slice that has it. */
export function positionsOfKey(positions: Causality['positions'], key: string, roots: number): Causality['positions'] {
  const own = positions.filter((position) => isOfKey(position, key, roots));
  const rank = Math.max(...own.map((position) => meant.rank(position)));
  return own.filter((position) => meant.rank(position) === rank);
}
