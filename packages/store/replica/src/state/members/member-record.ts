import type { NodeId, ReplicaId } from '@skerry/base';
import { bool, node, optional, record, replica, text, type Field } from '../encoding/record.ts';

/**
 * A node in the region's member list. `replica` is its incarnation, the ID of its data directory, or null if that is
 * not known yet.
 */
export interface MemberRecord {
  readonly node: NodeId;
  readonly replica: ReplicaId | null;
  /** True if the node announced this incarnation itself, and false if the operator specified it. */
  readonly announced: boolean;
  readonly learner: boolean;
  readonly peerUrl: string;
  readonly clientUrl: string;
  readonly adminUrl: string;
}

/** A member of which only the name is known. */
export function blankMember(name: NodeId, learner: boolean): MemberRecord {
  return { node: name, replica: null, announced: false, learner, peerUrl: '', clientUrl: '', adminUrl: '' };
}

export const memberLayout: Field<MemberRecord> = record<MemberRecord>({
  node,
  announced: bool,
  learner: bool,
  peerUrl: text,
  clientUrl: text,
  adminUrl: text,
  replica: optional(replica),
});
