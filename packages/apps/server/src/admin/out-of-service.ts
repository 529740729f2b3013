import type { Rights, Warning } from '@skerry/node';
import type { Halted, OutOfServiceReplica } from '@skerry/replica';

/** `id` tells the console that it is still the same incident. */
export type OutOfServiceWarning = Warning & { readonly id: string; readonly title: string };

/** A region that resumes passes the write on, and so halts every region that still has the bug. */
const resumeAdvice =
  'Do not repeat the write in another region, and do not correct only this node, which would spread the halt. ' +
  'Install a corrected build or the previous release in all healthy regions first, then in the halted ones, and in the region of origin last: ' +
  'see docs/bad-writes.md#resume-a-halted-partition.';

/** Describes a replica that is out of service, for the log, `skerry status` and the console. */
export function outOfServiceWarning(node: string, replica: OutOfServiceReplica): OutOfServiceWarning {
  const id = `${replica.kind} ${node} ${replica.partition}`;
  const subject = `The replica of partition ${replica.partition} on ${node}`;
  switch (replica.kind) {
    case 'halted':
      return {
        id,
        title: 'A replica has halted',
        what: `${subject} has halted before entry ${replica.index} (${writesText(replica)}): ${replica.cause}.`,
        todo: resumeAdvice,
      };
    case 'diverged':
      return {
        id,
        title: 'A replica has diverged',
        what: `${subject} differs from the majority at entry ${replica.index}, and serves no reads.`,
        todo: 'Rebuild the node from its peers: see docs/bad-writes.md#repair-a-diverged-replica.',
      };
    case 'conflicting':
      return {
        id,
        title: 'A replica has a conflicting history',
        what: `${subject} has another history than its leader ${replica.leader}: they differ at entry ${replica.index}.`,
        todo: 'It may have the only copy of acknowledged writes, so save its data before you rebuild it: see docs/lost-disks.md#recover-from-conflicting-histories.',
      };
  }
}

/** Leaves out the keys whose names the caller may not learn (I17). */
export function visibleTo(rights: Rights, replica: OutOfServiceReplica): OutOfServiceReplica {
  if (replica.kind !== 'halted' || rights.mayOperate) return replica;
  return { ...replica, keys: replica.keys.filter((key) => rights.may('read', key)) };
}

export function keysText({ keys, keyCount }: Halted): string {
  if (keyCount === 0) return 'none';
  if (keys.length === 0) return `${keyCount}, named in the node's log`;
  const more = keyCount > keys.length ? ` and ${keyCount - keys.length} more` : '';
  return keys.map((key) => JSON.stringify(key)).join(', ') + more;
}

function writesText(halted: Halted): string {
  const { origins } = halted;
  return `${origins.length > 1 ? 'regions' : 'region'} of origin: ${origins.join(', ') || 'unknown'}; keys: ${keysText(halted)}`;
}
