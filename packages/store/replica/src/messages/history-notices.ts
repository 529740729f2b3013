import type { NodeId, PartitionId } from '@skerry/base';
import { logIndex, term, type HistoryMark, type LogIndex, type LogPosition, type Term } from '@skerry/raft';
import {
  bool,
  count,
  list,
  node,
  optional,
  record,
  uint32,
  type Alternatives,
  type Field,
} from '../state/encoding/record.ts';
import { partition } from './placement-message.ts';

export interface PartitionMarks {
  readonly partition: PartitionId;
  readonly marks: readonly HistoryMark[];
}

/** The sender's and the receiver's committed entries conflict at `index`. */
export interface HistoryDifference {
  readonly partition: PartitionId;
  readonly index: number;
  /** The working leader whose history the sender has, or null if there is none. */
  readonly leader: NodeId | null;
}

/** A voter's copy of a partition, with the position of its last entry. */
export interface PartitionCopy extends LogPosition {
  readonly partition: PartitionId;
  readonly node: NodeId;
  /** The voters as of the index `applied`. */
  readonly voters: readonly NodeId[];
  readonly applied: number;
}

/** The peer messages about data directories that were set back; see `HistoryGuard` and `RestoreWait`. */
export type HistoryNotice =
  /** The first message on every connection. */
  | { readonly kind: 'history'; readonly partitions: readonly PartitionMarks[] }
  /** Repeated until one of the two nodes stands aside. */
  | { readonly kind: 'historyDiffers'; readonly differences: readonly HistoryDifference[] }
  /** The newest copy of each partition among the `compared` nodes. A waiting node repeats it, and the others respond with theirs. */
  | {
      readonly kind: 'copies';
      readonly isWaiting: boolean;
      readonly compared: readonly NodeId[];
      readonly newest: readonly PartitionCopy[];
    };

const indexField: Field<LogIndex> = {
  write: (writer, value) => writer.varint(value),
  read: (reader) => logIndex(count.read(reader)),
};
const termField: Field<Term> = {
  write: (writer, value) => writer.varint(value),
  read: (reader) => term(count.read(reader)),
};
const position = { index: indexField, term: termField };
const marks = list(record<HistoryMark>({ ...position, checksum: optional(uint32) }));
const difference = record<HistoryDifference>({ partition, index: count, leader: optional(node) });
const copy = record<PartitionCopy>({ ...position, partition, node, voters: list(node), applied: count });

export const historyNotices: Alternatives<HistoryNotice> = {
  history: [40, { partitions: list(record<PartitionMarks>({ partition, marks })) }],
  historyDiffers: [41, { differences: list(difference) }],
  copies: [42, { isWaiting: bool, compared: list(node), newest: list(copy) }],
};
