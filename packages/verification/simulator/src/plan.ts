import type { NodeLimits, CoreOptions, NodeTiming } from '@skerry/replica';
import type { Range } from '@skerry/testing/internal';
import type { AgePlan } from './age/plan.ts';
import type { LoadPlan } from './load/plan.ts';
import type { SlowLinksPlan } from './slow-links/plan.ts';
import type { RegionsPlan } from './plan-regions.ts';
import type { UsersPlan } from './users/plan.ts';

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
/** A disk operation fails, and the process exits. */
export const diskErrorKinds = ['tornWrite', 'writeError', 'syncError'] as const;
export type FaultKind =
  | (typeof faultKinds)[number]
  | (typeof diskErrorKinds)[number]
  | 'readError'
  /** All disks of a region except one are lost, and that node recovers as the sole survivor. */
  | 'disksLost'
  /** With partition placement, all replicas of a partition fail at the same time. */
  | 'holdersAway'
  /** A node returns with an older copy of its own disk. */
  | 'olderDisk';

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
  /** Every random stream of the run derives from it. */
  readonly seed: number;
  /** The names of the run's options, in the order of their table. */
  readonly options: readonly string[];
  readonly nodeCount: number;
  /** The number of nodes that exist but are not members initially. */
  readonly spareCount: number;
  readonly partitionCount: number;
  /** The replication factor; see `CoreOptions`. If absent, every node hosts every partition. */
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
   * The fraction of `safetyMs` after which an operator finalizes the upgrade. If absent, the cluster is new and
   * finalizes by itself.
   */
  readonly finalizeShare?: number;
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
  readonly timing: Partial<NodeTiming>;
  readonly limits: Partial<NodeLimits>;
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
  /** The number of lasting faults, during each of which liveness is checked. */
  readonly lastingFaults?: number;
  /** Present in the `--age` mode, in which `safetyMs` is the length of one burst. */
  readonly age?: AgePlan;
  /** Present in the `--load` mode, in which the work of nodes takes virtual time. */
  readonly load?: LoadPlan;
  /** Present in the `--slow-links` mode, which has its own workload and checkers. */
  readonly slowLinks?: SlowLinksPlan;
  /** The plan for real clients, or null without `--users`. */
  readonly users: UsersPlan | null;
}

/** Timing with half as many ticks, but the usual heartbeat interval and election timeouts. */
export const coarseTicks: Partial<NodeTiming> = {
  tickMs: 20,
  heartbeatTicks: 3,
  electionTicksMin: 10,
  electionTicksMax: 20,
};
/** Returns how much of the initial quiet time remains. */
export function calmLeftMs({ calmMs = 0 }: Plan, nowMs: number): number {
  return Math.max(0, calmMs - nowMs);
}

/** Returns a node's placement settings: its zone, its weight and its replication factor. */
export function traitsOf(
  { zoneCount, laterReplication }: Plan,
  { number, life }: { readonly number: number; readonly life: number },
): Pick<CoreOptions, 'zone' | 'weight' | 'replication'> {
  return {
    ...(zoneCount === undefined ? {} : { zone: `zone-${number % zoneCount}`, weight: [1, 1, 2, 0.5][number % 4] ?? 1 }),
    ...(laterReplication === undefined || life === 1 ? {} : { replication: laterReplication }),
  };
}
