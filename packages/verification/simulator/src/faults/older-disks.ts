import { olderDiskFaultKind, type Plan } from '../plan.ts';

/**
 * Adds the fault that sets a node's disk back to an older copy. The region must be quiet both when the copy is taken and
 * when it is used, so the plan keeps at most two of its other faults, and its clients pause between calls.
 */
export function withOlderDisks(plan: Plan): Plan {
  const others = [...plan.faults].filter((_, at) => at % 3 === plan.seed % 3).slice(0, 2);
  return {
    ...plan,
    nodeCount: Math.max(3, plan.nodeCount),
    faults: new Set([...others, olderDiskFaultKind]),
    faultEveryMs: 500,
    clientCount: Math.min(2, plan.clientCount),
    thinkMsMax: 400,
    delayMs: { min: 0.1, max: Math.min(3, plan.delayMs.max) },
  };
}
