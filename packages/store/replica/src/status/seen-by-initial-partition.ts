import type { PartitionId, ReplicaId } from '@skerry/base';
import type { Dot } from '@skerry/crdt';
import type { QuorumlessWrites } from '../offline/quorumless.ts';
import type { Replica } from '../replica.ts';
import type { Places } from '../placement/places.ts';
import {
  halvesOf,
  fromClientForm,
  rankOf,
  toClientForm,
  writerIdForRank,
  type Position,
  type Slice,
} from '../state/splits/slice.ts';
import type { Seen } from '../node/core-api.ts';
import type { NodeContext } from '../node/node-context.ts';

interface Parts {
  readonly nodeContext: NodeContext;
  readonly replicas: readonly Replica[];
  readonly places: Places;
  readonly quorumless: QuorumlessWrites;
}

/**
 * Applied positions, by rank and then by the ID (`origin`) of a region log. A region log lists the writes that one
 * region committed itself, rather than received by replication. A *position* is the sequence number of the log's last
 * applied entry.
 *
 * A hash range (`Slice`) has the keys whose hash, modulo `modulus`, is `id`. A *rank* numbers the hash ranges of one
 * initial partition: 0 is the full range, 1 and 2 are its halves, 3 to 6 its quarters.
 */
type PositionsByRank = Map<number, Map<ReplicaId, number>>;

/**
 * Reports how far this node has applied each region log (`Seen`), in a region whose partitions have split. Clients
 * record these positions in their session tokens, and a node that serves a later request waits until it reaches them.
 *
 * Clients know only the initial partitions (*roots*), which the region started with. The result therefore has one entry
 * per root, with the positions of all partitions that descend from it. The *client form* of a position includes its
 * rank, in the high bits of both the log's ID and the sequence number. Both halves of a split continue the same logs,
 * so their positions would otherwise be ambiguous.
 */
export function seenByInitialPartition({ version, partitions }: Seen, parts: Parts): Seen {
  const { slices } = parts.nodeContext;
  const ofRoot = ({ partition: root }: Seen['partitions'][number]): Seen['partitions'][number] => {
    const descendants = slices.descendantsOf(root);
    const ranked: PositionsByRank = new Map();
    // The input positions are already in client form.
    for (const position of descendants.flatMap((id) => partitions[id]?.positions ?? []))
      raisePosition(ranked, fromClientForm.rank(position), fromClientForm.position(position));
    addSplitRanges(ranked, { id: root, modulus: slices.roots }, parts.nodeContext);
    const positions = [...ranked].flatMap(([rank, logs]) =>
      Array.from(logs, ([origin, sequence]) => toClientForm.position({ origin, sequence }, rank)),
    );
    return { partition: root, positions, promoted: settledWatermark(descendants, parts) };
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
 * position of such a range is the lower of the positions of its halves. Returns the positions of `slice`.
 */
function addSplitRanges(
  ranked: PositionsByRank,
  slice: Slice,
  nodeContext: NodeContext,
): ReadonlyMap<ReplicaId, number> {
  const rank = rankOf(slice, nodeContext.slices.roots);
  // A split doubles a partition's modulus, so a larger current modulus means that `slice` has split.
  if (nodeContext.slices.of(slice.id).modulus > slice.modulus) {
    const [keptHalf, movedHalf] = halvesOf(slice).map((half) => addSplitRanges(ranked, half, nodeContext));
    for (const [origin, sequence] of keptHalf ?? []) {
      const other = movedHalf?.get(origin);
      if (other !== undefined) raisePosition(ranked, rank, { origin, sequence: Math.min(sequence, other) });
    }
  }
  return ranked.get(rank) ?? new Map();
}

/**
 * Returns the dot (write ID), in client form, up to which all quorum-less writes that this node accepted are *settled*:
 * Raft has committed (promoted) them, so a client can stop tracking them individually.
 *
 * Each hash range numbers its writes from 1, and the client form sorts them by rank first. A later write in a range of
 * lower rank can therefore lower the result, so `NodeCore` raises `Seen.version` in every turn that accepts such a
 * write.
 */
function settledWatermark(
  descendants: readonly PartitionId[],
  { nodeContext, replicas, places, quorumless }: Parts,
): Dot {
  const { slices, restored } = nodeContext;
  // This node's writer ID, which can change after a start. Each hash range derives its own writer ID from it.
  const replica = restored.writer;
  // This node cannot check a partition that it does not host, so it reports no write as settled.
  if (descendants.some((id) => places.isRemote(id))) return { replica, sequence: 0 };
  // The result stops at the first range that has unsettled writes, or else at the last settled write of all ranges.
  let unsettledMin = Number.POSITIVE_INFINITY;
  let last = 0;
  // Visit each partition's current hash range, and every larger range from which it was split.
  for (const id of descendants)
    for (let modulus = slices.roots; modulus <= slices.of(id).modulus; modulus *= 2) {
      const slice = { id: (id % modulus) as PartitionId, modulus };
      const rank = rankOf(slice, slices.roots);
      const writer = writerIdForRank(replica, rank);
      const accepted = quorumless.lastSequenceIn(slice);
      // The partition has committed all of this writer's sequence numbers from 1 to `settled`.
      const settled = replicas[id]?.context.prefixEndOf(writer) ?? 0;
      if (settled > 0 || accepted > 0) {
        const { sequence } = toClientForm.dot({ replica: writer, sequence: settled }, rank);
        if (settled < accepted) unsettledMin = Math.min(unsettledMin, sequence);
        last = Math.max(last, sequence);
      }
    }
  return { replica, sequence: Math.min(unsettledMin, last) };
}
