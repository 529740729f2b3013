import { replicaId, type RegionId, type ReplicaId } from '@skerry/base';
import type { StateHeader } from '../header.ts';
import { count, list, map, record, region as regionName, replica, type Field } from '../encoding/record.ts';
import type { RemovedLives, RemovedLivesByName } from './departure-records.ts';

export const noLife: ReplicaId = replicaId(0);

export const removedLivesLayout: Field<RemovedLives> = record<RemovedLives>({
  generation: count,
  lives: list(replica),
  successor: replica,
});
export const removedLivesByNameLayout: Field<RemovedLivesByName> = map(regionName, removedLivesLayout);

/** The record of the name's current generation, or null if the command of that generation ran before cluster version 0.6. */
export function removedLivesOf({ removals, removedLives }: StateHeader, region: RegionId): RemovedLives | null {
  const known = removedLives?.get(region);
  return known !== undefined && known.generation >= (removals?.get(region)?.generation ?? 0) ? known : null;
}

/**
 * Records the lives of a name that an operator has just removed or added again. Only the region that runs the command does this.
 * A region that learns of the removal late may already know a later life.
 */
export function recordEarlierLives(header: StateHeader, region: RegionId): void {
  const logs = [...header.origins].flatMap(([log, state]) => (state.region === region ? [log] : []));
  mergeRemovedLives(header, region, {
    generation: header.removals?.get(region)?.generation ?? 0,
    lives: union(header.removedLives?.get(region)?.lives ?? [], logs),
    successor: noLife,
  });
}

/** True if merging `offered` would change the header. */
export function hasNewRemovedLives(header: StateHeader, region: RegionId, offered: RemovedLives): boolean {
  const known = header.removedLives?.get(region);
  return merged(known, offered) !== known;
}

/** Returns true if anything changed. */
export function mergeRemovedLives(header: StateHeader, region: RegionId, offered: RemovedLives): boolean {
  const known = header.removedLives?.get(region);
  const next = merged(known, offered);
  if (next !== known) header.removedLives = new Map(header.removedLives).set(region, next);
  return next !== known;
}

/** If two regions have admitted different successors, all choose the same one. Returns `known` itself if it is complete. */
function merged(known: RemovedLives | undefined, offered: RemovedLives): RemovedLives {
  if (known === undefined || offered.generation > known.generation) return offered;
  if (offered.generation < known.generation) return known;
  const lives = union(known.lives, offered.lives);
  const [successor = noLife] = [known.successor, offered.successor]
    .filter((life) => life !== noLife)
    .sort((a, b) => Number(lives.includes(a)) - Number(lives.includes(b)) || a - b);
  return lives.length === known.lives.length && successor === known.successor ? known : { ...known, lives, successor };
}

function union(a: readonly ReplicaId[], b: readonly ReplicaId[]): ReplicaId[] {
  return [...new Set([...a, ...b])].sort((one, other) => one - other);
}
