import { hostname } from 'node:os';
import { utf8Length } from '@skerry/base';
import type { Runtime } from '@skerry/client';
import { prefixProblem, rolloutKeys, type RolloutKeys } from '@skerry/delivery-records';
import { Bake } from '../state/bake.ts';
import { Candidates } from '../values/candidates.ts';
import { DamageWatch } from '../state/damage-watch.ts';
import { Health } from '../state/health.ts';
import { initialUseOf, noResponse, type ReadFailure } from '../state/initial-version.ts';
import {
  activeOf,
  announcedOf,
  failureOf,
  initialState,
  isSettled,
  mayRunCandidate,
  type InstanceState,
} from '../state/instance-state.ts';
import { evidenceOf, shorten, statusOf, type Facts } from '../state/instance-status.ts';
import { transition, type InstanceEvent } from '../state/instance-transition.ts';
import type { InstanceClient, InstanceStatus, RolloutOptions } from '../instance-types.ts';
import { dueStep, nextStep, type Goal, type Situation } from '../state/next-step.ts';
import { Reporter } from '../reports/reporter.ts';
import { noRestartLimits } from '../state/restart-limits.ts';
import { Restarts } from '../restarts/restarts.ts';
import { Retries } from '../state/retries.ts';
import { causeOf } from '../source.ts';
import { StepRunner, type Steps } from './step-runner.ts';
import { readsOf, type Layered } from '../values/stored-versions.ts';
import { overridden, type Version } from '../values/version.ts';

const nameBytesMax = 255;

/**
 * A reconciliation loop: it compares the version that the application should run with the version that it does run, and
 * takes the next step to close the gap. It also runs the health checks, and reports the version and the health.
 */
export class Instance<T> {
  readonly #runtime: Runtime;
  readonly #steps: Steps<T>;
  readonly #candidates: Candidates;
  readonly #health: Health;
  readonly #reporter: Reporter;
  readonly #closed = new AbortController();
  readonly #retries: Retries;
  readonly #damage: DamageWatch;
  readonly #runner: StepRunner<T>;
  /** Null without a budget. */
  readonly #restarts: Restarts<T> | null;
  /** Changes only through {@link transition}. */
  #state: InstanceState<T> = initialState;
  /** The latest state of the stored keys. Null until it has arrived, as is the goal. */
  #stored: Layered | null = null;
  #goal: Goal | null = null;
  /** The version of an earlier process. Once Skerry has the same values, their version takes its place in the state. */
  #initial: Version | undefined;
  #isInitialFallback = false;
  #readFailure = noResponse;
  /** The bake of the latest trial. It outlasts the trial, because the report names a candidate until the application has left it. */
  #bake: Bake | null = null;
  /** The loop that runs the steps. Null while no step is due. */
  #working: Promise<void> | null = null;
  /** Cancels the timer of the next retry, or of the next deadline of a candidate. */
  #cancelTimer: () => void = () => {};
  /** The status, the health and the registration error that were last passed on, so that only changes are. */
  #published = '';
  #publishedHealth = '';
  #lastError = '';

  constructor(options: RolloutOptions & { readonly runtime: Runtime }, steps: Steps<T>) {
    const { prefix, runtime, instance: name = hostname() } = options;
    const problem = typeof prefix === 'string' ? prefixProblem(prefix) : 'must be a string';
    if (problem !== null) throw new TypeError(`the rollout prefix ${JSON.stringify(prefix)} ${problem}`);
    if (typeof name !== 'string' || name === '' || utf8Length(name) > nameBytesMax || /[\p{Cc}\p{Cs}]/u.test(name))
      throw new TypeError(`the instance name must have 1 to ${nameBytesMax} bytes, and no control characters`);
    this.#runtime = runtime;
    this.#steps = steps;
    this.#retries = new Retries(() => runtime.nowMs());
    this.#candidates = new Candidates(prefix);
    this.#health = new Health(options, {
      runtime,
      startTimeoutMs: steps.limits?.startTimeoutMs ?? 0,
      isBusy: () => this.#isActivating,
      onResult: () => this.#onHealth(),
    });
    this.#restarts = this.#newRestarts(name, rolloutKeys(prefix));
    this.#reporter = this.#newReporter(name, rolloutKeys(prefix));
    this.#damage = new DamageWatch(steps, runtime, () => this.#update());
    this.#runner = new StepRunner(steps, {
      runtime,
      health: this.#health,
      retries: this.#retries,
      damage: this.#damage,
      restarts: this.#restarts,
      closed: this.#closed.signal,
      state: () => this.#state,
      goal: () => this.#goal,
      apply: (event) => this.#apply(event),
      isOnTrial: ({ rollout }) => rollout === this.#candidates.trial?.id,
      isBaking: () => this.#running !== null,
      onActivating: () => this.#publish(),
      onDamage: () => {
        if (this.#bake !== null) this.#bake.effect = null;
      },
      onTrialFailure: (reason) => this.#fail(reason),
    });
    // The first start of a command waits only for a limited time. The caller offers its last good version first.
    if (steps.limits?.budget?.command !== undefined) queueMicrotask(() => this.#update());
  }

  get status(): InstanceStatus {
    return statusOf(this.#facts());
  }

  /** Why the wanted version is not active: its check or an activation failed. */
  get failure(): string | null {
    const digest = this.#goal?.wanted.digest;
    const retried = this.#retries.reasonOf('check', digest) ?? this.#retries.reasonOf('activate', digest);
    const { application, start } = this.#state;
    return retried ?? failureOf(application) ?? (start?.kind === 'down' ? start.failure : null);
  }

  /** Offers the last good stored version of an earlier process. A fallback is not activated ahead of stored values that have arrived. */
  seed(version: Version, value: T, { isFallback = false }: { readonly isFallback?: boolean } = {}): void {
    this.#initial = version;
    this.#isInitialFallback = isFallback;
    this.#apply({ kind: 'seeded', target: { version, value } });
    this.#update();
  }

  /** Records why no stored values have arrived, for the status. */
  noteReadFailure(readFailure: ReadFailure): void {
    this.#readFailure = readFailure;
    if (this.#goal === null && this.#steps.initialName !== undefined) this.#publish();
  }

  /** Takes each state of the stored keys. Resolves when no step is left to run. */
  async take(state: Layered): Promise<void> {
    this.#stored = state;
    this.#update();
    await this.#working;
  }

  /** The supervised command has exited by itself. */
  exited(reason: string): void {
    this.#restarts?.exited(reason);
  }

  /**
   * Runs `follow`, which supplies the stored keys. The instance is registered from when `follow` calls `register` until
   * `follow` ends.
   */
  async during(client: InstanceClient, follow: (register: () => void) => Promise<void>): Promise<void> {
    const over = new AbortController();
    let reporting: Promise<void> | undefined;
    try {
      await follow(() => {
        if (over.signal.aborted) return;
        reporting ??= this.#reporter.run(client, AbortSignal.any([over.signal, this.#closed.signal]));
      });
    } finally {
      over.abort();
      await reporting;
      if (this.#restarts !== null) await this.#restarts.records.settled();
    }
  }

  /**
   * Checks the health once more before a stop, or returns null if the stop needs no check. A supervisor may stop the instance because
   * the candidate has just crashed the application, before the next periodic check has noticed that.
   * A miss therefore fails the candidate, so that a later commit does not roll it out again (I30).
   */
  checkBeforeStop(): Promise<boolean> | null {
    const bake = this.#bake;
    const isTesting = this.#isOnCandidate && !!this.#candidates.trial?.effect.indexes.length;
    if (!isTesting || !this.#health.hasCheck || this.#running?.isRecovering === true) return null;
    if (this.#health.isStarting || this.#restarts?.hasEnded === true) return null;
    return this.#lastMiss().then((miss) => {
      // An instance that was unhealthy before the trial cannot blame the candidate.
      if (miss !== null && bake === this.#bake && bake?.isRecovering === false)
        this.#fail(`the last health check before a stop failed: ${miss}`);
      return miss === null;
    });
  }

  #newRestarts(name: string, keys: RolloutKeys): Restarts<T> | null {
    const { limits, restarts, onProblem } = this.#steps;
    if (limits?.budget == null) return null;
    return new Restarts<T>(limits.budget, {
      name,
      keys,
      runtime: this.#runtime,
      health: this.#health,
      state: () => this.#state,
      apply: (event) => this.#apply(event),
      update: () => this.#update(),
      trial: () => this.#candidates.trial?.id ?? null,
      isRecovering: () => this.#isOnCandidate && this.#running?.isRecovering === true,
      failure: () => this.failure,
      restarts: ({ version, value }) => restarts?.(version, value) ?? true,
      onTrialFailure: (reason) => this.#fail(reason),
      onProblem,
    });
  }

  #newReporter(name: string, keys: RolloutKeys): Reporter {
    const [runtime, steps, restarts] = [this.#runtime, this.#steps, this.#restarts];
    const { restartMs, budget } = steps.limits ?? noRestartLimits;
    return new Reporter({
      name,
      runtime,
      keys,
      candidates: this.#candidates,
      report: () => ({
        reads: this.#stored === null ? [] : readsOf(this.#stored),
        ...evidenceOf(this.#facts(), runtime.nowMs()),
        ...(this.#candidates.declined !== null && { declines: this.#candidates.declined }),
        hasCheck: this.#health.hasCheck,
        ...(budget !== null && { maxUnavailable: budget.maxUnavailable }),
        ...(restartMs > 0 && { restartMs }),
        ...(this.#isSwitchForCandidate && { forCandidate: true }),
      }),
      onCalls: restarts === null ? undefined : (calls) => restarts.records.attach(calls),
      isSlotInUse: () => restarts?.isSlotInUse === true,
      onRecords: () => this.#update(),
      onUnregistered: () => {
        this.#candidates.unregister();
        this.#update();
      },
      onError: (error) => {
        const cause = causeOf(error);
        if (cause.message !== this.#lastError)
          steps.onProblem({ kind: 'report', ...cause, message: `cannot take part in rollouts: ${cause.message}` });
        this.#lastError = cause.message;
      },
      onReported: () => {
        if (this.#lastError !== '') steps.onResolved?.({ kind: 'report', message: 'can take part in rollouts now' });
        this.#lastError = '';
      },
    });
  }

  async #lastMiss(): Promise<string | null> {
    const wasActivating = this.#isActivating;
    const miss = await this.#health.checkOnce();
    if (miss === null || !wasActivating) return miss;
    // An application that a reload restarts is down for a moment.
    await this.#working;
    return this.#health.isStarting ? null : this.#health.checkOnce();
  }

  /**
   * Stops the instance. The application first returns to stored values, because nothing would supervise a candidate, unless it is a command that stops too.
   * `isHealthy` is the result of {@link checkBeforeStop}.
   */
  async close(isHealthy = true): Promise<void> {
    const isClean = isHealthy && !this.#isSuspect && this.#restarts?.hasEnded !== true;
    if (this.#steps.isStopAlwaysClean || isClean) this.#reporter.leave();
    this.#apply({ kind: 'closeRequested' });
    this.#restarts?.close();
    this.#closed.abort();
    this.#runner.abortCheck();
    this.#health.stop();
    this.#damage.stop();
    this.#candidates.unregister();
    this.#update();
    await this.#working;
  }

  /** The checks have not confirmed the candidate that runs, so it may be the reason for a stop. */
  get #isSuspect(): boolean {
    const bake = this.#running;
    return (
      !!bake?.effect?.indexes.length && (bake.isRecovering || (this.#health.hasMissed && !this.#health.isStarting))
    );
  }

  /** The bake of the open trial, while its candidate is active. */
  get #running(): Bake | null {
    return this.#bake?.trial === this.#candidates.trial && this.#bake.effect !== null ? this.#bake : null;
  }

  /** The application runs the stored version, and the instance waits or switches only to run a candidate. */
  get #isSwitchForCandidate(): boolean {
    const { waiting, starting } = this.#restarts?.facts.flags ?? {};
    const stored = this.#goal?.hidden ?? null;
    if (stored === null || (waiting === undefined && starting === undefined)) return false;
    return stored.digest === activeOf(this.#state.application)?.version.digest;
  }

  get #isOnCandidate(): boolean {
    return mayRunCandidate(this.#state.application);
  }

  get #isActivating(): boolean {
    return !isSettled(this.#state.application);
  }

  #apply(event: InstanceEvent<T>): void {
    this.#state = transition(this.#state, event);
  }

  #facts(): Facts {
    const { application, good } = this.#state;
    const [active, announced] = [activeOf(application), announcedOf(application)];
    const restart = this.#restarts?.facts;
    // While a repair waits for its slot, the application still runs the damaged version.
    const damaged = restart !== undefined && restart.start.kind !== 'down' ? restart.start.version : null;
    const version = announced ?? active?.version ?? damaged;
    const hasStarted = restart === undefined || (restart.start.kind === 'started' && restart.flags.starting !== true);
    const rollout = version?.rollout ?? null;
    const isPromoted = rollout !== null && (this.#candidates.isPromoted(rollout) || rollout === good?.version.rollout);
    const running = this.#running;
    // A dropped candidate is active until the return is complete, and must not look healthy meanwhile.
    const isLoaded = active !== null && announced === null && (running !== null || !this.#isOnCandidate);
    return {
      version,
      bake: this.#bake,
      isTrialOpen: this.#bake?.trial === this.#candidates.trial,
      unpromoted: running?.trial.id ?? (isPromoted ? null : rollout),
      problem: this.failure ?? this.#health.reason,
      isConfirmed: isLoaded && hasStarted && this.#health.passedMs !== null,
      note: this.#stored?.gap ?? restart?.note ?? this.#damage.noteOn(version?.digest ?? null),
      initial: version === this.#initial ? this.#initialUse() : undefined,
      flags: restart?.flags,
    };
  }

  #initialUse(): Facts['initial'] {
    const { initialName } = this.#steps;
    if (initialName === undefined) return undefined;
    return initialUseOf(initialName, {
      stored: this.#goal?.hidden ?? this.#goal?.wanted ?? null,
      readFailure: this.#readFailure,
      retries: this.#retries,
      failedStart: this.#state.refusal,
    });
  }

  #update(): void {
    this.#decide();
    if (this.#working !== null) return;
    // The loop starts later, so that a step never runs inside a listener of the caller or before `#working` is set.
    this.#working = Promise.resolve().then(() => this.#work());
  }

  async #work(): Promise<void> {
    for (let step = this.#startStep(); step !== null; step = this.#startStep()) {
      await step;
      this.#decide();
    }
    this.#working = null;
  }

  /** Updates all state that can change without running one of the application's steps. */
  #decide(): void {
    this.#reporter.verify();
    const goal = this.#choose();
    const { trial } = this.#candidates;
    // `status` still describes the version from before the trial, so it tells whether the trial begins unhealthy.
    if (trial !== null && trial !== this.#bake?.trial)
      this.#bake = new Bake(trial, this.#health, this.status.state !== 'healthy');
    this.#goal = goal;
    this.#retries.retain([goal?.wanted.digest, this.#stored?.version.digest, this.#state.good?.version.digest]);
    const failure = this.#bake?.trial === trial ? this.#whyNot(this.#bake) : null;
    if (failure !== null) return this.#fail(failure);
    const checking = this.#runner.checking?.rollout ?? null;
    if (checking !== null && checking !== trial?.id && !this.#candidates.isPromoted(checking))
      this.#runner.abortCheck();
    this.#recognize();
    this.#restarts?.see(goal);
    this.#restarts?.review(dueStep(this.#state, this.#situation()), goal);
    const nowMs = this.#runtime.nowMs();
    this.#running?.hear(this.#candidates.nonces, nowMs);
    const dueMs = Math.min(this.#candidates.dueMs, this.#retries.dueMs, this.#restarts?.dueMs ?? Infinity);
    this.#cancelTimer();
    if (dueMs < Infinity && !this.#closed.signal.aborted)
      this.#cancelTimer = this.#runtime.setTimer(dueMs - nowMs, () => this.#update());
    this.#publish();
  }

  #choose(): Goal | null {
    if (this.#stored === null) return null;
    const version = this.#stored.pending?.version ?? this.#stored.version;
    const overrides = this.#candidates.step(this.#stored, this.#runtime.nowMs());
    const candidate = overrides === null ? version : overridden(this.#stored, overrides);
    if (candidate.digest === version.digest) return { wanted: version, hidden: null };
    return { wanted: candidate, hidden: overrides?.hasPromoted === false ? version : null };
  }

  /** Returns the reason why the trial cannot continue, or null if it can. */
  #whyNot({ trial: { foreignKey, effect }, beganSick }: Bake): string | null {
    if (foreignKey !== null) return `the candidate changes ${JSON.stringify(foreignKey)}, outside its prefix`;
    if (this.#state.good === null && !beganSick) return 'the instance has no good stored version to return to';
    // The candidate changes no value of this instance, so a failure comes from the stored values and does not count.
    if (beganSick && effect.indexes.length === 0) return null;
    return this.#running === null ? this.#retries.reasonOf('check', this.#goal?.wanted.digest) : this.failure;
  }

  /** Records the current role of the active version: a candidate that is baking, or the good version to return to. */
  #recognize(): void {
    if (this.#isActivating) return;
    const { trial } = this.#candidates;
    const wanted = this.#goal?.wanted ?? null;
    const isPromoted = (rollout: string): boolean => this.#candidates.isPromoted(rollout);
    this.#apply({ kind: 'reviewed', wanted, hasTrial: trial !== null, isPromoted });
    if (trial === null) return;
    const active = activeOf(this.#state.application)?.version;
    const isWanted = wanted !== null && wanted.digest === active?.digest;
    const isUnaffected = trial.effect.indexes.length === 0 && !this.#isOnCandidate;
    const effect = isWanted || isUnaffected ? trial.effect : active?.rollout === trial.id ? active.effect : undefined;
    if (effect !== undefined) this.#bake?.run(effect, this.#runtime.nowMs());
  }

  #situation(): Situation {
    return {
      stored: this.#stored,
      goal: this.#goal,
      retries: this.#retries,
      isVerifyDue: this.#damage.isDue,
      isInitialFallback: this.#isInitialFallback,
      budget: this.#restarts?.situation,
    };
  }

  /** Starts the next step; null if there is nothing to do now. */
  #startStep(): Promise<void> | null {
    const step = nextStep(this.#state, this.#situation());
    if (step === null) return null;
    if (this.#state.lifecycle === 'closing') this.#apply({ kind: 'lastStepBegan' });
    return this.#runner.run(step);
  }

  #onHealth(): void {
    this.#reporter.verify();
    const reason = this.#running?.judge(this.#runtime.nowMs()) ?? null;
    const hasStartChanged = this.#restarts?.onHealth() === true;
    if (reason !== null) this.#fail(reason);
    if (!hasStartChanged && this.#healthSummary() === this.#publishedHealth) return;
    // With a budget, the health decides whether a switch needs a slot.
    if (this.#restarts === null) this.#publish();
    else this.#update();
  }

  /** Everything in the status and the report that a health check can change. Most checks change nothing. */
  #healthSummary(): string {
    const [{ reason, passedMs }, bake] = [this.#health, this.#bake];
    return `${reason} ${passedMs === null} ${bake?.isBaked} ${bake?.isRecovering} ${bake?.confirms.join()}`;
  }

  /** Ends the trial as failed. The return to stored values starts without waiting for the failure to be stored. */
  #fail(reason: string): void {
    const bake = this.#bake;
    if (bake?.trial !== this.#candidates.trial) return;
    const { trial } = bake;
    const afterMs = bake.failedAfterMs(this.#runtime.nowMs());
    bake.failure = reason;
    this.#candidates.drop();
    this.#reporter.storeFailure(trial.id, { reason: shorten(reason), afterMs });
    this.#steps.onProblem({ kind: 'candidate', message: `the candidate of rollout ${trial.id} failed: ${reason}` });
    this.#update();
  }

  #publish(): void {
    this.#publishedHealth = this.#healthSummary();
    this.#reporter.sync();
    const { status } = this;
    const text = JSON.stringify(status);
    if (text !== this.#published) queueMicrotask(() => this.#steps.onStatus?.(status));
    this.#published = text;
  }
}
