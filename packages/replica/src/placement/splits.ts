import type { PartitionId } from '@skerry/base';
import type { Partition } from '../partition.ts';
import { halvesOf, splitFactorMax, type Slice } from '../state/slice.ts';
import { slicesKey } from '../store/keys.ts';
import type { Turn } from '../turn/turn.ts';
import type { Places } from './places.ts';

const proposeEveryMs = 50;
/** The followers hear with the next heartbeat that the split is committed; before that they have no half to vote in. */
const campaignAfterHeartbeats = 1.5;

interface SplitsParts {
  /** By number. It grows here, and one that has not come about gives way to the real one. */
  readonly partitions: Partition[];
  readonly places: Places;
  readonly open: (id: PartitionId) => Partition;
  /** See `PartitionHost`. */
  readonly saveState: () => void;
  /** A partition is about to split. */
  readonly onDue: () => void;
  /** Requests go to `half` from now on, where their keys do. */
  readonly onSplit: (half: Partition, whole: PartitionId) => void;
}

/**
 * Partitions split until the region has as many as partition 0 says, each by its own log (`group/division.ts`). A node gets to know of a split
 * by that log, by a snapshot, or, if it does not hold the partition, from the leader of a half.
 */
export class Splits {
  readonly #turn: Turn;
  readonly #parts: SplitsParts;
  #proposedMs = Number.NEGATIVE_INFINITY;

  constructor(turn: Turn, parts: SplitsParts) {
    this.#turn = turn;
    this.#parts = parts;
  }

  /** Leaders say what comes next, again and again until it is applied. */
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
      // Kept entries go in with any entry.
      const isClosing =
        (stage === 'copies' && division.isCopied) || stage === 'closes' || state.regions.arrivals.hasFreed;
      if (!isClosing && (stage !== 'none' || modulus >= wanted)) continue;
      if (raft.quorumActive()) proposals.proposeOwn({ kind: isClosing ? 'splitClose' : 'splitBegin', modulus });
    }
  }

  /** After the partitions have done their work of a turn: those whose split is due go on with it. */
  flush(): void {
    const { schedule } = this.#turn;
    for (const id of schedule.active) {
      if (!schedule.isAwake(id)) continue;
      const whole = this.#parts.partitions[id] as Partition;
      const { division } = whole;
      if (!division.isDue) continue;
      do division.step();
      while (!division.isCopied && division.canGoOn && this.#turn.hasTime() && !this.#hasMuchToSave);
      if (this.#hasMuchToSave) this.#parts.saveState();
      if (division.isCopied) this.#divide(whole);
    }
  }

  get #hasMuchToSave(): boolean {
    return this.#turn.store.deferredBytes >= 2 ** 21;
  }

  /** The state of `whole` has come by snapshot, and is that of a half, or of a smaller part. */
  missed(whole: Partition, wasHere: boolean): void {
    const { slices } = this.#turn;
    const isUnharmed = wasHere || slices.isUnharmed(whole.id);
    while (slices.of(whole.id).modulus < whole.slice.modulus) this.#split(whole, isUnharmed);
  }

  /** There is such a slice. Of what this node holds it waits to hear from the log, which brings the data, too. */
  heardOf({ id, modulus }: Slice): void {
    const { slices } = this.#turn;
    const { partitions, places } = this.#parts;
    for (let at = slices.roots; at < Math.min(modulus, slices.roots * splitFactorMax); at *= 2) {
      const whole = partitions[id % at] as Partition;
      if (slices.of(whole.id).modulus > at) continue;
      if (!places.isAway(whole.id)) return;
      this.#parts.onDue();
      whole.division.restart();
      this.#split(whole, whole.isHere || slices.isUnharmed(whole.id));
    }
  }

  #divide(whole: Partition): void {
    const { slices, now, options } = this.#turn;
    const isNew = !slices.has(halvesOf(whole.slice)[1].id);
    this.#parts.onDue();
    whole.divide();
    if (!isNew) return;
    const half = this.#split(whole, false);
    if (!whole.isLeader) return;
    const { heartbeatTicks, tickMs } = options.timing;
    this.#turn.at(now.monoMs + campaignAfterHeartbeats * heartbeatTicks * tickMs, () => {
      if (half.leader === null && half.raft.status().term === half.state.header.term) half.raft.takeOver();
    });
  }

  /** In one batch with the states as they are. */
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
