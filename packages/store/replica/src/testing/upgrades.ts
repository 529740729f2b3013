import type { UpgradeStatus } from '@skerry/api';
import { currentRelease } from '../state/upgrades/cluster-version.ts';
import { RegionsWorld, type RegionsOptions } from './regions-world.ts';

export const finalize = { kind: 'finalizeUpgrade' } as const;

/** Regions that have elected their leaders and exchanged their versions. */
export function started(options: RegionsOptions = {}): RegionsWorld {
  const world = new RegionsWorld({ nodes: [1, 3, 1], partitionCount: 2, ...options });
  world.awaitLeaders();
  world.run(1_500);
  return world;
}

/** The distinct cluster versions of all running replicas in the regions. */
export function versionsIn(world: RegionsWorld, regions: readonly string[] = world.regions): number[] {
  const releases = regions.flatMap((name) => {
    const region = world.world(name);
    const replicas = region.names.flatMap((node) => (region.isUp(node) ? region.core(node).replicasForTests : []));
    return replicas.map(({ state }) => state.header.clusterVersion.release);
  });
  return [...new Set(releases)].toSorted((a, b) => a - b);
}

export function statusOf(world: RegionsWorld, region: string): UpgradeStatus {
  return world.world(region).core('n1').status.upgradeStatus();
}

export function untilFinalized(world: RegionsWorld): void {
  world.until(() => versionsIn(world).join() === `${currentRelease}`);
}

export function rebuild(world: RegionsWorld, region: string): void {
  world.stopRegion(region);
  for (const name of world.world(region).names) world.world(region).wipe(name);
  world.startRegion(region);
}
