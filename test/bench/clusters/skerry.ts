import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Region } from '../../faults/lib/region.ts';
import type { SystemUnderTest } from './cluster.ts';

/** The nodes and the client of the built checkout in `directory`. */
export function skerrySystem(
  id: string,
  directory: string,
  partitions: number | null,
  more: object = {},
): SystemUnderTest {
  const bundle = join(directory, 'dist', 'skerry', 'skerry.cjs');
  const library = join(directory, 'packages', 'client', 'dist', 'index.js');
  const absent = [bundle, library].find((file) => !existsSync(file));
  if (absent !== undefined)
    throw new Error(`${directory} is not a built checkout of Skerry: ${absent} is missing. Run npm run build there`);
  const { version } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as { version: string };
  return {
    id,
    label: 'Skerry',
    version,
    durability: 'synced on a majority',
    settings: partitions === null ? 'defaults' : `${partitions} partitions`,
    start: async ({ nodes, folder, nodeArgs }) => {
      // Profiles name source files only when the nodes run unbundled.
      const bin = nodeArgs.length > 0 ? join(directory, 'packages', 'cli', 'bin', 'skerry.mjs') : bundle;
      const settings = { ...more, unsafeFaultInjection: false, ...(partitions === null ? {} : { partitions }) };
      const region = await Region.start({ nodes, folder, nodeArgs, bin, settings });
      return {
        target: { client: 'skerry', library, endpoints: region.nodes.map(({ clientUrl }) => clientUrl) },
        processIds: () => region.nodes.map(({ pid }) => pid ?? 0),
        fillPace: { batch: 100, inFlight: 8 },
        stop: async () => {
          // A CPU profile is written only on a graceful stop.
          if (nodeArgs.includes('--cpu-prof')) await Promise.all(region.nodes.map((node) => node.stop()));
          await region.stop();
        },
      };
    },
  };
}
