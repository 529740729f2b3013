import type { Replica } from '../age/replicas.ts';
import { until } from '../framework/time.ts';
import type { System } from '../system.ts';
import type { World } from '../world.ts';
import { partitionsOf } from './judge.ts';

const headOf = ({ state }: Replica): number => state.regions.applied(state.header.origin);

/**
 * Follows the regions' logs from now until `isOver`. The result tells when a log first grew, at the earliest. The time cannot be taken
 * from the workload's writes, because a region also logs entries by itself, such as the removal of an expired value.
 */
export function watchFirstWrites(
  system: System,
  worlds: readonly World[],
  isOver: () => boolean,
): (world: World, partition: number) => number {
  const { queue } = system;
  const logs = new Map(
    worlds.map((world) => [world, partitionsOf(world).map((one) => ({ head: headOf(one), quietMs: queue.nowMs }))]),
  );
  const look = (): boolean => {
    if (isOver()) return true;
    for (const [world, known] of logs) {
      const replicas = partitionsOf(world);
      for (const [id, log] of known.entries()) {
        const replica = replicas[id];
        if (replica !== undefined && headOf(replica) === log.head) log.quietMs = queue.nowMs;
      }
    }
    return false;
  };
  void until(system, look, Number.POSITIVE_INFINITY);
  return (world, partition) => logs.get(world)?.[partition]?.quietMs ?? 0;
}
