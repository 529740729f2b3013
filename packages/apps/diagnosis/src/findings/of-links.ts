import { compareNames } from '../cluster.ts';
import { attribute, canLink, groupsOf, type LinkFaults, linkFaultsOf, type Pair } from '../link-faults.ts';
import type { LinkView, RegionView } from '../map.ts';
import type { Overview } from '../overview.ts';
import type { NodeEvent } from '../status.ts';
import { countText, durationText, listText, shortListText } from '../text.ts';
import {
  backlogEffect,
  faultStarts,
  type Finding,
  globalLockEffect,
  healStep,
  latest,
  majorityEffect,
  namesOf,
  sentences,
} from './finding.ts';
import { hasLostNats, natsFindings } from './of-nats.ts';

/** If there are more faults of one kind than this, they are merged into a single finding. */
const findingsMax = 3;

/** The default of the setting `timing.maxClockSkewMs`. */
const clockSecondsMax = 0.5;

/** The faults between regions. A link that is down because a region, its quorum or NATS is down is not a fault of its own. */
export function linkFindings(overview: Overview): Finding[] {
  const candidates = overview.regions.filter((region) => canLink(region) && !hasLostNats(region, overview));
  const faults = linkFaultsOf(candidates, overview);
  return [
    ...natsFindings(overview),
    ...partitions(candidates, faults, overview),
    ...relayed(faults.indirect),
    ...lagging(faults.late),
    ...skewed(linksOfPairs(faults.working)),
  ];
}

function linksOfPairs(pairs: readonly Pair[]): LinkView[] {
  return pairs.flatMap(({ links }) => links);
}

/** Explains the broken links with as few causes as possible: groups of regions that are apart, and then links within a group. */
function partitions(regions: readonly RegionView[], { broken, working }: LinkFaults, overview: Overview): Finding[] {
  const groups = regions.length < 3 ? [regions] : groupsOf(regions, working);
  const groupOf = new Map(groups.flatMap((group) => group.map((region) => [region, group] as const)));
  const isAcross = ({ ends: [a, b] }: Pair): boolean => groupOf.get(a) !== groupOf.get(b);
  const across = broken.filter(isAcross);
  const within = broken.filter((pair) => !isAcross(pair));
  const apart = groups.slice(1);
  const splits = (): Finding[] => {
    if (groups.length === regions.length)
      return [partition(`${namesOf(regions)} are all partitioned from each other`, across, overview)];
    return (apart.length > findingsMax ? [apart.flat()] : apart).map((group) => {
      const subject = group.length === 1 ? `Region ${namesOf(group)} is` : `Regions ${namesOf(group)} are`;
      const others = regions.filter((other) => !group.includes(other));
      const pairs = across.filter(({ ends }) => ends.some((end) => group.includes(end)));
      return partition(`${subject} partitioned from ${namesOf(others)}`, pairs, overview);
    });
  };
  return [
    ...(apart.length === 0 ? [] : splits()),
    ...(within.length > findingsMax
      ? [partition(`${within.length} links are down: ${pairsText(within)}`, within, overview)]
      : within.map((pair) => partition(`The link between ${namesOf(pair.ends)} is down`, [pair], overview))),
  ];
}

function pairsText(pairs: readonly Pair[]): string {
  return shortListText(
    pairs.map(({ ends: [a, b] }) => `${a.name} ↔ ${b.name}`),
    findingsMax,
  );
}

function routeText(pairs: readonly Pair[]): string {
  const usesNats = pairs.some(({ ends }) =>
    ends.some(({ nodes }) => nodes.some(({ status }) => status?.link === 'nats')),
  );
  return usesNats
    ? 'the leaf node or gateway connections between their NATS servers'
    : 'the network between their peer ports';
}

function repairStep(pairs: readonly Pair[]): string {
  const rejects = ({ nodes }: RegionView, other: RegionView): boolean =>
    nodes.some(({ status }) => status?.warnings?.some(({ id }) => id === `rejected region ${other.name}`));
  return pairs.every(({ ends: [a, b] }) => rejects(a, b) || rejects(b, a))
    ? 'The regions refuse each other because of their versions. Run `skerry upgrade status`.'
    : `The regions are running, so check ${routeText(pairs)}. Replication then resumes automatically.`;
}

function startOf(pairs: readonly Pair[], kind: NodeEvent['kind']): number | null {
  return latest(
    pairs.flatMap(({ ends: [a, b] }) => [...faultStarts(a.nodes, kind, b.name), ...faultStarts(b.nodes, kind, a.name)]),
  );
}

function partition(title: string, pairs: readonly Pair[], overview: Overview): Finding {
  const links = linksOfPairs(pairs);
  const isInjected = links.some(({ state }) => state === 'cut');
  const evicted = overview.evicted.filter((name) => links.some(({ from }) => from === name));
  return {
    id: `link ${title}`,
    severity: 'critical',
    title: isInjected ? `${title} (fault injection)` : title,
    effect: sentences(
      'Calls within a region are not affected, but writes replicate late or not at all, and can conflict.',
      evicted.length > 0 && `The eviction of ${listText(evicted)} has freed locks that may still be in use.`,
      majorityEffect(overview),
      globalLockEffect(overview),
      backlogEffect(links),
    ),
    nextStep: isInjected ? healStep : repairStep(pairs),
    startedAtMs: startOf(pairs, 'regionDown'),
    mayBeTransient: !isInjected,
  };
}

/** All relayed links form one finding, because a hub with N spokes relays about N² / 2 of them. */
function relayed(pairs: readonly Pair[]): Finding[] {
  if (pairs.length === 0) return [];
  const links = linksOfPairs(pairs);
  const isInjected = links.some((link) => link.isInjected);
  const relays = [...new Set(links.flatMap(({ via }) => via))].toSorted(compareNames);
  return [
    {
      id: 'indirect',
      severity: 'warning',
      title: `${relayTitle(pairs, relays)}${isInjected ? ' (fault injection)' : ''}`,
      effect: `Writes still replicate, and calls that wait for other regions still work. They take longer, and depend on ${shortListText(relays)}.`,
      nextStep: isInjected
        ? healStep
        : `Do not evict these regions, because they are running. Unless this layout is intended, check ${routeText(pairs)}.`,
      startedAtMs: startOf(pairs, 'regionIndirect'),
      mayBeTransient: !isInjected,
    },
  ];
}

function relayTitle(pairs: readonly Pair[], relays: readonly string[]): string {
  const through = shortListText(relays, findingsMax);
  const [first] = pairs;
  if (first !== undefined && pairs.length === 1)
    return `The link between ${namesOf(first.ends)} is down, and its traffic is relayed through ${through}`;
  const common = first?.ends.find((end) => pairs.every(({ ends }) => ends.includes(end)));
  if (common !== undefined)
    return `Region ${common.name} reaches ${countText(pairs.length, 'region')} only through ${through}`;
  const count = new Set(pairs.flatMap(({ ends }) => ends)).size;
  return pairs.length === (count * (count - 1)) / 2
    ? `${count} regions reach each other only through ${through}`
    : `${pairs.length} links are down, and their traffic is relayed through ${through}: ${pairsText(pairs)}`;
}

/** Reports one finding for each region that is slow to receive or to send. */
function lagging(late: readonly LinkView[]): Finding[] {
  const slow = [...attribute(late, 'to')];
  const causes = slow.length > findingsMax ? [['', late] as const] : slow;
  return causes.map(([cause, links]) => {
    const namesAt = (end: 'from' | 'to'): string[] =>
      [...new Set(links.map((link) => link[end]))].toSorted(compareNames);
    const behind = namesAt('to');
    const duration = durationText(Math.max(...links.map(({ oldestSeconds }) => oldestSeconds ?? 0)));
    const sources = shortListText(namesAt('from'));
    const culprits = shortListText(cause === '' ? slow.map(([name]) => name) : [cause]);
    const isBothWays = behind.length > 1 && behind.includes(cause);
    return {
      id: `lag ${cause}`,
      severity: 'warning',
      title: isBothWays
        ? `Replication to and from ${cause} lags by up to ${duration}`
        : behind.length === 1
          ? `Region ${listText(behind)} is ${duration} behind ${sources}`
          : `${behind.length} regions are up to ${duration} behind ${sources}`,
      effect: `Reads in ${shortListText(behind)} miss recent writes, which an outage could lose. ${backlogEffect(links)}`,
      nextStep: `If the backlog grows, check the bandwidth of the link, and the disks and CPUs of ${culprits}.`,
      startedAtMs: null,
      mayBeTransient: true,
    };
  });
}

/** One wrong clock shows on all links of its region, so all skewed links form one finding. */
function skewed(links: readonly LinkView[]): Finding[] {
  const off = links.filter(({ clockSeconds }) => Math.abs(clockSeconds ?? 0) > clockSecondsMax);
  if (off.length === 0) return [];
  const regions = [...new Set(off.flatMap(({ from, to }) => [from, to]))];
  const common = regions.filter((name) => off.every(({ from, to }) => from === name || to === name));
  const seconds = Math.max(...off.map(({ clockSeconds }) => Math.abs(clockSeconds ?? 0))).toFixed(1);
  return [
    {
      id: 'clocks',
      severity: 'warning',
      title:
        common.length === 1
          ? `The clock of ${listText(common)} is off by ${seconds} s`
          : `The clocks of ${shortListText(regions)} differ by ${seconds} s`,
      effect:
        'When two regions write the same key, the region with the faster clock can win with an earlier write. ' +
        'That region also hides keys before their deadlines, and sets deadlines that are too late.',
      nextStep: 'Synchronize the clocks with NTP.',
      startedAtMs: null,
    },
  ];
}
