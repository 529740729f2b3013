import { randomChance, randomInt, randomPick, SeededRandom } from '@skerry/base';
import { linkFaultKinds } from '../plan-regions.ts';
import type { Plan } from '../plan.ts';

const salt = 97 * 2 ** 33;
const nodeFaults = ['crash', 'powerCut', 'pause', 'cut', 'clockDrift', 'clockJump', 'transfer'] as const;

/**
 * Two to five small regions whose real clients make cross-region calls, while voting regions are partitioned, evicted,
 * lost and added.
 */
export function withVoters(plan: Plan): Plan {
  const random = new SeededRandom(plan.seed + salt);
  const count = randomPick(random, [2, 3, 3, 3, 3, 4, 4, 5]);
  const drawNodes = (): number => (randomChance(random, 0.1) ? 3 : 1);
  const isStable = randomChance(random, 0.15);
  const safetyMs = randomInt(random, 5_000, 8_000);
  const partitionCount = randomPick(random, [1, 1, 2]);
  const { legacyRuleShare: _, ...rest } = plan;
  return {
    ...rest,
    users: null,
    accounts: 0,
    calmMs: randomPick(random, [0, 1_200, 1_200]),
    safetyMs,
    nodeCount: drawNodes(),
    spareCount: 0,
    partitionCount,
    ...(randomChance(random, 0.15) && { replication: 1 }),
    ...(isStable && randomChance(random, 0.5) && { splits: { count: 2 * partitionCount, atMs: safetyMs / 2 } }),
    others: Array.from({ length: count - 1 }, () => ({ nodeCount: drawNodes(), spareCount: 0, clientCount: 1 })),
    thinkMsMax: randomPick(random, [150, 400]),
    faults: new Set(nodeFaults.filter(() => randomChance(random, 0.35))),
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
      faults: new Set(linkFaultKinds.filter((kind) => kind !== 'regionEvict' && randomChance(random, 0.35))),
    },
    voters: {
      founders: !isStable && count > 2 && randomChance(random, 0.4) ? count - 1 : count,
      outages: isStable ? 0 : randomInt(random, 0, 3),
      losses: isStable ? 0 : randomPick(random, [0, 1, 1, 2]),
    },
  };
}
