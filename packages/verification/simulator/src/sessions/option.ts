import { randomChance, randomInt, randomPick } from '@skerry/base';
import { asNewCluster, atLeast } from '../framework/needs.ts';
import type { Drawing, Option } from '../framework/option.ts';
import type { Plan } from '../plan.ts';

export const sessions: Option = {
  name: 'sessions',
  help: 'sessions write cross-partition transactions, and continue in another region while that still holds them back',
  kind: 'workload',
  chance: 0.06,
  cannotTolerate: { regionLoss: 'a session that saw writes which were lost with their region never catches up' },
  shape,
  fit: (plan) => atLeast(plan, { regions: 2, partitions: 2 }),
  draw: (plan, { random, allows }) => ({
    ...plan,
    sessions: { txnCount: randomInt(random, 10, 40), stopsNode: randomChance(random, 0.4) && allows('crash') },
  }),
  create: async (run) => new (await import('./run.ts')).SessionsRun(run),
};

/** A region of one node that writes, and a region of two or three nodes, usually with partition placement, that reads. */
function shape(plan: Plan, { random }: Drawing): Plan {
  return {
    ...asNewCluster(plan),
    calmMs: 0,
    safetyMs: 6_000,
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
  };
}
