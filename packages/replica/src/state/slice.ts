import { hashText, partitionId, replicaId, type PartitionId, type ReplicaId } from '@skerry/base';
import type { Dot } from '@skerry/crdt';

/**
 * The keys whose hash, modulo `modulus`, is `id`. A region begins with `roots` partitions, each of that modulus. One that splits keeps its
 * number and half of its keys; the other half goes to number `id + modulus`, and both have twice the modulus.
 *
 * ```
 * 0 mod 1 ─┬─ 0 mod 2 ─┬─ 0 mod 4
 *          │           └─ 2 mod 4
 *          └─ 1 mod 2
 * ```
 */
export interface Slice {
  readonly id: PartitionId;
  readonly modulus: number;
}

/** So many partitions come of one at most. */
export const splitFactorMax = 32;
/** Clients keep so many positions of one root. */
const marksMax = 64;
/** Counts stay below it; the rank of a slice stands above. */
const rankUnit = 2 ** 40;
const replicaEnd = 2 ** 48;

export function hasKey({ id, modulus }: Slice, key: string): boolean {
  return hashText(key) % modulus === id;
}

/** The half that stays, and the half that goes. */
export function halvesOf({ id, modulus }: Slice): readonly [Slice, Slice] {
  return [
    { id, modulus: 2 * modulus },
    { id: partitionId(id + modulus), modulus: 2 * modulus },
  ];
}

/** True if all keys of `inner` are keys of `outer`. */
export function covers(outer: Slice, inner: Slice): boolean {
  return inner.modulus >= outer.modulus && inner.id % outer.modulus === outer.id;
}

export function overlaps(a: Slice, b: Slice): boolean {
  return covers(a, b) || covers(b, a);
}

/**
 * Names the slice in messages, so that nobody hears what is said of more keys, or of fewer, than he takes the partition to have. That of a
 * partition which never split is its id.
 */
export function numberOf({ id, modulus }: Slice, roots: number): PartitionId {
  return partitionId(id + modulus - roots);
}

/** Inverse of {@link numberOf}. */
export function sliceOf(number: number, roots: number): Slice {
  let modulus = roots;
  while (2 * modulus - roots <= number) modulus *= 2;
  return { id: partitionId(number - modulus + roots), modulus };
}

/** The slice that split when the partition `id`, which is no root, came about. */
export function parentOf(id: number, roots: number): Slice {
  let modulus = roots;
  while (2 * modulus <= id) modulus *= 2;
  return { id: partitionId(id - modulus), modulus };
}

/** Tells the slices of one root apart: 0 is the root, 1 and 2 are its halves, 3 to 6 its quarters. */
export function rankOf(slice: Slice, roots: number): number {
  return Math.floor(numberOf(slice, roots) / roots);
}

/** To how many partitions a region may split. A session names a position in each region's log for each slice that there is or was. */
export function partitionCountMax(roots: number, regionCount: number): number {
  let factor = splitFactorMax;
  // Messages have 16 bits for the number of a slice.
  while (factor > 1 && ((2 * factor - 1) * regionCount > marksMax || (2 * factor - 1) * roots > 65_535)) factor /= 2;
  return roots * factor;
}

/**
 * The name under which a node numbers its quorum-less writes in a slice. Each slice begins anew from 1: counters and sets stay small only
 * where no number is missing.
 */
export function writerIn(replica: ReplicaId, rank: number): ReplicaId {
  return replicaId((replica + rank * rankUnit) % replicaEnd);
}

/**
 * Clients know the roots alone, and keep in one place what they saw of all slices of one. So a dot, or a position in a log, is shown with
 * the rank of its slice. Both halves go on with the logs of the whole, under the same names.
 */
export const shown: {
  dot(dot: Dot, rank: number): Dot;
  position(position: Position, rank: number): Position;
} = {
  dot({ replica, sequence }: Dot, rank: number): Dot {
    return { replica: writerIn(replica, replicaEnd / rankUnit - rank), sequence: rank * rankUnit + sequence };
  },
  position({ origin, sequence }: Position, rank: number): Position {
    return { origin: writerIn(origin, rank), sequence: rank * rankUnit + sequence };
  },
};

/** Inverses of {@link shown}. */
export const meant: {
  rank(mark: { readonly sequence: number }): number;
  slice(mark: { readonly sequence: number }, root: number, roots: number): Slice;
  dot(dot: Dot): Dot;
  position(position: Position): Position;
} = {
  rank: ({ sequence }: { readonly sequence: number }): number =>
    Math.min(Math.floor(sequence / rankUnit), 2 * splitFactorMax - 2),
  /** `root`: of which it was shown. */
  slice(mark: { readonly sequence: number }, root: number, roots: number): Slice {
    return sliceOf(meant.rank(mark) * roots + root, roots);
  },
  dot(dot: Dot): Dot {
    const rank = meant.rank(dot);
    return { replica: writerIn(dot.replica, rank), sequence: dot.sequence - rank * rankUnit };
  },
  position(position: Position): Position {
    const rank = meant.rank(position);
    return {
      origin: writerIn(position.origin, replicaEnd / rankUnit - rank),
      sequence: position.sequence - rank * rankUnit,
    };
  },
};

/** How far a log was applied. */
export interface Position {
  readonly origin: ReplicaId;
  readonly sequence: number;
}
