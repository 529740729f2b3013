import { randomChance, randomInt, randomPick } from '@skerry/base';
import { atLeast } from '../framework/needs.ts';
import type { Drawing, Option } from '../framework/option.ts';
import { someOf } from '../framework/streams.ts';
import { linkFaultKinds } from '../plan-regions.ts';
import type { Plan } from '../plan.ts';
import { allowedChanges } from './region-changes.ts';

const nodeFaults = ['crash', 'powerCut', 'pause', 'cut', 'clockDrift', 'clockJump', 'transfer'] as const;

export const voters: Option = {
  name: 'voters',
  help: 'real clients wait for a majority of regions and take global locks, while regions are partitioned, evicted, rebuilt, restored and added',
  kind: 'workload',
  chance: 0.08,
  cannotTolerate: {
    lateRegions: 'regions that do not know each other are separate clusters, each with a majority of its own',
    unsafeRestore:
      'a majority keeps its writes and locks only if some voter survives, and restored voters start with --restored',
  },
  // The operator that these two share adds only regions that know the founders.
  accepts: ['voters', 'front-ends'],
  shape,
  fit: (plan) => ({
    ...atLeast(plan, { regions: 2, safetyMs: 4_000 }),
    timing: { globalLockTtlMsMax: 1_000, ...plan.timing },
  }),
  draw,
  create: async (run) => new (await import('./run.ts')).VotersRun(run),
};

/**
 * Two to five small regions whose real clients make cross-region calls, while voting regions are partitioned, evicted,
 * lost and added.
 */
function shape(plan: Plan, { random }: Drawing): Plan {
  const count = randomPick(random, [2, 3, 3, 3, 3, 4, 4, 5]);
  const drawNodes = (): number => (randomChance(random, 0.1) ? 3 : 1);
  const safetyMs = randomInt(random, 5_000, 8_000);
  const partitionCount = randomPick(random, [1, 1, 2]);
  return {
    ...plan,
    calmMs: randomPick(random, [0, 1_200, 1_200]),
    safetyMs,
    nodeCount: drawNodes(),
    spareCount: 0,
    partitionCount,
    ...(randomChance(random, 0.15) && { replication: 1 }),
    others: Array.from({ length: count - 1 }, () => ({ nodeCount: drawNodes(), spareCount: 0, clientCount: 1 })),
    faults: new Set(someOf(random, nodeFaults, 0.35)),
    faultEveryMs: randomPick(random, [2_000, 5_000]),
    delayMs: { min: 0.1, max: 1 },
    syncMs: { min: 0.1, max: 3 },
    timing: {
      tickMs: 20,
      heartbeatTicks: 3,
      electionTicksMin: 10,
      electionTicksMax: 20,
      linkRetryMs: randomPick(random, [300, 1_000]),
      globalLockTtlMsMax: randomPick(random, [300, 1_000]),
    },
    limits: { regionLogBytesMax: randomPick(random, [1_000, 256 * 1_024 * 1_024]) },
    link: {
      ...plan.link,
      faultEveryMs: randomPick(random, [500, 2_000]),
      faults: new Set(someOf(random, linkFaultKinds, 0.35).filter((kind) => kind !== 'regionEvict')),
    },
  };
}

function draw(plan: Plan, drawing: Drawing): Plan {
  const { random } = drawing;
  const count = plan.others.length + 1;
  const isStable = randomChance(random, 0.15);
  const changes = allowedChanges(plan, drawing, {
    founders: !isStable && count > 2 && randomChance(random, 0.4) ? count - 1 : count,
    outages: isStable ? 0 : randomInt(random, 0, 3),
    losses: isStable ? 0 : randomPick(random, [0, 1, 1, 2]),
  });
  // Each call costs every region, and more so through relays.
  const pace = plan.options.includes('topologies') ? count : 1;
  return { ...plan, voters: { ...changes, thinkMsMax: pace * randomPick(random, [150, 400]) } };
}
