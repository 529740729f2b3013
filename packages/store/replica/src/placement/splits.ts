import type { PartitionId } from '@skerry/base';
import type { Partition } from '../partition.ts';
import { halvesOf, splitFactorMax, type Slice } from '../state/slice.ts';
import { slicesKey } from '../store/keys.ts';
import type { Turn } from '../turn/turn.ts';
import type { Places } from './places.ts';

const proposeEveryMs = 50;
/**
 * Followers learn from the next heartbeat that the split is committed. Until then, they have no replica of the new half
 * and cannot vote in it.
 */
const campaignAfterHeartbeats = 1.5;

interface SplitsParts {
  /** The partitions by ID. A split extends the array, and replaces the placeholder for the new partition. */
  readonly partitions: Partition[];
  readonly places: Places;
  readonly open: (id: PartitionId) => Partition;
  /** See `PartitionHost`. */
  readonly saveState: () => void;
  /** A partition is about to split. */
  readonly onBeforeSplit: () => void;
  /** `half` has split off `parent`, and now serves the requests for its keys. */
  readonly onSplit: (half: Partition, parent: PartitionId) => void;
}

/**
 * Splits partitions until the region has the number that partition 0 specifies. Each partition splits through its own
 * Raft log (`group/partition-split.ts`). A node learns of a split from that log or from a snapshot, or, if it does not host
 * the partition, from the leader of one half.
 */
export class Splits {
  readonly #turn: Turn;
  readonly #parts: SplitsParts;
  #proposedMs = Number.NEGATIVE_INFINITY;

  constructor(turn: Turn, parts: SplitsParts) {
    this.#turn = turn;
    this.#parts = parts;
  }

  /**
   * Proposes the next step of a split for each partition that this node leads, and repeats the proposal until it is
   * applied.
   */
  tick(): void {
    const { partitions } = this.#parts;
    const { now, slices } = this.#turn;
    const wantedCount = partitions[0]?.state.header.split.wanted ?? 0;
    if ((wantedCount === 0 && !slices.isSplit) || now.monoMs - this.#proposedMs < proposeEveryMs) return;
    this.#proposedMs = now.monoMs;
    for (const partition of partitions) {
      const { isLeader, state, slice, split, proposals } = partition;
      const raft = partition.driveRaft();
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
    const { schedule } = this.#turn;
    for (const id of schedule.active) {
      if (!schedule.isAwake(id)) continue;
      const parent = this.#parts.partitions[id] as Partition;
      const { split } = parent;
      if (!split.isDue) continue;
      do split.step();
      while (!split.isCopyReady && split.canProceed && this.#turn.hasTime() && !this.#shouldSaveState);
      if (this.#shouldSaveState) this.#parts.saveState();
      if (split.isCopyReady) this.#completeSplit(parent);
    }
  }

  get #shouldSaveState(): boolean {
    return this.#turn.store.deferredBytes >= 2 ** 21;
  }

  /** Records the splits that this node missed: `parent` has installed a snapshot that covers a smaller hash range. */
  recordMissedSplits(parent: Partition, wasHosted: boolean): void {
    const { slices } = this.#turn;
    const isUnharmed = wasHosted || slices.mayVoteWhileEmpty(parent.id);
    while (slices.of(parent.id).modulus < parent.slice.modulus) this.#openNewHalf(parent, isUnharmed);
  }

  /**
   * Records the splits implied by a hash range that a leader has reported. For a partition that this node serves, it
   * waits for the split in the log instead, which also supplies the data.
   */
  recordReportedSlice({ id, modulus }: Slice): void {
    const { slices } = this.#turn;
    const { partitions, places } = this.#parts;
    for (let at = slices.roots; at < Math.min(modulus, slices.roots * splitFactorMax); at *= 2) {
      const parent = partitions[id % at] as Partition;
      if (slices.of(parent.id).modulus > at) continue;
      if (!places.isRemote(parent.id)) return;
      this.#parts.onBeforeSplit();
      parent.split.restart();
      this.#openNewHalf(parent, parent.hasState || slices.mayVoteWhileEmpty(parent.id));
    }
  }

  #completeSplit(parent: Partition): void {
    const { slices, now, options } = this.#turn;
    const isNew = !slices.has(halvesOf(parent.slice)[1].id);
    this.#parts.onBeforeSplit();
    parent.completeSplit();
    // A `Rollback` replays the log from the saved state, and cannot repeat a split.
    if (!isNew) return this.#parts.saveState();
    const half = this.#openNewHalf(parent, false);
    if (!parent.isLeader) return;
    const { heartbeatTicks, tickMs } = options.timing;
    this.#turn.at(now.monoMs + campaignAfterHeartbeats * heartbeatTicks * tickMs, () => {
      if (half.leader === null && half.raft.status().term === half.state.header.term) half.driveRaft().takeOver();
    });
  }

  /**
   * Records the split and opens the new partition, in the same storage batch as the current states. `isUnharmed` means
   * that this node missed the split as a member, so it has acknowledged nothing in the new partition and may vote there
   * while empty.
   */
  #openNewHalf(parent: Partition, isUnharmed: boolean): Partition {
    const { slices, store } = this.#turn;
    const { partitions, places, open, onSplit } = this.#parts;
    const id = slices.split(parent.id, { isUnharmed });
    store.put(slicesKey, slices.encode());
    while (partitions.length < slices.count) partitions.push(open(partitions.length as PartitionId));
    const half = open(id);
    partitions[id] = half;
    half.pending.inherit(parent.pending);
    this.#parts.saveState();
    places.inherit(half, parent.id);
    onSplit(half, parent.id);
    return half;
  }
}
