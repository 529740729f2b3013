import { isBroken, linksBetween, type LinkView, type RegionView } from '../map.ts';
import { isServing, type Overview } from '../overview.ts';
import { lagSecondsMax } from '../summary.ts';
import { durationText, listText } from '../text.ts';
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

type Pair = readonly [RegionView, RegionView];

/** The default of the setting `timing.maxClockSkewMs`. */
const clockSecondsMax = 0.5;

/** The faults between regions. A link that is down because a region, its quorum or NATS is down is not a fault of its own. */
export function linkFindings(overview: Overview): Finding[] {
  const candidates = overview.regions.filter(
    (region) => isServing(region) && region.state !== 'connecting' && !hasLostNats(region, overview),
  );
  const pairs = candidates.flatMap((a, i) => candidates.slice(i + 1).map((b): Pair => [a, b]));
  const broken = pairs.filter((pair) => linksOfPairs([pair], overview).some(isBroken));
  const working = linksOfPairs(
    pairs.filter((pair) => !broken.includes(pair)),
    overview,
  );
  return [
    ...natsFindings(overview),
    ...partitions(candidates, broken, overview),
    ...lagging(working),
    ...skewed(working),
  ];
}

function linksOfPairs(pairs: readonly Pair[], { links }: Overview): LinkView[] {
  return pairs.flatMap(([a, b]) => linksBetween(links, a.name, b.name));
}

/** Explains the broken links with as few causes as possible: all regions apart, single regions isolated, and then single links. */
function partitions(regions: readonly RegionView[], broken: readonly Pair[], overview: Overview): Finding[] {
  const pairsOf = (region: RegionView): Pair[] => broken.filter((pair) => pair.includes(region));
  const isolated = regions.length < 3 ? [] : regions.filter((region) => pairsOf(region).length === regions.length - 1);
  if (isolated.length > 0 && isolated.length === regions.length)
    return [partition(`${namesOf(regions)} are all partitioned from each other`, broken, overview)];
  return [
    ...isolated.map((region) => {
      const others = regions.filter((other) => other !== region);
      return partition(`Region ${region.name} is partitioned from ${namesOf(others)}`, pairsOf(region), overview);
    }),
    ...broken
      .filter((pair) => !pair.some((region) => isolated.includes(region)))
      .map((pair) => partition(`The link between ${namesOf(pair)} is down`, [pair], overview)),
  ];
}

function partition(title: string, pairs: readonly Pair[], overview: Overview): Finding {
  const links = linksOfPairs(pairs, overview);
  const isInjected = links.some(({ state }) => state === 'cut');
  const usesNats = pairs.flat().some(({ nodes }) => nodes.some(({ status }) => status?.link === 'nats'));
  const evicted = overview.evicted.filter((name) => links.some(({ from }) => from === name));
  const route = usesNats
    ? 'the leaf node or gateway connections between their NATS servers'
    : 'the network between their peer ports';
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
    nextStep: isInjected
      ? healStep
      : `The regions are running, so check ${route}. Replication then resumes automatically.`,
    startedAtMs: latest(
      pairs.flatMap(([a, b]) => [
        ...faultStarts(a.nodes, 'regionDown', b.name),
        ...faultStarts(b.nodes, 'regionDown', a.name),
      ]),
    ),
    mayBeTransient: !isInjected,
  };
}

/** Reports one finding for each region that is behind. */
function lagging(links: readonly LinkView[]): Finding[] {
  const late = links.filter(({ oldestSeconds }) => (oldestSeconds ?? 0) > lagSecondsMax);
  return [...new Set(late.map(({ to }) => to))].map((region) => {
    const inbound = late.filter(({ to }) => to === region);
    const seconds = Math.max(...inbound.map(({ oldestSeconds }) => oldestSeconds ?? 0));
    return {
      id: `lag ${region}`,
      severity: 'warning',
      title: `Region ${region} is ${durationText(seconds)} behind ${listText(inbound.map(({ from }) => from))}`,
      effect: `Reads in ${region} miss recent writes, which an outage could lose. ${backlogEffect(inbound)}`,
      nextStep: `If the backlog grows, check the bandwidth of the link, and the disks and CPUs of ${region}.`,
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
          : `The clocks of ${listText(regions)} differ by ${seconds} s`,
      effect: 'When two regions write the same key, the region with the faster clock can win with an earlier write.',
      nextStep: 'Synchronize the clocks with NTP.',
      startedAtMs: null,
    },
  ];
}
