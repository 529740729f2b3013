import { partitionId, type NodeId, type PartitionId } from '@skerry/base';
import { encodePlain, decodePlain } from './plain.ts';
import { bool, count, list, node, record, type Alternatives, type Field } from '../state/encoding/record.ts';

/** The membership of a partition's Raft group, as its leader reports it. */
export interface GroupMembership {
  readonly partition: PartitionId;
  readonly term: number;
  /**
   * The members in the latest configuration in effect. `isChanging` means joint consensus, in which outgoing voters
   * also vote.
   */
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  readonly isChanging: boolean;
}

/** The peer messages that are needed when nodes host only some of the partitions. */
export type PlacementMessage =
  /** The groups that the sender leads. */
  | { readonly kind: 'groups'; readonly groups: readonly GroupMembership[] }
  /**
   * A sub-request: the receiver serves the part of a client's request that concerns `partitions`. `ask` is its number.
   */
  | {
      readonly kind: 'ask';
      readonly ask: number;
      readonly partitions: readonly PartitionId[];
      readonly request: unknown;
    }
  /** Cancels a sub-request if `isOver` is true. Otherwise allows the next page of a watch. */
  | { readonly kind: 'asked'; readonly ask: number; readonly isOver: boolean }
  /**
   * The response to a sub-request, with the responder's applied positions. `answer` is null if the responder did not
   * start it, as when it does not host all of the partitions.
   */
  | { readonly kind: 'told'; readonly ask: number; readonly answer: unknown };

export const partition: Field<PartitionId> = { write: (w, id) => w.u16(id), read: (r) => partitionId(r.u16()) };
const plain: Field<unknown> = { write: (w, value) => w.bytes(encodePlain(value)), read: (r) => decodePlain(r.bytes()) };

export const groupsLayout: Field<readonly GroupMembership[]> = list(
  record<GroupMembership>({ partition, term: count, isChanging: bool, voters: list(node), learners: list(node) }),
);

/** These tags share one number space with all other peer messages (`peer-frame.ts`). */
export const placementMessages: Alternatives<PlacementMessage> = {
  groups: [19, { groups: groupsLayout }],
  ask: [20, { ask: count, partitions: list(partition), request: plain }],
  asked: [21, { ask: count, isOver: bool }],
  told: [22, { ask: count, answer: plain }],
};
