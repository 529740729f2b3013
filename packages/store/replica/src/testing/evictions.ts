import { utf8Decode, utf8Encode, type NodeId, type RegionId } from '@skerry/base';
import type { Operation, ValueChange } from '@skerry/api';
import type { StateHeader } from '../state/header.ts';
import { RegionsWorld, stateOf, type RegionsOptions } from './regions-world.ts';
import { set } from './world.ts';

/* Helpers for tests of regions that evict each other. Each region has one node and one partition. */

export const del = (key: string, consistent = true): Operation => ({ kind: 'delete', key, consistent });
export const update = (key: string, change: ValueChange): Operation => ({
  kind: 'update',
  key,
  change,
  consistent: true,
});
export const addElement = (key: string, element: string): Operation =>
  update(key, { type: 'set', action: 'add', element: utf8Encode(element) });

/** True if the region stores a value or a tombstone for the key. */
export function hasRecord(world: RegionsWorld, region: string, key: string): boolean {
  return [...world.world(region).core('n1').replicasForTests].some(({ state }) => state.read(key) !== null);
}

export function header(world: RegionsWorld, region: string): StateHeader {
  const [replica] = world.world(region).core('n1').replicasForTests;
  if (replica === undefined) throw new Error(`${region} has no partition`);
  return replica.state.header;
}

/** Cuts all links between regions except `pairs`, which have the form `r1r2`. */
export function connectOnly(world: RegionsWorld, ...pairs: string[]): void {
  world.heal();
  world.relaysWork = false;
  for (const x of world.regions)
    for (const y of world.regions) if (x < y && !pairs.includes(`${x}${y}`)) world.cut(x, y);
}

export function evict(world: RegionsWorld, by: string, ...regions: string[]): void {
  for (const region of regions) world.ask(by, { kind: 'evictRegion', region: region as RegionId });
}

/** The elements of a set, or null if the key does not exist. */
export function elements(world: RegionsWorld, region: string, key = 'k'): string[] | null {
  const answer = world.ask(region, { kind: 'read', key, type: 'set', consistent: true });
  if (answer.kind !== 'key' || answer.view?.type !== 'set') return null;
  return answer.view.elements.map((one) => utf8Decode(one) ?? '');
}

/** True if neither region treats the other as evicted, and both have the same values. */
export function areInSync(world: RegionsWorld, a: string, b: string): boolean {
  const isListed = (at: string, region: string): boolean =>
    header(world, at).regions.get(region as RegionId)?.outSince === null;
  const [first, second] = [a, b].map((region) => stateOf(world.world(region), 'n1' as NodeId));
  return isListed(a, b) && isListed(b, a) && first === second;
}

/** Connects only these two regions, and runs until they are in sync. */
export function syncPair(world: RegionsWorld, a: string, b: string): void {
  connectOnly(world, `${a}${b}`);
  for (let left = 300; !areInSync(world, a, b); left--) {
    if (left === 0) throw new Error(`${a} and ${b} are not level after 30 s`);
    world.run(100);
  }
}

/**
 * Starts `count` single-node regions that collect tombstones after 100 ms. Each has written one key, and all have
 * converged.
 */
export function started(count: number, options: RegionsOptions = {}): RegionsWorld {
  const world = new RegionsWorld({
    nodes: Array.from({ length: count }, () => 1),
    timing: { tombstoneKeepMs: 100 },
    ...options,
  });
  world.awaitLeaders();
  world.run(1_000);
  for (const region of world.regions) world.ask(region, set(`by-${region}`, '1'));
  world.until(() => world.isConverged());
  world.run(1_000);
  return world;
}

/** Reconnects all regions, and runs until none is evicted and all have converged. */
export function healed(world: RegionsWorld): void {
  world.passes = () => true;
  world.heal();
  const isListed = (): boolean =>
    world.regions.every((at) => [...header(world, at).regions.values()].every(({ evicted }) => !evicted));
  // Comparing whole states in every step would take minutes if the values are large.
  const isDue = (): boolean => world.nowMs % 50 === 0;
  world.until(() => isDue() && isListed() && world.isConverged(), 60_000, 'convergence');
  world.run(3_000);
}
