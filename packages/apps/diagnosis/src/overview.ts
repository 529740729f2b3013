import { type Cluster, evictedRegions, statusesOf } from './cluster.ts';
import { hasQuorum, isBroken, linksOf, type LinkView, majorityOf, regionsOf, type RegionView } from './map.ts';
import type { VotingRegions } from './status.ts';

/** The state of the whole cluster, as the map, the tiles and the incidents need it. */
export interface Overview {
  readonly regions: readonly RegionView[];
  readonly links: readonly LinkView[];
  /** The same links, by source and then by destination. */
  readonly linksFrom: ReadonlyMap<string, ReadonlyMap<string, LinkView>>;
  readonly evicted: readonly string[];
  /** The voting regions. Null if no responding node reports them. */
  readonly voting: VotingRegions | null;
}

/**
 * Caches the overview of each cluster state, because the incidents and the views share it, and views render more often
 * than it changes.
 */
const overviews = new WeakMap<Cluster, Overview>();

export function overviewOf(cluster: Cluster): Overview {
  const overview = overviews.get(cluster) ?? buildOverview(cluster);
  overviews.set(cluster, overview);
  return overview;
}

function buildOverview(cluster: Cluster): Overview {
  const regions = regionsOf(cluster);
  const statuses = statusesOf(cluster.nodes).toSorted((a, b) => Number(hasQuorum(b)) - Number(hasQuorum(a)));
  const [voting = null] = statuses
    .flatMap(({ votingRegions }) => votingRegions ?? [])
    .toSorted((a, b) => b.version - a.version);
  const links = linksOf(regions);
  const linksFrom = new Map(regions.map(({ name }) => [name, new Map<string, LinkView>()]));
  for (const link of links) linksFrom.get(link.from)?.set(link.to, link);
  return { regions, links, linksFrom, evicted: evictedRegions(cluster.nodes), voting };
}

/** Both directions between two regions. */
export function linksBetween({ linksFrom }: Overview, a: string, b: string): LinkView[] {
  return [linksFrom.get(a)?.get(b), linksFrom.get(b)?.get(a)].filter((link) => link !== undefined);
}

/** With more regions than this, their circles overlap on the map, and a table or chart of all pairs is too long to read. */
export const fewRegionsMax = 4;

/** True if the region has a quorum, as far as the console can tell. */
export function isServing({ state }: RegionView): boolean {
  return state !== 'down' && state !== 'leaderless';
}

/** The voting regions that a call in `region` can count on, its own included. */
export function votersReachedFrom(overview: Overview, region: string): string[] {
  const { regions, voting } = overview;
  const serving = new Set(regions.filter(isServing).map(({ name }) => name));
  if (!serving.has(region)) return [];
  return (voting?.voters ?? [])
    .filter(
      (voter) =>
        voter.counts && serving.has(voter.region) && !linksBetween(overview, region, voter.region).some(isBroken),
    )
    .map((voter) => voter.region);
}

/** The regions in which calls with `regions: 'majority'` complete. */
export function regionsWithMajority(overview: Overview): string[] {
  const needed = majorityOf(overview.voting?.voters.length ?? 0);
  return overview.regions.map(({ name }) => name).filter((name) => votersReachedFrom(overview, name).length >= needed);
}
