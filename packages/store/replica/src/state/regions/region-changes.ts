import type { RegionId, ReplicaId } from '@skerry/base';
import type { CausalContext, Stamp } from '@skerry/crdt';
import type { RegionDirectoryEntry } from '../../ports/link.ts';
import type { OriginPosition } from './region-log.ts';
import type { Positions, EvictedRegion, RegionReport } from './region-record.ts';
import type { UnseenRemovals } from '../values/unseen-removals.ts';

/*
 * The payloads of the Raft commands that change a partition's knowledge of other regions. `Regions` applies most of
 * them.
 */

/** Consecutive encoded entries of another region's log, starting at sequence number `first`. */
export interface LogSegment {
  readonly region: RegionId;
  readonly origin: ReplicaId;
  readonly first: number;
  readonly entries: readonly Uint8Array[];
}

/**
 * Adds, readmits or evicts another region. Of two such changes, the one with the later `changedAt` wins in all regions.
 * If `changedAt` is null, the state machine assigns a new timestamp. `nodes` is the node list that the region last
 * reported, which only partition 0 stores. Null keeps the recorded list.
 */
export interface RegionChange {
  readonly region: RegionId;
  readonly urls: readonly string[];
  readonly nodes: RegionDirectoryEntry['nodes'] | null;
  readonly evicted: boolean;
  readonly changedAt: Stamp | null;
}

/**
 * The positions that other regions have reported. `cuts` lists the logs that exceed their size limit, and are truncated
 * below `until`.
 */
export interface Reports {
  readonly reports: readonly { readonly region: RegionId; readonly report: RegionReport }[];
  readonly cuts: readonly { readonly origin: ReplicaId; readonly until: number }[];
}

/** Positions that all active regions have reached, according to their reports under the logs `logs`. */
export interface StablePositions {
  /** The ID of each active region's log, which identifies both the region and its life. */
  readonly logs: readonly ReplicaId[];
  /** Only the logs whose stable position has risen. */
  readonly positions: Positions;
}

/**
 * The last step of anti-entropy: the positions and causal context of another region whose values have all been merged
 * here. Only 0.1 acts on the last three fields (see `legacy/`).
 */
export interface AdoptedState {
  readonly origins: readonly OriginPosition[];
  readonly context: CausalContext;
  readonly takenAway: UnseenRemovals;
  readonly collected: Stamp;
  readonly legacyFloor: Stamp;
  readonly replaces: boolean;
  /** The regions that the other region had evicted. */
  readonly out: readonly EvictedRegion[];
}

/**
 * A page of another region's values. A null value means that the region has no such key. It read
 * the values at `positions`, and `context`, `takenAway` and `collected` are from before that read.
 */
export interface JoinedValues {
  readonly region: RegionId;
  readonly positions: Positions;
  readonly context: CausalContext;
  readonly takenAway: UnseenRemovals;
  readonly collected: Stamp;
  readonly values: readonly { readonly key: string; readonly value: Uint8Array | null }[];
}

/**
 * Replaces this region's log `ended`, because other regions have a different version of it. The ID of the next log is
 * derived from `at`.
 */
export interface NewLog {
  readonly ended: ReplicaId;
  readonly at: Stamp;
}

/**
 * Like `NewLog`. The dots of the ended log up to `keptDots` are known not to have been reused, so they stay in the
 * causal context.
 */
export interface NextLog extends NewLog {
  readonly keptDots: number;
}
