import { assertPresent, randomChance, randomPick } from '@skerry/base';
import { fitDelivery, needsRecords, otherRegions, withoutFaults } from '../fleet/needs.ts';
import type { Drawing, Option } from '../framework/option.ts';
import { someOf } from '../framework/streams.ts';
import type { Plan } from '../plan.ts';
import type { RestartChange, RestartingShape, RestartsPlan } from './plan.ts';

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
  'lateWrite',
  'lateWrite',
  'lateWrite',
  'sickWrite',
  'reload',
  'reload',
  'badReload',
  'rollout',
  'badRollout',
  'gatedRollout',
  'hotfixedRollout',
  'undoneRollout',
  'revocation',
];

export const restarts: Option = {
  name: 'restarts',
  help: 'agents restart their applications for each change, within a budget (I32)',
  kind: 'workload',
  chance: 0.03,
  cannotTolerate: needsRecords('the claim of an instance that is restarting'),
  fit: fitDelivery,
  shape,
  draw,
  create: async (run) =>
    new (await import('./run.ts')).RestartsRun(run, assertPresent(run.system.plan.restarts, 'its plan')),
};

/** One to three small regions. */
function shape(plan: Plan, { random }: Drawing): Plan {
  const regionCount = randomPick(random, [1, 1, 2, 2, 2, 2, 3]);
  const [hasNodeFaults, hasLinkFaults] = [randomChance(random, 0.3), randomChance(random, 0.3)];
  return {
    ...plan,
    calmMs: 4_000,
    safetyMs: 14_000,
    nodeCount: regionCount === 1 && hasNodeFaults ? 3 : 1,
    spareCount: 0,
    partitionCount: randomPick(random, regionCount === 1 ? [2, 3] : [1, 1, 2]),
    others: otherRegions(regionCount),
    faults: new Set(hasNodeFaults ? someOf(random, nodeFaults, 0.5) : []),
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
      faults: new Set(hasLinkFaults ? someOf(random, linkFaults, 0.4) : []),
    },
  };
}

function draw(plan: Plan, { random, isAlone, allows }: Drawing): Plan {
  const regionCount = plan.others.length + 1;
  const allowed = disturbances.filter(
    (kind) => (kind !== 'partition' || allows('regionCutOff')) && (kind !== 'outage' || allows('regionCrash')),
  );
  const isCalm = randomChance(random, 0.25) && isAlone;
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
  const section: RestartsPlan = {
    isCalm,
    instances,
    patienceMs: randomPick(random, [3_000, 6_000]),
    changes: Array.from({ length: randomPick(random, [1, 2, 2]) }, () => randomPick(random, changes)),
    disturbances: isCalm ? [] : [randomPick(random, allowed), randomPick(random, allowed)],
  };
  return { ...(isCalm ? withoutFaults(plan) : plan), restarts: section };
}
