import { assertPresent, randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import { defaultLimits, defaultTiming } from '@skerry/replica';
import { atLeast } from '../framework/needs.ts';
import type { Drawing, Option } from '../framework/option.ts';
import { coarseTicks, type Plan } from '../plan.ts';
import type { IncidentPlan } from './plan.ts';

const common = { kind: 'disturbance', chance: 0.04, writesKeys: true } as const;

export const halts: Option = {
  ...common,
  name: 'halts',
  help: 'applying one write throws on some or all nodes, until an operator installs a corrected build',
  fit(plan, drawing) {
    const { random, isShaped } = drawing;
    const sizes = { nodes: randomPick(random, [1, 3, 3]), partitions: randomPick(random, [1, 2, 2]) };
    return fitIncident(isShaped ? plan : atLeast(plan, sizes), drawing);
  },
  draw(plan, { random }) {
    const scopes = ['follower', 'leader', 'majority', 'region', 'all'] as const;
    const scope = plan.others.length > 0 && randomChance(random, 0.3) ? 'remote' : randomPick(random, scopes);
    const incident = drawIncident(plan, random);
    const victim = scope === 'remote' ? (incident.writer + 1) % (plan.others.length + 1) : drawRegion(plan, random);
    const write = randomPick(random, ['set', 'quorumless', 'txn', 'spanningTxn'] as const);
    return { ...plan, halts: { ...incident, scope, victim, write, correctsUnderFaults: randomChance(random, 0.5) } };
  },
  create: async (run) => new (await import('./halts.ts')).Halts(run, assertPresent(run.system.plan.halts, 'its plan')),
};

const restoreReason = 'a backup or a sole survivor can bring back the wrong bytes after their repair';

export const divergence: Option = {
  ...common,
  name: 'divergence',
  help: 'one replica stores wrong bytes, and is rebuilt once the hashes show it; some runs end with conflicting logs',
  cannotTolerate: { regionLoss: restoreReason, disksLost: restoreReason },
  fit: (plan, drawing) => fitIncident(atLeast(plan, { nodes: 3 }), drawing),
  draw({ laterReplication: _, ...plan }, { random, isShaped }) {
    const incident = drawIncident(plan, random);
    const scope = randomPick(random, ['follower', 'leader'] as const);
    // A fork loses acknowledged writes, so no workload may follow it. It is visible only within the retained log.
    const mayFork = !isShaped && plan.nodeCount === 3 && (plan.limits.logKeepEntries ?? Infinity) >= 200;
    const forkWriteCount = mayFork ? randomPick(random, [2, 12]) : null;
    // Only a majority of three or more replicas can outvote one.
    const replication = plan.replication !== undefined && { replication: 3 };
    return { ...plan, ...replication, divergence: { ...incident, scope, forkWriteCount } };
  },
  create: async (run) =>
    new (await import('./divergence.ts')).Divergence(run, assertPresent(run.system.plan.divergence, 'its plan')),
};

export const fullDisks: Option = {
  ...common,
  name: 'full-disks',
  help: 'a runaway writer fills the disks of a node, a region or all regions, and its keys are then deleted',
  fit: fitIncident,
  draw(plan, { random }) {
    // The values must cross the lines of `--slow-links` in seconds.
    const valueBytes = plan.slowLinks === undefined ? 4_096 : 512;
    const scope = randomPick(random, ['node', 'region', 'region', 'region', 'all'] as const);
    const { snapshotChunkBytes: _, historyBytesMax = defaultLimits.historyBytesMax, ...limits } = plan.limits;
    return {
      ...plan,
      // As in production, the Raft log and the history are small compared with the disk.
      limits: { ...limits, logKeepBytes: 8 * valueBytes, historyBytesMax: Math.min(historyBytesMax, 4 * valueBytes) },
      fullDisks: { ...drawIncident(plan, random), scope, victim: drawRegion(plan, random), valueBytes },
    };
  },
  create: async (run) =>
    new (await import('./full-disks.ts')).FullDisks(run, assertPresent(run.system.plan.fullDisks, 'its plan')),
};

function fitIncident(plan: Plan, { random, isShaped }: Drawing): Plan {
  // The calls that wait for the end of an incident must leave room for the checker's calls.
  const { requestsOpenMax: _requests, uncommittedBytesMax: _bytes, ...limits } = plan.limits;
  if (isShaped) return { ...plan, limits };
  // An incident makes a run several times as long, so the cluster is small and has few ticks.
  const othersMax = plan.others.length === 1 ? randomPick(random, [1, 3]) : 1;
  return {
    ...plan,
    limits,
    nodeCount: Math.min(plan.nodeCount, randomPick(random, [3, 3, 3, 5])),
    others: plan.others.map((other) => ({ ...other, nodeCount: Math.min(other.nodeCount, othersMax) })),
    partitionCount: Math.min(plan.partitionCount, 2),
    safetyMs: Math.min(plan.safetyMs, (plan.calmMs ?? 0) + 5_000),
    thinkMsMax: Math.max(plan.thinkMsMax, 400),
    timing: { ...plan.timing, ...coarseTicks, linkHeartbeatMs: defaultTiming.linkHeartbeatMs },
  };
}

function drawIncident(plan: Plan, random: SeededRandom): IncidentPlan {
  return { roughMs: randomPick(random, [0, 500, 1_500, 3_000]), writer: drawRegion(plan, random) };
}

/** The first region is usually the largest. */
function drawRegion({ others }: Plan, random: SeededRandom): number {
  return randomChance(random, 0.5) ? 0 : randomInt(random, 0, others.length);
}
