import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { previousRelease } from '../../support/harness/builds.ts';
import { cleanedUp } from '../../support/harness/cleanup.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { Region, type RegionOptions } from '../../support/harness/region.ts';

/** The cluster version to which older data is migrated when it opens. */
export const floor: string = previousRelease;

export async function startRegion(options: RegionOptions): Promise<Region> {
  return cleanedUp(await Region.start(options));
}

/** Waits until every node reports this cluster version. */
export async function expectClusterVersion(nodes: readonly RegionNode[], version: string): Promise<void> {
  const versions = (): Promise<string[]> =>
    Promise.all(nodes.map(async (node) => `0.${await node.metric('skerry_cluster_version')}`));
  await expect.poll(versions, { timeout: 30_000 }).toEqual(nodes.map(() => version));
}

/** The hash of every file, except for the lock files. */
export function filesOf({ dataFolder }: RegionNode): string[] {
  const hashOf = (name: string): string =>
    createHash('sha256')
      .update(readFileSync(join(dataFolder, name)))
      .digest('hex');
  const names = readdirSync(dataFolder).filter((name) => !/^LOCK|-lock$/.test(name));
  return names.map((name) => `${name} ${hashOf(name)}`);
}
