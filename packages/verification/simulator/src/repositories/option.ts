import { assertPresent, randomChance, randomInt, randomPick } from '@skerry/base';
import { fitDelivery, needsRecords, otherRegions, withoutFaults } from '../fleet/needs.ts';
import { atLeast } from '../framework/needs.ts';
import type { Drawing, Option } from '../framework/option.ts';
import { someOf } from '../framework/streams.ts';
import { linkFaultKinds } from '../plan-regions.ts';
import type { Plan } from '../plan.ts';
import type { RepositoriesPlan } from './plan.ts';

const nodeFaults = ['crash', 'powerCut', 'pause', 'transfer'] as const;
const disturbances = ['stop', 'stop', 'kill', 'cutOff', 'cutOff', 'outage'] as const;

export const repositories: Option = {
  name: 'repositories',
  help: 'pipelines apply the commits of a repository, while instances restart and their region is cut off (I30)',
  kind: 'workload',
  chance: 0.03,
  cannotTolerate: needsRecords('a verdict, or the record that an instance was seen'),
  fit: (plan) => atLeast(fitDelivery(plan), { regions: 2 }),
  shape,
  draw,
  create: async (run) =>
    new (await import('./run.ts')).RepositoriesRun(run, assertPresent(run.system.plan.repositories, 'its plan')),
};

/** Two or three small regions. */
function shape(plan: Plan, { random }: Drawing): Plan {
  const [hasNodeFaults, hasLinkFaults] = [randomChance(random, 0.2), randomChance(random, 0.25)];
  return {
    ...plan,
    calmMs: 2_000,
    safetyMs: 7_000,
    nodeCount: hasNodeFaults && randomChance(random, 0.3) ? 3 : 1,
    spareCount: 0,
    partitionCount: randomPick(random, [1, 1, 2, 4]),
    others: otherRegions(randomPick(random, [2, 2, 3])),
    faults: new Set(hasNodeFaults ? someOf(random, nodeFaults, 0.5) : []),
    faultEveryMs: 6_000,
    delayMs: { min: 0.1, max: 1 },
    syncMs: { min: 0.1, max: 3 },
    timing: { tickMs: 100, heartbeatTicks: 2, electionTicksMin: 5, electionTicksMax: 8, linkRetryMs: 300 },
    limits: {},
    link: {
      delayMs: { min: 1, max: randomPick(random, [5, 40]) },
      hasLog: plan.link.hasLog,
      frameFaultChance: plan.link.frameFaultChance,
      faultEveryMs: 3_000,
      faults: new Set(hasLinkFaults ? someOf(random, linkFaultKinds, 0.3) : []),
    },
  };
}

function draw(plan: Plan, { random, isAlone, allows }: Drawing): Plan {
  const isCalm = randomChance(random, 0.15) && isAlone;
  const isRough = (chance: number): boolean => !isCalm && randomChance(random, chance);
  const section: RepositoriesPlan = {
    isCalm,
    hasCalmStart: isAlone,
    pushes: randomInt(random, 4, 6),
    hasStaging: randomChance(random, 0.35),
    hold: randomChance(random, 0.25),
    minInstances: randomPick(random, [null, null, null, null, 0, 2]),
    isFleetLate: isRough(0.1),
    isFleetSpread: randomChance(random, 0.3),
    hasWorker: randomChance(random, 0.5),
    disturbances: disturbances.filter(
      (kind) =>
        isRough(0.5) && (kind !== 'cutOff' || allows('regionCutOff')) && (kind !== 'outage' || allows('regionCrash')),
    ),
  };
  return { ...(isCalm ? withoutFaults(plan) : plan), repositories: section };
}
