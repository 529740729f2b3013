import { regionId } from '@skerry/base';
import type { Answer } from '@skerry/api';
import type { RegionCaller } from '../ports/link.ts';
import { countsAsVoter } from '../regions/voters/agreement.ts';
import { evict, header, started } from './evictions.ts';
import type { RegionsOptions, RegionsWorld } from './regions-world.ts';
import { set } from './world.ts';

/* Helpers for tests of regions that are removed or rebuilt. Each region has one node. */

/** Like `started`, but the voters can change every 100 ms. */
export function startedWithQuickVoters(count: number, options: RegionsOptions = {}): RegionsWorld {
  return started(count, { ...options, timing: { tombstoneKeepMs: 100, globalLockTtlMsMax: 100 } });
}

export function votersIn(world: RegionsWorld, at: string): string[] {
  return header(world, at).voters?.set.voters.map(({ region }) => region) ?? [];
}

/** True once the region has been admitted with its current log, and has caught up. */
export function isVoter(world: RegionsWorld, region: string): boolean {
  const { voters, origin } = header(world, region);
  const isRestored = world
    .world(region)
    .core('n1')
    .replicasForTests.some(({ proposals }) => proposals.isLogRestored);
  return !isRestored && voters?.origin === origin && countsAsVoter(regionId(region), voters);
}

/** Keeps the region writing `key` meanwhile. Its partition then never has equal positions with another, at which digests are compared. */
export function untilUnderLoad(
  world: RegionsWorld,
  condition: () => boolean,
  { region, key = 'load' }: { region: string; key?: string },
): void {
  world.until(() => {
    if (world.nowMs % 5 === 0) world.call(region, set(key, `${world.nowMs}`), { client: 'load' });
    return condition();
  });
}

export function askToRemove(world: RegionsWorld, at: string, region: string): Answer {
  return world.ask(at, { kind: 'removeRegion', region: regionId(region) });
}

/** Evicts an unreachable region, waits until it no longer votes, and removes it. */
export function evictAndRemove(world: RegionsWorld, at: string, region: string): void {
  evict(world, at, region);
  world.until(() => !votersIn(world, at).includes(region), 20_000, 'the change of voters');
  const answer = askToRemove(world, at, region);
  if (answer.kind !== 'done') throw new Error(`cannot remove ${region}: ${JSON.stringify(answer)}`);
}

/** Restarts the region with an empty disk. */
export function rebuild(world: RegionsWorld, region: string): void {
  world.world(region).wipe('n1');
  world.startRegion(region);
}

/** A node that calls `called` from `region`, and has known it before. */
export function rememberingCaller(world: RegionsWorld, region: string, called: string): RegionCaller {
  const introduction = world.world(region).core('n1').introduce(regionId(called));
  return { region: regionId(region), introduction, address: '', remembersUs: true };
}

/** Cuts all links of the region. */
export function isolate(world: RegionsWorld, region: string): void {
  for (const other of world.regions) if (other !== region) world.cut(region, other);
}
