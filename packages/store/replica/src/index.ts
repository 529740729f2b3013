export { MemoryStorage } from './store/memory-storage.ts';
export { OrderedMap, type KeyTable } from './store/ordered-map.ts';
export { stateKindLength } from './store/keys.ts';
export { scanOver } from './store/scan-over.ts';
export { currentRelease, previousRelease, releaseText, type Release } from './state/upgrades/cluster-version.ts';
export { clusterVersionField, handshakeFeatures, releaseField, releaseOf } from './messages/announcement.ts';
export { hasRule } from './state/legacy/replay-rules.ts';
export { encodeIntroduction, tryDecodeIntroduction } from './regions/lives/introduction.ts';
export { decodeCommand } from './state/command.ts';
export { StateMachine } from './state/state-machine.ts';
export { decodeChanges, resolveChange } from './state/watch/feed.ts';
export { decodeRegionEntry } from './state/regions/region-entry.ts';
export {
  StorageCorruptError,
  StorageFailedError,
  StorageLostError,
  storageKeyBytesMax,
  type Storage,
  type StorageEvents,
  type StorageRange,
  type StorageReader,
  type StorageRecord,
  type StorageSource,
  type StorageView,
  type StorageWrite,
} from './ports/storage.ts';
export type * from '@skerry/api';
export {
  anyAddress,
  isAdmitted,
  receivingEveryMs,
  type LinkAdmission,
  type LinkedLives,
  type LinkEvents,
  type LinkLog,
  type LinkRefusal,
  type LinkVerdict,
  type LogBatch,
  type LogOrigin,
  type RefusedRegion,
  type RegionCaller,
  type RegionContacts,
  type RegionLink,
} from './ports/link.ts';
export {
  defaultLimits,
  defaultTiming,
  type DirectoryEntry,
  type Effects,
  type KeyedAnswer,
  type NodeAnswer,
  type WatchPage,
  type LinkEffects,
  type Now,
  type Seen,
  type NodeLimits,
  type CoreOptions,
  type NodeTiming,
  type RequestHandle,
  type TimeSlice,
} from './node/core-api.ts';
export type { RegionDirectoryEntry } from './ports/link.ts';
export type { ApplyWatch } from './ports/apply-watch.ts';
export { answerQuery } from './history/history-queries.ts';
export { revisionErrorOf, statesIn } from './state/history/interval-reader.ts';
export type { Narrowed } from './reads/narrowed.ts';
export { replayAll } from './state/history/replay.ts';
export { refusalOfTxnSize } from './node/refusals.ts';
export { refusalOfGuardedWrite } from './state/regions/lock-regions/guard.ts';
export type { CoreStatus } from './status/core-status.ts';
export { NodeCore } from './node-core.ts';
export { coversKey, positionsOfKey } from './state/regions/session-slices.ts';
export { mayNeedMigration, storedClusterVersion } from './upgrades/downgrade.ts';
export { storedDirectory, storedFacts, type StoredDirectory, type StoredFacts } from './status/stored-facts.ts';
export {
  storedConflicts,
  storedEntries,
  storedLockRules,
  storedPartitions,
  type OpenRecording,
  type StoredEntry,
  type StoredPartition,
} from './backups/stored-values.ts';
export { storedKnowledge, storedStates, withPendingWrites, type UnsettledWrites } from './backups/local-state.ts';
export { MergeError, mergeReplicas, type SavedReplica } from './backups/merge.ts';
export { decodePeerFrame, encodePeerFrame } from './messages/peer-frame.ts';
export type { PeerMessage } from './messages/peer-message.ts';
export { decodeLinkFrame, encodeLinkFrame, type LinkMessage } from './regions/frames/link-message.ts';
export { CongestionWindow, type Flow } from './node/traffic/congestion-window.ts';
export type { Mismatch } from './status/mismatches.ts';
export type { Halted, OutOfService, OutOfServiceReplica } from './node/out-of-service.ts';
export type { CatchUp } from './regions/anti-entropy/anti-entropy.ts';
export type { HousekeepingStall, HousekeepingTask } from './leader/housekeeping-monitor.ts';
export { orderNumberOf } from './state/leases/lease-order.ts';
export {
  isForeignLease,
  withLeaseViewer,
  type LeaseUser,
  leaseKeysIn,
  leaseQueryRequest,
  withGrantRecord,
  type LeaseKeys,
} from './leases/lease-keys.ts';
export type { LocalLeaseKeys } from './leases/local-lease-keys.ts';
export { dropCoveredMarks } from './offline/session-marks.ts';
export type { ClockStatus } from './status/core-status.ts';
export type { HistoryConflict } from './node/records/history-conflict.ts';
export { storedOutdatedBy } from './node/records/outdated.ts';
export type { Retained, RetentionKind, SpaceStatus } from './status/space-status.ts';
export { olderDisksShownMs, type OlderDisksStatus } from './status/older-disks.ts';
