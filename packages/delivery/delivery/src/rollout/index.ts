export { checkWay, restoredKeys, type Head, type TakeoverOptions } from './abandoned.ts';
export type { AdmissionOptions } from './admission.ts';
export { backlogOf, backlogText, groupsText, type Backlog, type BacklogGroup, type BacklogReason } from './backlog.ts';
export { abortRollout, promoteRollout, type CommandOptions, type PromoteOptions } from './commands.ts';
export { runRollout, type Gate, type RolloutProgress, type RunOptions } from './controller.ts';
export type { Tally } from './evidence.ts';
export type { FailedInstance } from './formats.ts';
export { describeGaps, type Gaps, type UntestedInstance } from './gaps.ts';
export { requireNoRollout } from './guard.ts';
export { headcountText, missingCount, type Headcount } from './headcount.ts';
export * from './overview.ts';
export type { Aftermath, RolloutOutcome } from './outcome.ts';
export type { Proof } from './proof.ts';
export {
  followRolloutStatus,
  rolloutChanges,
  rolloutPrefixes,
  rolloutStatus,
  type StatusOptions,
} from './read-status.ts';
export {
  listText,
  RolloutRefusal,
  shellWord,
  type AbortReason,
  type EndReason,
  type RefusalReason,
} from './reasons.ts';
export * from './settings.ts';
export { requireRulesAllowRollout, startRollout, type StartOptions } from './start.ts';
export type * from './status.ts';
export type { RolloutClient, RolloutOptions } from './store.ts';
export { planUndo, undoRollout, type UndoOptions, type UndoPlan, type UndoResult } from './undo.ts';
export { unreachableRegions, unreachableWarning } from './unreachable.ts';
export { earlierVerdicts, verdictWarning, type EarlierVerdict } from './verdicts.ts';
