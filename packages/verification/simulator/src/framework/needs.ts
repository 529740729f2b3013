import type { Plan } from '../plan.ts';

interface Sizes {
  readonly regions?: number;
  /** The members of the first region. */
  readonly nodes?: number;
  readonly partitions?: number;
  readonly safetyMs?: number;
}

/** Grows a plan to the given sizes. A new region has one node. */
export function atLeast(plan: Plan, { regions = 1, nodes = 1, partitions = 1, safetyMs = 0 }: Sizes): Plan {
  return {
    ...plan,
    nodeCount: Math.max(plan.nodeCount, nodes),
    partitionCount: Math.max(plan.partitionCount, partitions),
    safetyMs: Math.max(plan.safetyMs, safetyMs),
    others: Array.from(
      { length: Math.max(plan.others.length, regions - 1) },
      (_, at) => plan.others[at] ?? { nodeCount: 1, spareCount: 0, clientCount: 1 },
    ),
  };
}

/** Removes an upgrade that was merely drawn. `--upgrade` adds its own afterwards. */
export function asNewCluster(plan: Plan): Plan {
  const { finalizeShare: _share, ...rest } = plan;
  return rest;
}
