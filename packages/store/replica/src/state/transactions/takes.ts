import { isTake } from '@skerry/api';
import type { CrossPartitionOperation } from './txn-layout.ts';

/* The steps of a transaction that take from bounded counters. */

/** The index of the last take from each key. */
export function lastTakesOf(steps: readonly CrossPartitionOperation[]): Map<string, number> {
  return new Map(steps.flatMap((step, index) => (isTake(step) ? [[step.key, index] as const] : [])));
}

/** The smallest share of `key` with which all takes succeed, counting what earlier steps add. */
export function shareNeededBy(steps: readonly CrossPartitionOperation[], key: string): number {
  let taken = 0;
  let needed = 0;
  for (const step of steps) {
    if (step.key !== key || step.kind !== 'update' || step.change.type !== 'boundedCounter') continue;
    taken += isTake(step) ? step.change.amount : -step.change.amount;
    needed = Math.max(needed, taken);
  }
  return Math.min(needed, Number.MAX_SAFE_INTEGER);
}
