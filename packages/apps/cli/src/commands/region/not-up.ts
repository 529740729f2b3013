import type { VotingRegions } from '@skerry/diagnosis';
import type { NodeStatus, RegionStatus } from '@skerry/protocol';
import { locate, type AdminConnection } from '../../shared/cluster/admin.ts';

/** The part of a node's `/status` that is read here. */
interface DetailedNodeStatus extends Partial<NodeStatus> {
  readonly notReady?: string | null;
  readonly regions: readonly RegionStatus[];
  /** Includes configured regions that `regions` does not list yet. */
  readonly links?: readonly { readonly region: string; readonly up: boolean }[];
  readonly linkError?: string | null;
  readonly votingRegions?: VotingRegions | null;
}

export interface Readiness {
  /** Everything that is not up yet. */
  readonly problems: readonly string[];
  /** The evicted regions that do not respond. They may be lost for good, so they are no problem. */
  readonly leftOut: readonly string[];
}

/** Queries every node of every region. */
export async function readinessOf(regions: readonly RegionStatus[], connection: AdminConnection): Promise<Readiness> {
  const active = regions.filter(({ state }) => state !== 'evicted').map(({ region }) => region);
  const problemsIn = async ({ region, state, indirect, nodes }: RegionStatus): Promise<string[]> => {
    const replies = await Promise.all(
      nodes.map(async (node) => ({ node: node.node, reply: await locate({ region, ...node }, connection) })),
    );
    if (state === 'evicted')
      return replies.every(({ reply }) => 'problem' in reply) ? [] : [`${region} runs, but has not rejoined yet`];
    if (nodes.length === 0) return [`${region}: no node is known yet; skerry status shows why a link is down`];
    const expected = { members: nodes.map(({ node }) => node), regions: active.filter((other) => other !== region) };
    const hint =
      indirect === undefined
        ? ''
        : `; the region is up, so run this command in ${indirect.via.at(-1)}, which is linked to it`;
    return replies.flatMap(({ node, reply }) => {
      const found =
        'problem' in reply ? [reply.problem + hint] : problemsOf(reply.status as DetailedNodeStatus, expected);
      return found.map((problem) => `${region}/${node}: ${problem}`);
    });
  };
  return {
    problems: (await Promise.all(regions.map(problemsIn))).flat(),
    leftOut: regions.filter(({ state }) => state === 'evicted').map(({ region }) => region),
  };
}

/** What a node should know, according to the region that the command is connected to. */
interface Expected {
  readonly members: readonly NodeStatus['node'][];
  /** The other regions that are not evicted. */
  readonly regions: readonly string[];
}

function problemsOf(status: DetailedNodeStatus, expected: Expected): string[] {
  const { node, notReady, partitions = [], peers = [], regions, links = [], linkError = null } = status;
  if (typeof notReady === 'string') return [notReady];
  const needNoLink = new Set<string>(
    regions.flatMap(({ region, state, indirect }) => (state === 'evicted' || indirect !== undefined ? [region] : [])),
  );
  const up: string[] = regions.flatMap(({ region, state }) => (state === 'up' ? [region] : []));
  const down = new Set([
    ...regions.flatMap(({ region, state }) => (state === 'down' ? [region] : [])),
    ...links.flatMap(({ region, up: isUp }) => (isUp || needNoLink.has(region) ? [] : [region])),
    ...expected.regions.filter((region) => !up.includes(region)),
  ]);
  const members = new Set([...expected.members, ...partitions.flatMap(({ voters }) => voters)]);
  const own = regions.find(({ state }) => state === 'self');
  const hasVote = status.votingRegions?.voters.some(({ region, counts }) => counts && region === own?.region);
  return [
    ...partitions.flatMap(({ partition, quorum }) => (quorum ? [] : [`partition ${partition} has no leader`])),
    ...[...members].flatMap((peer) => (peer === node || peers.includes(peer) ? [] : [`not connected to ${peer}`])),
    ...Array.from(down, (region) => `the link to ${region} is down${linkError === null ? '' : ` (${linkError})`}`),
    ...up.flatMap((region) => (expected.regions.includes(region) ? [] : [`${region} has not joined every region`])),
    ...(own?.synchronized === false ? ['not synchronized'] : []),
    ...(hasVote === false && own?.nonVoting !== true
      ? ['its region does not vote yet; skerry region ls shows why']
      : []),
  ];
}
