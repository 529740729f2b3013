import { assertPresent, randomChance, randomInt, randomPick } from '@skerry/base';
import { fitDelivery, needsRecords, otherRegions, withoutFaults } from '../fleet/needs.ts';
import type { Drawing, Option } from '../framework/option.ts';
import { someOf } from '../framework/streams.ts';
import { linkFaultKinds } from '../plan-regions.ts';
import type { Plan } from '../plan.ts';
import type { RolloutsPlan } from './plan.ts';

const nodeFaults = ['crash', 'powerCut', 'pause', 'cut', 'clockJump', 'transfer'] as const;
const badQualities = ['picky', 'picky', 'sick', 'invalid', 'wedge', 'crash', 'crash', 'quit'] as const;

export const rollouts: Option = {
  name: 'rollouts',
  help: 'operators start, abort, promote and undo staged rollouts, while instances and controllers fail (I22, I23, I25)',
  kind: 'workload',
  chance: 0.06,
  cannotTolerate: needsRecords('the abort or the promotion of a rollout'),
  fit: fitDelivery,
  shape,
  draw,
  create: async (run) =>
    new (await import('./run.ts')).RolloutsRun(run, assertPresent(run.system.plan.rollouts, 'its plan')),
};

/** Two or three small regions. */
function shape(plan: Plan, { random }: Drawing): Plan {
  const [hasNodeFaults, hasLinkFaults] = [randomChance(random, 0.5), randomChance(random, 0.5)];
  const drawNodes = (): number => (randomChance(random, 0.05) ? 3 : 1);
  const linkFaults = someOf(random, linkFaultKinds, 0.25);
  return {
    ...plan,
    calmMs: 1_200,
    safetyMs: 5_000,
    nodeCount: drawNodes(),
    spareCount: 0,
    partitionCount: randomPick(random, [1, 1, 1, 2, 2, 4]),
    others: otherRegions(randomPick(random, [2, 2, 3])).map((region) => ({ ...region, nodeCount: drawNodes() })),
    faults: new Set(hasNodeFaults ? someOf(random, nodeFaults, 0.3) : []),
    faultEveryMs: 6_000,
    delayMs: { min: 0.1, max: 1 },
    syncMs: { min: 0.1, max: 3 },
    timing: { tickMs: 60, heartbeatTicks: 2, electionTicksMin: 5, electionTicksMax: 10, linkRetryMs: 300 },
    limits: { regionLogBytesMax: randomPick(random, [2_000, 2 ** 28, 2 ** 28]) },
    link: {
      delayMs: { min: 1, max: randomPick(random, [5, 40]) },
      hasLog: plan.link.hasLog,
      frameFaultChance: plan.link.frameFaultChance,
      faultEveryMs: randomPick(random, [1_500, 4_000]),
      faults: new Set(hasLinkFaults ? [...linkFaults, 'regionCutOff' as const] : []),
    },
  };
}

function draw(plan: Plan, { random, isAlone, allows }: Drawing): Plan {
  const isCalm = randomChance(random, 0.2) && isAlone;
  const isRough = (chance: number): boolean => !isCalm && randomChance(random, chance);
  const hasRivals = isRough(0.3);
  const hasOutage = isRough(0.35) && plan.others.length > 0 && allows('regionCrash');
  const section: RolloutsPlan = {
    isCalm,
    hasRivals,
    durationMs: randomInt(random, 4_000, 6_500),
    thinkMsMax: randomPick(random, [1_500, 3_000]),
    nestedDelayMs: randomChance(random, 0.4) ? randomInt(random, 600, 2_000) : 0,
    instances: randomInt(random, 3, 5),
    hasNestedInstance: randomChance(random, 0.25),
    qualities: ['good', 'good', 'good', ...badQualities.filter(() => isRough(0.3))],
    deployment: randomChance(random, isCalm ? 0.8 : 0.2) ? randomPick(random, ['surge', 'recreate']) : null,
    outage: hasOutage ? randomPick(random, ['before', 'before', 'during']) : null,
    isFleetSick: isRough(0.12),
    isAbandoned: isRough(0.06) && isAlone,
    instanceFaults: isCalm ? 0 : randomPick(random, [0, 0, 0, 1, 2]),
    meddleChance: randomPick(random, hasRivals ? [0, 0.3, 0.6] : [0, 0, 1]),
  };
  // An election renews all leases, so only a run without faults of nodes can limit the life of a dead controller's heartbeat.
  const faulty: Plan = section.isAbandoned ? { ...plan, faults: new Set() } : plan;
  return { ...(isCalm ? withoutFaults(plan) : faulty), rollouts: section };
}
