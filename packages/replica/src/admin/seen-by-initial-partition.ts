import type { PartitionId, ReplicaId } from '@skerry/base';
import type { Dot } from '@skerry/crdt';
import type { QuorumlessWrites } from '../offline/quorumless.ts';
import type { Partition } from '../partition.ts';
import type { Places } from '../placement/places.ts';
import {
  halvesOf,
  fromClientForm,
  rankOf,
  toClientForm,
  writerIdForRank,
  type Position,
  type Slice,
} from '../state/slice.ts';
import type { Seen } from '../turn/replica-api.ts';
import type { Turn } from '../turn/turn.ts';

interface Parts {
  readonly turn: Turn;
  readonly partitions: readonly Partition[];
  readonly places: Places;
  readonly quorumless: QuorumlessWrites;
}

/** Applied positions, by the rank of a hash range (see `rankOf`) and then by log. */
type PositionsByRank = Map<number, Map<ReplicaId, number>>;

/**
 * Combines the applied positions of all partitions into one entry per initial partition (root), because clients know
 * only those.
 */
export function seenByInitialPartition({ version, partitions }: Seen, parts: Parts): Seen {
  const { slices } = parts.turn;
  const ofRoot = ({ partition: root }: Seen['partitions'][number]): Seen['partitions'][number] => {
    const descendants = slices.descendantsOf(root);
    const ranked: PositionsByRank = new Map();
    for (const mark of descendants.flatMap((id) => partitions[id]?.positions ?? []))
      raisePosition(ranked, fromClientForm.rank(mark), fromClientForm.position(mark));
    addSplitRanges(ranked, { id: root, modulus: slices.roots }, parts.turn);
    const positions = [...ranked].flatMap(([rank, logs]) =>
      Array.from(logs, ([origin, sequence]) => toClientForm.position({ origin, sequence }, rank)),
    );
    return { partition: root, positions, promoted: promotedIn(descendants, parts) };
  };
  return { version, partitions: partitions.slice(0, slices.roots).map(ofRoot) };
}

function raisePosition(ranked: PositionsByRank, rank: number, { origin, sequence }: Position): void {
  // Encoding a rank would make position 0 nonzero, and a region that does not know the log could never reach it.
  if (sequence === 0) return;
  const logs = ranked.get(rank) ?? new Map<ReplicaId, number>();
  ranked.set(rank, logs.set(origin, Math.max(sequence, logs.get(origin) ?? 0)));
}

/**
 * Adds positions for hash ranges that have split, because a session may have seen a range before its split. The
 * position of such a range is the lower of the positions of its halves.
 */
function addSplitRanges(ranked: PositionsByRank, slice: Slice, turn: Turn): ReadonlyMap<ReplicaId, number> {
  const rank = rankOf(slice, turn.slices.roots);
  if (turn.slices.of(slice.id).modulus > slice.modulus) {
    const [keptHalf, movedHalf] = halvesOf(slice).map((half) => addSplitRanges(ranked, half, turn));
    for (const [origin, sequence] of keptHalf ?? []) {
      const other = movedHalf?.get(origin);
      if (other !== undefined) raisePosition(ranked, rank, { origin, sequence: Math.min(sequence, other) });
    }
  }
  return ranked.get(rank) ?? new Map();
}

/**
 * Returns the dot, in the form that clients see, up to which all writes that this node accepted are settled. A later
 * write in another hash range may get a lower dot, so the result is reported again after every accepted write.
 */
function promotedIn(descendants: readonly PartitionId[], { turn, partitions, places, quorumless }: Parts): Dot {
  const { slices, restored } = turn;
  const replica = restored.writer;
  if (descendants.some((id) => places.isRemote(id))) return { replica, sequence: 0 };
  let unsettledMin = Number.POSITIVE_INFINITY;
  let last = 0;
  for (const id of descendants)
    for (let modulus = slices.roots; modulus <= slices.of(id).modulus; modulus *= 2) {
      const slice = { id: (id % modulus) as PartitionId, modulus };
      const rank = rankOf(slice, slices.roots);
      const writer = writerIdForRank(replica, rank);
      const accepted = quorumless.lastSequenceIn(slice);
      const settled = partitions[id]?.context.prefixEndOf(writer) ?? 0;
      if (settled > 0 || accepted > 0) {
        const { sequence } = toClientForm.dot({ replica: writer, sequence: settled }, rank);
        if (settled < accepted) unsettledMin = Math.min(unsettledMin, sequence);
        last = Math.max(last, sequence);
      }
    }
  return { replica, sequence: Math.min(unsettledMin, last) };
}
