/*
 * Timestamps, dots, causal contexts and the mergeable value types (CRDTs). Values and operations are immutable.
 *
 * A write starts with `prepareOperation`, which turns a request into an operation, based on the state that the writer
 * sees. The caller persists and replicates the operation, and each replica merges its delta with `applyOperation`.
 * `mergeValues` merges full states. Both return the values that they discarded, for the conflict ledger. Every replica
 * reports the same loss, and reports it again if the losing operation is redelivered, so the ledger deduplicates by the
 * loser's dot and timestamp.
 *
 * The caller must follow these rules:
 * 1. Use each dot for one write, and each replica ID for one incarnation of one data directory.
 * 2. Clamp another node's timestamp (`clampStamp`) before committing it or passing it to a clock. To change a
 *    timestamp, use `{ ...operation, stamp }`: nothing else in an operation depends on it.
 * 3. Give a new operation a timestamp above every timestamp in the state that it was prepared from.
 * 4. Call `compactValue`, or contexts and counters grow with every gap. Pass only dots that the state already reflects.
 *    Compaction may give equal states different bytes, until one state exchange makes them identical again.
 * 5. If tombstones are collected, pass the applied dots to `applyOperation`, and let each writer see all of its own
 *    writes. Use `joinValues` to merge the state of a region that may not have applied the collected deletes (I11).
 * 6. Do not reuse a buffer after decoding it: decoded values are views of its bytes.
 */
export {
  clampStamp,
  compareStamps,
  decodeStamp,
  encodeStamp,
  equalStamps,
  shiftStamp,
  stampAfter,
  stampBytes,
  stampCounterMax,
  stampFromText,
  stampMax,
  stampToText,
  stampWallMsMax,
  stampZero,
  type Stamp,
} from './stamp.ts';
export { HybridClock } from './clock.ts';
export { compareDots, decodeDot, dotFromText, dotToText, encodeDot, equalDots, type Dot } from './dot.ts';
export { CausalContext, type ContextEntry } from './context.ts';
export { IntervalSet } from './intervals.ts';
export { defaultLimits, LimitError, type ValueLimits } from './limits.ts';
export {
  compactValue,
  decodeValue,
  encodeValue,
  isTombstone,
  mergeValues,
  partOf,
  valueDots,
  valueStamp,
  valueType,
  valueWeight,
  visiblePart,
  type Discarded,
  type MergeResult,
  type Value,
} from './value.ts';
export type { DiscardReason, DotAlias, WriterRegion, IncrementSum, StepContext } from './type-description.ts';
export type { RegisterState } from './types/register.ts';
export { valueTypes, type Part, type PartView, type TypedRequest, type ValueType } from './types/registry.ts';
export { decodeOperation, encodeOperation, isRegisterOperation } from './operation-codec.ts';
export {
  applyOperation,
  adjustForPromotion,
  deleteOfOriginal,
  duplicateWasReplaced,
  counterGenerationOf,
  residualOperation,
  alsoReplacing,
  operationDelta,
  removedWrites,
  withOwnBytes,
  writesContent,
  mergesByContent,
  forCollectedKey,
  type Operation,
  type OperationBody,
} from './operation.ts';
export { liftedLimits, prepareSequence } from './prepare-sequence.ts';
export { applySetWrites, isSetWrite } from './types/set/set-writes.ts';
export { DotAliases } from './dot-aliases.ts';
export {
  decodeRequest,
  encodeRequest,
  isRefused,
  needsQuorum,
  prepareOperation,
  reactionTo,
  WrongTypeError,
  type UpdateRequest,
  type WriteIdentity,
  type WriteRequest,
} from './prepare.ts';
export { documentValue, partView, registerFlags, registerValue } from './views.ts';
export {
  editsCollectedDocument,
  editsMissingDocument,
  withoutCollectedEdits,
} from './types/document/ended-documents.ts';
export { documentHistory, isCompactable, type DocumentHistory } from './types/document/history.ts';
export { isEqualContent, rebaseContent } from './types/document/rebase.ts';
export type { SavedContent } from './types/document/save.ts';
export type { DocumentConflict } from './types/document/conflicts.ts';
export type { DocumentBytes, LoadedDocument } from './types/document/loaded-document.ts';
export { documentDepthMax, documentPathText, type TextEdits } from './types/document/content.ts';
export { loadDocumentEngine, type DocumentEdit, type DocumentEngine } from './types/document/engine.ts';
export { digestAccumulator, valueDigest } from './digest.ts';
export { payloadHash } from './payload-hash.ts';
export type { Digest } from './digest-hash.ts';
export { withoutSeen } from './without-seen.ts';
export { isOrphan, joinValues, knowsWrite, type JoinResult, type JoinSide } from './join.ts';
export { skippedDotsMin, undoStaleWrites } from './stale-writes.ts';
export {
  findsNothing,
  isBlindTombstone,
  isKnownTo,
  prepareBlindDelete,
  prepareLateRemoval,
  prepareRemoteRemoval,
} from './remote-removal.ts';
export { hasLostTarget } from './expiry/changes.ts';
export { isTombstoneOfExpiry, prepareExpiryDelete, removesContent } from './expiry/clearing.ts';
export { neverMs } from './expiry/deadlines.ts';
export { deadlineOf, expiredForm, isExpired, valueAsOf, valueVersion } from './expiry/rules.ts';
export { inheritsPassedDeadline, isUnawareOfExpiry, losesRenewedContent } from './expiry/losses.ts';
