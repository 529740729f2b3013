import { shellWord } from '@skerry/base';
import { SkerryError } from '@skerry/client';
import { isRuleRefusal } from '@skerry/delivery-records';
import { apply, type ApplyOptions, type ApplyResult } from '../apply.ts';
import type { ChangeSet } from '../change-set.ts';
import { DeliveryError } from '../errors.ts';
import { abortReverted, restoredKeys, takeOver } from '../rollout/starting/abandoned.ts';
import {
  admit,
  awaitInstances,
  needsRollout,
  type Admission,
  type AdmissionOptions,
} from '../rollout/starting/admission.ts';
import { runRollout } from '../rollout/control/controller.ts';
import { conclude } from '../rollout/status/outcome.ts';
import type { StagedChange } from '../rollout/fleet/affected-instances.ts';
import { awaitUnattended, findOwnRollout, type OwnRollout } from '../rollout/starting/resume.ts';
import { addedSafeguards, combineSettings } from '../rollout/decisions/safeguards.ts';
import { rememberInstances } from '../rollout/records/seen-marker.ts';
import type { RolloutSettings } from '../rollout/records/settings.ts';
import { startAdmitted } from '../rollout/starting/start.ts';
import { RolloutStore } from '../rollout/records/store.ts';
import { unreachableText } from '../rollout/records/unreachable.ts';
import { bypassFor } from '../rules.ts';
import { olderCommitText, optionsFor, prepareTarget, reasonOf, settingsOf, skipOf } from './decisions.ts';
import type { RepositoryClient } from './plan-repository.ts';
import { planTarget } from './plan-target.ts';
import type {
  RepositoryApplyOptions,
  RepositoryPlan,
  TargetEvent,
  TargetPlan,
  TargetResult,
  TargetState,
} from './run-types.ts';

/** What all targets of one apply share. */
export interface Run {
  readonly db: RepositoryClient;
  readonly plan: RepositoryPlan;
  readonly options: RepositoryApplyOptions & ApplyOptions & AdmissionOptions;
}

type Event = TargetEvent extends infer One ? (One extends TargetEvent ? Omit<One, 'prefix'> : never) : never;

/** Limits the attempts to apply a target that another pipeline changes after it was planned. */
const attemptsMax = 3;

export function resultOf(prefix: string, state: TargetState, rest: Partial<TargetResult> = {}): TargetResult {
  return { prefix, state, reason: null, message: null, written: 0, schemasChanged: false, rollout: null, ...rest };
}

/** Applies one target, directly or in stages. A refusal or a failed call becomes its result. */
export class TargetApplier {
  readonly #run: Run;
  readonly #prefix: string;
  readonly #store: RolloutStore;
  readonly #onAbort: () => void;
  #planned: TargetPlan;
  #options: Run['options'];
  #hasStarted = false;
  #hasRollout = false;
  /** The message of the result if the run has aborted an open rollout that its commit reverts. */
  #reverted: string | null = null;
  /** The keys that are known to be written, if a later transaction fails. */
  #written = 0;

  constructor(run: Run, planned: TargetPlan, onAbort: () => void) {
    this.#onAbort = onAbort;
    this.#run = run;
    this.#prefix = planned.target.prefix;
    this.#planned = planned;
    this.#options = {
      ...run.options,
      onAborted: (summary) => {
        if (summary.reason === 'reverted')
          this.#reverted = `aborted the open rollout ${summary.id}, which this commit reverts`;
        this.#report({ kind: 'aborted-open', summary });
      },
      onWaiting: (headcount) => this.#report({ kind: 'awaiting-instances', headcount }),
    };
    this.#store = new RolloutStore(run.db, this.#prefix, run.options);
  }

  async run(): Promise<TargetResult> {
    for (let attempt = 1; ; attempt++) {
      const result = await this.#attempt(attempt > 1).catch((error: unknown) => this.#resultOfError(error));
      const isStale = result.state === 'skipped' && result.reason === 'changed';
      if (!isStale || attempt === attemptsMax) return result;
    }
  }

  /** Takes the result of a target that an earlier one holds back. Its instances must still leave a candidate that the commit reverts. */
  async holdBack(result: TargetResult): Promise<TargetResult> {
    const { plan, storedProblems = [] } = this.#planned;
    // The plan of such a target may be empty, which would look like a revert.
    if (storedProblems.length > 0) return result;
    const options = optionsFor(this.#planned, this.#options);
    try {
      await abortReverted(this.#store, { ...options, restores: restoredKeys(plan, options) });
    } catch (error) {
      return this.#resultOfError(error);
    }
    return this.#reverted === null ? result : { ...result, message: `${result.message}; ${this.#reverted}` };
  }

  async #attempt(isStale: boolean): Promise<TargetResult> {
    const refusal = isStale ? await this.#replan() : null;
    if (refusal !== null) return refusal;
    const { plan } = this.#planned;
    const parts = prepareTarget(this.#run.db, this.#planned, this.#options);
    const changes = parts.flatMap((part) => part.changes);
    if (changes.length > 0 || plan.schemas !== undefined) this.#start();
    const [settings, [first]] = [settingsOf(this.#planned, this.#options), parts];
    if (settings === null) return this.#applyDirectly();
    if (first === undefined || changes.length === 0) {
      await rememberInstances(this.#store);
      return this.#applyDirectly();
    }
    const own = this.#options.abortOpen === true ? null : await this.#ownRollout({ ...first, changes });
    const staged = { plan, changes, settings };
    return own === null ? this.#applyInStages(staged) : this.#continue(own, staged);
  }

  async #applyInStages(staged: StagedChange): Promise<TargetResult> {
    const admission = await admit(this.#store, staged, this.#options);
    const { reach } = admission;
    if (needsRollout(reach, staged, this.#options)) return this.#rollOut(staged.settings, admission);
    const result = await this.#applyDirectly();
    const outage =
      reach.unreachable.length === 0 ? '' : `; ${unreachableText(reach.unreachable)}, and may have instances`;
    const message = `the change affects no registered instance, so it needed no stages${outage}`;
    return result.state === 'applied' ? { ...result, reason: 'no-instances', message } : result;
  }

  /** Plans the target again. Returns a result if the new plan must not be applied. */
  async #replan(): Promise<TargetResult | null> {
    const { db, plan } = this.#run;
    const before = this.#planned;
    this.#planned = await planTarget(db, before.target, { ...this.#options, checkout: plan.checkout ?? null });
    const late = this.#options.allowOlder === true ? null : olderCommitText({ ...plan, targets: [this.#planned] });
    if (late !== null) return resultOf(this.#prefix, 'skipped', { reason: 'older-commit', message: late });
    const seen = new Map(before.plan.entries.map((entry) => [entry.key, entry.stored?.version]));
    const unseen = this.#planned.plan.entries.filter(
      ({ key, stored }) => !seen.has(key) || seen.get(key) !== stored?.version,
    );
    // The decision about drift was made for the hotfixes that the first plan showed.
    if (unseen.some(({ action }) => action === 'drift')) this.#options = { ...this.#options, drift: undefined };
    else if (unseen.length > 0 && this.#options.isReviewed === true) {
      const message = 'it changed after the plan was confirmed; run the command again';
      return resultOf(this.#prefix, 'skipped', { reason: 'unreviewed', message });
    }
    return null;
  }

  async #ownRollout(changeSet: ChangeSet): Promise<OwnRollout | null> {
    const planned = { plan: this.#planned.plan, changeSet };
    const own = await findOwnRollout(this.#store, planned);
    if (own?.state !== 'attended') return own;
    this.#report({ kind: 'waiting' });
    return awaitUnattended(this.#store, planned);
  }

  /** Continues the open rollout of the same change, with the stricter of its settings and those of this run. */
  async #continue({ records, start, state }: OwnRollout, own: StagedChange): Promise<TargetResult> {
    const word = shellWord(this.#prefix);
    const skip = (message: string): TargetResult => resultOf(this.#prefix, 'skipped', { reason: 'open', message });
    if (state === 'attended')
      return skip(`another process is rolling out this change; see skerry rollout status ${word}`);
    const settings = combineSettings(start, own.settings);
    if (typeof settings === 'string')
      return skip(
        `the open rollout of this change was started with another value of ${settings}; pass that value again, or --abort-open to start over`,
      );
    const added = addedSafeguards(start, settings);
    if (state === 'held' && added.length === 0) {
      const message = `a rollout of this change is held; finish it with skerry rollout promote ${word}`;
      return resultOf(this.#prefix, 'held', { reason: 'held', message });
    }
    if (settings.hasGate && !own.settings.hasGate)
      return skip(
        `the open rollout of this change has a gate, whose command is not stored; pass --gate again, or --abort-open to start over`,
      );
    const staged = { ...own, settings };
    await awaitInstances(this.#store, staged, this.#options);
    if (added.length > 0) {
      const cause = {
        code: 'restarted',
        reason: `a later run starts it again, to obey its own ${added.join(', ')}`,
      } as const;
      if (await takeOver(this.#store, { records, start, cause }, this.#options)) {
        await conclude(this.#store, start);
        // The open rollout has already overruled any earlier verdict on this change.
        this.#options = { ...this.#options, retry: true };
      }
      return this.#applyInStages(staged);
    }
    this.#report({ kind: 'resumed', id: start.id });
    const result = await this.#control(start.id, settings);
    if (result.state === 'promoted') await this.#recordCommit();
    return result;
  }

  /** A resumed rollout has recorded the commit of the run that started it. If this fails, the next run records the commit. */
  async #recordCommit(): Promise<void> {
    try {
      if ((await this.#replan()) !== null) return;
      const { plan } = this.#planned;
      if (plan.schemas === undefined && plan.entries.every(({ action }) => action === 'orphan'))
        await this.#applyDirectly();
    } catch (error) {
      if (!(error instanceof DeliveryError || error instanceof SkerryError)) throw error;
    }
  }

  async #rollOut(settings: RolloutSettings, admission: Admission): Promise<TargetResult> {
    const id = await startAdmitted(
      this.#store,
      { plan: this.#planned.plan, ...admission },
      {
        ...optionsFor(this.#planned, this.#options),
        settings,
        // With `untested: refuse`, the error message already lists the untested keys and instances.
        onGaps: (gaps) => settings.untested === 'refuse' || this.#report({ kind: 'gaps', gaps }),
      },
    );
    return this.#control(id, settings);
  }

  async #control(id: string, { deadlineMs }: RolloutSettings): Promise<TargetResult> {
    const { target, plan } = this.#planned;
    const { gate: command } = target.rollout;
    const gate = command === undefined ? undefined : this.#options.gateOf?.(command, target);
    this.#hasRollout = true;
    const rollout = await runRollout(this.#run.db, this.#prefix, {
      ...this.#options,
      bypass: bypassFor(plan, this.#options),
      id,
      deadlineMs,
      ...(gate && { gate }),
      // A freeze says nothing about the change, so the other targets continue.
      onAbort: (cause) => cause === 'frozen' || this.#onAbort(),
      onProgress: (progress) => this.#report({ kind: 'progress', progress }),
    });
    const { state, reason, keyCount } = rollout;
    if (state === 'promoted')
      return resultOf(this.#prefix, state, { rollout, written: keyCount, schemasChanged: plan.schemas !== undefined });
    if (reason === 'frozen') {
      const message = 'a freeze began during the rollout. Apply it after the freeze, or pass --bypass REASON';
      return resultOf(this.#prefix, 'skipped', { rollout, reason, message });
    }
    return resultOf(this.#prefix, state === 'held' ? state : 'failed', { rollout, reason });
  }

  async #applyDirectly(): Promise<TargetResult> {
    const { plan } = this.#planned;
    const result = await apply(this.#run.db, plan, {
      ...optionsFor(this.#planned, this.#options),
      // Recording a commit skips no schema, and should not be audited as if it did.
      ...(plan.entries.length === 0 && { skipSchema: false }),
      onProgress: (written) => (this.#written = written),
    });
    const { valid, outcome, written } = result;
    const schemasChanged = plan.schemas !== undefined && (outcome === 'applied' || written > 0);
    if (valid)
      return resultOf(this.#prefix, written > 0 || schemasChanged ? 'applied' : 'unchanged', {
        written,
        schemasChanged,
        ...(this.#reverted !== null && { reason: 'reverted', message: this.#reverted }),
      });
    const isRefused = outcome === 'refused' && written === 0;
    return resultOf(this.#prefix, isRefused ? 'skipped' : 'failed', { ...failureOf(result), written, schemasChanged });
  }

  #resultOfError(error: unknown): TargetResult {
    if (!(error instanceof DeliveryError || error instanceof SkerryError)) throw error;
    const isInterrupted = error.code === 'ABORTED';
    const reason = isInterrupted ? 'interrupted' : reasonOf(error);
    const details = error instanceof DeliveryError ? error.details : [];
    const cause = [isInterrupted ? 'the command was interrupted' : error.message, ...details.slice(0, 3)].join('; ');
    if (this.#written > 0) return resultOf(this.#prefix, 'failed', { ...incomplete(cause), written: this.#written });
    const isError = error instanceof SkerryError;
    if (this.#hasRollout) {
      const remedy = `The rollout may still be open. Run the command again to resume it, or end it with skerry rollout abort ${shellWord(this.#prefix)}`;
      return resultOf(this.#prefix, 'failed', { reason, message: `${cause}. ${remedy}`, isError });
    }
    // The rule was set after the plan, or the node's clock differs from this one.
    if (isRuleRefusal(error.code) && (!isError || error.definite))
      return resultOf(this.#prefix, 'skipped', { reason, message: isError ? error.detail : cause });
    if (reason === 'drift') {
      const message = `${cause}, with --only ${shellWord(this.#prefix)}`;
      return resultOf(this.#prefix, 'skipped', { reason, message });
    }
    const state = error instanceof DeliveryError && skipOf(error) !== null ? 'skipped' : 'failed';
    return resultOf(this.#prefix, state, { reason, message: cause, isError });
  }

  #start(): void {
    if (!this.#hasStarted) this.#report({ kind: 'started' });
    this.#hasStarted = true;
  }

  #report(event: Event): void {
    this.#options.onEvent?.({ ...event, prefix: this.#prefix });
  }
}

type Failure = Pick<TargetResult, 'reason' | 'message'>;

function incomplete(cause: string): Failure {
  return { reason: 'incomplete', message: `${cause}. Only some keys were written; run the command again to finish` };
}

function failureOf({ outcome, written, total, replicatedTo }: ApplyResult): Failure {
  const causes = {
    refused: 'another apply or a write changed the prefix after the plan was made',
    undecided: 'the write timed out, and may have been applied',
    notApplied: 'the write timed out, and was not applied',
    applied: `the change is only known to be in ${replicatedTo?.join(', ')}, and continues to replicate`,
  };
  const cause = causes[outcome === 'unchanged' ? 'applied' : outcome];
  if (written > 0 && written < total) return incomplete(cause);
  return { reason: outcome === 'refused' ? 'changed' : 'timeout', message: `${cause}; run the command again` };
}
