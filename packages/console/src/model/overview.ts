import { type Cluster, evictedRegions, statusesOf } from './cluster.ts';
import {
  hasQuorum,
  isBroken,
  linksBetween,
  linksOf,
  type LinkView,
  majorityOf,
  regionsOf,
  type RegionView,
} from './map.ts';
import type { VotingRegions } from './status.ts';

/** The state of the whole cluster, as the map, the tiles and the incidents need it. */
export interface Overview {
  readonly regions: readonly RegionView[];
  readonly links: readonly LinkView[];
  readonly evicted: readonly string[];
  /** Null if no responding node reports them, as with version 0.2. */
  readonly voting: VotingRegions | null;
}

export function overviewOf(cluster: Cluster): Overview {
  const regions = regionsOf(cluster);
  const statuses = statusesOf(cluster.nodes).toSorted((a, b) => Number(hasQuorum(b)) - Number(hasQuorum(a)));
  const [voting = null] = statuses
    .flatMap(({ votingRegions }) => votingRegions ?? [])
    .toSorted((a, b) => b.version - a.version);
  return { regions, links: linksOf(regions), evicted: evictedRegions(cluster.nodes), voting };
}

/** True if the region has a quorum, as far as the console can tell. */
export function isServing({ state }: RegionView): boolean {
  return state !== 'down' && state !== 'leaderless';
}

/** The voting regions that a call in `region` can count on, its own included. */
export function votersReachedFrom({ regions, links, voting }: Overview, region: string): string[] {
  const serving = regions.filter(isServing).map(({ name }) => name);
  if (!serving.includes(region)) return [];
  return (voting?.voters ?? [])
    .filter(
      (voter) =>
        voter.counts && serving.includes(voter.region) && !linksBetween(links, region, voter.region).some(isBroken),
    )
    .map((voter) => voter.region);
}

/** The regions in which calls with `regions: 'majority'` complete. */
export function regionsWithMajority(overview: Overview): string[] {
  const needed = majorityOf(overview.voting?.voters.length ?? 0);
  return overview.regions.map(({ name }) => name).filter((name) => votersReachedFrom(overview, name).length >= needed);
}
