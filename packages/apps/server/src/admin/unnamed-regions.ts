import type { RegionStatus } from '@skerry/replica';
import type { ServerConfig } from '../config/config.ts';

type Settings = Pick<ServerConfig, 'node' | 'region' | 'regions'>;

/** The other regions in a node's settings. */
export function configuredRegions({ region: own, regions }: Settings): string[] {
  return regions.map(({ region }) => region).filter((region) => region !== own);
}

/**
 * Warns if the cluster has other regions but the node's settings list none. Until another region contacts a rebuilt
 * region, only its settings show that other regions exist (I19, I20).
 */
export function unconfiguredRegionWarnings(
  settings: Settings,
  regions: readonly Pick<RegionStatus, 'region' | 'state'>[],
): { readonly title: string; readonly what: string; readonly todo: string }[] {
  const others = regions.flatMap(({ region, state }) => (state === 'up' || state === 'down' ? region : []));
  if (others.length === 0 || configuredRegions(settings).length > 0) return [];
  return [
    {
      title: `The settings of ${settings.node} name no other region`,
      what: `The settings of ${settings.node} name no other region. If ${settings.region} is rebuilt with them, it is a majority by itself until another region reaches it.`,
      todo: `Add ${others.sort().join(', ')} to the setting "regions", and restart the node.`,
    },
  ];
}
