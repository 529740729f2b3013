export {
  errorCodes,
  errorEntry,
  errorTable,
  isErrorCode,
  type ErrorCode,
  type ErrorEntry,
  type ReplicaErrorCode,
  type RetryAdvice,
} from './errors.ts';
export * from './error-details.ts';
export type * from './operations.ts';
export type * from './answers.ts';
export * from './txn-steps.ts';
export type * from './sessions.ts';
export * from './system-keys.ts';
export * from './local-watch.ts';
export * from './lost-writes.ts';
export * from './whole-watch.ts';
export type * from './front-end.ts';
export * from './global.ts';
export * from './conditions.ts';
export * from './history.ts';
export * from './leases.ts';
export { isFlags } from './flags.ts';
export * from './intervals.ts';
export * from './changes.ts';
export * from './program.ts';
export * from './range.ts';
export * from './shared-lists.ts';
export * from './lock-regions.ts';
export * from './restore.ts';
export * from './rollback.ts';
export * from './validation.ts';
export { skippingSchemas } from './skip-schemas.ts';
export * from './bypass.ts';
export * from './map-json.ts';
export * from './content-version.ts';
export { bytesIn, contentBytes } from './contents.ts';
export { isSameEntry } from './same-entry.ts';
export {
  changeFields,
  valueTypes,
  type FieldKinds,
  type HttpRoute,
  type Share,
  type ValueChange,
  type ValueType,
  type ValueView,
} from './value-types.ts';
export { parentPartition, partitionOf, placementHashOf } from './partition.ts';
export { leasesPerRequestMax } from './limits.ts';
export { arrivalWaitMsMax, fromCurrentCaller, hasRemoval, isRemovalStep } from './removals.ts';
export { isRenewal } from './renewals.ts';
export { acknowledgement, isLargeResult } from './acknowledgement.ts';
export { parseReceipt, type ReceiptName } from './receipt.ts';
export { parseTicket, ticketText, type Ticket } from './ticket.ts';
export { isCursorOfOtherRegion } from './cursor.ts';
export { tooStale } from './staleness.ts';
export type { RegionUpgrade, UpgradeStatus } from './upgrade.ts';
export {
  deadlineOfTimeText,
  expiresAtMsMax,
  expiresInMsMax,
  expiryOfDurationText,
  expiryProblem,
  restoredDeadline,
  timeUnitProblem,
  type ExpireOperation,
  type Expiry,
} from './expiry.ts';
