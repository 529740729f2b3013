import { randomChance, randomInt, randomPick, SeededRandom } from '@skerry/base';
import { disasterKinds, linkFaultKinds, type InstancesPlan } from '../plan-regions.ts';
import type { Plan } from '../plan.ts';

const salt = 157 * 2 ** 33;
const nodeFaults = ['crash', 'powerCut', 'pause', 'cut', 'slowDisk', 'clockJump', 'transfer'] as const;
const clusterDisasters = ['clusterRestored', 'clusterRewound', 'clusterReplaced', 'clusterEmptied'] as const;

/** Overrides for the seed's random choices, to reproduce a specific situation. */
export type InstancesChoices = Partial<InstancesPlan & Pick<Plan, 'partitionCount'> & { readonly regionCount: number }>;

/** One to three small regions with writers, and with instances that fail over, restart and outlive lost data. */
export function withInstances(plan: Plan, choices: InstancesChoices = {}): Plan {
  const random = new SeededRandom(plan.seed + salt);
  const drawn = {
    regionCount: randomPick(random, [1, 1, 2, 2, 2, 2, 2, 3]),
    partitionCount: randomPick(random, [1, 2, 2, 2, 3, 3, 4]),
  };
  const { regionCount, partitionCount, ...chosen } = { ...drawn, ...choices };
  // Exclude evictions. If an evicted region rejoins, it depends on timing whether an instance may drop that region's
  // values.
  const linkFaults = linkFaultKinds.filter((kind) => kind !== 'regionEvict' && randomChance(random, 0.25));
  const disaster = randomPick(random, regionCount === 1 ? clusterDisasters : disasterKinds);
  const instances: InstancesPlan = {
    count: randomInt(random, 2, 4),
    hasLayers: true,
    hasRestarts: randomChance(random, 0.85),
    hasOutages: randomChance(random, 0.85),
    hasRollouts: randomChance(random, 0.5),
    disaster: randomChance(random, 0.6) ? disaster : null,
    ...chosen,
  };
  const nodeCount = randomChance(random, regionCount === 1 ? 0.7 : 0.15) ? 3 : 1;
  // Rollouts need a finalized cluster.
  const { legacyRuleShare: _, finalizeShare: __, ...rest } = plan;
  return {
    ...rest,
    users: null,
    accounts: 0,
    calmMs: 0,
    safetyMs: randomInt(random, 3_500, 5_000),
    nodeCount,
    spareCount: 0,
    partitionCount,
    ...(nodeCount > 1 && randomChance(random, 0.25) && { replication: 1 }),
    others: Array.from({ length: regionCount - 1 }, () => ({ nodeCount: 1, spareCount: 0, clientCount: 1 })),
    thinkMsMax: randomPick(random, [1_200, 2_400]),
    faults: new Set(nodeFaults.filter(() => randomChance(random, 0.3))),
    faultEveryMs: randomPick(random, [1_500, 4_000]),
    delayMs: { min: 0.1, max: randomPick(random, [1, 5]) },
    syncMs: { min: 0.1, max: randomPick(random, [3, 10]) },
    timing: { tickMs: 80, heartbeatTicks: 2, electionTicksMin: 5, electionTicksMax: 8, linkRetryMs: 300 },
    limits: { regionLogBytesMax: randomChance(random, 0.1) ? 2_000 : 2 ** 28 },
    link: {
      delayMs: { min: 1, max: randomPick(random, [5, 40]) },
      // A link's log would keep the writes that a disaster is meant to lose.
      hasLog: plan.link.hasLog && instances.disaster === null,
      frameFaultChance: plan.link.frameFaultChance,
      faultEveryMs: randomPick(random, [1_500, 4_000]),
      faults: new Set(linkFaults),
    },
    instances,
  };
}
