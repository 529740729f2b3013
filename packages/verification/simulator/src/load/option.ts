import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import { asNewCluster, atLeast } from '../framework/needs.ts';
import type { Drawing, Option } from '../framework/option.ts';
import type { Disturbance } from './plan.ts';
import { coarseTicks, type Plan } from '../plan.ts';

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
/** The disturbances that affect every workload, each with the random fault that it resembles. */
const slowdownKinds = [
  ['pauseAll', 'pause'],
  ['pauseLeader', 'pause'],
  ['quota', 'pause'],
  ['killLeader', 'crash'],
  ['slowDisks', 'slowDisk'],
] as const;

export const load: Option = {
  name: 'load',
  help: 'nodes pay for CPU time and syncs, while a fleet keeps leases and locks through pauses, CPU quotas and slow disks',
  kind: 'workload',
  chance: 0.03,
  cannotTolerate: { regionLoss: 'the recovery of a region ends its leases before their holders can notice' },
  shape,
  // The limits on the fleet's recovery assume the default election timeouts.
  fit: (plan) => ({
    ...atLeast(plan, { nodes: 3 }),
    timing: { ...plan.timing, ...(plan.timing.tickMs !== undefined && coarseTicks) },
  }),
  draw,
  create: async (run) => new (await import('./run.ts')).LoadRun(run),
};

/** One region of three or five nodes with the default timeouts, a small fleet, and sometimes two more regions of one node. */
function shape(plan: Plan, { random }: Drawing): Plan {
  const hasRegions = randomChance(random, 0.2);
  return {
    ...asNewCluster(plan),
    ...(randomChance(random, 0.25) && { finalizeShare: randomInt(random, 20, 100) / 100 }),
    calmMs: 0,
    safetyMs: 6_000,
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
  };
}

function draw(plan: Plan, { random, isAlone, allows }: Drawing): Plan {
  // A simulated client stands for many real ones, so its requests and connections cost several times as much.
  const weight = randomPick(random, [2, 5, 10]);
  const slowdowns = slowdownKinds.filter(([, hazard]) => allows(hazard)).map(([kind]) => kind);
  const slowdown = isAlone || slowdowns.length === 0 ? null : drawDisturbance(random, slowdowns);
  return {
    ...plan,
    load: {
      costs: { turnMs: 0.05, eventMs: 0.03, requestMs: 0.05 * weight, connectionMs: 0.6 * weight, syncMs: 0.2 },
      memberCount: plan.others.length > 0 || !isAlone ? randomInt(random, 6, 12) : randomInt(random, 10, 24),
      isAlone,
      slowdown: slowdown && { ...slowdown, forMs: Math.min(slowdown.forMs, 4_000) },
      disturbances: Array.from({ length: isAlone ? 2 : 1 }, () => drawDisturbance(random, kinds)),
    },
  };
}

function drawDisturbance(random: SeededRandom, choice: readonly Disturbance['kind'][]): Disturbance {
  const kind = randomPick(random, choice);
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
