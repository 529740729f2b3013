import type { RegionId, ReplicaId } from '@skerry/base';
import type { Stamp } from '@skerry/crdt';
import { count, oneOf, record, region, replica, stamp, type Field } from '../encoding/record.ts';

/* The legacy fields of the stored state header. `commands.ts` explains why this directory exists. */

export interface LegacyTombstoneFacts {
  /** The number of stored legacy tombstones. */
  count: number;
  /** The highest timestamp among the legacy tombstones that were not stored because the limit was reached. */
  floor: Stamp;
}

export const legacyTombstoneFactsLayout: Field<LegacyTombstoneFacts> = record({ count, floor: stamp });

/**
 * The stages of a re-seeding:
 * - `waits`: the region's state is complete, and is about to be replaced.
 * - `yields`: like `waits`, but regions wait for each other in a cycle, so this region first accepts offers and serves
 *   its state.
 * - `replaces`: the state is partly this region's and partly the other region's.
 */
export const reseedingStages = ['waits', 'yields', 'replaces'] as const;
type ReseedingStage = (typeof reseedingStages)[number];

export const stageLayout: Field<ReseedingStage> = oneOf('stage of re-seeding', reseedingStages);

/** The progress of this region's re-seeding. */
export interface Reseeding {
  readonly stage: ReseedingStage;
  /** The source region, which accepts the offered writes and sends its state. */
  readonly from: RegionId;
  /** The ID of this region's ended log, and the number of its last entry. */
  readonly ended: ReplicaId;
  readonly until: number;
  /** When this region was evicted. */
  readonly outSince: Stamp;
}

export const reseedingLayout: Field<Reseeding> = record({
  stage: stageLayout,
  from: region,
  ended: replica,
  until: count,
  outSince: stamp,
});
