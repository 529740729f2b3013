import { partitionId, replicaId, type PartitionId, type ReplicaId } from '@skerry/base';
import { parentPartition, placementHashOf } from '@skerry/api';
import type { Dot } from '@skerry/crdt';

/**
 * A partition's hash range: the keys whose hash, modulo `modulus`, is `id`. A region starts with `roots` initial
 * partitions, whose modulus is `roots`. In a split, a partition keeps its ID and half of its keys, and the other half
 * goes to the new partition `id + modulus`. Both then have twice the modulus.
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

/** The most partitions that one initial partition can split into. */
export const splitFactorMax = 32;
/** The most log positions per initial partition that fit in the HTTP session header. */
const clientPositionsMax = 64;
/** Sequence numbers stay below this, so the higher bits can carry a hash range's rank (see {@link rankOf}). */
const rankUnit = 2 ** 40;
const replicaIdLimit = 2 ** 48;

export function hasKey({ id, modulus }: Slice, key: string): boolean {
  return placementHashOf(key) % modulus === id;
}

/** The half that keeps the partition's ID, and the half that becomes a new partition. */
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
 * The number that identifies a hash range in messages. It changes with each split, so a node never applies a message
 * that was meant for a larger or smaller range. For a partition that never split, it equals the ID.
 */
export function sliceNumberOf({ id, modulus }: Slice, roots: number): PartitionId {
  return partitionId(id + modulus - roots);
}

/** Inverse of {@link sliceNumberOf}. */
export function sliceOf(number: number, roots: number): Slice {
  let modulus = roots;
  while (2 * modulus - roots <= number) modulus *= 2;
  return { id: partitionId(number - modulus + roots), modulus };
}

/** The hash range whose split created the partition `id`, which must not be an initial partition. */
export function parentOf(id: number, roots: number): Slice {
  const parent = parentPartition(id, roots);
  return { id: partitionId(parent), modulus: id - parent };
}

/**
 * Numbers the hash ranges within one initial partition: 0 is the full range, 1 and 2 are its halves, and 3 to 6 its
 * quarters.
 */
export function rankOf(slice: Slice, roots: number): number {
  return Math.floor(sliceNumberOf(slice, roots) / roots);
}

/**
 * The most partitions that a region can split into. A session token needs a position in each region's log for each
 * current or former hash range.
 */
export function partitionCountMax(roots: number, regionCount: number): number {
  let factor = splitFactorMax;
  // Messages have 16 bits for the number of a hash range.
  while (factor > 1 && ((2 * factor - 1) * regionCount > clientPositionsMax || (2 * factor - 1) * roots > 65_535))
    factor /= 2;
  return roots * factor;
}

/**
 * The writer ID for a node's quorum-less writes in the hash range with this rank. Each range restarts the sequence at
 * 1, because counters and sets stay compact only if the sequence has no gaps.
 */
export function writerIdForRank(replica: ReplicaId, rank: number): ReplicaId {
  return replicaId((replica + rank * rankUnit) % replicaIdLimit);
}

/**
 * Converts dots and log positions to the form that clients see, which includes the hash range's rank. Clients know only
 * the initial partitions, and track all descendants of one together. Both halves of a split continue the same logs
 * under the same IDs, so their positions would otherwise be ambiguous.
 */
export const toClientForm: {
  dot(dot: Dot, rank: number): Dot;
  position(position: Position, rank: number): Position;
} = {
  dot({ replica, sequence }: Dot, rank: number): Dot {
    return {
      replica: writerIdForRank(replica, replicaIdLimit / rankUnit - rank),
      sequence: rank * rankUnit + sequence,
    };
  },
  position({ origin, sequence }: Position, rank: number): Position {
    return { origin: writerIdForRank(origin, rank), sequence: rank * rankUnit + sequence };
  },
};

/** The inverses of {@link toClientForm}, which convert the client's form back. */
export const fromClientForm: {
  rank(dotOrPosition: { readonly sequence: number }): number;
  slice(dotOrPosition: { readonly sequence: number }, root: number, roots: number): Slice;
  dot(dot: Dot): Dot;
  position(position: Position): Position;
} = {
  rank: ({ sequence }: { readonly sequence: number }): number =>
    Math.min(Math.floor(sequence / rankUnit), 2 * splitFactorMax - 2),
  /** `root` is the initial partition under which the client saw the dot or position. */
  slice(dotOrPosition: { readonly sequence: number }, root: number, roots: number): Slice {
    return sliceOf(fromClientForm.rank(dotOrPosition) * roots + root, roots);
  },
  dot(dot: Dot): Dot {
    const rank = fromClientForm.rank(dot);
    return { replica: writerIdForRank(dot.replica, rank), sequence: dot.sequence - rank * rankUnit };
  },
  position(position: Position): Position {
    const rank = fromClientForm.rank(position);
    return {
      origin: writerIdForRank(position.origin, replicaIdLimit / rankUnit - rank),
      sequence: position.sequence - rank * rankUnit,
    };
  },
};

/** The last applied entry of a region log. */
export interface Position {
  readonly origin: ReplicaId;
  readonly sequence: number;
}
