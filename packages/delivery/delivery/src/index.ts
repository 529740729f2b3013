export type { ApplyOptions, ApplyResult } from './apply.ts';
export { withBypassFallback } from './bypass-fallback.ts';
export { changeSetOf, transactionOf, type ChangeSet, type Decisions, type Origin } from './change-set.ts';
export type { FollowChangesOptions, ReadChangesOptions } from './changes/changes.ts';
export { changeText, type ChangeGap, type ChangeLine, type ChangeLineKind } from './changes/lines.ts';
export type { ResolvedKeyVersion } from './changes/resolve.ts';
export type { ChangesClient } from './changes/source.ts';
export * from './checked-calls.ts';
export { findClashes } from './clashes.ts';
export { compare, isFromApply, type Snapshot } from './compare.ts';
export {
  describeEncrypted,
  hasPlaintext,
  type EncryptedChange,
  type EncryptedSide,
  type NameChanges,
  type ValueChange,
} from './encrypted/change.ts';
export { encryptionWarnings, plaintextIn, plaintextText, recognize } from './encrypted/findings.ts';
export { markEncrypted } from './encrypted/mark-plan.ts';
export { encryptionNames, encryptionOfValues, plainTwinsOf } from './encrypted/names.ts';
export { encryptedLines, encryptedValueText, type EncryptedLine } from './encrypted/wording.ts';
export { EnvironmentError, readEnvironment } from './environment.ts';
export { DeliveryError, errorReason, type DeliveryErrorCode } from './errors.ts';
export { excluding } from './exclude.ts';
export type { Applied } from './find-applied.ts';
export type { InspectOptions } from './inspect-directory.ts';
export type { PlanOptions } from './plan.ts';
export type * from './plan-types.ts';
export type { DirectoryOptions } from './read-directory.ts';
export type { ApplyRecord, Attribution, Commit, LastApply } from './record.ts';
export { checkRepository } from './repository/check.ts';
export { commitText, modificationText, type Checkout } from './repository/checkout.ts';
export { readHead } from './repository/git.ts';
export { choicesFor, rolloutSettingsOf, stagesOf } from './repository/decisions.ts';
export type { RepositoryClient, RepositoryPlanOptions } from './repository/plan-repository.ts';
export type { PreparedTargets } from './repository/preflight.ts';
export { requireUnused, type Removal, type RemovalOptions, type RemoveOptions } from './repository/remove.ts';
export type * from './repository/repository-types.ts';
export type * from './repository/run-types.ts';
export * from './rollout/index.ts';
export { bypassFor, coverText, findFreeze, findProtection, utcText, type RuleDecisions } from './rules.ts';
export type { Store } from './store.ts';
export { jsonMistake, valueWarnings, type WarnedValue } from './value-warnings.ts';
export { isManifestPath, manifestName, type FoundFile, type Skipped, type WalkOptions } from './walk.ts';
