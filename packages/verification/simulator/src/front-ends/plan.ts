import { randomChance, randomInt, randomPick, SeededRandom } from '@skerry/base';
import { linkFaultKinds } from '../plan-regions.ts';
import type { Plan } from '../plan.ts';

const salt = 101 * 2 ** 33;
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

/** Two to four small regions whose clients make the calls of the etcd and Consul front ends, while operators move lock regions. */
export function withFrontEnds(plan: Plan): Plan {
  const random = new SeededRandom(plan.seed + salt);
  const count = randomPick(random, [2, 2, 3, 3, 3, 4]);
  const drawNodes = (): number => (randomChance(random, 0.25) ? 3 : 1);
  const { legacyRuleShare: _, ...rest } = plan;
  return {
    ...rest,
    users: null,
    accounts: 0,
    history: { enableAtMs: null, purgeEveryMs: null },
    safetyMs: randomInt(random, 6_000, 9_000),
    nodeCount: drawNodes(),
    spareCount: 0,
    partitionCount: 1,
    others: Array.from({ length: count - 1 }, () => ({ nodeCount: drawNodes(), spareCount: 0, clientCount: 1 })),
    thinkMsMax: randomPick(random, [60, 120]),
    faults: new Set(nodeFaults.filter(() => randomChance(random, 0.35))),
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
      faults: new Set(linkFaultKinds.filter((kind) => kind !== 'regionEvict' && randomChance(random, 0.3))),
    },
    frontEnds: {
      founders: randomChance(random, 0.25) ? count - 1 : count,
      outages: randomChance(random, 0.15) ? 1 : 0,
      losses: randomPick(random, [0, 0, 1, 2]),
    },
  };
}
