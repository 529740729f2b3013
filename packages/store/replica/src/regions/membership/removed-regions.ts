import type { RegionId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import type { Removals } from '../../state/regions/departure-records.ts';
import { isNewerRemoval, isRemoved } from '../../state/regions/removals.ts';
import { hasNewRemovedLives } from '../../state/regions/removed-lives.ts';
import type { BeatItems } from '../frames/beat-message.ts';

/**
 * Spreads the removals of regions: partition 0 takes them from other regions' beats, and the other partitions from partition 0.
 * Every replica also drops what it remembers of a removed region, which could be mistaken for a later region of that name.
 */
export class RemovedRegions {
  readonly #replica: ReplicaContext;
  readonly #forget: (region: RegionId) => void;
  /** The removals as of the last tick. */
  #handled: Removals | undefined;

  constructor(replica: ReplicaContext, forget: (region: RegionId) => void) {
    this.#replica = replica;
    this.#forget = forget;
  }

  /** Proposes the records that this partition lacks. Only the leader calls this. */
  adopt({ removals, removedLives }: Pick<BeatItems, 'removals' | 'removedLives'>): void {
    const { state, proposals } = this.#replica;
    if (removals === undefined) return;
    for (const [region, lives] of removedLives ?? [])
      if (region !== state.regions.own && hasNewRemovedLives(state.header, region, lives))
        proposals.proposeOwn({ kind: 'removedLives', region, lives });
    for (const [region, removal] of removals)
      if (region !== state.regions.own && isNewerRemoval(state.header, region, removal))
        proposals.proposeOwn({ kind: 'regionRemove', region, removal });
  }

  tick(): void {
    const { header } = this.#replica.state;
    if (header.removals === this.#handled) return;
    this.#handled = header.removals;
    for (const region of header.removals?.keys() ?? []) if (isRemoved(header, region)) this.#forget(region);
  }
}
