import { withRegion, type RegionOptions } from './region.ts';

/**
 * Runs a region and stops it cleanly, so that its nodes save the bundle's code cache. A measurement needs this first, because
 * it kills its nodes, and would otherwise measure only first starts.
 */
export function warmCodeCache(options: RegionOptions = {}): Promise<void> {
  return withRegion(options, async (region) => {
    const db = await region.client();
    await db.set('key', 'value');
    await db.close();
    await Promise.all(region.nodes.map((node) => node.stop()));
  });
}
