import type { Runtime } from '@skerry/client';
import type { HarmMark, RolloutKeys } from '@skerry/delivery-records';
import { admissionOf, avoidedDigest, isUp } from './admission.ts';
import { FailureMarks } from './failure-marks.ts';
import { blockingHarm } from './harm-watch.ts';
import type { Health } from '../state/health.ts';
import { activeOf, isSettled, mayRunCandidate, type Checked, type InstanceState } from '../state/instance-state.ts';
import { waitFlagsOf, waitNoteOf, type Obstacle, type RestartFacts } from '../state/instance-status.ts';
import type { InstanceEvent } from '../state/instance-transition.ts';
import type { InstanceProblem } from '../instance-types.ts';
import { LeasedRecords } from '../reports/leased-records.ts';
import type { Goal, NextStep, Situation } from '../state/next-step.ts';
import type { Budget } from '../state/restart-limits.ts';
import { OwnHarm } from './own-harm.ts';
import { PriorFailure } from './prior-failure.ts';
import { Slot } from './slot.ts';
import type { SlotRequest } from './slot-claim.ts';
import { Survivals } from './survivals.ts';
import { causeOf } from '../source.ts';
import { flappingFailure, isInProgress, type Start, type StartFailure } from '../state/start.ts';

export interface RestartsOwner<T> {
  readonly name: string;
  readonly keys: RolloutKeys;
  readonly runtime: Runtime;
  readonly health: Health;
  readonly state: () => InstanceState<T>;
  readonly apply: (event: InstanceEvent<T>) => void;
  readonly update: () => void;
  /** The rollout of the open trial. */
  readonly trial: () => string | null;
  /** The active candidate may recover until its stage's deadline, because the instance was unhealthy before. */
  readonly isRecovering: () => boolean;
  /** Why the wanted version is not active. */
  readonly failure: () => string | null;
  readonly restarts: (target: Checked<T>) => boolean;
  readonly onTrialFailure: (reason: string) => void;
  readonly onProblem: (problem: InstanceProblem) => void;
}

/** The part of an instance that exists only with a budget. It follows each start, and holds back switches until they may begin (I32). */
export class Restarts<T> {
  readonly records: LeasedRecords;
  readonly #budget: Budget;
  readonly #owner: RestartsOwner<T>;
  readonly #slot: Slot;
  /** The right to test a reload before the other instances. */
  readonly #reloadClaim: Slot;
  readonly #claims: readonly Slot[];
  readonly #survivals: Survivals;
  readonly #marks: FailureMarks;
  readonly #ownHarm: OwnHarm;
  readonly #priorFailure: PriorFailure;
  /** Until this time, the first start of a command waits for the stored values. */
  readonly #fallbackMs: number;
  /** The digest of the first stored version. A restarted agent tries it despite failure marks, until it is replaced. */
  #forced: string | null | undefined;
  #avoided: string | null = null;
  /** The marks that hold the stored version back. The list is empty unless they make up a whole budget. */
  #harm: readonly HarmMark[] = [];
  /** The digest of a stored version that must wait although it has no failure mark. The instance does not wait for it on an ended candidate. */
  #heldBack: string | null = null;
  /** The application was healthy before the latest switch, or before the unfinished start that this switch replaced. */
  #wasHealthy = false;
  /** The digest of the version whose activation may begin. */
  #admitted: string | null = null;
  #waiting: Obstacle | null = null;
  #isWithoutSlot = false;
  /** Whether a switch to the version restarts the application. The result holds until the next activation or damage. */
  #restarts: { readonly digest: string; readonly result: boolean } | null = null;
  /** What the running activation has found: whether the application stays up, and why its new process has already exited. */
  #switch: { readonly staysUp: boolean; exit: string | null } = { staysUp: false, exit: null };
  /** The latest switch is a reload that other instances may be waiting to follow. */
  #isTestingReload = false;
  #lastError = '';
  /** When the latest decision began. Its parts share this reading, so that no deadline passes between two of them. */
  #decisionMs: number;
  /** The command is not running, and the instance will not start it again. */
  hasEnded = false;

  constructor(budget: Budget, owner: RestartsOwner<T>) {
    const { name, keys, runtime, update } = owner;
    this.#budget = budget;
    this.#owner = owner;
    this.#decisionMs = runtime.nowMs();
    this.#fallbackMs = this.#decisionMs + (budget.command?.waitMs ?? 0);
    const records = new LeasedRecords(runtime, (error) => this.#onError(error));
    this.records = records;
    const claimant = { name, keys, runtime, budget, records };
    this.#slot = new Slot(
      claimant,
      { size: budget.maxUnavailable, lane: 'any', claimKey: (id) => keys.claim(id) },
      update,
    );
    this.#reloadClaim = new Slot(claimant, { size: 1, lane: 'reload', claimKey: (id) => keys.reloadClaim(id) }, update);
    this.#claims = [this.#slot, this.#reloadClaim];
    this.#survivals = new Survivals(claimant, update);
    this.#ownHarm = new OwnHarm(claimant);
    this.#priorFailure = new PriorFailure(claimant);
    this.#marks = new FailureMarks({ name, keys, runtime, records, onChange: update });
    owner.apply({ kind: 'budgeted' });
  }

  /** What the choice of the next step must respect. */
  get situation(): NonNullable<Situation['budget']> {
    const { command } = this.#budget;
    const isEarly = this.#decisionMs < this.#fallbackMs;
    return {
      avoided: this.#avoided ?? this.#heldBack,
      admitted: this.#admitted,
      command: command === undefined ? null : { isEarly },
    };
  }

  /** When {@link review} must run again even if nothing changes. */
  get dueMs(): number {
    const deadlinesMs = [this.#fallbackMs, this.#slot.bypassMs, this.#reloadClaim.bypassMs];
    return Math.max(this.#owner.runtime.nowMs(), Math.min(...deadlinesMs.filter((ms) => ms > this.#decisionMs)));
  }

  get isSlotInUse(): boolean {
    return this.#claims.some(({ isInUse }) => isInUse);
  }

  get facts(): RestartFacts {
    const { application, refusal } = this.#owner.state();
    const start = this.#start;
    const waiting = this.#waiting;
    return {
      flags: {
        ...(waiting !== null && waitFlagsOf(waiting)),
        ...(this.#slot.isHeld && { hasSlot: true }),
        ...((!isSettled(application) || isInProgress(start)) && { starting: true }),
        ...(this.#isWithoutSlot && { withoutSlot: true }),
      },
      start,
      note: waiting && waitNoteOf(waiting, { refusal, mark: this.#marks.mark, harm: this.#harm }),
    };
  }

  /** Follows the marks of the stored version. This precedes the choice of a step. */
  see(goal: Goal | null): void {
    const { state, apply, runtime } = this.#owner;
    this.#decisionMs = runtime.nowMs();
    if (goal === null || state().lifecycle !== 'open') return;
    const { digest } = goal.hidden ?? goal.wanted;
    if (this.#forced === undefined && state().good?.version.digest === digest) this.#ownHarm.inherit(digest);
    this.#forced = this.#forced === undefined || this.#forced === digest ? digest : null;
    apply({ kind: 'storedSeen', digest });
    const { application, good, refusal } = state();
    this.#marks.watch(good === null || good.version.digest === digest ? null : digest);
    this.#marks.set(refusal);
    this.#avoided = avoidedDigest(state(), digest, this.#marks.mark !== null && this.#forced !== digest);
    this.#ownHarm.see(digest, goal.wanted.digest);
    const harm = this.#forced === digest ? [] : this.#marks.harm;
    this.#harm = blockingHarm(harm, this.#budget.maxUnavailable, good?.version.keyVersion ?? null);
    const isReturnDue = this.#heldBack === digest && mayRunCandidate(application) && goal.hidden === null;
    this.#heldBack = this.#harm.length > 0 || isReturnDue ? digest : null;
  }

  /** Takes, keeps or releases the slot and the claim for a reload. `due` is the step toward the wanted version, if the budget did not exist. */
  review(due: NextStep<T> | null, goal: Goal | null): void {
    const { application, lifecycle } = this.#owner.state();
    this.#admitted = null;
    if (lifecycle !== 'open' || !isSettled(application)) return;
    const start = this.#start;
    // If the return has failed too, the next try of the avoided version is due, which needs a slot of its own.
    const isNextTry = due?.kind === 'activate' && due.target.version.digest === this.#avoided;
    const isReturning = start.kind === 'down' && due !== null && !isNextTry;
    // The next instance must find the failure mark when it gets the slot.
    for (const claim of this.#claims)
      if (claim.isInUse && !isInProgress(start) && !isReturning && !this.#marks.isStoring) claim.release();
    // The instance keeps its place in the queue while it checks a newer version.
    if (due?.kind === 'check') return;
    this.#waiting = due?.kind === 'activate' ? this.#waitFor(due.target, goal) : null;
    if (due?.kind !== 'activate') this.#stopWaiting();
    if (due?.kind === 'activate' && this.#waiting === null) this.#admitted = due.target.version.digest;
    const { command } = this.situation;
    if (start.kind !== 'down' || command === null || (goal === null && command.isEarly)) return;
    // A reload takes no slot, so its failure would otherwise stop the commands of all instances together.
    if (isUp(start, this.#owner.health.reason !== null)) return;
    if (due === null || this.#waiting !== null)
      this.#end(this.#owner.failure() ?? `Skerry did not respond within ${this.#budget.command?.waitMs} ms`);
  }

  /** Called before an activation begins. */
  onSwitch(target: Checked<T>): void {
    const { state, health, onProblem } = this.#owner;
    const start = this.#start;
    // An agent without a command takes over an application that runs already.
    const isTakeover = start.kind === 'down' && start.failure === null && state().good === target;
    const staysUp = isTakeover
      ? !this.#budget.command
      : isUp(start, health.reason !== null) && !this.#doesRestart(target);
    this.#switch = { staysUp, exit: null };
    const isNew = target.version.digest !== state().good?.version.digest;
    const isHealthy = isUp(start, health.reason !== null) && health.passedMs !== null;
    this.#wasHealthy = isHealthy || (isInProgress(start) && this.#wasHealthy);
    this.#ownHarm.onSwitch(target.version, isNew && this.#wasHealthy);
    this.#priorFailure.endSearch();
    this.#isWithoutSlot = this.#claims.some(({ isBypassed }) => isBypassed);
    if (this.#claims.some(({ isBypassed, isInUse }) => isBypassed && !isInUse))
      onProblem({ kind: 'slot', message: 'switching without a slot, because there is no connection or no quorum' });
    for (const claim of this.#claims) claim.use();
    this.#survivals.unwatch();
    this.#isTestingReload = isNew && staysUp && this.isSlotInUse;
    this.#restarts = this.#waiting = this.#admitted = null;
  }

  onSwitched(): void {
    const { staysUp, exit } = this.#switch;
    this.#owner.apply({ kind: 'startBegan', nowMs: this.#owner.runtime.nowMs(), wasUp: staysUp });
    if (exit !== null) this.#onExit(exit);
  }

  /** Returns true if the instance returns to the last good version, which takes the place of a retry. */
  onSwitchFailed({ version }: Checked<T>, reason: string, isStored: boolean): boolean {
    const isRunning = this.#budget.command?.isRunning?.() === true;
    // The switch has stopped the health checks.
    if (isRunning) this.#owner.health.hurry();
    return this.#refuse({ digest: version.digest, reason, isStored, isRunning });
  }

  onDamage(): void {
    this.#restarts = null;
  }

  /** Takes the result of a health check, and returns true if the start has changed. */
  onHealth(): boolean {
    const { runtime, health, state, apply } = this.#owner;
    const start = this.#start;
    if (!isSettled(state().application)) return false;
    if (health.reason !== null) this.#survivals.withdraw();
    this.#priorFailure.onHealth(health, start.kind !== 'down' && start.version.digest === state().good?.version.digest);
    if (start.kind === 'started') this.#ownHarm.onHealth(start.version.digest, health);
    if (start.kind !== 'starting') return false;
    const nowMs = runtime.nowMs();
    apply({ kind: 'probed', isPass: !health.hasMissed, nowMs, minHealthyMs: this.#budget.minHealthyMs });
    if (this.#start.kind === 'started') this.#onStarted(start.version.digest);
    const failure = health.hasMissed ? (health.reason ?? flappingFailure(start, this.#budget, nowMs)) : null;
    if (failure !== null && !start.isOverdue) {
      if (this.#owner.isRecovering() || !this.#canReturnFrom(start.version.digest)) apply({ kind: 'startOverdue' });
      else this.#onChecksFailed(start.version.digest, failure);
    }
    return this.#start !== start;
  }

  /** The command has exited by itself. */
  exited(reason: string): void {
    const { state, update } = this.#owner;
    if (state().lifecycle !== 'open') return;
    if (isSettled(state().application)) this.#onExit(reason);
    else this.#switch.exit = reason;
    update();
  }

  close(): void {
    this.#waiting = null;
    for (const claim of this.#claims) claim.release();
    this.#survivals.unwatch();
    this.#survivals.withdraw();
    this.#marks.close();
    this.#ownHarm.close();
    this.#priorFailure.endSearch();
  }

  get #start(): Start {
    return this.#owner.state().start ?? { kind: 'down', failure: null };
  }

  #onStarted(digest: string): void {
    if (this.#isTestingReload) this.#survivals.announce(digest);
    if (!mayRunCandidate(this.#owner.state().application)) this.#marks.clear(digest);
  }

  /** The health checks have failed a start from which the instance can return. */
  #onChecksFailed(digest: string, reason: string): void {
    const { state, apply } = this.#owner;
    const isStored = !mayRunCandidate(state().application);
    const verdict = isStored ? this.#priorFailure.judge(digest, this.#marks.mark !== null) : 'failed';
    if (verdict === 'excused') apply({ kind: 'startExcused' });
    else if (verdict === 'failed') this.#fail(digest, reason);
  }

  /** Returns why the switch must wait, or null if it may begin. */
  #waitFor(target: Checked<T>, goal: Goal | null): Obstacle | null {
    const { health, state, trial } = this.#owner;
    const { digest } = target.version;
    const { good, refusal } = state();
    const isNewStored = digest === (goal?.hidden ?? goal?.wanted)?.digest && digest !== good?.version.digest;
    const isHarmful = isNewStored && this.#harm.length > 0;
    const admission = admissionOf(state(), target.version, {
      avoided: this.#avoided,
      isHarmful,
      trial: trial(),
      isUnhealthy: health.reason !== null,
      restarts: () => this.#doesRestart(target),
    });
    const isAvoided = digest === this.#avoided;
    const isMarked = isAvoided && this.#marks.mark !== null;
    if (admission === 'now') return null;
    if (admission === 'start' || admission === 'harm' || (isAvoided && (this.#marks.isStoring || this.#slot.isInUse))) {
      // The instance leaves the queue, where it would delay candidates and returns.
      this.#stopWaiting();
      return isHarmful ? 'harm' : isAvoided ? 'failure' : 'start';
    }
    const request: SlotRequest = {
      digest,
      tries: refusal?.digest === digest ? refusal.tries : 0,
      obeysMarks: isAvoided || (isNewStored && digest !== this.#forced),
      isMarked,
      goodKeyVersion: good?.version.keyVersion ?? null,
    };
    if (admission === 'reload') return this.#waitToReload(request, isNewStored);
    this.#reloadClaim.releaseUnused();
    this.#survivals.unwatch();
    if (this.#slot.request(request)) return null;
    // The lack of a quorum is no reason to run a version that is known to fail.
    if (isMarked || (isAvoided && this.#slot.bypassMs < Infinity)) return 'failure';
    return this.#waitInQueue(this.#slot, 'slot');
  }

  /** A reload may begin once an instance has survived it, or if this instance is the one to test it. */
  #waitToReload(request: SlotRequest, isNewStored: boolean): Obstacle | null {
    const { state, update } = this.#owner;
    this.#slot.releaseUnused();
    if (this.#survivals.watch(request.digest)) {
      this.#reloadClaim.releaseUnused();
      return null;
    }
    if (this.#reloadClaim.request(request)) return null;
    if (isNewStored && mayRunCandidate(state().application) && this.#heldBack !== request.digest) {
      // The candidate has ended, and the stored values have changed beneath it. The return must not wait for their test.
      this.#heldBack = request.digest;
      queueMicrotask(update);
    }
    return this.#waitInQueue(this.#reloadClaim, 'reload');
  }

  /** Returns null when an instance without a quorum has waited long enough. */
  #waitInQueue(claim: Slot, obstacle: Obstacle): Obstacle | null {
    if (this.#owner.runtime.nowMs() < claim.bypassMs) return claim.bypassMs < Infinity ? 'quorum' : obstacle;
    claim.bypass();
    return null;
  }

  #stopWaiting(): void {
    for (const claim of this.#claims) claim.releaseUnused();
    this.#survivals.unwatch();
  }

  #doesRestart(target: Checked<T>): boolean {
    const { digest } = target.version;
    if (this.#restarts?.digest !== digest) this.#restarts = { digest, result: this.#owner.restarts(target) };
    return this.#restarts.result;
  }

  #onExit(reason: string): void {
    const start = this.#start;
    if (start.kind === 'down') return this.#owner.apply({ kind: 'exited', reason });
    const isOnCandidate = mayRunCandidate(this.#owner.state().application);
    const { digest } = start.version;
    this.#survivals.withdraw();
    if (isOnCandidate || (start.kind === 'starting' && this.#canReturnFrom(digest))) return this.#fail(digest, reason);
    this.#ownHarm.onExit(digest, reason);
    this.#end(reason);
  }

  #canReturnFrom(digest: string): boolean {
    const { application, good } = this.#owner.state();
    return mayRunCandidate(application) || (good !== null && good.version.digest !== digest);
  }

  /** The version that the application last switched to has failed here. */
  #fail(digest: string, reason: string): void {
    const { state, trial, onTrialFailure } = this.#owner;
    const [start, id] = [this.#start, trial()];
    const version = activeOf(state().application)?.version ?? (start.kind === 'down' ? null : start.version);
    const isOnTrial = id !== null && version?.rollout === id;
    const isStored = !mayRunCandidate(state().application);
    this.#refuse({ digest, reason, isStored });
    if (!isStored && isOnTrial) onTrialFailure(reason);
  }

  /** Records that the application is down. Returns true if the failure stops a stored version. */
  #refuse(failure: StartFailure): boolean {
    const { digest, reason } = failure;
    const { state, apply, onProblem } = this.#owner;
    const before = state().refusal;
    apply({ kind: 'startFailed', ...failure });
    if (state().refusal === before) return false;
    const message = `stored version ${digest} did not start: ${reason}; returning to the last good version`;
    onProblem({ kind: 'start', message });
    return true;
  }

  #end(reason: string): void {
    this.hasEnded = true;
    this.#owner.apply({ kind: 'ended', reason });
    this.close();
    queueMicrotask(() => this.#budget.command?.onEnd(reason));
  }

  #onError(error: unknown): void {
    const cause = causeOf(error);
    if (cause.message !== this.#lastError)
      this.#owner.onProblem({ kind: 'slot', ...cause, message: `cannot coordinate restarts: ${cause.message}` });
    this.#lastError = cause.message;
  }
}
