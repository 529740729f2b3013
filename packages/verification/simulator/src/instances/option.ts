import { assertPresent, randomChance, randomInt, randomPick } from '@skerry/base';
import { fitDelivery, otherRegions } from '../fleet/needs.ts';
import type { Drawing, Option } from '../framework/option.ts';
import { someOf } from '../framework/streams.ts';
import { linkFaultKinds } from '../plan-regions.ts';
import type { Plan } from '../plan.ts';
import { disasterKinds, type InstancesPlan } from './plan.ts';

const nodeFaults = ['crash', 'powerCut', 'pause', 'cut', 'slowDisk', 'clockJump', 'transfer'] as const;
const clusterDisasters = ['clusterRestored', 'clusterRewound', 'clusterReplaced', 'clusterEmptied'] as const;

const ownLosses =
  'its losses of data are scripted, because the versions that I24 allows depend on exactly which writes were lost';

export const instances: Option = {
  name: 'instances',
  help: 'bindings and agents follow transactions while they fail over, restart and outlive lost data (I24)',
  kind: 'workload',
  chance: 0.06,
  cannotTolerate: { regionLoss: ownLosses, disksLost: ownLosses },
  fit: fitDelivery,
  shape,
  draw,
  create: async (run) =>
    new (await import('./run.ts')).InstancesRun(run, assertPresent(run.system.plan.instances, 'its plan')),
};

/** One to three small regions. */
function shape(plan: Plan, { random }: Drawing): Plan {
  const regionCount = randomPick(random, [1, 1, 2, 2, 2, 2, 2, 3]);
  const nodeCount = randomChance(random, regionCount === 1 ? 0.7 : 0.15) ? 3 : 1;
  const linkFaults = someOf(random, linkFaultKinds, 0.25);
  return {
    ...plan,
    calmMs: 1_200,
    safetyMs: 4_500,
    nodeCount,
    spareCount: 0,
    partitionCount: randomPick(random, [1, 2, 2, 2, 3, 3, 4]),
    ...(nodeCount > 1 && randomChance(random, 0.25) && { replication: 1 }),
    others: otherRegions(regionCount),
    faults: new Set(someOf(random, nodeFaults, 0.3)),
    faultEveryMs: randomPick(random, [1_500, 4_000]),
    delayMs: { min: 0.1, max: randomPick(random, [1, 5]) },
    syncMs: { min: 0.1, max: randomPick(random, [3, 10]) },
    timing: { tickMs: 80, heartbeatTicks: 2, electionTicksMin: 5, electionTicksMax: 8, linkRetryMs: 300 },
    limits: { regionLogBytesMax: randomChance(random, 0.1) ? 2_000 : 2 ** 28 },
    link: {
      delayMs: { min: 1, max: randomPick(random, [5, 40]) },
      hasLog: plan.link.hasLog,
      frameFaultChance: plan.link.frameFaultChance,
      faultEveryMs: randomPick(random, [1_500, 4_000]),
      faults: new Set(linkFaults),
    },
  };
}

function draw(plan: Plan, { random, isAlone, allows }: Drawing): Plan {
  const disaster = randomPick(random, plan.others.length === 0 ? clusterDisasters : disasterKinds);
  const section: InstancesPlan = {
    count: randomInt(random, 2, 4),
    durationMs: randomInt(random, 3_500, 5_000),
    thinkMsMax: randomPick(random, [1_200, 2_400]),
    cutsLinks: allows('linkOneWayCut'),
    cutsNodes: allows('cut'),
    hasRestarts: randomChance(random, 0.85),
    hasOutages: randomChance(random, 0.85),
    hasRollouts: randomChance(random, 0.5),
    // A disaster would also destroy the data of the other options.
    disaster: randomChance(random, 0.6) && isAlone ? disaster : null,
  };
  if (section.disaster === null) return { ...plan, instances: section };
  // A link's log would keep the writes that a disaster is meant to lose, and an eviction could add to them.
  const faults = new Set([...plan.link.faults].filter((kind) => kind !== 'regionEvict'));
  return { ...plan, link: { ...plan.link, hasLog: false, faults }, instances: section };
}
