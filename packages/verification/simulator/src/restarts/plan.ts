import { randomChance, randomPick, SeededRandom } from '@skerry/base';
import type { RestartChange, RestartingShape, RestartsPlan } from '../plan-restarts.ts';
import type { Plan } from '../plan.ts';

const salt = 263 * 2 ** 33;
const nodeFaults = ['crash', 'powerCut', 'pause', 'clockJump', 'transfer'] as const;
const linkFaults = [
  'linkLoss',
  'linkDuplicates',
  'linkReordering',
  'linkReplay',
  'linkStall',
  'linkOneWayCut',
] as const;
const disturbances = ['kill', 'stop', 'pause', 'freeze', 'isolation', 'partition', 'outage'] as const;
const changes: readonly RestartChange[] = [
  'write',
  'write',
  'write',
  'badWrite',
  'badWrite',
  'badWrite',
  'pickyWrite',
  'rollout',
  'badRollout',
  'gatedRollout',
  'hotfixedRollout',
  'undoneRollout',
  'revocation',
];

/** One to three small regions, with applications that every change restarts. */
export function withRestarts(plan: Plan): Plan {
  const random = new SeededRandom(plan.seed + salt);
  const regionCount = randomPick(random, [1, 1, 2, 2, 2, 2, 3]);
  const restarts = drawRestarts(random, regionCount);
  const isRough = (chance: number): boolean => !restarts.isCalm && randomChance(random, chance);
  const [hasNodeFaults, hasLinkFaults] = [isRough(0.3), isRough(0.3)];
  // Rollouts need a finalized cluster.
  const { legacyRuleShare: _, finalizeShare: __, ...rest } = plan;
  return {
    ...rest,
    users: null,
    accounts: 0,
    calmMs: 6_000,
    nodeCount: regionCount === 1 && hasNodeFaults ? 3 : 1,
    spareCount: 0,
    partitionCount: randomPick(random, regionCount === 1 ? [2, 3] : [1, 1, 2]),
    others: Array.from({ length: regionCount - 1 }, () => ({ nodeCount: 1, spareCount: 0, clientCount: 1 })),
    faults: new Set(nodeFaults.filter(() => hasNodeFaults && randomChance(random, 0.5))),
    faultEveryMs: 10_000,
    delayMs: { min: 0.1, max: 1 },
    syncMs: { min: 0.1, max: 3 },
    // A run spans several leases, and its heartbeats would otherwise cost more than its restarts.
    timing: { tickMs: 250, heartbeatTicks: 2, electionTicksMin: 5, electionTicksMax: 8, linkHeartbeatMs: 1_000 },
    limits: {},
    link: {
      delayMs: { min: 1, max: randomPick(random, [5, 40, 120]) },
      hasLog: randomChance(random, 0.15),
      frameFaultChance: plan.link.frameFaultChance,
      faultEveryMs: 5_000,
      faults: new Set(linkFaults.filter(() => hasLinkFaults && randomChance(random, 0.4))),
    },
    restarts,
  };
}

function drawRestarts(random: SeededRandom, regionCount: number): RestartsPlan {
  const isCalm = randomChance(random, 0.25);
  const budgets = randomPick(random, [[1], [1], [1], [2], [1, 2]]);
  const shapeOf = (index: number, maxUnavailable: number | null): RestartingShape => ({
    home: index % regionCount,
    maxUnavailable,
    hasCommand: maxUnavailable !== null && randomChance(random, 0.6),
    mayFailOver: regionCount > 1 && randomChance(random, 0.3),
  });
  const instances = Array.from({ length: randomPick(random, [3, 3, 4, 5]) }, (_, index) =>
    shapeOf(index, randomPick(random, budgets)),
  );
  if (randomChance(random, 0.4)) instances.push(shapeOf(instances.length, null));
  return {
    isCalm,
    instances,
    patienceMs: randomPick(random, [3_000, 6_000]),
    changes: Array.from({ length: randomPick(random, [1, 2, 2]) }, () => randomPick(random, changes)),
    disturbances: isCalm ? [] : [randomPick(random, disturbances), randomPick(random, disturbances)],
  };
}
