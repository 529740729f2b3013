export type { Head, TakeoverOptions } from './starting/abandoned.ts';
export type { AdmissionOptions } from './starting/admission.ts';
export {
  backlogOf,
  backlogText,
  groupsText,
  type Backlog,
  type BacklogGroup,
  type BacklogReason,
} from './decisions/backlog.ts';
export type { CommandOptions, PromoteOptions } from './control/commands.ts';
export type { Gate, RolloutProgress, RunOptions } from './control/controller.ts';
export type { Tally } from './decisions/evidence.ts';
export type { FailedInstance } from './records/formats.ts';
export { describeGaps, type Gaps, type UntestedInstance } from './decisions/gaps.ts';
export { headcountText, missingCount, type Headcount } from './decisions/headcount.ts';
export type { EndedOverview, OpenOverview, Overview, OverviewOptions, PrefixOverview } from './status/overview.ts';
export type { InstanceCounts, UnhealthyInstance } from './status/overview-sources.ts';
export type { LatestChange } from './status/latest-change.ts';
export { latestChangeText, troubleNotes, type TroubleNote } from './status/trouble-text.ts';
export type { Aftermath, RolloutOutcome } from './status/outcome.ts';
export type { Proof } from './fleet/promotion-evidence.ts';
export type { StatusOptions } from './status/read-status.ts';
export { listText, RolloutRefusal, type AbortReason, type EndReason, type RefusalReason } from './records/reasons.ts';
export { shellWord } from '@skerry/base';
export * from './records/settings.ts';
export type { StartOptions } from './starting/start.ts';
export type * from './status/status.ts';
export type { RolloutClient, RolloutOptions } from './records/store.ts';
export type { UndoOptions, UndoPlan, UndoResult } from './control/undo.ts';
export { unreachableWarning } from './records/unreachable.ts';
export { verdictWarning, type EarlierVerdict } from './starting/verdicts.ts';
