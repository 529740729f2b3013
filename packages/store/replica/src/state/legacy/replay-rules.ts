import type { ClusterVersion } from '../upgrades/cluster-version.ts';

/**
 * The cluster version at which each rule of the state machine took effect. A running partition has all of them, but a stored
 * log can begin below the floor, and must replay to the state that its release derived. Never change a row.
 */
const introducedIn = {
  /** The header, and the entries of the region log, have tagged fields. */
  taggedRecords: 4,
  /** A value stores its author and its lease as attributes, instead of a lease mark in its timestamp. */
  valueAttributes: 4,
  /** The voter record is in the header, instead of a reserved member's zone. */
  voterRecordInHeader: 4,
  /** A restore skips revisions up to the clock, so it also passes those that an earlier restore skipped. */
  revisionsSkipToClock: 4,
  /** The history records which keys were removed, instead of only the latest revision of a removal. */
  removalsByKey: 4,
  /** The results of idempotency keys count against their limit. */
  countedIdempotency: 4,
  /** The search for leased keys also finds a register that hides another type. */
  findsHiddenLeasedKeys: 4,
  /** A leader skips the dots that earlier terms may have used. */
  skipsDots: 4,
  /** Anti-entropy records how far its source was ahead, undoes stale writes, and requests further comparisons. */
  tracksStaleMerges: 4,
  /** A duplicate of a write that was already removed deletes the original. */
  duplicatesDeleteOriginal: 4,
  /** The region directory and the reports are stored apart from the header. */
  splitHeader: 5,
  /** The expiry of a retry record checks the horizon, so a new retry record need not count as active until its ID's time. */
  expiryChecksHorizon: 5,
  /** A count at the current revision is not charged for every key. */
  countsSkipKeys: 5,
  /** A register that was displaced before its dot arrived is recorded as discarded. */
  recordsDisplaced: 5,
  /** One command expires at most 512 records of a kind, instead of 2,048. */
  smallExpiryBatches: 6,
  /** The header records from where the held entries of a lost log were discarded. */
  recordsDiscardedFrom: 6,
  /** The lives of a region are recorded at its removal, and inferred if it has never reported. */
  regionLives: 6,
  /** A lease that was expired with its log cannot be renewed. */
  expiredLeasesStayEnded: 7,
  /** An expiry also drops abandoned uploads. */
  dropsAbandonedUploads: 7,
  /** The retry record of a partition that was never split archives its sequence numbers too. */
  archivesSequences: 7,
  /** A transaction can write values that merge, and marks them for other regions. */
  mergingTransactions: 7,
  /** The consecutive writes of a remote entry are merged together, without intermediate changes. */
  joinsRemoteWrites: 7,
  /** An edit or a compaction is checked against a document that was deleted or has expired. */
  checksDocumentOrigins: 7,
  /** The action `bypass` needs no `write`, so a migration from an earlier version widens the roles that have it. */
  bypassNeedsNoWrite: 7,
  /** A bounded counter repeats an unmet demand. */
  repeatsDemand: 7,
  /** That check of a document also reads a compressed change with a long message. */
  readsLongChangeHeaders: 8,
  /** A restore that only sets a deadline is refused like an `expire`. */
  checksRestoredDeadline: 8,
  /** The history is trimmed by prefix, and does not store an unchanged value twice. */
  sampledHistory: 8,
  /** Leased system keys do not block a change of the lock region. */
  lockRegionIgnoresSystemKeys: 8,
  /** A transaction marks every delete for other regions. */
  marksDeletes: 8,
  /** The conflict ledger records deadlines. */
  ledgerHasDeadlines: 8,
  /** A resent tombstone that replaces an older one is no event. */
  hidesResentTombstones: 8,
  /** An evicted region keeps its share of a bounded counter, even before the partition uses `safeEviction`. */
  keepsEvictedShares: 8,
} as const;

export type ReplayRule = keyof typeof introducedIn;

/** True if a partition at this cluster version applies the rule. */
export function hasRule(version: Pick<ClusterVersion, 'release'>, rule: ReplayRule): boolean {
  return version.release >= introducedIn[rule];
}
