import { assertPresent, randomChance, randomInt, randomPick, randomShuffle } from '@skerry/base';
import { atLeast } from '../framework/needs.ts';
import type { Drawing, Option } from '../framework/option.ts';
import { someOf } from '../framework/streams.ts';
import { linkFaultKinds } from '../plan-regions.ts';
import type { Plan } from '../plan.ts';
import { allowedChanges } from '../voters/region-changes.ts';
import { yearMs, type GlobalPlan } from './plan.ts';

const nodeFaults = ['crash', 'powerCut', 'crashInTurn', 'pause', 'cut', 'clockDrift', 'clockJump', 'transfer'] as const;
/** These options make no calls and have no operator of the voters, so they tolerate whatever this workload does to the cluster. */
const passiveOptions: ReadonlySet<string> = new Set(['global', 'splits', 'placement', 'evictions', 'upgrade']);

export const globalCalls: Option = {
  name: 'global',
  help: 'real clients make global calls in up to five regions, while regions are partitioned, evicted, rebuilt and restored, and the voters change (I3, I37, I38)',
  kind: 'workload',
  chance: 0.06,
  cannotTolerate: {
    lateRegions: 'regions that do not know each other are separate clusters, each of which decides its own calls',
    unsafeRestore: 'a voter that is restored without --restored has forgotten its promises, but still counts',
  },
  // The operator that these three share adds only regions that know the founders.
  accepts: ['voters', 'front-ends', 'global'],
  shape,
  fit: (plan) => ({ ...atLeast(plan, { safetyMs: 4_000 }), timing: { globalLockTtlMsMax: 1_000, ...plan.timing } }),
  draw,
  create: async (run) =>
    new (await import('./run.ts')).GlobalRun(run, assertPresent(run.system.plan.global, 'its plan')),
};

/** Mostly three or five small regions, which often keep their logs, tombstones and outcomes only briefly. */
function shape(plan: Plan, { random }: Drawing): Plan {
  const count = randomPick(random, [1, 2, 3, 3, 3, 3, 3, 3, 4, 5, 5, 5]);
  const largeRegion = randomChance(random, count === 1 ? 0.8 : 0.3) ? randomInt(random, 0, count - 1) : null;
  const nodeCountOf = (index: number): number => (index === largeRegion ? 3 : 1);
  // Other workloads rely on sessions that outlast the run.
  const sessionIdleMs = hasOwnCluster(plan) ? randomPick(random, [null, null, 1_500, 4_000]) : null;
  return {
    ...plan,
    calmMs: randomPick(random, [0, 1_200, 1_200]),
    safetyMs: randomInt(random, 5_000, 8_000),
    nodeCount: nodeCountOf(0),
    spareCount: 0,
    partitionCount: randomPick(random, count > 3 ? [1, 1, 1, 2] : [1, 1, 2, 2, 3]),
    ...(randomChance(random, 0.15) && { replication: 1 }),
    others: Array.from({ length: count - 1 }, (_, at) => ({
      nodeCount: nodeCountOf(at + 1),
      spareCount: 0,
      clientCount: 1,
    })),
    faults: new Set(someOf(random, nodeFaults, 0.35)),
    faultEveryMs: count * randomPick(random, [500, 1_500]),
    delayMs: { min: 0.1, max: 1 },
    syncMs: { min: 0.1, max: 3 },
    timing: {
      tickMs: 50,
      heartbeatTicks: 2,
      electionTicksMin: 6,
      electionTicksMax: 12,
      linkRetryMs: randomPick(random, [300, 1_000]),
      tombstoneKeepMs: randomPick(random, [100, 1_000, 3_600_000]),
      globalLockTtlMsMax: randomPick(random, [300, 1_000]),
      ...(sessionIdleMs !== null && { sessionIdleMs }),
    },
    limits: {
      logKeepEntries: randomPick(random, [10, 10_000]),
      regionLogBytesMax: randomPick(random, [400, 4_000, 2 ** 28, 2 ** 28]),
    },
    link: {
      ...plan.link,
      faultEveryMs: randomPick(random, [500, 1_000, 2_000]),
      faults: new Set(someOf(random, linkFaultKinds, 0.35).filter((kind) => kind !== 'regionEvict')),
    },
  };
}

function draw(plan: Plan, drawing: Drawing): Plan {
  const { random, allows } = drawing;
  const count = plan.others.length + 1;
  const isOwn = hasOwnCluster(plan);
  const isRelayed = isOwn && count > 2 && randomChance(random, 0.4);
  // An option before this one may run the operator.
  const isStable = count === 1 || randomChance(random, 0.2) || plan.options.some(hasOperator);
  const changes = allowedChanges(plan, drawing, {
    founders: !isStable && !isRelayed && count > 2 && randomChance(random, 0.25) ? count - 1 : count,
    outages: isStable ? 0 : randomPick(random, [0, 0, 1, 2]),
    losses: isStable ? 0 : randomPick(random, [0, 1, 1, 2]),
  });
  const laterFounders = randomShuffle(random, [...Array(changes.founders).keys()].slice(1));
  const drawShape = (): GlobalPlan['shapes'][number] => randomPick(random, ['hub', 'chain', 'ring', 'random']);
  const section: GlobalPlan = {
    ...changes,
    // Each call costs every region.
    thinkMsMax: count * randomPick(random, isOwn ? [30, 80, 150] : [150, 300]),
    hotKeyCount: randomInt(random, 1, 4),
    deadlineChance: randomPick(random, [0, 0.1, 0.4]),
    shapes: isRelayed ? Array.from({ length: randomInt(random, 1, 2) }, drawShape) : [],
    nonVoters: isOwn ? laterFounders.slice(0, randomPick(random, [0, 0, 0, 1, 2])) : [],
    roleChanges: isOwn && !isStable ? randomPick(random, [0, 0, 1, 3]) : 0,
    forcesVoters: isOwn && !isStable && randomChance(random, 0.08),
    skewMsMax: isOwn && allows('clockJump') ? randomPick(random, [0, 0, 300, 15_000]) : 0,
    clientAheadMs: randomPick(random, [0, 0, 0, 2_000, yearMs]),
    timedCuts: isOwn && allows('regionCutOff') ? randomPick(random, [0, 1, 2, 4]) : 0,
  };
  const hasSurvivors = isOwn && plan.replication === undefined && changes.losses === 0 && randomChance(random, 0.5);
  return {
    ...plan,
    faults: new Set([...plan.faults, ...(hasSurvivors ? ['disksLost' as const] : [])]),
    global: {
      ...section,
      defaultChance: randomPick(random, [0, 0.5, 0.5, 1]),
      oneRegion: randomInt(random, 0, changes.founders - 1),
    },
  };
}

function hasOwnCluster({ options }: Plan): boolean {
  return options.every((name) => passiveOptions.has(name));
}

function hasOperator(name: string): boolean {
  return name === 'voters' || name === 'front-ends';
}
