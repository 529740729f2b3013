import { assertPresent, randomChance, randomInt, randomPick } from '@skerry/base';
import { fitDelivery, needsRecords, otherRegions } from '../fleet/needs.ts';
import type { Drawing, Option } from '../framework/option.ts';
import { someOf } from '../framework/streams.ts';
import { linkFaultKinds } from '../plan-regions.ts';
import type { Plan } from '../plan.ts';
import type { GuardsPlan } from './plan.ts';

const nodeFaults = ['crash', 'crashInTurn', 'crashAll', 'powerCut', 'pause', 'cut', 'slowDisk', 'transfer'] as const;

export const guards: Option = {
  name: 'guards',
  help: 'clients write against schemas, protections and freezes, alter promotions, and purge secrets (I21, I31)',
  kind: 'workload',
  chance: 0.06,
  cannotTolerate: needsRecords('a schema, a protection or a purge'),
  fit: fitDelivery,
  shape,
  draw,
  create: async (run) =>
    new (await import('./run.ts')).GuardsRun(run, assertPresent(run.system.plan.guards, 'its plan')),
};

/** One to three small regions whose nodes restart often, and must then know the rules before they accept a write. */
function shape(plan: Plan, { random }: Drawing): Plan {
  const regionCount = randomPick(random, [1, 2, 2, 2, 3]);
  return {
    ...plan,
    calmMs: 1_200,
    safetyMs: 5_000,
    nodeCount: regionCount === 1 || randomChance(random, 0.25) ? 3 : 1,
    spareCount: 0,
    partitionCount: randomPick(random, [1, 1, 2, 3]),
    others: otherRegions(regionCount),
    faults: new Set(someOf(random, nodeFaults, 0.5)),
    faultEveryMs: randomPick(random, [600, 1_500]),
    delayMs: { min: 0.1, max: randomPick(random, [1, 5]) },
    syncMs: { min: 0.1, max: 3 },
    timing: { tickMs: 60, heartbeatTicks: 2, electionTicksMin: 5, electionTicksMax: 10, linkRetryMs: 300 },
    limits: { regionLogBytesMax: randomPick(random, [2_000, 2 ** 28, 2 ** 28]) },
    link: {
      ...plan.link,
      delayMs: { min: 1, max: randomPick(random, [5, 40]) },
      faultEveryMs: 2_000,
      faults: new Set(someOf(random, linkFaultKinds, 0.25)),
    },
  };
}

function draw(plan: Plan, { random, allows }: Drawing): Plan {
  const section: GuardsPlan = {
    phaseMs: randomInt(random, 1_500, 2_500),
    thinkMsMax: randomPick(random, [150, 400]),
    minRolloutMs: randomPick(random, [0, 600, 600]),
    cutsOff: randomChance(random, 0.5) && allows('regionCutOff'),
  };
  return { ...plan, guards: section };
}
