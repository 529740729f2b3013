import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { RegionNode } from '../../faults/lib/region-node.ts';
import { Region, type RegionOptions } from '../../faults/lib/region.ts';

/** Stops the servers and removes their data when the test ends. */
export function cleanedUp<T extends Pick<Region, 'stop' | 'remove'>>(servers: T): T {
  onTestFinished(async () => {
    await servers.stop();
    servers.remove();
  });
  return servers;
}

export async function startRegion(options: RegionOptions): Promise<Region> {
  return cleanedUp(await Region.start(options));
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
