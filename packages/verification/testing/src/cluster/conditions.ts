import type { NodeCore } from '@skerry/replica';
import type { Machine } from '../machines/machine.ts';
import type { Links } from '../network/links.ts';
import type { Region } from '../network/region.ts';

/* The states that a cluster waits for. Each function describes an obstacle, or returns null if there is none. */

type PartitionState = NodeCore['replicasForTests'][number]['state'];

/** Two replicas of a partition have the same text if they have applied the same writes of all regions. */
export function fingerprintOf(state: PartitionState): string {
  const positions = [...state.regions.positions()].filter(([, applied]) => applied > 0).sort(([a], [b]) => a - b);
  const { high, low } = state.values.digests.root;
  return `${positions.map(([origin, applied]) => `${origin}:${applied}`).join(' ')} with digest ${high}:${low}`;
}

/** The running nodes serve clients, and know their leaders if they are a majority. */
export function obstacleToServing(region: Region): string | null {
  const running = runningIn(region);
  for (const { name, node, core } of running) {
    const reason = node?.readiness.notReadyReason;
    if (reason != null) return `${name} is not ready: ${reason.detail}`;
    const hasLeaders = core.status
      .node()
      .partitions.every(({ leader }) => leader !== null && region.machine(leader).isUp);
    if (!hasLeaders && hasQuorum(region)) return `${name} knows no leader`;
  }
  return null;
}

/** The regions of a new cluster know each other, and have agreed on their voters and on the cluster version. */
export function obstacleToFounding(regions: readonly Region[], release: number): string | null {
  for (const { name, core } of regions.flatMap(runningIn)) {
    if (core.status.clusterVersion < release) return `${name} has not reached the cluster version`;
    if (regions.length > 1 && !core.status.votingRegions().mayVote) return `${name} does not know the voting regions`;
    const unknown = core.status
      .regions()
      .find(({ state, nodes, synchronized }) =>
        state === 'self' ? synchronized === false : state !== 'up' || nodes.length === 0,
      );
    if (unknown !== undefined) return `${name} is not in step with ${unknown.region}`;
  }
  return regions.map(obstacleToServing).find((obstacle) => obstacle !== null) ?? obstacleToConvergence(regions);
}

/** A rebuilt voter counts again, unless too few of the other voters are working to admit it. */
export function obstacleToVoting(rebuilt: Region, regions: readonly Region[], links: Links): string | null {
  // Each region is asked about itself, because the others can still remember its old disks.
  const working = regions.filter(
    (one) => hasQuorum(one) && votersIn(one).some(({ region, counts }) => counts && region === one.region),
  );
  if (working.includes(rebuilt)) return null;
  const reachable = working.filter(({ region }) => links.works(rebuilt.region, region));
  const canAdmit = reachable.some((one) => {
    const voters = votersIn(one);
    const linked = reachable.filter((other) => other === one || links.works(one.region, other.region));
    // Of two voters, one admits the other alone.
    const isEnough = voters.length === 2 || 2 * linked.length > voters.length;
    return isEnough && voters.some(({ region }) => region === rebuilt.region);
  });
  return canAdmit ? `${rebuilt.region} does not count as a voter` : null;
}

type Voter = ReturnType<NodeCore['status']['votingRegions']>['voters'][number];

function votersIn(region: Region): readonly Voter[] {
  return runningIn(region)[0]?.core.status.votingRegions().voters ?? [];
}

export function obstacleToConvergence(regions: readonly Region[]): string | null {
  const byData = new Map<string, string>();
  for (const region of regions) {
    for (const { name, core } of runningIn(region)) {
      const { partitions } = core.status.node();
      if (partitions.some(({ pending, applied, lastIndex }) => pending > 0 || applied < lastIndex))
        return `${name} has writes that are not committed`;
      byData.set(core.replicasForTests.map(({ state }) => fingerprintOf(state)).join(), name);
    }
  }
  return byData.size > 1 ? `${[...byData.values()].join(' and ')} hold different data` : null;
}

export function hasQuorum(region: Region): boolean {
  return 2 * runningIn(region).length > region.machines.size;
}

function runningIn({ machines }: Region): (Machine & { readonly core: NodeCore })[] {
  return [...machines.values()].filter((machine): machine is Machine & { core: NodeCore } => machine.isUp);
}
