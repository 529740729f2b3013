import {
  attribute,
  brokenPeerLinks,
  canLink,
  compareNames,
  durationText,
  groupsOf,
  isBroken,
  linkFaultsOf,
  type LinkView,
  type Overview,
  type RegionView,
  shortListText,
} from '@skerry/diagnosis';

/** The worst condition comes first. */
export const conditions = [
  'down',
  'no leader',
  'partitioned',
  'link down',
  'not synchronized',
  'indirect',
  'lagging',
  'evicted',
  'unknown',
] as const;
export type Condition = (typeof conditions)[number];

/** A region in the map of many regions. */
export interface RosterEntry {
  readonly name: string;
  /** Null for an evicted region that does not respond. */
  readonly region: RegionView | null;
  /** Worst first, and empty for a healthy region. */
  readonly conditions: readonly Condition[];
  /** The broken links inside the region, the relays and the lag, where they apply. */
  readonly details: readonly string[];
  /** Null if the region does not vote, or the voters are unknown. */
  readonly vote: 'voter' | 'catching up' | null;
}

/** Lists every region by name. A faulty link marks only the region that it is attributed to. */
export function rosterOf(overview: Overview): RosterEntry[] {
  const { regions, evicted, voting } = overview;
  const linked = regions.filter((region) => canLink(region) && !evicted.includes(region.name));
  const faults = linkFaultsOf(linked, overview);
  const groups = groupsOf(linked, faults.working);
  // The largest connected group counts as the cluster, and the others as partitioned. If there is a tie, all count as
  // partitioned.
  const minorities = groups[0]?.length === groups[1]?.length ? groups : groups.slice(1);
  const apart = new Set(minorities.flat().map(({ name }) => name));
  const broken = attribute(
    faults.broken
      .filter(({ ends }) => !ends.some(({ name }) => apart.has(name)))
      .flatMap(({ links }) => links.filter(isBroken)),
  );
  const indirect = attribute(faults.indirect.flatMap(({ links }) => links));
  const late = attribute(faults.late, 'to');
  const byName = new Map(regions.map((region) => [region.name, region]));
  return [...new Set([...byName.keys(), ...evicted])].toSorted(compareNames).map((name) => {
    const region = byName.get(name) ?? null;
    const peerLinks = region === null ? [] : brokenPeerLinks(region).map(([a, b]) => `${a.name} to ${b.name}`);
    const applies: Readonly<Record<Condition, boolean>> = {
      down: region?.state === 'down',
      'no leader': region?.state === 'leaderless',
      partitioned: apart.has(name),
      'link down': broken.has(name) || peerLinks.length > 0,
      'not synchronized': region?.isSynchronized === false,
      indirect: indirect.has(name),
      lagging: late.has(name),
      evicted: evicted.includes(name),
      unknown: region?.state === 'hidden' || region?.state === 'connecting',
    };
    const voter = voting?.voters.find((each) => each.region === name);
    return {
      name,
      region,
      conditions: conditions.filter((condition) => applies[condition]),
      details: [
        ...(peerLinks.length === 0 ? [] : [shortListText(peerLinks, 2)]),
        ...relayText(name, indirect.get(name)),
        ...lagText(late.get(name)),
      ],
      vote: voter === undefined ? null : voter.counts ? 'voter' : 'catching up',
    };
  });
}

function relayText(name: string, links: readonly LinkView[] = []): string[] {
  const outbound = links.filter(({ from, state }) => from === name && state === 'indirect');
  const [first] = outbound;
  if (first === undefined) return [];
  const relays = [...new Set(outbound.flatMap(({ via }) => via.slice(0, 1)))];
  return [`${outbound.length === 1 ? `to ${first.to} ` : ''}via ${shortListText(relays, 2)}`];
}

function lagText(links: readonly LinkView[] = []): string[] {
  if (links.length === 0) return [];
  return [`lag of ${durationText(Math.max(...links.map(({ oldestSeconds }) => oldestSeconds ?? 0)))}`];
}
