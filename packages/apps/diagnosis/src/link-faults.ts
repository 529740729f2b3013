import { isBroken, type LinkView, type RegionView } from './map.ts';
import { isServing, linksBetween, type Overview } from './overview.ts';

/** An unconfirmed write that is older than this suggests a problem, because replication normally takes one round trip. */
export const lagSecondsMax = 5;

/** Two regions, and both directions between them. */
export interface Pair {
  readonly ends: readonly [RegionView, RegionView];
  readonly links: readonly LinkView[];
}

/** The pairs of running regions, by the state of their link. */
export interface LinkFaults {
  readonly broken: readonly Pair[];
  readonly indirect: readonly Pair[];
  /** The pairs that are not broken, including the indirect ones. */
  readonly working: readonly Pair[];
  /** The directions of the working pairs in which a write has been unconfirmed for too long. */
  readonly late: readonly LinkView[];
}

/** A link to a region that is down or has no quorum is not a fault of its own. */
export function canLink(region: RegionView): boolean {
  return isServing(region) && region.state !== 'connecting';
}

export function isLate({ oldestSeconds }: LinkView): boolean {
  return (oldestSeconds ?? 0) > lagSecondsMax;
}

export function linkFaultsOf(regions: readonly RegionView[], overview: Overview): LinkFaults {
  const pairs = regions.flatMap((a, i) =>
    regions.slice(i + 1).map((b): Pair => ({ ends: [a, b], links: linksBetween(overview, a.name, b.name) })),
  );
  const working = pairs.filter(({ links }) => !links.some(isBroken));
  return {
    broken: pairs.filter(({ links }) => links.some(isBroken)),
    indirect: working.filter(({ links }) => links.some(({ state }) => state === 'indirect')),
    working,
    late: working.flatMap(({ links }) => links.filter(isLate)),
  };
}

/**
 * Attributes each faulty link to the end that has more such links, so that a region with twenty faulty links does not make twenty others
 * look faulty. Ends with equal counts share a link, unless `tie` gives it to the destination. Returns the links of each region at fault.
 */
export function attribute(links: readonly LinkView[], tie: 'both' | 'to' = 'both'): Map<string, LinkView[]> {
  const counts = new Map<string, number>();
  for (const { from, to } of links) for (const name of [from, to]) counts.set(name, (counts.get(name) ?? 0) + 1);
  const attributed = new Map<string, LinkView[]>();
  for (const link of links) {
    const excess = (counts.get(link.from) ?? 0) - (counts.get(link.to) ?? 0);
    const names = excess > 0 ? [link.from] : excess < 0 || tie === 'to' ? [link.to] : [link.from, link.to];
    for (const name of names) {
      const own = attributed.get(name) ?? [];
      own.push(link);
      attributed.set(name, own);
    }
  }
  return attributed;
}

/** The sets of regions that the working links connect, largest first. */
export function groupsOf(regions: readonly RegionView[], working: readonly Pair[]): RegionView[][] {
  const labels = new Map(regions.map((region) => [region, region]));
  for (const { ends } of working) {
    const [kept, merged] = ends.map((end) => labels.get(end));
    if (kept === merged || kept === undefined) continue;
    for (const [region, label] of labels) if (label === merged) labels.set(region, kept);
  }
  return [...new Set(labels.values())]
    .map((label) => regions.filter((region) => labels.get(region) === label))
    .toSorted((a, b) => b.length - a.length);
}
