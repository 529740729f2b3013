import { randomChance, randomFloat, randomInt, randomPick, SeededRandom } from '@skerry/base';
import type { ReplicaLimits, ReplicaOptions, ReplicaTiming } from '@skerry/replica';
import type { AgePlan } from './plan-age.ts';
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
/** Came later: they are drawn from a stream of their own, so that the shapes and loads of older seeds stay what they were. */
export const laterFaultKinds = ['tornWrite', 'writeError', 'syncError'] as const;
/** Came last, and is drawn from another stream again. The seeds that tests keep do not draw it, so that they stay what they were. */
export const lastFaultKind = 'readError';
/** In worlds with real clients only. */
export const userWorldFaultKind = 'disksLost';
/** Only with partition placement: all replicas of a partition fail at the same time. */
export const placementFaultKind = 'holdersAway';
export type FaultKind =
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

/** One world, drawn from a seed: its shape, its load and the faults it has to bear. Numbers of nodes and clients are those of one region. */
export interface Plan extends RegionsPlan {
  readonly seed: number;
  readonly nodeCount: number;
  /** Nodes that exist and are no members at first. */
  readonly spareCount: number;
  readonly partitionCount: number;
  /** See `ReplicaOptions`. Absent: every node holds everything. */
  readonly replication?: number | null;
  /** Over so many the nodes are spread, and some take more than others. Absent: each stands alone. */
  readonly zoneCount?: number;
  /** What `replication` says from the second start of a node on. */
  readonly laterReplication?: number;
  /** From then on an operator asks for so many partitions. Absent: nobody does. */
  readonly splits?: { readonly count: number; readonly atMs: number };
  /**
   * The share of `safetyMs` for which nodes do not announce causal-context merge, so that regions of several nodes start on the legacy
   * rule and switch under load. Absent: the cluster is new.
   */
  readonly legacyRuleShare?: number;
  /** The share of `safetyMs` after which an operator finalizes the upgrade. Absent: the cluster is new, and finalizes by itself. */
  readonly finalizeShare?: number;
  /** With `finalizeShare`: the cluster version before the finalization. The default is 0.3. */
  readonly initialRelease?: number;
  /** Present if the regions record history. `enableAtMs` null: from the start. */
  readonly history?: { readonly enableAtMs: number | null; readonly purgeEveryMs: number | null };
  readonly clientCount: number;
  readonly keyCount: number;
  /** Time with faults. */
  readonly safetyMs: number;
  readonly thinkMsMax: number;
  /** So many calls and no more: what the checkers do grows faster than their number. */
  readonly callsMax: number;
  /** Open calls of one client at most. */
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
  /** Inputs of a process that come within so long share a turn of its event loop. */
  readonly turnMsMax: number;
  /** So many accounts, over all partitions, between which clients move money. Not there in files of before; 0: none. */
  readonly accounts?: number;
  /** No fault and no call comes earlier: regions get to know each other first. Absent: 0. */
  readonly calmMs?: number;
  /** So many lasting faults replace `faults` and `safetyMs`, and liveness is checked during each. Absent: none. */
  readonly lastingFaults?: number;
  /** Present in the `--age` mode, in which `safetyMs` is the length of one burst. */
  readonly age?: AgePlan;
  /** The clients are real ones; null: they are the simulator's own. */
  readonly users: UsersPlan | null;
}

const laterSalt = 5 * 2 ** 33;
const upgradeSalt = 89 * 2 ** 33;
const lastSalt = 30 * 2 ** 33;
/** A clock of half as many ticks, with the usual times between heartbeats and before elections. */
const coarseTicks = { tickMs: 20, heartbeatTicks: 3, electionTicksMin: 10, electionTicksMax: 20 };
const safetyMsMin = 4_000;
/**
 * Of simulated time, over all nodes and partitions: the largest worlds have less of it, or a few of them would take as long as
 * all the others together.
 */
const groupMsMax = 150_000;

/** Without its next draw, which nothing needs: seeds that tests name keep their worlds. */
function skipping(random: SeededRandom): SeededRandom {
  randomInt(random, 0, 3);
  return random;
}

function drawUpgrade(seed: number): Pick<Plan, 'legacyRuleShare'> {
  const random = new SeededRandom(seed + upgradeSalt);
  return randomChance(random, 0.25) ? { legacyRuleShare: randomPick(random, [0.2, 0.5, 0.9]) } : {};
}

/** A swarm (Groce et al. 2012): each world has some of the faults and operations only, so that none hides another. */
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

/** Small limits often, so that compaction, snapshots and refusals are everyday events. */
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

/** What is left of the calm. */
export function calmLeftMs({ calmMs = 0 }: Plan, nowMs: number): number {
  return Math.max(0, calmMs - nowMs);
}

/** What the node says of itself to the region. */
export function traitsOf(
  { zoneCount, laterReplication }: Plan,
  { number, life }: { readonly number: number; readonly life: number },
): Pick<ReplicaOptions, 'zone' | 'weight' | 'replication'> {
  return {
    ...(zoneCount === undefined ? {} : { zone: `zone-${number % zoneCount}`, weight: [1, 1, 2, 0.5][number % 4] ?? 1 }),
    ...(laterReplication === undefined || life === 1 ? {} : { replication: laterReplication }),
  };
}
