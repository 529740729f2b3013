import { randomChance, randomInt, randomPick, SeededRandom } from '@skerry/base';
import type { Plan } from '../plan.ts';

const salt = 211 * 2 ** 33;

/** A region of one node that writes, and a region of two or three nodes, usually with partition placement, that reads. */
export function withSessions(plan: Plan): Plan {
  const random = new SeededRandom(plan.seed + salt);
  const { legacyRuleShare: _, finalizeShare: __, ...rest } = plan;
  return {
    ...rest,
    users: null,
    accounts: 0,
    calmMs: 0,
    nodeCount: 1,
    spareCount: 0,
    partitionCount: randomPick(random, [2, 3, 4]),
    replication: randomPick(random, [1, 2, 2, 3]),
    others: [{ nodeCount: randomPick(random, [2, 3, 3]), spareCount: 0, clientCount: 1 }],
    faults: new Set(),
    delayMs: { min: 0.1, max: randomPick(random, [1, 5]) },
    syncMs: { min: 0.1, max: randomPick(random, [3, 10]) },
    timing: { tickMs: 20, heartbeatTicks: 3, electionTicksMin: 10, electionTicksMax: 20 },
    limits: {},
    link: { ...plan.link, delayMs: { min: 1, max: randomPick(random, [5, 40]) }, faults: new Set() },
    sessions: { txnCount: randomInt(random, 10, 40), stopsNode: randomChance(random, 0.4) },
  };
}
