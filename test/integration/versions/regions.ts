import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { cleanedUp } from '../../support/harness/cleanup.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { Region, type RegionOptions } from '../../support/harness/region.ts';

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
