import { SkerryError } from '@skerry/client';
import type { RegionStatus } from '@skerry/protocol';
import { listText } from './reasons.ts';
import { countOfUp, RolloutStore, type RolloutClient, type RolloutOptions } from './store.ts';

/** Stands for the other regions if the node does not list them. */
const unlisted = 'any other region';

/**
 * Waits until this region has the writes of all regions that are up, and returns the regions whose writes it may lack. It writes nothing,
 * so it cannot tell which region has delayed the wait, and then returns all others.
 */
export async function catchUpWithRegions(store: RolloutStore): Promise<string[]> {
  const namesOf = (regions: readonly RegionStatus[], ...states: RegionStatus['state'][]): string[] =>
    regions.filter(({ state }) => states.includes(state)).map(({ region }) => region);
  for (let before = await store.regions(); before !== null;) {
    const up = namesOf(before, 'up');
    if (up.length === 0) return namesOf(before, 'down').sort();
    const isCaughtUp = await store.catchUp(countOfUp(before));
    const after = await store.regions();
    if (after === null) break;
    if (isCaughtUp) return [...new Set([...namesOf(before, 'down'), ...namesOf(after, 'down')])].sort();
    // A region that went down during the wait explains the timeout, so the wait is repeated without it.
    if (namesOf(after, 'up').length >= up.length) return namesOf(after, 'up', 'down').sort();
    before = after;
  }
  return [unlisted];
}

/** Call this before a plan, so that the plan sees the applies of all other regions than those that it returns. */
export async function unreachableRegions(
  db: RolloutClient,
  prefix: string,
  options: RolloutOptions = {},
): Promise<string[]> {
  try {
    return await catchUpWithRegions(new RolloutStore(db, prefix, options));
  } catch (error) {
    // The plan fails for the same reason, and explains it.
    if (error instanceof SkerryError && error.code === 'FORBIDDEN') return [];
    throw error;
  }
}

/** For example `south is unreachable`. */
export function unreachableText(regions: readonly string[]): string {
  return `${listText(regions)} ${regions.length === 1 ? 'is' : 'are'} unreachable or behind`;
}

export function unreachableWarning(regions: readonly string[]): string {
  return `${unreachableText(regions)}, and may hold a later or different apply that this plan does not show. When all regions are back, run skerry plan --check, because such an apply then shows as drift`;
}
