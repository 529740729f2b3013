import type { Cluster } from '../../support/harness/cluster.ts';
import type { Region } from '../../support/harness/region.ts';

/**
 * Returns the region that has decided most of the global writes that all regions make in `work`. Regions race for the first ballot, so a test cannot
 * choose its holder. The holder logs the proposals and the commits of all regions' calls, so its own log grows most.
 */
export async function ballotHolderDuring(cluster: Cluster, work: () => Promise<unknown>): Promise<Region> {
  const growths = await logGrowthsDuring(cluster, work);
  return cluster.region(growths.indexOf(Math.max(...growths)));
}

/** The number of entries that each region has added to its own log. */
export async function logGrowthsDuring(cluster: Cluster, work: () => Promise<unknown>): Promise<number[]> {
  const before = await Promise.all(cluster.regions.map(loggedCountOf));
  await work();
  const after = await Promise.all(cluster.regions.map(loggedCountOf));
  return after.map((count, index) => count - (before[index] ?? 0));
}

async function loggedCountOf({ name, running }: Region): Promise<number> {
  const own = (await running[0]?.status(30_000))?.regions.find(({ state }) => state === 'self');
  if (own === undefined) throw new Error(`${name} reports no status`);
  return own.partitions.reduce((count, { head }) => count + head, 0);
}
