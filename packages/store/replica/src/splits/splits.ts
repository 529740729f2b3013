import type { PartitionId } from '@skerry/base';
import { halvesOf, splitFactorMax, type Slice } from '../state/splits/slice.ts';
import { slicesKey } from '../store/keys.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { Places, PlacedReplica } from '../placement/places.ts';
import type { PartitionSplit } from './partition-split.ts';

const proposeEveryMs = 50;
/**
 * Followers learn from the next heartbeat that the split is committed. Until then, they have no replica of the new half
 * and cannot vote in it.
 */
const campaignAfterHeartbeats = 1.5;

interface SplittingReplica extends PlacedReplica {
  readonly split: PartitionSplit;
  completeSplit(): void;
}

interface SplitsParts<Replica> {
  /** The partitions by ID. A split extends the array, and replaces the placeholder for the new partition. */
  readonly replicas: Replica[];
  readonly places: Places;
  readonly open: (id: PartitionId) => Replica;
  /** See `ReplicaHost`. */
  readonly saveState: () => void;
  /** A partition is about to split. */
  readonly onBeforeSplit: () => void;
  /** `half` has split off `parent`, and now serves the requests for its keys. */
  readonly onSplit: (half: Replica, parent: PartitionId) => void;
}

/**
 * Splits partitions until the region has the number that partition 0 specifies. Each partition splits through its own
 * Raft log (`partition-split.ts`). A node learns of a split from that log or from a snapshot, or, if it does not host
 * the partition, from the leader of one half.
 */
export class Splits<Replica extends SplittingReplica> {
  readonly #nodeContext: NodeContext;
  readonly #parts: SplitsParts<Replica>;
  #proposedMs = Number.NEGATIVE_INFINITY;

  constructor(nodeContext: NodeContext, parts: SplitsParts<Replica>) {
    this.#nodeContext = nodeContext;
    this.#parts = parts;
  }

  /**
   * Proposes the next step of a split for each partition that this node leads, and repeats the proposal until it is
   * applied.
   */
  tick(): void {
    const { replicas } = this.#parts;
    const { now, slices } = this.#nodeContext;
    const wantedCount = replicas[0]?.state.header.split.wanted ?? 0;
    if ((wantedCount === 0 && !slices.isSplit) || now.monoMs - this.#proposedMs < proposeEveryMs) return;
    this.#proposedMs = now.monoMs;
    for (const replica of replicas) {
      const { isLeader, state, slice, split, proposals } = replica;
      // This only reads Raft. The flush is not needed for correctness, but the timing of the stored simulator plans includes it.
      const raft = replica.driveRaft();
      if (!isLeader) continue;
      const { stage } = state.header.split;
      const { modulus } = slice;
      // A split is closed once its keys are copied, and the proposal is repeated while it closes. Any Raft entry also
      // applies the held-back region-log entries that a split has unblocked.
      const isClosing =
        (stage === 'copies' && split.isCopyReady) || stage === 'closes' || state.regions.arrivals.hasFreed;
      if (!isClosing && (stage !== 'none' || modulus >= wantedCount)) continue;
      if (raft.quorumActive()) proposals.proposeOwn({ kind: isClosing ? 'splitClose' : 'splitBegin', modulus });
    }
  }

  /**
   * Continues the splits whose final log entry has been reached. Call it after the partitions have done their work for
   * the turn.
   */
  flush(): void {
    const { schedule } = this.#nodeContext;
    for (const id of schedule.active) {
      if (!schedule.isBusy(id)) continue;
      const parent = this.#parts.replicas[id] as Replica;
      const { split } = parent;
      if (!split.isDue) continue;
      do split.step();
      while (!split.isCopyReady && split.canProceed && this.#nodeContext.hasTime() && !this.#shouldSaveState);
      if (this.#shouldSaveState) this.#parts.saveState();
      if (split.isCopyReady) this.#completeSplit(parent);
    }
  }

  get #shouldSaveState(): boolean {
    return this.#nodeContext.store.deferredBytes >= 2 ** 21;
  }

  /** Records the splits that this node missed: `parent` has installed a snapshot that covers a smaller hash range. */
  recordMissedSplits(parent: Replica, wasHosted: boolean): void {
    const { slices } = this.#nodeContext;
    const isUnharmed = wasHosted || slices.mayVoteWhileEmpty(parent.id);
    while (slices.of(parent.id).modulus < parent.slice.modulus) this.#openNewHalf(parent, isUnharmed);
  }

  /**
   * Records the splits implied by a hash range that a leader has reported. For a partition that this node serves, it
   * waits for the split in the log instead, which also supplies the data.
   */
  recordReportedSlice({ id, modulus }: Slice): void {
    const { slices } = this.#nodeContext;
    const { replicas, places } = this.#parts;
    for (let at = slices.roots; at < Math.min(modulus, slices.roots * splitFactorMax); at *= 2) {
      const parent = replicas[id % at] as Replica;
      if (slices.of(parent.id).modulus > at) continue;
      if (!places.isRemote(parent.id)) return;
      this.#parts.onBeforeSplit();
      parent.split.restart();
      this.#openNewHalf(parent, parent.hasState || slices.mayVoteWhileEmpty(parent.id));
    }
  }

  #completeSplit(parent: Replica): void {
    const { slices, now, options } = this.#nodeContext;
    const isNew = !slices.has(halvesOf(parent.slice)[1].id);
    this.#parts.onBeforeSplit();
    parent.completeSplit();
    // A `Rollback` replays the log from the saved state, and cannot repeat a split.
    if (!isNew) return this.#parts.saveState();
    const half = this.#openNewHalf(parent, false);
    if (!parent.isLeader) return;
    const { heartbeatTicks, tickMs } = options.timing;
    this.#nodeContext.at(now.monoMs + campaignAfterHeartbeats * heartbeatTicks * tickMs, () => {
      if (half.leader === null && half.raft.status().term === half.state.header.term) half.driveRaft().takeOver();
    });
  }

  /**
   * Records the split and opens the new partition, in the same storage batch as the current states. `isUnharmed` means
   * that this node missed the split as a member, so it has acknowledged nothing in the new partition and may vote there
   * while empty.
   */
  #openNewHalf(parent: Replica, isUnharmed: boolean): Replica {
    const { slices, store } = this.#nodeContext;
    const { replicas, places, open, onSplit } = this.#parts;
    const id = slices.split(parent.id, { isUnharmed });
    store.put(slicesKey, slices.encode());
    while (replicas.length < slices.count) replicas.push(open(replicas.length as PartitionId));
    const half = open(id);
    replicas[id] = half;
    half.pending.inherit(parent.pending);
    this.#parts.saveState();
    places.inherit(half, parent.id);
    onSplit(half, parent.id);
    return half;
  }
}
