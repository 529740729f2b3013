import { setTimeout as delay } from 'node:timers/promises';
import { request } from '@skerry/sockets';
import { CliError, exitCode } from '@skerry/processes';
import type { Credentials } from '../../shared/cluster/credentials.ts';
import { adminUrl, type DevNode } from './layout.ts';

/** Returns the members of a node's region as that node knows them, or null if it does not respond. */
export type MembersQuery = (node: DevNode, credentials: Credentials) => Promise<readonly string[] | null>;

/** How long to wait for all nodes to learn of a membership change. */
const waitMsMax = 3_000;
const pollIntervalMs = 50;

/**
 * Resolves when `others` agree that the node is not a member. Throws {@link CliError} if they do not, or if none of
 * them responds.
 */
export async function requireNoMember(
  node: DevNode,
  others: readonly DevNode[],
  { askMembers, credentials }: { readonly askMembers: MembersQuery; readonly credentials: Credentials },
): Promise<void> {
  const untilMs = performance.now() + waitMsMax;
  for (;;) {
    const told = (await Promise.all(others.map((other) => askMembers(other, credentials)))).filter(
      (members) => members !== null,
    );
    if (told.length > 0 && told.every((members) => !members.includes(node.name))) return;
    if (performance.now() > untilMs) {
      const why =
        told.length === 0
          ? 'no other node could confirm that it has left the region'
          : 'it is still a member; drain it first';
      throw new CliError(`${node.name} was not stopped: ${why}`, exitCode.refused);
    }
    await delay(pollIntervalMs);
  }
}

export const fetchMembersFromStatus: MembersQuery = async (node, credentials) => {
  try {
    const response = await request(`${adminUrl(node)}/status`, { ...credentials, signal: AbortSignal.timeout(1_000) });
    const { regions } = (await response.json()) as NodeAnswer;
    const own = regions.find(({ state }) => state === 'self');
    // A node that has just started does not know any members yet.
    return own === undefined || own.nodes.length === 0 ? null : own.nodes.map((member) => member.node);
  } catch {
    return null;
  }
};

/** The part of a node's `/status` that is used here. */
interface NodeAnswer {
  readonly regions: readonly { readonly state: string; readonly nodes: readonly { readonly node: string }[] }[];
}
