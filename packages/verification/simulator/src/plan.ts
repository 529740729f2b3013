import { randomChance, randomFloat, randomInt, randomPick, SeededRandom } from '@skerry/base';
import type { ReplicaLimits, ReplicaOptions, ReplicaTiming } from '@skerry/replica';
import type { AgePlan } from './plan-age.ts';
import type { LoadPlan } from './plan-load.ts';
import type { RestartsPlan } from './plan-restarts.ts';
import type { SlowLinksPlan } from './plan-slow-links.ts';
import { drawRegions, type RegionsPlan } from './plan-regions.ts';
import type { UsersPlan } from './plan-users.ts';
import type { Range } from './range.ts';
import { drawFinalization } from './plan-upgrade.ts';

export const faultKinds = [
  'crash',
  'powerCut',
  'pause',
  'cut',
  'oneWayCut',
  'lossyLinks',
  'duplicates',
  'reordering',
  'slowDisk',
  'diskHang',
  'diskFull',
  'clockJump',
  'clockDrift',
  'clockFreeze',
  'lostAnswers',
  'transfer',
  'wipe',
  'members',
  'crashInTurn',
  'crashAll',
] as const;
/** These faults are drawn from a separate random stream, so that they do not change the rest of a seed's plan. */
export const laterFaultKinds = ['tornWrite', 'writeError', 'syncError'] as const;
/**
 * This fault is drawn from a third stream. Its salt was chosen so that the older seeds pinned in tests do not draw it.
 */
export const lastFaultKind = 'readError';
/** This fault occurs only in runs with real clients. */
export const userWorldFaultKind = 'disksLost';
/** Only with partition placement: all replicas of a partition fail at the same time. */
export const placementFaultKind = 'holdersAway';
/** Only with `--older-disks`: a node returns with an older copy of its own disk. */
export const olderDiskFaultKind = 'olderDisk';
export type FaultKind =
  | typeof olderDiskFaultKind
  | (typeof faultKinds)[number]
  | (typeof laterFaultKinds)[number]
  | typeof lastFaultKind
  | typeof userWorldFaultKind
  | typeof placementFaultKind;

export const operationKinds = [
  'get',
  'set',
  'delete',
  'swap',
  'txn',
  'twins',
  'list',
  'localGet',
  'localSet',
  'localDelete',
  'localList',
  'lease',
] as const;
export type OperationKind = (typeof operationKinds)[number];

/**
 * The configuration of one run, drawn from a seed: its cluster, its workload and its faults. Node and client counts are
 * per region.
 */
export interface Plan extends RegionsPlan {
  readonly seed: number;
  readonly nodeCount: number;
  /** The number of nodes that exist but are not members initially. */
  readonly spareCount: number;
  readonly partitionCount: number;
  /** The replication factor; see `ReplicaOptions`. If absent, every node hosts every partition. */
  readonly replication?: number | null;
  /**
   * The number of zones over which the nodes are spread. It also gives them different weights. If absent, nodes have no
   * zone.
   */
  readonly zoneCount?: number;
  /** The `replication` setting that a node uses after its first restart. */
  readonly laterReplication?: number;
  /** From `atMs` on, an operator requests a split into `count` partitions. If absent, no partition is split. */
  readonly splits?: { readonly count: number; readonly atMs: number };
  /**
   * The fraction of `safetyMs` during which nodes do not announce causal-context merge, so that regions of several
   * nodes start on the legacy rule and switch under load. If absent, the cluster is new.
   */
  readonly legacyRuleShare?: number;
  /**
   * The fraction of `safetyMs` after which an operator finalizes the upgrade. If absent, the cluster is new and
   * finalizes by itself.
   */
  readonly finalizeShare?: number;
  /** With `finalizeShare`: the cluster version before the finalization. The default is 0.3. */
  readonly initialRelease?: number;
  /** Present if the regions record history. If `enableAtMs` is null, history is enabled from the start. */
  readonly history?: { readonly enableAtMs: number | null; readonly purgeEveryMs: number | null };
  readonly clientCount: number;
  readonly keyCount: number;
  /** The duration of the safety phase, in which faults are injected. */
  readonly safetyMs: number;
  readonly thinkMsMax: number;
  /** The maximum number of calls. It is limited because the cost of checking grows faster than linearly. */
  readonly callsMax: number;
  /** The maximum number of concurrent calls per client. */
  readonly pipelineMax: number;
  readonly timing: Partial<ReplicaTiming>;
  readonly limits: Partial<ReplicaLimits>;
  readonly faults: ReadonlySet<FaultKind>;
  readonly faultEveryMs: number;
  readonly delayMs: Range;
  readonly syncMs: Range;
  /** Chance that one message is lost, repeated or late while that fault is on. */
  readonly messageFaultChance: number;
  readonly operations: readonly OperationKind[];
  /** Inputs that reach a process within this time may be handled in the same turn of its event loop. */
  readonly turnMsMax: number;
  /**
   * The number of accounts in the bank test, spread over all partitions. If it is 0 or absent, there is no bank test.
   */
  readonly accounts?: number;
  /**
   * The quiet time at the start, without faults or calls, in which the regions discover each other. The default is 0.
   */
  readonly calmMs?: number;
  /** If present, this many lasting faults replace `faults` and `safetyMs`, and liveness is checked during each. */
  readonly lastingFaults?: number;
  /** Present in the `--age` mode, in which `safetyMs` is the length of one burst. */
  readonly age?: AgePlan;
  /** Present in the `--load` mode, in which the work of nodes takes virtual time. */
  readonly load?: LoadPlan;
  /** Present in the `--slow-links` mode, which has its own workload and checkers. */
  readonly slowLinks?: SlowLinksPlan;
  /** Present in the `--restarts` mode, which has its own workload and checker. */
  readonly restarts?: RestartsPlan;
  /** The plan for real clients, or null if the run uses simulated clients. */
  readonly users: UsersPlan | null;
}

const laterSalt = 5 * 2 ** 33;
const upgradeSalt = 89 * 2 ** 33;
const lastSalt = 30 * 2 ** 33;
/** Timing with half as many ticks, but the usual heartbeat interval and election timeouts. */
export const coarseTicks: Partial<ReplicaTiming> = {
  tickMs: 20,
  heartbeatTicks: 3,
  electionTicksMin: 10,
  electionTicksMax: 20,
};
const safetyMsMin = 4_000;
/**
 * The budget of simulated time, summed over all replicas. It shortens the runs of the largest clusters, a few of which
 * would otherwise take as long as all other runs together.
 */
const groupMsMax = 150_000;

/** Discards one random draw, so that the seeds pinned in tests keep their plans. */
function skipping(random: SeededRandom): SeededRandom {
  randomInt(random, 0, 3);
  return random;
}

function drawUpgrade(seed: number): Pick<Plan, 'legacyRuleShare'> {
  const random = new SeededRandom(seed + upgradeSalt);
  return randomChance(random, 0.25) ? { legacyRuleShare: randomPick(random, [0.2, 0.5, 0.9]) } : {};
}

/**
 * Draws a plan by swarm testing (Groce et al. 2012): each run has only a subset of the faults and operations, so that
 * they do not mask each other.
 */
export function drawPlan(seed: number, random: SeededRandom): Plan {
  const isCalm = randomChance(random, 0.08);
  const nodeCount = randomPick(random, [1, 2, 3, 3, 3, 3, 3, 4, 5, 6, 7]);
  const faults = new Set<FaultKind>(isCalm ? [] : faultKinds.filter(() => randomChance(random, 0.35)));
  const later = new SeededRandom(seed + laterSalt);
  if (!isCalm) for (const kind of laterFaultKinds) if (randomChance(later, 0.2)) faults.add(kind);
  if (!isCalm && randomChance(new SeededRandom(seed + lastSalt), 0.1)) faults.add(lastFaultKind);
  const operations = operationKinds.filter(() => randomChance(random, 0.7));
  for (const always of ['get', 'set', 'localSet'] as const) if (!operations.includes(always)) operations.push(always);
  const isSlow = randomChance(random, 0.15);
  const drawn = {
    seed,
    nodeCount,
    spareCount: faults.has('members') && nodeCount < 5 ? randomInt(random, 0, 2) : 0,
    partitionCount: randomPick(random, [1, 1, 1, 2, 3, 4]),
    clientCount: randomInt(random, 1, 6),
    keyCount: randomInt(random, 1, 6),
    safetyMs: randomInt(random, safetyMsMin, 14_000),
    thinkMsMax: randomPick(random, [20, 60, 150, 400]),
    callsMax: 1_000,
    pipelineMax: randomPick(random, [1, 1, 2, 4]),
    timing: {
      fenceGraceMs: randomPick(random, [50, 500, 500]),
      forwardRetryMs: randomPick(random, [100, 300, 1_000]),
      promotionGraceMs: randomPick(random, [50, 300, 1_000]),
      maxClockSkewMs: randomPick(random, [0, 50, 500]),
      ...(randomChance(later, 0.6) ? coarseTicks : {}),
    },
    limits: drawLimits(random),
    faults,
    faultEveryMs: randomPick(random, [150, 500, 1_500]),
    delayMs: isSlow ? { min: 2, max: 60 } : { min: 0.1, max: randomPick(random, [1, 3, 15]) },
    syncMs: { min: 0.1, max: randomPick(random, [0.5, 3, 20]) },
    messageFaultChance: randomPick(random, [0.01, 0.05, 0.2]) * (0.5 + randomFloat(random)),
    operations,
    turnMsMax: randomPick(skipping(later), [0.35, 0.35, 1, 3]),
    users: null,
  };
  const plan = { ...drawn, ...drawRegions(seed, drawn), ...drawUpgrade(seed), ...drawFinalization(seed) };
  const groups = plan.partitionCount * [plan, ...plan.others].reduce((sum, { nodeCount }) => sum + nodeCount, 0);
  return { ...plan, safetyMs: Math.min(plan.safetyMs, Math.max(safetyMsMin, Math.floor(groupMsMax / groups))) };
}

/** Draws limits that are often small, so that compaction, snapshots and rejections happen frequently. */
function drawLimits(random: SeededRandom): Partial<ReplicaLimits> {
  return {
    logKeepEntries: randomPick(random, [4, 10, 30, 200, 10_000]),
    batchCommandsMax: randomPick(random, [1, 3, 1_024]),
    snapshotChunkBytes: randomPick(random, [100, 1_000, 256 * 1_024]),
    pendingCountMax: randomPick(random, [3, 100_000, 100_000, 100_000]),
    requestsOpenMax: randomPick(random, [4, 20_000, 20_000, 20_000]),
    uncommittedBytesMax: randomPick(random, [300, 64 * 1_024 * 1_024, 64 * 1_024 * 1_024]),
  };
}

/** Returns how much of the initial quiet time remains. */
export function calmLeftMs({ calmMs = 0 }: Plan, nowMs: number): number {
  return Math.max(0, calmMs - nowMs);
}

/** Returns a node's placement settings: its zone, its weight and its replication factor. */
export function traitsOf(
  { zoneCount, laterReplication }: Plan,
  { number, life }: { readonly number: number; readonly life: number },
): Pick<ReplicaOptions, 'zone' | 'weight' | 'replication'> {
  return {
    ...(zoneCount === undefined ? {} : { zone: `zone-${number % zoneCount}`, weight: [1, 1, 2, 0.5][number % 4] ?? 1 }),
    ...(laterReplication === undefined || life === 1 ? {} : { replication: laterReplication }),
  };
}
