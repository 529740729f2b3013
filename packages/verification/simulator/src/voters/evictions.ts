import type { System } from '../system.ts';
import type { World } from '../world.ts';

/** Notifies the checkers of all workloads that an operator is about to evict the region. */
export function noteEviction({ evicted, shared, worlds }: System, { region }: World): void {
  evicted.add(region);
  for (const world of worlds) shared.inParts.add(world.region);
}
