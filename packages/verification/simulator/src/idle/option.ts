import { assertPresent, randomChance, randomInt, randomPick, randomShuffle } from '@skerry/base';
import { defaultLimits } from '@skerry/replica';
import { asNewCluster } from '../framework/needs.ts';
import type { Drawing, Option } from '../framework/option.ts';
import { coarseTicks, type Plan } from '../plan.ts';
import { episodes, longTtlMs, shortTtlMs } from './plan.ts';

/** A direct link notices a silent node after 1.1 s, and then dials another one. */
const redialAfterMs = 1_400;

export const idle: Option = {
  name: 'idle',
  help: 'partitions fall quiet between rare calls, while clients keep leases and locks, leaders freeze and regions restart',
  kind: 'workload',
  chance: 0.03,
  refusesWorkloads: 'the calls of another workload would keep the partitions awake',
  cannotTolerate: {
    regionLoss: 'the recovery of a region ends its leases before their holders can notice',
    lateRegions: 'regions that do not know each other are separate clusters, each with a global lock of its own',
  },
  shape,
  draw,
  create: async (run) => new (await import('./run.ts')).IdleRun(run, assertPresent(run.system.plan.idle, 'its plan')),
};

/** One to three regions with the default timeouts, on which the time limits rest. Faults are rare enough to leave silences. */
function shape(plan: Plan, { random }: Drawing): Plan {
  const otherCount = randomPick(random, [0, 0, 0, 1, 1, 2]);
  const { logKeepEntries, snapshotChunkBytes } = { ...defaultLimits, ...plan.limits };
  return {
    ...asNewCluster(plan),
    ...(randomChance(random, 0.3) && { finalizeShare: randomInt(random, 10, 60) / 100 }),
    calmMs: 2_000,
    safetyMs: 10_000,
    nodeCount: otherCount === 0 ? randomPick(random, [3, 3, 3, 4, 5]) : 3,
    spareCount: plan.faults.has('members') ? 1 : 0,
    partitionCount: randomPick(random, [1, 1, 1, 2, otherCount === 0 ? 3 : 1]),
    others: Array.from({ length: otherCount }, () => ({
      nodeCount: otherCount === 1 && randomChance(random, 0.3) ? 3 : 1,
      spareCount: 0,
      clientCount: 1,
    })),
    faultEveryMs: (1 + otherCount) * randomPick(random, [700, 2_000]),
    delayMs: { min: 0.1, max: randomPick(random, [0.5, 2]) },
    syncMs: { min: 0.1, max: randomPick(random, [0.5, 3]) },
    turnMsMax: Math.min(plan.turnMsMax, 1),
    timing: randomChance(random, 0.7) ? coarseTicks : {},
    limits: { logKeepEntries, snapshotChunkBytes },
    link: { ...plan.link, delayMs: { min: 1, max: randomPick(random, [5, 40]) }, faultEveryMs: 4_000, redialAfterMs },
  };
}

function draw(plan: Plan, { random }: Drawing): Plan {
  const hasRegions = plan.others.length > 0;
  const possible = episodes.filter((name) => hasRegions || name !== 'freezeWithGlobalLock');
  return {
    ...plan,
    idle: {
      burstCount: randomInt(random, 2, 3),
      globalLockTtlMs: hasRegions ? randomPick(random, [null, null, shortTtlMs, longTtlMs]) : null,
      episodes: randomShuffle(random, possible).slice(0, 3),
    },
  };
}
