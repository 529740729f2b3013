import { partitionId, type NodeId, type PartitionId } from '@skerry/base';
import { plainBytes, plainOf } from './plain.ts';
import { bool, count, list, node, record, type Alternatives, type Field } from '../state/record.ts';

/** A partition's group as its leader, who tells of it, has it. */
export interface GroupFacts {
  readonly partition: PartitionId;
  readonly term: number;
  /** Those of the last configuration in force. `isChanging`: others vote, too, until a change is done. */
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  readonly isChanging: boolean;
}

/** What nodes say to each other because not every one of them holds every partition. */
export type PlacementMessage =
  /** The groups that the sender leads. */
  | { readonly kind: 'groups'; readonly groups: readonly GroupFacts[] }
  /** A client's request, of which the receiver is to serve what these partitions have to do with it. */
  | {
      readonly kind: 'ask';
      readonly ask: number;
      readonly partitions: readonly PartitionId[];
      readonly request: unknown;
    }
  /** The next page of a watch may come; or nothing is wanted any more. */
  | { readonly kind: 'asked'; readonly ask: number; readonly isOver: boolean }
  /** An answer, with what the node had applied by then; null: not all of the partitions are here (any more). */
  | { readonly kind: 'told'; readonly ask: number; readonly answer: unknown };

export const partition: Field<PartitionId> = { write: (w, id) => w.u16(id), read: (r) => partitionId(r.u16()) };
const plain: Field<unknown> = { write: (w, value) => w.bytes(plainBytes(value)), read: (r) => plainOf(r.bytes()) };

export const groupsLayout: Field<readonly GroupFacts[]> = list(
  record<GroupFacts>({ partition, term: count, isChanging: bool, voters: list(node), learners: list(node) }),
);

/** Their bytes are among those of all messages of peers. */
export const placementMessages: Alternatives<PlacementMessage> = {
  groups: [19, { groups: groupsLayout }],
  ask: [20, { ask: count, partitions: list(partition), request: plain }],
  asked: [21, { ask: count, isOver: bool }],
  told: [22, { ask: count, answer: plain }],
};
