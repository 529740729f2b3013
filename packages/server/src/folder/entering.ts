import { setTimeout as delay } from 'node:timers/promises';
import type { NodeId } from '@skerry/base';
import type { NodeStatus, Storage } from '@skerry/replica';
import type { Logger } from 'pino';
import type { OpenRequests } from '../requests.ts';
import { writeAlone } from './past.ts';

/** What a node asks of its own replica, it asks again after this, until it is done. */
const askAgainMs = 100;
const orderMs = 10_000;

/**
 * Resolves once this node has applied all that was committed when this was called: only then is a consistent read of all
 * partitions answered. If the node is not admitted, it resolves only once `isStopped`.
 */
export async function untilWhole(requests: OpenRequests, isStopped = (): boolean => false): Promise<void> {
  const operation = { kind: 'list', prefix: '', after: '', limit: 1, consistent: true, keysOnly: true } as const;
  while (!isStopped() && (await requests.ask({ operation, timeoutMs: null }, null).answer).kind !== 'list')
    await delay(askAgainMs);
}

/** False: the region is known here, and `node` is not in it. */
export function mayBeMember(
  node: NodeId,
  { node: own, partitions }: Pick<NodeStatus, 'node' | 'partitions'>,
  directory: readonly { node: NodeId }[],
): boolean {
  const members = partitions.flatMap(({ voters, learners }) => [...voters, ...learners]);
  // Who is no member itself may know less than whoever asks.
  return !members.includes(own) || members.includes(node) || directory.some((entry) => entry.node === node);
}

/** Takes all other members off the list: their disks are gone, and what comes under their names is new. */
export async function goOnAlone(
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
    // The list is known as soon as the replica has run for a turn.
    if (remove.length === 0 && members().length > 0) {
      await writeAlone(storage, true);
      log.info('this node is now the only member: omit --sole-survivor from future starts');
      return;
    }
    if (remove.length > 0)
      await requests.ask({ operation: { kind: 'changeMembers', add: [], remove }, timeoutMs: orderMs }, null).answer;
    await delay(askAgainMs);
  }
}
