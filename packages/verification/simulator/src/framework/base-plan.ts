import { randomChance, randomFloat, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import type { NodeLimits, NodeTiming } from '@skerry/replica';
import { linkFaultKinds, type LinkPlan, type RegionShape } from '../plan-regions.ts';
import { coarseTicks, diskErrorKinds, faultKinds, operationKinds, type FaultKind, type Plan } from '../plan.ts';
import { someOf, streamOf } from './streams.ts';

const safetyMsMin = 4_000;
/**
 * The budget of simulated time, summed over all replicas. It shortens the runs of the largest clusters, a few of which
 * would otherwise take as long as all other runs together.
 */
const groupMsMax = 150_000;
/** More nodes make a run slow without reaching new states. */
const nodesMax = 9;

/**
 * Draws the plan from which all options start. It uses swarm testing (Groce et al. 2012): each run has only a subset of
 * the faults and operations, so that they do not mask each other. Half of the plans have a single region.
 */
export function basePlan(seed: number): Plan {
  const stream = (name: string): SeededRandom => streamOf(seed, `base ${name}`);
  const random = stream('topology');
  const nodeCount = randomPick(random, [1, 2, 3, 3, 3, 3, 3, 4, 5, 6, 7]);
  const spareCount = randomInt(random, 0, 2);
  const faults = drawFaults(stream('faults'));
  const single: Plan = {
    seed,
    options: [],
    nodeCount,
    spareCount: faults.faults.has('members') && nodeCount < 5 ? spareCount : 0,
    partitionCount: randomPick(random, [1, 1, 1, 2, 3, 4]),
    others: [],
    safetyMs: randomInt(random, safetyMsMin, 14_000),
    ...faults,
    ...drawSpeeds(stream('speeds')),
    ...drawCalls(stream('calls')),
    ...drawUpgrade(stream('upgrade')),
    timing: drawTiming(stream('timing')),
    limits: drawLimits(stream('limits')),
    link: drawLink(stream('link')),
    users: null,
  };
  return randomChance(random, 0.5) ? withinBudget(single) : withRegions(single, stream('regions'));
}

/** Gives a plan of one region one or two more, with the settings and value types that matter between regions. */
export function withRegions(plan: Plan, random: SeededRandom): Plan {
  const count = randomPick(random, [2, 2, 3, 3, 3]);
  const others: RegionShape[] = [];
  let nodesLeft = nodesMax - plan.nodeCount;
  for (let i = 1; i < count; i++) {
    const nodeCount = Math.max(1, Math.min(nodesLeft - (count - 1 - i), randomPick(random, [1, 1, 2, 3, 3, 3, 5, 7])));
    nodesLeft -= nodeCount;
    others.push({ nodeCount, spareCount: 0, clientCount: randomInt(random, 1, 3) });
  }
  return withinBudget({
    ...plan,
    others,
    types: drawTypes(random),
    clientCount: Math.min(plan.clientCount, 4),
    moveChance: randomPick(random, [0, 0.01, 0.05]),
    timing: {
      ...plan.timing,
      linkHeartbeatMs: randomPick(random, [50, 250]),
      linkRetryMs: randomPick(random, [200, 1_000]),
      tombstoneKeepMs: randomPick(random, [100, 1_000, 3_600_000]),
    },
    limits: { ...plan.limits, regionLogBytesMax: randomPick(random, [400, 4_000, 256 * 1_024 * 1_024]) },
    link: { ...plan.link, evictsAtOnce: randomChance(random, 0.5) },
  });
}

function withinBudget(plan: Plan): Plan {
  const groups = plan.partitionCount * [plan, ...plan.others].reduce((sum, { nodeCount }) => sum + nodeCount, 0);
  return { ...plan, safetyMs: Math.min(plan.safetyMs, Math.max(safetyMsMin, Math.floor(groupMsMax / groups))) };
}

function drawFaults(random: SeededRandom): Pick<Plan, 'faults' | 'faultEveryMs' | 'messageFaultChance'> {
  const kinds: FaultKind[] = [
    ...someOf(random, faultKinds, 0.35),
    ...someOf(random, diskErrorKinds, 0.2),
    ...someOf(random, ['readError'], 0.1),
  ];
  return {
    faults: new Set(randomChance(random, 0.08) ? [] : kinds),
    faultEveryMs: randomPick(random, [150, 500, 1_500]),
    messageFaultChance: randomPick(random, [0.01, 0.05, 0.2]) * (0.5 + randomFloat(random)),
  };
}

function drawSpeeds(random: SeededRandom): Pick<Plan, 'delayMs' | 'syncMs' | 'turnMsMax'> {
  return {
    delayMs: randomChance(random, 0.15) ? { min: 2, max: 60 } : { min: 0.1, max: randomPick(random, [1, 3, 15]) },
    syncMs: { min: 0.1, max: randomPick(random, [0.5, 3, 20]) },
    turnMsMax: randomPick(random, [0.35, 0.35, 1, 3]),
  };
}

type Calls = Pick<
  Plan,
  'clientCount' | 'keyCount' | 'thinkMsMax' | 'callsMax' | 'pipelineMax' | 'operations' | 'types' | 'moveChance'
>;

function drawCalls(random: SeededRandom): Calls {
  return {
    clientCount: randomInt(random, 1, 6),
    keyCount: randomInt(random, 1, 6),
    thinkMsMax: randomPick(random, [20, 60, 150, 400]),
    callsMax: 1_000,
    pipelineMax: randomPick(random, [1, 1, 2, 4]),
    operations: [...new Set([...someOf(random, operationKinds, 0.7), 'get', 'set', 'localSet'] as const)],
    types: randomChance(random, 0.15) ? drawTypes(random) : [],
    moveChance: 0,
  };
}

function drawTypes(random: SeededRandom): Plan['types'] {
  return [
    ...someOf(random, ['multiRegister', 'counter', 'set', 'flag', 'map'], 0.6),
    ...someOf(random, ['document'], 0.05),
  ];
}

/** Some runs start at the floor, like a cluster whose nodes have just been upgraded. */
function drawUpgrade(random: SeededRandom): Pick<Plan, 'finalizeShare'> {
  return randomChance(random, 0.4) ? { finalizeShare: randomInt(random, 0, 90) / 100 } : {};
}

function drawTiming(random: SeededRandom): Partial<NodeTiming> {
  return {
    fenceGraceMs: randomPick(random, [50, 500, 500]),
    forwardRetryMs: randomPick(random, [100, 300, 1_000]),
    promotionGraceMs: randomPick(random, [50, 300, 1_000]),
    maxClockSkewMs: randomPick(random, [0, 50, 500]),
    ...(randomChance(random, 0.6) && coarseTicks),
  };
}

/** Draws limits that are often small, so that compaction, snapshots and rejections happen frequently. */
function drawLimits(random: SeededRandom): Partial<NodeLimits> {
  return {
    logKeepEntries: randomPick(random, [4, 10, 30, 200, 10_000]),
    batchCommandsMax: randomPick(random, [1, 3, 1_024]),
    snapshotChunkBytes: randomPick(random, [100, 1_000, 256 * 1_024]),
    pendingCountMax: randomPick(random, [3, 100_000, 100_000, 100_000]),
    requestsOpenMax: randomPick(random, [4, 20_000, 20_000, 20_000]),
    uncommittedBytesMax: randomPick(random, [300, 64 * 1_024 * 1_024, 64 * 1_024 * 1_024]),
  };
}

function drawLink(random: SeededRandom): LinkPlan {
  const isFar = randomChance(random, 0.3);
  return {
    delayMs: isFar ? { min: 40, max: randomPick(random, [80, 200]) } : { min: 0.5, max: randomPick(random, [3, 20]) },
    hasLog: randomChance(random, 0.3),
    faults: new Set(randomChance(random, 0.1) ? [] : someOf(random, linkFaultKinds, 0.35)),
    faultEveryMs: randomPick(random, [300, 800, 2_000]),
    frameFaultChance: randomPick(random, [0.02, 0.1, 0.4]),
  };
}
