import type { NodeStatus, RegionStatus } from '@skerry/protocol';
import { locate, type AdminConnection } from '../../shared/cluster/admin.ts';

/** The part of a node's `/status` that is read here. */
interface DetailedNodeStatus extends Partial<NodeStatus> {
  readonly notReady?: string | null;
  readonly regions: readonly RegionStatus[];
  /** Includes configured regions that `regions` does not list yet. */
  readonly links?: readonly { readonly region: string; readonly up: boolean }[];
  readonly linkError?: string | null;
}

/** Queries every node of every region that is not evicted, and lists everything that is not up yet. */
export async function readinessProblems(
  regions: readonly RegionStatus[],
  connection: AdminConnection,
): Promise<string[]> {
  const problems = regions.flatMap(({ region, state, indirect, nodes }) => {
    if (state === 'evicted') return [];
    if (nodes.length === 0)
      return [Promise.resolve([`${region}: no node is known yet; skerry status shows why a link is down`])];
    const members = nodes.map(({ node }) => node);
    const hint =
      indirect === undefined
        ? ''
        : `; the region is up, so run this command in ${indirect.via.at(-1)}, which is linked to it`;
    return nodes.map(async (node) => {
      const located = await locate({ region, ...node }, connection);
      const found =
        'problem' in located ? [located.problem + hint] : problemsOf(located.status as DetailedNodeStatus, members);
      return found.map((problem) => `${region}/${node.node}: ${problem}`);
    });
  });
  return (await Promise.all(problems)).flat();
}

function problemsOf(status: DetailedNodeStatus, members: readonly NodeStatus['node'][]): string[] {
  const { node, notReady, partitions = [], peers = [], regions, links = [], linkError = null } = status;
  if (typeof notReady === 'string') return [notReady];
  const needNoLink = new Set<string>(
    regions.flatMap(({ region, state, indirect }) => (state === 'evicted' || indirect !== undefined ? [region] : [])),
  );
  const down = new Set([
    ...regions.flatMap(({ region, state }) => (state === 'down' ? [region] : [])),
    ...links.flatMap(({ region, up }) => (up || needNoLink.has(region) ? [] : [region])),
  ]);
  const expected = new Set([...members, ...partitions.flatMap(({ voters }) => voters)]);
  return [
    ...partitions.flatMap(({ partition, quorum }) => (quorum ? [] : [`partition ${partition} has no leader`])),
    ...[...expected].flatMap((peer) => (peer === node || peers.includes(peer) ? [] : [`not connected to ${peer}`])),
    ...Array.from(down, (region) => `the link to ${region} is down${linkError === null ? '' : ` (${linkError})`}`),
    ...(regions.some(({ synchronized }) => synchronized === false) ? ['not synchronized'] : []),
  ];
}
