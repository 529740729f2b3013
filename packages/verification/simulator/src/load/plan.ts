import { randomChance, randomInt, randomPick, SeededRandom } from '@skerry/base';
import type { Disturbance } from '../plan-load.ts';
import { coarseTicks, type Plan } from '../plan.ts';

const salt = 223 * 2 ** 33;
const kinds: readonly Disturbance['kind'][] = [
  'pauseAll',
  'pauseAll',
  'pauseLeader',
  'killLeader',
  'quota',
  'slowDisks',
  'slowDisks',
  'slowDisks',
  'massExpiry',
  'cutClients',
  'largeValue',
];

/** One region of three or five nodes with the default timeouts, a small fleet, and sometimes two more regions of one node. */
export function withLoad(plan: Plan): Plan {
  const random = new SeededRandom(plan.seed + salt);
  const hasRegions = randomChance(random, 0.2);
  const disturbances = Array.from({ length: 2 }, () => drawDisturbance(random));
  // A simulated client stands for many real ones, so its requests and connections cost several times as much.
  const weight = randomPick(random, [2, 5, 10]);
  const { legacyRuleShare: _rule, finalizeShare: _share, ...rest } = plan;
  return {
    ...rest,
    ...(randomChance(random, 0.25) && { initialRelease: 5, finalizeShare: randomInt(random, 20, 100) / 100 }),
    users: null,
    accounts: 0,
    calmMs: 0,
    safetyMs: disturbances.reduce((sum, { forMs }) => sum + forMs, 0),
    nodeCount: !hasRegions && randomChance(random, 0.15) ? 5 : 3,
    spareCount: 0,
    partitionCount: hasRegions ? 1 : randomPick(random, [1, 1, 1, 2, 3]),
    others: Array.from({ length: hasRegions ? 2 : 0 }, () => ({ nodeCount: 1, spareCount: 0, clientCount: 1 })),
    faults: new Set(),
    delayMs: { min: 0.1, max: randomPick(random, [0.5, 2]) },
    syncMs: { min: 0.2, max: randomPick(random, [1, 5, 15]) },
    timing: { ...((randomChance(random, 0.7) || hasRegions) && coarseTicks), globalLockTtlMsMax: 3_000 },
    limits: {},
    link: { ...plan.link, delayMs: { min: 1, max: randomPick(random, [5, 40]) }, faults: new Set() },
    load: {
      costs: { turnMs: 0.05, eventMs: 0.03, requestMs: 0.05 * weight, connectionMs: 0.6 * weight, syncMs: 0.2 },
      memberCount: hasRegions ? randomInt(random, 6, 12) : randomInt(random, 10, 24),
      disturbances,
    },
  };
}

function drawDisturbance(random: SeededRandom): Disturbance {
  const kind = randomPick(random, kinds);
  const forMs = randomInt(random, 2_000, 6_000);
  switch (kind) {
    case 'pauseAll':
      return { kind, forMs: randomInt(random, 2_000, 20_000), cpuShare: randomPick(random, [1, 0.25]) };
    case 'quota':
      return { kind, forMs, cpuShare: randomPick(random, [0.1, 0.25]) };
    case 'slowDisks':
      return {
        kind,
        forMs,
        syncMs: randomPick(random, [300, 1_000, 1_000, 1_000, 2_000, 3_000]),
        disks: randomPick(random, ['all', 'all', 'all', 'leader', 'followers', 'majority'] as const),
        restartsLeader: randomChance(random, 0.25),
      };
    case 'massExpiry':
      return { kind, forMs, leaseCount: randomInt(random, 80, 300) };
    case 'pauseLeader':
    case 'killLeader':
    case 'cutClients':
    case 'largeValue':
      return { kind, forMs };
  }
}
