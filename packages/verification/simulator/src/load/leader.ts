import type { Machine } from '@skerry/testing/internal';
import type { World } from '../world.ts';

/** Returns the running node that leads the partition in the highest term, or null if there is none. */
export function leaderOf({ machines }: World, partition: number): Machine | null {
  let found: { readonly machine: Machine; readonly term: number } | null = null;
  for (const machine of machines.values()) {
    const replica = machine.core?.replicasForTests[partition];
    if (replica?.isLeader === true && replica.currentTerm > (found?.term ?? 0))
      found = { machine, term: replica.currentTerm };
  }
  return found?.machine ?? null;
}
