import type { NodeId, ReplicaId } from '@skerry/base';
import type { ChangeDefinitions } from '../machine.ts';
import { memberLayout, type MemberRecord } from './member-record.ts';
import { node, replica } from '../encoding/record.ts';

/** Membership changes. All except `admit` go to partition 0, which stores the member list. */
export type MemberCommand =
  /** A node reports its own incarnation and addresses. */
  | { readonly kind: 'announce'; readonly member: MemberRecord }
  /** An operator adds or changes a member. If `member.replica` is null, the recorded incarnation stays. */
  | { readonly kind: 'memberSet'; readonly member: MemberRecord }
  | { readonly kind: 'memberRemove'; readonly node: NodeId }
  /** Records the incarnation under which the node belongs to this partition's Raft group. */
  | { readonly kind: 'admit'; readonly node: NodeId; readonly replica: ReplicaId };

export const memberCommands: ChangeDefinitions<MemberCommand> = {
  announce: {
    code: 11,
    fields: { member: memberLayout },
    apply({ members: memberList, outcome }, { member }) {
      if (memberList.announce(member)) outcome.membersChanged = true;
    },
  },
  memberSet: {
    code: 12,
    fields: { member: memberLayout },
    apply({ members: memberList, outcome }, { member }) {
      if (memberList.set(member)) outcome.membersChanged = true;
    },
  },
  memberRemove: {
    code: 13,
    fields: { node },
    apply({ members: memberList, placement, outcome }, command) {
      if (!memberList.remove(command.node)) return;
      placement.setTraits(command.node, null);
      outcome.membersChanged = true;
    },
  },
  admit: {
    code: 14,
    fields: { node, replica },
    apply({ header }, command) {
      header.admitted.set(command.node, command.replica);
    },
  },
};
