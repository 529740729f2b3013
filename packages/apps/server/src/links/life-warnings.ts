import type { RegionId } from '@skerry/base';
import type { LinkedLives, RefusedRegion } from '@skerry/replica';
import type { Warning } from '@skerry/node';

const seeIdentity = '(docs/regions.md#keep-clusters-apart)';
const rejoin = 'Stop this region, or add it again (docs/failover.md#remove-a-region).';

/** Describes a refusal that keeps recurring. `own` is this node's region. */
export function refusalWarning({ region, reason, address }: RefusedRegion, own: string): Warning {
  const named = address === '' ? region : `${region} at ${address}`;
  switch (reason) {
    case 'stranger':
      return {
        what: `The region ${named} is refused, because it belongs to a separate cluster.`,
        todo: `Check which cluster uses the addresses of ${region} and ${own}, and give each cluster its own name ${seeIdentity}.`,
      };
    case 'duplicate':
      return {
        what: `A second region named ${named} is refused while the admitted one is up.`,
        todo: `Stop the one that should not run; skerry status in the refused one says that it is refused ${seeIdentity}.`,
      };
    case 'replaced':
      return {
        what: `${region} refuses this region, because another region named ${own} is up. Writes here do not replicate.`,
        todo: `Stop the one that should not run. This one is admitted as soon as the other is down ${seeIdentity}.`,
      };
    case 'unnamed':
      return {
        what: `${named} remembers a region named ${own}, but is refused, because neither the settings nor another region name it.`,
        todo: `If it belongs to this cluster, run: skerry region add ${region} ${seeIdentity}.`,
      };
    case 'removed':
      return {
        what: `The region ${named} is refused, because a region of that name was removed.`,
        todo: `If it is the removed one, stop its nodes. If it is new, run skerry region add ${region} ${seeIdentity}.`,
      };
    case 'elsewhere':
      return {
        what: `The region ${named} is refused, because it is not at the addresses that skerry region add gave for that name.`,
        todo: `Stop it, or run skerry region add ${region} with its address ${seeIdentity}.`,
      };
  }
}

/** `removedBy` are the regions that refuse this one as removed, whether or not the removal has ended this life of it. */
export function removalWarning({ isRemoved }: LinkedLives, removedBy: readonly RegionId[]): Warning | null {
  if (isRemoved)
    return {
      what: 'This region was removed from the cluster, so it refuses writes and does not replicate.',
      todo: rejoin,
    };
  if (removedBy.length === 0) return null;
  return {
    what: `A region of this name was removed from the cluster, so the writes of this one do not replicate (refused by ${removedBy.join(', ')}).`,
    todo: `Do not evict the other regions here. If this region is new, run skerry region add in another region. Otherwise stop it ${seeIdentity}.`,
  };
}

export function lifeMetrics({ isRemoved, refused }: LinkedLives): Readonly<Record<string, number>> {
  const countOf = (...reasons: RefusedRegion['reason'][]): number =>
    refused.filter(({ reason }) => reasons.includes(reason)).length;
  return {
    region_removed: Number(isRemoved),
    region_strangers: countOf('stranger'),
    region_duplicates: countOf('duplicate', 'replaced', 'elsewhere'),
  };
}
