import type { NodeId, ReplicaId } from '@skerry/base';
import { bool, node, optional, record, replica, text, type Field } from '../record.ts';

export interface MemberRecord {
  readonly node: NodeId;
  readonly replica: ReplicaId | null;
  /** The node itself said that it is this incarnation; else the operator did. */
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
