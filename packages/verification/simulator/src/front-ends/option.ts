import { randomChance, randomInt, randomPick } from '@skerry/base';
import { atLeast } from '../framework/needs.ts';
import type { Drawing, Option } from '../framework/option.ts';
import { someOf } from '../framework/streams.ts';
import { linkFaultKinds } from '../plan-regions.ts';
import type { Plan } from '../plan.ts';
import { allowedChanges } from '../voters/region-changes.ts';

const nodeFaults = [
  'crash',
  'powerCut',
  'pause',
  'cut',
  'clockJump',
  'lostAnswers',
  'transfer',
  'crashInTurn',
] as const;

const onePartition = 'the etcd and Consul APIs need a region with one partition';

export const frontEnds: Option = {
  name: 'front-ends',
  help: 'clients use the operations behind the etcd and Consul APIs (program, range, changes), while operators move lock regions',
  kind: 'workload',
  chance: 0.06,
  refuses: { splits: onePartition, placement: onePartition, bank: onePartition, sessions: onePartition },
  cannotTolerate: {
    lateRegions: 'a region that knows no other region accepts every guarded write',
    unsafeRestore: 'a region that is restored without --restored still acts on the lock regions in its backup',
  },
  // The operator that these two share adds only regions that know the founders.
  accepts: ['voters', 'front-ends'],
  shape,
  fit: (plan) => ({
    ...atLeast(plan, { regions: 2, safetyMs: 4_000 }),
    partitionCount: 1,
    history: { enableAtMs: null, purgeEveryMs: null },
  }),
  draw,
  create: async (run) => new (await import('./run.ts')).FrontEndsRun(run),
};

/** Two to four small regions whose clients make the calls of the etcd and Consul front ends, while operators move lock regions. */
function shape(plan: Plan, { random }: Drawing): Plan {
  const count = randomPick(random, [2, 2, 3, 3, 3, 4]);
  const drawNodes = (): number => (randomChance(random, 0.25) ? 3 : 1);
  return {
    ...plan,
    safetyMs: randomInt(random, 6_000, 9_000),
    nodeCount: drawNodes(),
    spareCount: 0,
    others: Array.from({ length: count - 1 }, () => ({ nodeCount: drawNodes(), spareCount: 0, clientCount: 1 })),
    faults: new Set(someOf(random, nodeFaults, 0.35)),
    faultEveryMs: randomPick(random, [1_000, 3_000]),
    delayMs: { min: 0.1, max: 1 },
    syncMs: { min: 0.1, max: 3 },
    timing: {
      tickMs: 20,
      heartbeatTicks: 3,
      electionTicksMin: 10,
      electionTicksMax: 20,
      linkRetryMs: randomPick(random, [200, 1_000]),
      tombstoneKeepMs: randomPick(random, [100, 3_600_000]),
    },
    limits: {
      logKeepEntries: randomPick(random, [10, 10_000]),
      regionLogBytesMax: randomPick(random, [1_000, 2 ** 28]),
      historyBytesMax: randomPick(random, [8_000, 2 ** 28, 2 ** 28]),
    },
    link: {
      ...plan.link,
      faultEveryMs: randomPick(random, [1_000, 3_000]),
      faults: new Set(someOf(random, linkFaultKinds, 0.3).filter((kind) => kind !== 'regionEvict')),
    },
  };
}

function draw(plan: Plan, drawing: Drawing): Plan {
  const { random, isAlone } = drawing;
  const count = plan.others.length + 1;
  const changes = allowedChanges(plan, drawing, {
    founders: randomChance(random, 0.25) ? count - 1 : count,
    outages: randomChance(random, 0.15) ? 1 : 0,
    losses: randomPick(random, [0, 0, 1, 2]),
  });
  // Reading every revision takes quadratic time, and other workloads add revisions of their own.
  const thinkMsMax = randomPick(random, [60, 120]) * (isAlone ? 1 : count);
  // A compaction also removes the history of other workloads' keys.
  const section = { ...changes, thinkMsMax, compacts: isAlone };
  return { ...plan, frontEnds: section };
}
