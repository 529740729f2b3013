import { rolloutKeys, type CurrentRollout } from '@skerry/delivery-records';
import type { Machine } from '@skerry/testing/internal';
import { holds, newestEntries } from '../placement.ts';
import type { World } from '../world.ts';
import { textOf } from './values.ts';

/** The keys of a region with their values, records included. */
export type RegionState = ReadonlyMap<string, string>;

/** Reads the state machines directly, without a call. The state is empty while the region is down. */
export function stateOf(world: World): RegionState {
  return new Map((newestEntries(world) ?? []).map(({ key, value }) => [key, textOf(value ?? '')]));
}

/** The ID of the prefix's open rollout, or null. */
export function openRollout(state: RegionState, prefix: string): string | null {
  const keys = rolloutKeys(prefix);
  const { id = '' } = JSON.parse(state.get(keys.current) ?? '{}') as Partial<CurrentRollout>;
  return state.has(keys.start(id)) && !state.has(keys.abort(id)) && !state.has(keys.promotion(id)) ? id : null;
}

/** The machines of a region, without its spares. */
export function membersOf(world: World): Machine[] {
  return [...world.members].map((name) => world.machine(name));
}

/** True if all members run, have disk space and are in service, and each knows a leader of every partition that it has. */
export function isWhole(world: World): boolean {
  const isServing = (machine: Machine): boolean =>
    !machine.paused &&
    (world.plan.fullDisks === undefined || !machine.disk.isFull) &&
    machine.core?.status.outOfService().length === 0 &&
    machine.core.status
      .node()
      .partitions.every(({ partition, leader }) => leader !== null || !holds(machine, partition));
  return world.network.silencedPartition === null && membersOf(world).every(isServing);
}
