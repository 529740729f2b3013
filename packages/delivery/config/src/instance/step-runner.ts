import { messageOf, unreachable } from '@skerry/base';
import type { Runtime } from '@skerry/client';
import type { DamageWatch, VerifyOptions } from '../state/damage-watch.ts';
import type { Health } from '../state/health.ts';
import { activeOf, heldVersions, mayRunCandidate, type Checked, type InstanceState } from '../state/instance-state.ts';
import type { InstanceEvent } from '../state/instance-transition.ts';
import type { InstanceProblem, InstanceStatus } from '../instance-types.ts';
import { withdrawalKey, type Goal, type NextStep } from '../state/next-step.ts';
import type { RestartLimits } from '../state/restart-limits.ts';
import type { Restarts } from '../restarts/restarts.ts';
import type { Retries, Step } from '../state/retries.ts';
import type { Version } from '../values/version.ts';

/** The application's side. The steps run one at a time, and fail by throwing. `T` is the result of a check. */
export interface Steps<T> extends VerifyOptions {
  /** `known` has the results of the versions that the instance still holds. */
  readonly check: (version: Version, known: readonly T[], signal: AbortSignal) => Promise<T>;
  readonly activate: (version: Version, checked: T, signal: AbortSignal) => void | Promise<void>;
  /** Saves a stored version that has passed its check: the active one, or the one to return to from a candidate. */
  readonly keep: (version: Version, checked: T) => void | Promise<void>;
  /** Removes the active candidate from the application when there is no good stored version to return to. */
  readonly withdraw?: (() => void | Promise<void>) | undefined;
  /** The start timeout and the budget. By default, there is neither. */
  readonly limits?: RestartLimits;
  /** With a budget, returns false if a switch to the version leaves the application running. */
  readonly restarts?: (version: Version, checked: T) => boolean;
  /** Returns true if this error of `check` depends only on the values, so that a retry would fail too. */
  readonly isCheckFinal: (error: unknown) => boolean;
  /** Only the application itself closes the instance, so a stop is clean whatever the health checks say. */
  readonly isStopAlwaysClean: boolean;
  /** Describes the version of an earlier process in the status. */
  readonly initialName?: string | undefined;
  readonly onStatus?: ((status: InstanceStatus) => void) | undefined;
  readonly onProblem: (problem: InstanceProblem) => void;
  readonly onResolved?: ((resolved: InstanceProblem) => void) | undefined;
}

interface StepOwner<T> {
  readonly runtime: Runtime;
  readonly health: Health;
  readonly retries: Retries;
  readonly damage: DamageWatch;
  /** Null without a budget. */
  readonly restarts: Restarts<T> | null;
  /** Aborts when the instance closes. */
  readonly closed: AbortSignal;
  readonly state: () => InstanceState<T>;
  readonly goal: () => Goal | null;
  readonly apply: (event: InstanceEvent<T>) => void;
  /** True if the version is the candidate of the open trial. */
  readonly isOnTrial: (version: Version) => boolean;
  /** True while the candidate of the open trial is active. */
  readonly isBaking: () => boolean;
  /** Called when the status has changed during an activation. */
  readonly onActivating: () => void;
  readonly onDamage: () => void;
  readonly onTrialFailure: (reason: string) => void;
}

/** If the activation of a candidate takes longer than this, the report names the candidate before the activation ends. */
const slowActivationMs = 1_000;

/** Runs the application's steps, and turns their outcomes into events, retries and problems. */
export class StepRunner<T> {
  readonly #steps: Steps<T>;
  readonly #owner: StepOwner<T>;
  /** The check that is running. */
  #checking: { readonly version: Version; readonly stop: AbortController } | null = null;

  constructor(steps: Steps<T>, owner: StepOwner<T>) {
    this.#steps = steps;
    this.#owner = owner;
  }

  /** The version whose check is running. */
  get checking(): Version | null {
    return this.#checking?.version ?? null;
  }

  /** Aborts the running check, which then does not count as failed. */
  abortCheck(): void {
    this.#checking?.stop.abort();
  }

  /** Resolves when the step has succeeded or failed. */
  run(step: NextStep<T>): Promise<void> {
    switch (step.kind) {
      case 'check':
        return this.#check(step.version);
      case 'activate':
        return this.#activate(step.target);
      case 'keep':
        return this.#keep(step.target, step.revision);
      case 'withdraw':
        return this.#withdraw();
      case 'verify':
        return this.#verify();
      default:
        return unreachable(step);
    }
  }

  async #check(version: Version): Promise<void> {
    const { state, apply, retries } = this.#owner;
    const stop = new AbortController();
    this.#checking = { version, stop };
    const known = heldVersions(state()).map(({ value }) => value);
    try {
      apply({ kind: 'checked', target: { version, value: await this.#steps.check(version, known, stop.signal) } });
      retries.passed('check', version.digest);
    } catch (error) {
      if (!stop.signal.aborted) this.#onFailure('check', version, error);
    } finally {
      this.#checking = null;
    }
  }

  async #activate(target: Checked<T>): Promise<void> {
    const { runtime, health, retries, damage, restarts, closed, state, apply, isOnTrial, isBaking } = this.#owner;
    const { version, value } = target;
    const { application } = state();
    // The return from a candidate during `close()` must not be aborted.
    const signal = closed.aborted ? new AbortController().signal : closed;
    // Earlier health checks say nothing if no version was active, or if they were about a dropped candidate.
    const isFresh = activeOf(application) === null || (mayRunCandidate(application) && !isBaking());
    const isCandidate = isOnTrial(version);
    const isStart = restarts !== null || (this.#steps.limits?.startTimeoutMs ?? 0) > 0;
    // A check that is running would miss because of the restart.
    if (isStart) health.stop();
    restarts?.onSwitch(target);
    apply({ kind: 'activationBegan', target, isCandidate });
    if (restarts !== null) this.#owner.onActivating();
    const cancelSlow = runtime.setTimer(slowActivationMs, () => {
      apply({ kind: 'activationSlow' });
      this.#owner.onActivating();
    });
    try {
      await this.#steps.activate(version, value, signal);
    } catch (error) {
      apply({ kind: 'activationFailed', reason: signal.aborted || isOnTrial(version) ? null : messageOf(error) });
      const isRefused = !signal.aborted && restarts?.onSwitchFailed(target, messageOf(error), !isCandidate) === true;
      if (!signal.aborted && !isRefused) this.#onFailure('activate', version, error);
      return apply({ kind: 'failureReported' });
    } finally {
      cancelSlow();
    }
    apply({ kind: 'activationSucceeded' });
    retries.passed('activate', version.digest);
    damage.onActivated(version);
    if (closed.aborted) return;
    if (isStart) health.beginStart();
    else if (isFresh) health.restart();
    restarts?.onSwitched();
  }

  /** Leaves the application without any version. */
  async #withdraw(): Promise<void> {
    const { health, retries, goal, apply } = this.#owner;
    health.stop();
    try {
      await this.#steps.withdraw?.();
    } catch (error) {
      const reason = `cannot withdraw the candidate: ${messageOf(error)}`;
      if (retries.failed('withdraw', withdrawalKey(goal()), { reason, isFinal: false }))
        this.#steps.onProblem({ kind: 'activate', message: reason });
      return apply({ kind: 'withdrawalEnded', hasSucceeded: false });
    }
    apply({ kind: 'withdrawalEnded', hasSucceeded: true });
  }

  async #keep(target: Checked<T>, revision: string | null): Promise<void> {
    const { version, value } = target;
    try {
      await this.#steps.keep(version, value);
      this.#owner.apply({ kind: 'kept', target, revision });
      this.#owner.retries.passed('keep', version.digest);
    } catch (error) {
      this.#onFailure('keep', version, error);
    }
  }

  /** After damage the version counts as inactive, so it is activated again, and a candidate's bake starts over. */
  async #verify(): Promise<void> {
    const { damage, restarts, state, apply, onDamage } = this.#owner;
    const target = activeOf(state().application);
    const description = await damage.inspect(target?.version);
    if (target === null || description === null) return;
    apply({ kind: 'damaged', target });
    restarts?.onDamage();
    onDamage();
    this.#steps.onProblem({ kind: 'repair', message: description });
  }

  /**
   * Handles a failed step. A failure of the candidate ends its trial. A step on stored values is retried unless the
   * failure is final, and is reported only when its reason changes.
   */
  #onFailure(step: Exclude<Step, 'withdraw'>, version: Version, error: unknown): void {
    const { retries, isOnTrial, onTrialFailure } = this.#owner;
    const reason = messageOf(error);
    if (isOnTrial(version)) return onTrialFailure(reason);
    const isFinal = step === 'check' && this.#steps.isCheckFinal(error);
    if (retries.failed(step, version.digest, { reason, isFinal }))
      this.#steps.onProblem({ kind: step, message: reason });
  }
}
