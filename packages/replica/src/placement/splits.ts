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
  readonly onDue: () => void;
  /** `half` has split off `whole`, and now serves the requests for its keys. */
  readonly onSplit: (half: Partition, whole: PartitionId) => void;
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
    const wanted = partitions[0]?.state.header.split.wanted ?? 0;
    if ((wanted === 0 && !slices.isSplit) || now.monoMs - this.#proposedMs < proposeEveryMs) return;
    this.#proposedMs = now.monoMs;
    for (const { isLeader, state, slice, division, proposals, raft } of partitions) {
      if (!isLeader) continue;
      const { stage } = state.header.split;
      const { modulus } = slice;
      // A split is closed once its keys are copied, and the proposal is repeated while it closes. Any Raft entry also
      // applies the held-back region-log entries that a split has unblocked.
      const isClosing =
        (stage === 'copies' && division.isCopied) || stage === 'closes' || state.regions.arrivals.hasFreed;
      if (!isClosing && (stage !== 'none' || modulus >= wanted)) continue;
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
      const whole = this.#parts.partitions[id] as Partition;
      const { division } = whole;
      if (!division.isDue) continue;
      do division.step();
      while (!division.isCopied && division.canProceed && this.#turn.hasTime() && !this.#hasMuchToSave);
      if (this.#hasMuchToSave) this.#parts.saveState();
      if (division.isCopied) this.#divide(whole);
    }
  }

  get #hasMuchToSave(): boolean {
    return this.#turn.store.deferredBytes >= 2 ** 21;
  }

  /** Records the splits that this node missed: `whole` has installed a snapshot that covers a smaller hash range. */
  recordMissedSplits(whole: Partition, wasHere: boolean): void {
    const { slices } = this.#turn;
    const isUnharmed = wasHere || slices.mayVoteWhileEmpty(whole.id);
    while (slices.of(whole.id).modulus < whole.slice.modulus) this.#split(whole, isUnharmed);
  }

  /**
   * Records the splits implied by a hash range that a leader has reported. For a partition that this node serves, it
   * waits for the split in the log instead, which also supplies the data.
   */
  recordReportedSlice({ id, modulus }: Slice): void {
    const { slices } = this.#turn;
    const { partitions, places } = this.#parts;
    for (let at = slices.roots; at < Math.min(modulus, slices.roots * splitFactorMax); at *= 2) {
      const whole = partitions[id % at] as Partition;
      if (slices.of(whole.id).modulus > at) continue;
      if (!places.isRemote(whole.id)) return;
      this.#parts.onDue();
      whole.division.restart();
      this.#split(whole, whole.hasState || slices.mayVoteWhileEmpty(whole.id));
    }
  }

  #divide(whole: Partition): void {
    const { slices, now, options } = this.#turn;
    const isNew = !slices.has(halvesOf(whole.slice)[1].id);
    this.#parts.onDue();
    whole.completeSplit();
    if (!isNew) return;
    const half = this.#split(whole, false);
    if (!whole.isLeader) return;
    const { heartbeatTicks, tickMs } = options.timing;
    this.#turn.at(now.monoMs + campaignAfterHeartbeats * heartbeatTicks * tickMs, () => {
      if (half.leader === null && half.raft.status().term === half.state.header.term) half.raft.takeOver();
    });
  }

  /**
   * Records the split and opens the new partition, in the same storage batch as the current states. `isUnharmed` means
   * that this node missed the split as a member, so it has acknowledged nothing in the new partition and may vote there
   * while empty.
   */
  #split(whole: Partition, isUnharmed: boolean): Partition {
    const { slices, store } = this.#turn;
    const { partitions, places, open, onSplit } = this.#parts;
    const id = slices.split(whole.id, { isUnharmed });
    store.put(slicesKey, slices.encode());
    while (partitions.length < slices.count) partitions.push(open(partitions.length as PartitionId));
    const half = open(id);
    partitions[id] = half;
    half.pending.inherit(whole.pending);
    this.#parts.saveState();
    places.inherit(half, whole.id);
    onSplit(half, whole.id);
    return half;
  }
}
