import { hashText, type PartitionId } from '@skerry/base';
import { isSystemKey, type StatePart, type TxnMark } from '@skerry/api';
import type { Replica } from '../replica.ts';
import type { AppliedBatch } from '../state/state-machine.ts';
import { attemptKey, writesOf, type TxnWrites } from '../state/transactions/cross-partition-txn.ts';
import { isWatched, type WatchTarget } from './watch-events.ts';

/** A partition's part of a cross-partition transaction, which the entry `index` applied. */
interface AppliedPart {
  readonly index: number;
  readonly name: string;
  readonly writes: TxnWrites;
}

interface PartitionMarks {
  /** Oldest first. */
  parts: AppliedPart[];
  keyCount: number;
  /** `parts` is complete from this log index on. */
  first: number;
  /** The transactions that were already prepared at `first`. */
  readonly inherited: ReadonlySet<string>;
}

/** The keys that a node remembers, shared equally by its partitions. A watch that needs older marks gets the state again. */
const keysMax = 100_000;
/** A state names the watched transactions among this many recent parts of a partition, but at most {@link stateMarksMax}. */
const recentPartsMax = 256;
const stateMarksMax = 32;

/** Remembers which log entries applied a part of a cross-partition transaction, for whole watches. The marks are kept in memory only. */
export class TxnMarks {
  readonly #byPartition: Map<PartitionId, PartitionMarks> = new Map();

  onApplied(replica: Replica, { index, txnParts }: AppliedBatch): void {
    const marks = this.#of(replica, index);
    for (const { txn, branch } of txnParts) {
      const writes = writesOf(txn, branch);
      marks.parts.push({ index, name: attemptKey(txn), writes });
      marks.keyCount += writes.length;
    }
    if (marks.keyCount * replica.nodeContext.slices.count <= keysMax) return;
    // Dropping a quarter at a time keeps the cost per transaction constant.
    for (const dropped of marks.parts.splice(0, Math.ceil(marks.parts.length / 4))) {
      marks.keyCount -= dropped.writes.length;
      marks.first = dropped.index + 1;
    }
  }

  /** The partition's state was replaced, or has left this node. */
  forget(id: PartitionId): void {
    this.#byPartition.delete(id);
  }

  /** True if the marks of the entry are known. */
  covers(replica: Replica, index: number): boolean {
    return index >= this.#of(replica).first;
  }

  /** The watched transactions of the entries `first` to `last`, by log index. */
  between(replica: Replica, target: WatchTarget, [first, last]: readonly [number, number]): Map<number, TxnMark[]> {
    const { parts } = this.#of(replica);
    const found = new Map<number, TxnMark[]>();
    let at = parts.length;
    while (at > 0 && (parts[at - 1] as AppliedPart).index >= first) at--;
    for (const part of parts.slice(at)) {
      const mark = part.index > last ? null : markOf(part, replica.id, target);
      if (mark !== null) found.set(part.index, [...(found.get(part.index) ?? []), mark]);
    }
    return found;
  }

  /** Describes the state of the partition as it was at `index`. */
  statePart(replica: Replica, target: WatchTarget, index: number): Omit<StatePart, 'mayBeLost' | 'hasRetiredSeen'> {
    const { parts, inherited } = this.#of(replica);
    const recent = parts.slice(-recentPartsMax).filter((part) => part.index <= index);
    const open = replica.state.crossPartition.writersOf((key) => isWatched(key, target));
    return {
      partition: replica.id,
      txns: recent.flatMap((part) => markOf(part, replica.id, target) ?? []).slice(-stateMarksMax),
      inDoubt: open.some((name) => inherited.has(name)),
    };
  }

  #of({ id, state }: Replica, first = state.applied + 1): PartitionMarks {
    let marks = this.#byPartition.get(id);
    if (marks === undefined) {
      marks = { parts: [], keyCount: 0, first, inherited: new Set(state.crossPartition.prepared.keys()) };
      this.#byPartition.set(id, marks);
    }
    return marks;
  }
}

/** Null unless the transaction writes watched keys both in the partition `own` and in another one. */
function markOf({ name, writes }: AppliedPart, own: PartitionId, target: WatchTarget): TxnMark | null {
  const partitions = new Set<number>();
  // The server hides system keys from a watch that does not name them.
  for (const { key, partition } of writes)
    if (isWatched(key, target) && isSystemKey(key) === isSystemKey(target.key)) partitions.add(partition);
  if (partitions.size < 2 || !partitions.has(own)) return null;
  // The name contains the writer's client ID, which a watcher must not learn (I17).
  return {
    name: `${hashText(name).toString(36)}-${hashText(`mark ${name}`).toString(36)}`,
    partitions: [...partitions],
  };
}
