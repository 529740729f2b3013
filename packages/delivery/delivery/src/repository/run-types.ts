import type { CallOptions } from '@skerry/client';
import type { ApplyOptions } from '../apply.ts';
import type { Origin } from '../change-set.ts';
import type { ErrorReason } from '../errors.ts';
import type { Plan, Problem } from '../plan-types.ts';
import type { Commit } from '../record.ts';
import type { AdmissionOptions } from '../rollout/starting/admission.ts';
import type { Gate, RolloutProgress } from '../rollout/control/controller.ts';
import type { Gaps } from '../rollout/decisions/gaps.ts';
import type { Headcount } from '../rollout/decisions/headcount.ts';
import type { RolloutOutcome } from '../rollout/status/outcome.ts';
import type { RolloutSummary } from '../rollout/status/status.ts';
import type { EndReason, RefusalReason } from '../rollout/records/reasons.ts';
import type { RolloutOptions } from '../rollout/records/store.ts';
import type { EarlierVerdict } from '../rollout/starting/verdicts.ts';
import type { Checkout, CommitOrder } from './checkout.ts';
import type { SearchResult } from './history-search.ts';
import type { Target } from './repository-types.ts';

/* The results of planning and applying a repository. Keys, names and messages in them are untrusted text. */

/** The result of the checks that need no cluster. */
export interface TargetCheck {
  readonly target: Target;
  readonly problems: readonly Problem[];
  /** Sentences about valid files that applications may refuse or read differently. */
  readonly warnings?: readonly string[];
}

export type { CommitOrder };

/** The keys that a plan updates or prunes, and whose stored values may come from another manifest or git history. */
export interface ForeignValues extends SearchResult {
  readonly isOtherManifest: boolean;
  /** True if git shows that the applied commit is on another branch of this repository. */
  readonly isOtherBranch: boolean;
}

/** docs/reference/exit-reasons.md describes each reason. Later releases may add some. */
export type TargetReason =
  | EndReason
  | RefusalReason
  | ErrorReason
  | 'no-instances'
  | 'unreviewed'
  | 'earlier-skipped'
  | 'earlier-held'
  | 'earlier-failed'
  | 'interrupted';

/** Why an apply skips a target. The fields are those of its {@link TargetResult}. */
export interface Skip {
  readonly reason: TargetReason;
  readonly message: string;
}

export interface TargetPlan {
  readonly target: Target;
  /** Its problems include those of the offline checks, and each clash of a file with a directory. */
  readonly plan: Plan;
  /** The keys that git does not know, and that `unmanaged` does not match. */
  readonly unknownKeys: readonly string[];
  readonly order: CommitOrder;
  /** Absent outside of a git checkout. */
  readonly origin?: Origin;
  readonly foreign?: ForeignValues;
  /** True if the record names a commit, and the files have none. */
  readonly lacksCommit?: boolean;
  /** Sentences about the stored keys and records that prevent an apply of this target. If a record does, `plan` is empty. */
  readonly storedProblems?: readonly string[];
  /** The earlier rollouts that had some of the planned values, and were aborted by an operator or failed. */
  readonly verdicts?: readonly EarlierVerdict[];
  /** Present if an apply without further options would skip the target. It needs the option `predict`, or `skipsWith` for the options given there. */
  readonly skip?: Skip;
  /** True if a rollout of the prefix is open, so that instances may run other values than the stored ones. It needs the option `predict`. */
  readonly hasOpenRollout?: boolean;
  /** Sentences about anything else that deserves attention, such as an open rollout, or a safeguard that would refuse the apply. */
  readonly warnings: readonly string[];
}

export interface RepositoryPlan {
  /** All selected targets, in the order in which they run. */
  readonly targets: readonly TargetPlan[];
  /** The commit of the checkout, or null outside of one. */
  readonly commit: Commit | null;
  /** Relates that commit to others, when an apply has to plan a target again. */
  readonly checkout?: Checkout | null;
  /** Why git could not read the commit of the checkout. An apply then needs `allowOlder`. */
  readonly commitProblem?: string;
  /** The regions whose writes the plan may lack, so that they may hold a later or different apply. */
  readonly unreachable?: readonly string[];
  /** The applied prefixes that match an entry, but have no directory. */
  readonly abandoned: readonly string[];
  /** The abandoned prefixes that a protection or a freeze may cover, so that removing them needs a bypass. */
  readonly abandonedUnderRules?: readonly string[];
  /** Sentences about the whole run, such as that its commit is older than the applied one. */
  readonly warnings: readonly string[];
}

/** Options for `applyRepository`. A deadline applies to each request. */
export interface RepositoryApplyOptions
  extends
    CallOptions,
    RolloutOptions,
    Pick<ApplyOptions, 'drift' | 'allowMassDelete' | 'atomic' | 'abortOpen'>,
    Pick<AdmissionOptions, 'retry'> {
  /** Explains the change. In a git checkout, the default is the commit's hash and subject. */
  readonly message?: string | undefined;
  /** Writes every change directly, whatever the manifest says. Protected keys then need the option `bypass`. */
  readonly noStages?: boolean | undefined;
  /** How many targets of one entry may change at a time. The default is 8. */
  readonly parallel?: number | undefined;
  /** Applies the files although a newer commit was applied, or they replace the values of another manifest or git history. */
  readonly allowOlder?: boolean | undefined;
  /**
   * A target that has changed since the plan is planned again. If somebody has confirmed the plan, set this, and the target is skipped if
   * its new plan has anything that the first one did not show.
   */
  readonly isReviewed?: boolean | undefined;
  /** Turns the command of a gate into a function. Without it, a rollout with a gate is refused. */
  readonly gateOf?: (command: string, target: Target) => Gate;
  readonly onEvent?: (event: TargetEvent) => void;
}

/**
 * - `unchanged`: no key or schema changed. The apply record may have received the commit.
 * - `applied`: the change was written directly. `promoted`, `held`: it was rolled out in stages.
 * - `skipped`: the target was left as it is, for example because of drift, a freeze or another rollout.
 * - `failed`: its rollout could not start or was aborted, or a call failed.
 * - `not-started`: the run stopped before it, or it waits for a rollout that is held.
 */
export type TargetState = 'unchanged' | 'applied' | 'promoted' | 'held' | 'skipped' | 'failed' | 'not-started';

export interface TargetResult {
  readonly prefix: string;
  readonly state: TargetState;
  /** A machine-readable cause, or null if the state says all. */
  readonly reason: TargetReason | null;
  /** The cause and the remedy, as a clause. It is null if `reason` is, or if `rollout` tells the cause. */
  readonly message: string | null;
  /** True if a call to the cluster failed, as opposed to a refusal or an abort. */
  readonly isError?: boolean;
  /** The number of keys that are known to be written or deleted. */
  readonly written: number;
  /** True if the schemas of the prefix were replaced. */
  readonly schemasChanged: boolean;
  readonly rollout: RolloutOutcome | null;
}

/**
 * Only a target that changes a key or a schema, or waits for a rollout, has `started`. Every target has `ended`.
 * `waiting`: an open rollout equals the plan, and the heartbeat of its controller has not expired yet.
 * `awaiting-instances`: an instance has just stopped cleanly, and fewer than expected have started.
 * `aborted-open`: an open rollout was aborted to make way.
 */
export type TargetEvent = { readonly prefix: string } & (
  | { readonly kind: 'started' }
  | { readonly kind: 'waiting' }
  | { readonly kind: 'awaiting-instances'; readonly headcount: Headcount }
  | { readonly kind: 'resumed'; readonly id: string }
  | { readonly kind: 'aborted-open'; readonly summary: RolloutSummary }
  | { readonly kind: 'gaps'; readonly gaps: Gaps }
  | { readonly kind: 'progress'; readonly progress: RolloutProgress }
  | { readonly kind: 'ended'; readonly result: TargetResult }
);
