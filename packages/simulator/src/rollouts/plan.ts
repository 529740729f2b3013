import { randomChance, randomInt, randomPick, SeededRandom } from '@skerry/base';
import { linkFaultKinds } from '../plan-regions.ts';
import type { Plan } from '../plan.ts';

const salt = 149 * 2 ** 33;
const nodeFaults = ['crash', 'powerCut', 'pause', 'cut', 'clockJump', 'transfer'] as const;

/** Two or three small regions with instances, in which operators start, abort and promote rollouts, and write hotfixes. */
export function withRollouts(plan: Plan): Plan {
  const random = new SeededRandom(plan.seed + salt);
  const count = randomPick(random, [2, 3, 3]);
  const drawNodes = (): number => (randomChance(random, 0.05) ? 3 : 1);
  const linkFaults = linkFaultKinds.filter((kind) => kind !== 'regionEvict' && randomChance(random, 0.25));
  // Rollouts need a finalized cluster.
  const { legacyRuleShare: _, finalizeShare: __, ...rest } = plan;
  return {
    ...rest,
    users: null,
    accounts: 0,
    calmMs: 1_200,
    safetyMs: randomInt(random, 6_000, 9_000),
    nodeCount: drawNodes(),
    spareCount: 0,
    partitionCount: randomPick(random, [1, 1, 1, 2, 2, 4]),
    others: Array.from({ length: count - 1 }, () => ({ nodeCount: drawNodes(), spareCount: 0, clientCount: 1 })),
    thinkMsMax: randomPick(random, [1_500, 3_000]),
    faults: new Set(nodeFaults.filter(() => randomChance(random, 0.2))),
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
      faults: new Set(randomChance(random, 0.7) ? [...linkFaults, 'regionCutOff' as const] : linkFaults),
    },
    rollouts: {
      instances: randomInt(random, 3, 6),
      instanceFaults: randomPick(random, [0, 0, 1, 3]),
      meddleChance: randomPick(random, [0, 0.3, 0.7]),
    },
  };
}
