import { assertPresent, randomChance, randomInt, randomPick } from '@skerry/base';
import { defaultTiming } from '@skerry/replica';
import { asNewCluster, atLeast } from '../framework/needs.ts';
import type { Drawing, Option } from '../framework/option.ts';
import type { Plan } from '../plan.ts';
import type { SalesPlan } from './plan.ts';

export const sales: Option = {
  name: 'sales',
  help: 'regions sell shared stock in transactions that also update a counter, a set and a map, and write an order',
  kind: 'workload',
  chance: 0.08,
  cannotTolerate: {
    unsafeRestore: 'a region that is restored without --restored sells its share a second time',
  },
  shape,
  fit: (plan, { random }) => atLeast(plan, { regions: 2, partitions: randomPick(random, [1, 2, 2]) }),
  draw: (plan, drawing) => ({ ...plan, sales: draw(drawing) }),
  create: async (run) => new (await import('./run.ts')).SalesRun(run, assertPresent(run.system.plan.sales, 'its plan')),
};

/** Three regions, of which at most one has several nodes. */
function shape(plan: Plan, { random }: Drawing): Plan {
  const largeRegion = randomChance(random, 0.6) ? randomInt(random, 0, 2) : null;
  const nodeCountOf = (index: number): number => (index === largeRegion ? 3 : 1);
  return {
    ...asNewCluster(plan),
    calmMs: 1_000,
    safetyMs: 4_000,
    nodeCount: nodeCountOf(0),
    spareCount: Math.min(plan.spareCount, 1),
    partitionCount: randomPick(random, [1, 2, 2, 3]),
    clientCount: Math.min(plan.clientCount, 2),
    others: [1, 2].map((index) => ({ nodeCount: nodeCountOf(index), spareCount: 0, clientCount: 1 })),
    faultEveryMs: randomPick(random, [800, 2_000]),
    delayMs: { min: 0.1, max: Math.min(plan.delayMs.max, 15) },
    timing: {
      ...plan.timing,
      tickMs: 50,
      heartbeatTicks: 2,
      electionTicksMin: 6,
      electionTicksMax: 12,
      linkHeartbeatMs: defaultTiming.linkHeartbeatMs,
      linkRetryMs: 300,
    },
    // A short region log forces the regions to use anti-entropy, which may show a transaction in parts.
    limits: { ...plan.limits, regionLogBytesMax: randomChance(random, 0.2) ? 4_000 : 2 ** 28 },
    link: { ...plan.link, faultEveryMs: Math.max(plan.link.faultEveryMs, 800) },
  };
}

/** The demand is about as large as the stock, so that shares run out. */
function draw({ random }: Drawing): SalesPlan {
  return {
    activeMs: randomInt(random, 2_000, 3_000),
    orderCount: randomInt(random, 30, 50),
    sellersPerRegion: randomPick(random, [1, 2, 2]),
    deliveries: Array.from({ length: randomInt(random, 2, 4) }, () => randomInt(random, 10, 40)),
    gatherCount: randomPick(random, [0, 4, 10]),
  };
}
