import { randomChance, randomInt, randomPick, randomShuffle, SeededRandom } from '@skerry/base';
import type { RegionEvent, TopologyShape } from '../plan-regions.ts';
import type { Plan } from '../plan.ts';

const salt = 151 * 2 ** 33;
const nodeFaults = ['crash', 'powerCut', 'pause', 'cut', 'clockDrift', 'transfer'] as const;
const linkFaults = [
  'linkLoss',
  'linkDuplicates',
  'linkReordering',
  'linkReplay',
  'linkStall',
  'linkCut',
  'regionCrash',
  'logStall',
  'logReplay',
  'logPurge',
  'logLies',
] as const;
const shapes: readonly TopologyShape[] = ['mesh', 'hub', 'hub', 'chain', 'chain', 'ring', 'random', 'random'];
const events: readonly RegionEvent[] = ['outage', 'rebuild', 'replace', 'changeRole', 'remove', 'reuseName'];

/** Three to eight small regions whose links stay broken, while an operator changes, rebuilds and removes regions. */
export function withTopologies(plan: Plan): Plan {
  const random = new SeededRandom(plan.seed + salt);
  const count = randomPick(random, [3, 3, 3, 3, 4, 4, 4, 4, 5, 5, 6, 7, 8]);
  const largeRegion = randomChance(random, 0.2) ? randomInt(random, 0, count - 1) : null;
  const nodeCountOf = (index: number): number => (index === largeRegion ? 3 : 1);
  const voterCount = Math.min(count, randomPick(random, [1, 2, 3, 3, 3, 5, count]));
  const isUpgraded = randomChance(random, 0.3);
  const { legacyRuleShare: _rule, finalizeShare: _share, ...rest } = plan;
  return {
    ...rest,
    ...(isUpgraded && { initialRelease: 4, finalizeShare: randomInt(random, 0, 90) / 100 }),
    users: null,
    accounts: 0,
    calmMs: randomPick(random, [0, 1_500]),
    safetyMs: randomInt(random, 4_000, 7_000),
    nodeCount: nodeCountOf(0),
    spareCount: 0,
    partitionCount: count <= 4 && randomChance(random, 0.25) ? 2 : 1,
    others: Array.from({ length: count - 1 }, (_, at) => ({
      nodeCount: nodeCountOf(at + 1),
      spareCount: 0,
      clientCount: 1,
    })),
    // Each write costs every region, so the clients of a larger cluster pause longer.
    thinkMsMax: count * count * randomPick(random, [30, 60]),
    faults: new Set(nodeFaults.filter(() => randomChance(random, 0.3))),
    faultEveryMs: count * randomPick(random, [1_000, 2_000]),
    delayMs: { min: 0.1, max: 1 },
    syncMs: { min: 0.1, max: 3 },
    timing: {
      tickMs: 50,
      heartbeatTicks: 2,
      electionTicksMin: 6,
      electionTicksMax: 12,
      linkRetryMs: randomPick(random, [500, 1_000]),
      tombstoneKeepMs: randomPick(random, [100, 1_000]),
      globalLockTtlMsMax: 1_000,
    },
    limits: { regionLogBytesMax: randomPick(random, [1_000, 256 * 1_024 * 1_024, 256 * 1_024 * 1_024]) },
    link: {
      ...plan.link,
      delayMs: randomChance(random, 0.3) ? { min: 20, max: 80 } : { min: 0.5, max: randomPick(random, [3, 20]) },
      hasLog: randomChance(random, 0.4),
      faultEveryMs: randomPick(random, [500, 2_000]),
      faults: new Set(linkFaults.filter(() => randomChance(random, 0.3))),
    },
    topologies: {
      shapes: Array.from({ length: randomPick(random, [1, 1, 2, 3]) }, () => randomPick(random, shapes)),
      oneWayChance: randomPick(random, [0, 0.3, 1]),
      silentChance: randomPick(random, [0, 0.5, 1]),
      // Non-voters need cluster version 0.5, so an upgraded cluster gets them only by commands.
      nonVoters: isUpgraded ? [] : randomShuffle(random, [...Array(count).keys()]).slice(voterCount),
      events: Array.from({ length: randomPick(random, [0, 1, 1, 2, 2, 3]) }, () => randomPick(random, events)),
    },
  };
}
