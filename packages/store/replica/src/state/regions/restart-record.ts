import { replicaId, type RegionId, type ReplicaId } from '@skerry/base';
import { bool, count, list, record, region, replica, type Field } from '../encoding/record.ts';

/** A start after which the region's log may be shorter than the copies that other regions have of it. */
export interface Restart {
  /** The last entry of the log at that time. */
  readonly position: number;
  /** The last dot at that time. */
  readonly previousWriter: ReplicaId;
  readonly lastDot: number;
  /** The writer ID that the next entry begins to use, unless all regions confirm the log first. */
  readonly writer: ReplicaId;
}

/** What a partition has recorded of its restarts (`restarts.ts`). Its leader reports this to the other regions. */
export interface Restarts {
  /** Names the latest restart. A link that stores logs has the later entries under this ID, apart from any lost ones. */
  readonly id: ReplicaId;
  /** The restarts that some region has not confirmed, oldest first. */
  readonly unconfirmed: readonly Restart[];
  /** True if a data directory was a copy, until the regions that are not evicted have confirmed the log. */
  readonly isCopy: boolean;
}

/** A region's log has forked, so this partition must run anti-entropy with these regions. */
export interface Unmerged {
  readonly regions: readonly RegionId[];
  /** The Raft index at which the partition learned of the latest fork. */
  readonly index: number;
  /** True if this region's own log has forked. */
  readonly isOwn: boolean;
}

export const restartsLayout: Field<Restarts> = record<Restarts>({
  id: replica,
  unconfirmed: list(record<Restart>({ position: count, previousWriter: replica, lastDot: count, writer: replica })),
  isCopy: bool,
});

export const unmergedLayout: Field<Unmerged> = record<Unmerged>({ regions: list(region), index: count, isOwn: bool });

/** Related IDs are equal modulo this number. That leaves 20 bits to tell them apart. */
const familyCount = 2 ** 28;

/**
 * True if two writer IDs or logs belong to one *family*: a region's log, the writer IDs that it has taken at restarts, and the
 * logs that replaced it after forks. A family shares leases and accounts. The IDs show this themselves, because a write can
 * arrive by anti-entropy before any record of its writer.
 */
export function areRelated(a: ReplicaId, b: ReplicaId): boolean {
  return (a - b) % familyCount === 0;
}

/** The ID in the family of `relative` that `seed` selects. */
export function relatedId(relative: ReplicaId, seed: number): ReplicaId {
  return replicaId((seed % 2 ** 20) * familyCount + (relative % familyCount));
}
