import { setTimeout as delay } from 'node:timers/promises';
import type { NodeId } from '@skerry/base';
import type { NodeStatus, Storage } from '@skerry/replica';
import type { Logger } from 'pino';
import type { OpenRequests } from '@skerry/node';
import { setSoleSurvivorDone } from './directory-state.ts';

/** The retry delay for requests that the node sends to its own replica. */
const retryDelayMs = 100;
const memberChangeTimeoutMs = 10_000;

/** Returns false only if this node knows the region's membership and `node` is not part of it. */
export function mayBeMember(
  node: NodeId,
  { node: own, partitions }: Pick<NodeStatus, 'node' | 'partitions'>,
  directory: readonly { node: NodeId }[],
): boolean {
  const members = partitions.flatMap(({ voters, learners }) => [...voters, ...learners]);
  // If this node is not a member itself, its view may be older than that of `node`.
  return !members.includes(own) || members.includes(node) || directory.some((entry) => entry.node === node);
}

/**
 * Implements `--sole-survivor`: removes all other members. Their disks are lost, so a node that later uses one of their
 * names is a new member.
 */
export async function continueAsSoleSurvivor(
  requests: OpenRequests,
  {
    node,
    members,
    isStopped,
    storage,
    log,
  }: {
    readonly node: NodeId;
    readonly members: () => readonly { node: NodeId }[];
    readonly isStopped: () => boolean;
    readonly storage: Storage;
    readonly log: Logger;
  },
): Promise<void> {
  log.warn('continuing as the sole survivor and removing all other members: data that only they had is lost');
  while (!isStopped()) {
    const remove = members().flatMap((member) => (member.node === node ? [] : [member.node]));
    // The member list is empty until the core has run for one turn.
    if (remove.length === 0 && members().length > 0) {
      await setSoleSurvivorDone(storage, true);
      log.info('this node is now the only member: omit --sole-survivor from future starts');
      return;
    }
    if (remove.length > 0)
      await requests.ask(
        { operation: { kind: 'changeMembers', add: [], remove, force: true }, timeoutMs: memberChangeTimeoutMs },
        null,
      ).answer;
    await delay(retryDelayMs);
  }
}
