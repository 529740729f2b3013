import { randomChance, randomInt, randomPick, SeededRandom } from '@skerry/base';
import { linkFaultKinds, type RolloutsPlan } from '../plan-regions.ts';
import type { Plan } from '../plan.ts';

const salt = 149 * 2 ** 33;
const nodeFaults = ['crash', 'powerCut', 'pause', 'cut', 'clockJump', 'transfer'] as const;
const badQualities = ['picky', 'picky', 'sick', 'invalid', 'wedge', 'crash', 'crash', 'quit'] as const;

/** Two or three small regions with instances, in which operators start, abort and promote rollouts, and write hotfixes. */
export function withRollouts(plan: Plan): Plan {
  const random = new SeededRandom(plan.seed + salt);
  const rollouts = drawRollouts(random);
  const hasNodeFaults = !rollouts.isCalm && !rollouts.isAbandoned && randomChance(random, 0.5);
  const hasLinkFaults = !rollouts.isCalm && randomChance(random, rollouts.hasRivals ? 0.8 : 0.4);
  const count = randomPick(random, [2, 2, 3]);
  const drawNodes = (): number => (randomChance(random, 0.05) ? 3 : 1);
  const linkFaults = linkFaultKinds.filter((kind) => kind !== 'regionEvict' && randomChance(random, 0.25));
  // Rollouts need a finalized cluster.
  const { legacyRuleShare: _, finalizeShare: __, ...rest } = plan;
  return {
    ...rest,
    users: null,
    accounts: 0,
    calmMs: 1_200,
    safetyMs: randomInt(random, 5_000, 7_500) + (rollouts.outage === 'before' ? 1_000 : 0),
    nodeCount: drawNodes(),
    spareCount: 0,
    partitionCount: randomPick(random, [1, 1, 1, 2, 2, 4]),
    others: Array.from({ length: count - 1 }, () => ({ nodeCount: drawNodes(), spareCount: 0, clientCount: 1 })),
    thinkMsMax: randomPick(random, [1_500, 3_000]),
    faults: new Set(nodeFaults.filter(() => hasNodeFaults && randomChance(random, 0.3))),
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
    rollouts: { ...rollouts, nestedDelayMs: randomChance(random, 0.4) ? randomInt(random, 600, 2_000) : 0 },
  };
}

function drawRollouts(random: SeededRandom): Omit<RolloutsPlan, 'nestedDelayMs'> {
  const isCalm = randomChance(random, 0.2);
  const isRough = (chance: number): boolean => !isCalm && randomChance(random, chance);
  const hasRivals = isRough(0.3);
  return {
    isCalm,
    hasRivals,
    instances: randomInt(random, 3, 5),
    hasNestedInstance: randomChance(random, 0.25),
    qualities: ['good', 'good', 'good', ...badQualities.filter(() => isRough(0.3))],
    deployment: randomChance(random, isCalm ? 0.8 : 0.2) ? randomPick(random, ['surge', 'recreate']) : null,
    outage: isRough(0.35) ? randomPick(random, ['before', 'before', 'during']) : null,
    isFleetSick: isRough(0.12),
    isAbandoned: isRough(0.06),
    instanceFaults: isCalm ? 0 : randomPick(random, [0, 0, 0, 1, 2]),
    meddleChance: randomPick(random, hasRivals ? [0, 0.3, 0.6] : [0, 0, 1]),
  };
}
