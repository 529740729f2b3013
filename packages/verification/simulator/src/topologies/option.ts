import { randomChance, randomInt, randomPick, randomShuffle } from '@skerry/base';
import { asNewCluster } from '../framework/needs.ts';
import type { Drawing, Option } from '../framework/option.ts';
import { someOf } from '../framework/streams.ts';
import type { RegionEvent, TopologyShape } from '../plan-regions.ts';
import type { Plan } from '../plan.ts';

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
/** These options need no particular region, so the cluster may be large and may lose a region for good. */
const regionFreeOptions: ReadonlySet<string> = new Set(['topologies', 'voters', 'global', 'upgrade']);
/** These options evict or lose regions at any time. A further loss could then take the last majority of the voters. */
const evictingOptions: ReadonlySet<string> = new Set(['evictions', 'returns', 'survivors']);

export const topologies: Option = {
  name: 'topologies',
  help: 'up to eight regions run with permanently broken links, non-voters, evictions, rebuilds, removals and reused names',
  kind: 'workload',
  chance: 0.04,
  cannotTolerate: {
    lateRegions: 'a region relays only for regions that it knows, so strangers without a working link never meet',
    unsafeRestore: 'a region that is restored without --restored no longer has the positions that it has reported',
    regionLoss: 'the voters recover without --force only if a majority of them keeps its disks',
  },
  // Its own operator loses a region only while the other voters are a majority.
  accepts: ['topologies'],
  shape,
  draw,
  create: async (run) => new (await import('./run.ts')).TopologiesRun(run),
};

/** Three to eight small regions whose links stay broken, while an operator changes, rebuilds and removes regions. */
function shape(plan: Plan, { random }: Drawing): Plan {
  const count = randomPick(random, hasOwnRegions(plan) ? [3, 3, 3, 3, 4, 4, 4, 4, 5, 5, 6, 7, 8] : [3, 3, 4]);
  const largeRegion = randomChance(random, 0.2) ? randomInt(random, 0, count - 1) : null;
  const nodeCountOf = (index: number): number => (index === largeRegion ? 3 : 1);
  const isUpgraded = randomChance(random, 0.3);
  return {
    ...asNewCluster(plan),
    ...(isUpgraded && { finalizeShare: randomInt(random, 0, 90) / 100 }),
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
    faults: new Set(someOf(random, nodeFaults, 0.3)),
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
      faults: new Set(someOf(random, linkFaults, 0.3)),
    },
  };
}

function draw(plan: Plan, drawing: Drawing): Plan {
  const { random } = drawing;
  const count = plan.others.length + 1;
  const voterCount = Math.min(count, randomPick(random, [1, 2, 3, 3, 3, 5, count]));
  const allowed = events.filter((event) => isAllowed(event, plan, drawing));
  return {
    ...plan,
    topologies: {
      // Each write costs every region, so the clients of a larger cluster pause longer.
      thinkMsMax: count * count * randomPick(random, [30, 60]),
      permanent: randomShuffle(random, [...Array(count).keys()]).slice(0, 2),
      shapes: Array.from({ length: randomPick(random, [1, 1, 2, 3]) }, () => randomPick(random, shapes)),
      oneWayChance: randomPick(random, [0, 0.3, 1]),
      silentChance: randomPick(random, [0, 0.5, 1]),
      nonVoters: randomShuffle(random, [...Array(count).keys()]).slice(voterCount),
      events: Array.from({ length: randomPick(random, [0, 1, 1, 2, 2, 3]) }, () => randomPick(random, allowed)),
    },
  };
}

function isAllowed(event: RegionEvent, plan: Plan, drawing: Drawing): boolean {
  const mayEvict = drawing.allows('regionEvict');
  const mayLose = drawing.allows('regionLoss') && !plan.options.some((name) => evictingOptions.has(name));
  return {
    changeRole: true,
    outage: mayEvict,
    rebuild: mayLose,
    replace: mayEvict && mayLose,
    // A region cannot be removed while it is the lock region of some prefix.
    reuseName: mayEvict && mayLose && plan.frontEnds === undefined,
    remove: hasOwnRegions(plan),
  }[event];
}

function hasOwnRegions({ options }: Plan): boolean {
  return options.every((name) => regionFreeOptions.has(name));
}
