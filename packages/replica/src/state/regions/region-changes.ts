import type { RegionId, ReplicaId } from '@skerry/base';
import type { CausalContext, Stamp } from '@skerry/crdt';
import type { RegionDirectoryEntry } from '../../ports/link.ts';
import type { OriginPosition } from './region-log.ts';
import type { Positions, RegionOut, RegionReport } from './region-record.ts';
import type { TakenAway } from '../values/taken-away.ts';

/*
 * What the log tells of other regions. Each is a command of its own, and a method of `Regions`.
 */

/** Entries of another region's log, encoded, from number `first` on. */
export interface LogPiece {
  readonly region: RegionId;
  readonly origin: ReplicaId;
  readonly first: number;
  readonly entries: readonly Uint8Array[];
}

/**
 * Another region is there, or is evicted. Of two such changes the later `changedAt` counts, in all regions; null: now.
 * `nodes` is as the region told last, in partition 0; null: as known.
 */
export interface RegionChange {
  readonly region: RegionId;
  readonly urls: readonly string[];
  readonly nodes: RegionDirectoryEntry['nodes'] | null;
  readonly evicted: boolean;
  readonly changedAt: Stamp | null;
}

/** What other regions have applied; and logs to cut off before `until` because they have grown too long. */
export interface Reports {
  readonly reports: readonly { readonly region: RegionId; readonly report: RegionReport }[];
  readonly cuts: readonly { readonly origin: ReplicaId; readonly until: number }[];
}

/** Everything that another region had applied is now merged here. Only 0.1 acts on the last three fields (see `legacy/`). */
export interface AdoptedState {
  readonly origins: readonly OriginPosition[];
  readonly context: CausalContext;
  readonly takenAway: TakenAway;
  readonly collected: Stamp;
  readonly legacyFloor: Stamp;
  readonly replaces: boolean;
  /** Those that were out there. */
  readonly out: readonly RegionOut[];
}

/** Values of another region to merge, read there when it had applied `positions`. */
export interface MergedValues {
  readonly region: RegionId;
  readonly positions: Positions;
  readonly values: readonly { readonly key: string; readonly value: Uint8Array }[];
}

/** Values of another region to join; null: it has no such key. They were read at `positions`, and it had seen the rest before. */
export interface JoinedValues extends Omit<MergedValues, 'values'> {
  readonly context: CausalContext;
  readonly takenAway: TakenAway;
  readonly collected: Stamp;
  readonly values: readonly { readonly key: string; readonly value: Uint8Array | null }[];
}

/** Others know the own log `ended` otherwise than this region does. `at` makes the name of the next one. */
export interface NewLog {
  readonly ended: ReplicaId;
  readonly at: Stamp;
}

/** The same where the region was told: it has used no dot up to `keptDots` twice. */
export interface NextLog extends NewLog {
  readonly keptDots: number;
}
