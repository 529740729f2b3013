import { assertPresent, randomChance, randomInt, randomPick } from '@skerry/base';
import { defaultTiming } from '@skerry/replica';
import { asNewCluster } from '../framework/needs.ts';
import type { Drawing, Option } from '../framework/option.ts';
import { someOf } from '../framework/streams.ts';
import type { Plan } from '../plan.ts';
import { mistakeKinds, type Mistake, type MistakesPlan } from './plan.ts';

const nodeFaults = ['crash', 'powerCut', 'pause', 'cut', 'transfer'] as const;
/** The option cuts the links itself. */
const cuts: ReadonlySet<string> = new Set(['linkCut', 'linkOneWayCut', 'regionCutOff', 'regionCrash']);

export const mistakes: Option = {
  name: 'mistakes',
  help: 'a region or one of its nodes starts from older disks, empty or with a clock that is a year off, and without a flag',
  kind: 'workload',
  chance: 0.04,
  causes: ['regionLoss', 'unsafeRestore'],
  cannotTolerate: {
    lateRegions: 'a region that knows no other one cannot ask whether its disks are older',
    members: 'a snapshot has the members of its time, which may no longer exist',
    olderDisk: 'it sets disks back itself',
  },
  refuses: {
    upgrade: 'a region checks its restarts only from cluster version 0.9',
    placement: 'it sets back the voters of all partitions together',
    ...Object.fromEntries(
      ['halts', 'full-disks', 'survivors', 'returns', 'lasting', 'history', 'splits'].map((name) => [
        name,
        'it replaces whole disks while that option follows the state on them',
      ]),
    ),
  },
  refusesWorkloads: 'their checkers do not know which writes a mistake has lost',
  shape,
  draw: (plan, drawing) => ({ ...plan, mistakes: draw(plan, drawing) }),
  create: async (run) =>
    new (await import('./run.ts')).MistakesRun(run, assertPresent(run.system.plan.mistakes, 'its plan')),
};

function shape(plan: Plan, { random }: Drawing): Plan {
  const others = Array.from({ length: randomPick(random, [1, 2, 2]) }, () => 1);
  return {
    ...asNewCluster(plan),
    calmMs: 1_000,
    safetyMs: 4_000,
    nodeCount: randomPick(random, [1, 3, 3]),
    spareCount: 0,
    partitionCount: randomPick(random, [1, 1, 2]),
    others: others.map((nodeCount) => ({ nodeCount, spareCount: 0, clientCount: 0 })),
    faults: new Set(someOf(random, nodeFaults, 0.3)),
    faultEveryMs: 2_000,
    delayMs: { min: 0.1, max: Math.min(plan.delayMs.max, 15) },
    timing: {
      ...plan.timing,
      tickMs: 50,
      heartbeatTicks: 2,
      electionTicksMin: 6,
      electionTicksMax: 12,
      linkHeartbeatMs: defaultTiming.linkHeartbeatMs,
      linkRetryMs: 300,
      clockJumpMsMax: defaultTiming.clockJumpMsMax,
      tombstoneKeepMs: randomPick(random, [100, 3_600_000]),
    },
    limits: {
      logKeepEntries: randomPick(random, [30, 10_000]),
      regionLogBytesMax: randomPick(random, [4_000, 2 ** 28]),
    },
    link: { ...plan.link, faults: new Set([...plan.link.faults].filter((kind) => !cuts.has(kind))) },
  };
}

function draw({ nodeCount, others }: Plan, { random }: Drawing): MistakesPlan {
  const kinds = mistakeKinds.filter((kind) => nodeCount >= 3 || !kind.startsWith('node'));
  const indexes = others.map((_, at) => at + 1);
  const mistake = (): Mistake => ({
    kind: randomPick(random, [...kinds, 'snapshot', 'snapshot']),
    lostMs: randomInt(random, 0, 2_000),
    cutBefore: indexes.filter(() => randomChance(random, 0.25)),
    cutAfter: indexes.filter(() => randomChance(random, 0.6)),
    afterMs: randomInt(random, 500, 5_000),
    direction: randomPick(random, [1, 1, -1]),
  });
  return {
    mistakes: Array.from({ length: randomPick(random, [1, 1, 2]) }, mistake),
    pauseMsMax: randomPick(random, [100, 400]),
  };
}
