import type { RegionId, ReplicaId } from '@skerry/base';
import type { CausalContext, Stamp } from '@skerry/crdt';

/* What the header keeps of removed regions (`removals.ts`, `removed-lives.ts`) and retired logs (`retired-logs.ts`). */

/**
 * The removals of one region name. Of two such records, all regions keep the one with the higher `generation`. Timestamps would
 * not do: a region that has missed the removal may evict or readmit the region later, and that must not bring the name back.
 */
export interface Removal {
  /** Counts the removals and reuses of the name. It is odd while the region is removed. */
  readonly generation: number;
  /** Later than every change to the region that its remover knew. A reuse of the name gets a still later timestamp. */
  readonly changedAt: Stamp;
}

export type Removals = ReadonlyMap<RegionId, Removal>;

/** The lives of one name that removals have ended. A *life* is identified by the region's log in partition 0. */
export interface RemovedLives {
  /** The generation of the {@link Removal} that this record belongs to. */
  readonly generation: number;
  /** Sorted. */
  readonly lives: readonly ReplicaId[];
  /** The first life that responded after `region add`, or 0. It may be one of `lives`. */
  readonly successor: ReplicaId;
}

export type RemovedLivesByName = ReadonlyMap<RegionId, RemovedLives>;

/** Immutable, and replaced at every change. */
export interface RetiredLogs {
  /** These come first in `header.origins`, in this order, so that all replicas iterate alike after a restart. */
  readonly logs: ReadonlySet<ReplicaId>;
  /** The causal context at the latest retirement. The header stores only the dots that were added since. */
  readonly dots: CausalContext;
}
