export { checkWay, restoredKeys, type Head, type TakeoverOptions } from './starting/abandoned.ts';
export type { AdmissionOptions } from './starting/admission.ts';
export { forecastWarnings } from './starting/forecast.ts';
export {
  backlogOf,
  backlogText,
  groupsText,
  type Backlog,
  type BacklogGroup,
  type BacklogReason,
} from './decisions/backlog.ts';
export { abortRollout, promoteRollout, type CommandOptions, type PromoteOptions } from './control/commands.ts';
export { runRollout, type Gate, type RolloutProgress, type RunOptions } from './control/controller.ts';
export type { Tally } from './decisions/evidence.ts';
export type { FailedInstance } from './records/formats.ts';
export { describeGaps, type Gaps, type UntestedInstance } from './decisions/gaps.ts';
export { requireNoRollout } from './records/guard.ts';
export { headcountText, missingCount, type Headcount } from './decisions/headcount.ts';
export * from './status/overview.ts';
export type { LatestChange } from './status/latest-change.ts';
export { latestChangeText, troubleNotes, type TroubleNote } from './status/trouble-text.ts';
export type { Aftermath, RolloutOutcome } from './status/outcome.ts';
export type { Proof } from './fleet/promotion-evidence.ts';
export {
  followRolloutStatus,
  rolloutChanges,
  rolloutPrefixes,
  rolloutStatus,
  type StatusOptions,
} from './status/read-status.ts';
export { listText, RolloutRefusal, type AbortReason, type EndReason, type RefusalReason } from './records/reasons.ts';
export { shellWord } from '@skerry/base';
export * from './records/settings.ts';
export { requireRulesAllowRollout, startRollout, type StartOptions } from './starting/start.ts';
export type * from './status/status.ts';
export type { RolloutClient, RolloutOptions } from './records/store.ts';
export { planUndo, undoRollout, type UndoOptions, type UndoPlan, type UndoResult } from './control/undo.ts';
export { unreachableRegions, unreachableWarning } from './records/unreachable.ts';
export { earlierVerdicts, requireNotRejected, verdictWarning, type EarlierVerdict } from './starting/verdicts.ts';
