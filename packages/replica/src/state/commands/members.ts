import type { NodeId, ReplicaId } from '@skerry/base';
import type { Changes } from '../machine.ts';
import { memberLayout, type MemberRecord } from '../cluster/member-record.ts';
import { node, replica } from '../record.ts';

/** All but `admit` are for partition 0, which has the directory. */
export type MemberCommand =
  /** A node tells its incarnation and addresses. */
  | { readonly kind: 'announce'; readonly member: MemberRecord }
  /** The operator's will. `replica` null keeps the recorded one. */
  | { readonly kind: 'memberSet'; readonly member: MemberRecord }
  | { readonly kind: 'memberRemove'; readonly node: NodeId }
  /** This partition's group takes the node in under this incarnation from now on. */
  | { readonly kind: 'admit'; readonly node: NodeId; readonly replica: ReplicaId };

export const members: Changes<MemberCommand> = {
  announce: {
    code: 11,
    fields: { member: memberLayout },
    apply({ members: all, outcome }, { member }) {
      if (all.announce(member)) outcome.membersChanged = true;
    },
  },
  memberSet: {
    code: 12,
    fields: { member: memberLayout },
    apply({ members: all, outcome }, { member }) {
      if (all.set(member)) outcome.membersChanged = true;
    },
  },
  memberRemove: {
    code: 13,
    fields: { node },
    apply({ members: all, placement, outcome }, command) {
      if (!all.remove(command.node)) return;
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
