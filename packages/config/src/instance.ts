import { hostname } from 'node:os';
import { utf8Length } from '@skerry/base';
import type { Runtime } from '@skerry/client';
import { prefixProblem, rolloutKeys } from '@skerry/protocol';
import { Bake } from './bake.ts';
import { Candidates } from './candidates.ts';
import { DamageWatch, type VerifyOptions } from './damage-watch.ts';
import { Health } from './health.ts';
import { evidenceOf, shorten, statusOf, type Facts } from './instance-status.ts';
import type { InstanceClient, InstanceProblem, InstanceStatus, RolloutOptions } from './instance-types.ts';
import { Reporter } from './reporter.ts';
import { Retries, type Step } from './retries.ts';
import { causeOf, messageOf } from './source.ts';
import { readsOf, type Layered } from './stored-versions.ts';
import { overridden, type Version } from './version.ts';

/** The application's side. The steps run one at a time, and fail by throwing. `T` is the result of a check. */
export interface Steps<T> extends VerifyOptions {
  /** `known` has the results of the versions that the instance still holds. */
  readonly check: (version: Version, known: readonly T[], signal: AbortSignal) => Promise<T>;
  readonly activate: (version: Version, checked: T, signal: AbortSignal) => void | Promise<void>;
  /** Saves a stored version that has passed its check: the active one, or the one to return to from a candidate. */
  readonly keep: (version: Version, checked: T) => void | Promise<void>;
  /** Removes the active candidate from the application when there is no good stored version to return to. */
  readonly withdraw?: (() => void | Promise<void>) | undefined;
  /** Returns true if this error of `check` depends only on the values, so that a retry would fail too. */
  readonly isCheckFinal: (error: unknown) => boolean;
  /** Only the application itself closes the instance, so a stop is clean whatever the health checks say. */
  readonly isStopAlwaysClean: boolean;
  readonly onStatus?: ((status: InstanceStatus) => void) | undefined;
  readonly onProblem: (problem: InstanceProblem) => void;
}

interface Checked<T> {
  readonly version: Version;
  readonly value: T;
}

const nameBytesMax = 255;
/** If the activation of a candidate takes longer than this, the report names the candidate before the activation ends. */
const slowActivationMs = 1_000;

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
  #stored: Layered | null = null;
  /** The stored version, while a candidate that is not promoted hides it. */
  #hidden: Version | null = null;
  /** The stored version, or a candidate over it. */
  #wanted: Version | null = null;
  /** The last version that passed its check. */
  #checked: Checked<T> | null = null;
  /** Null before the first activation, and after one that failed. */
  #active: Checked<T> | null = null;
  /** The version to return to: the last stored or promoted one that was active, or was kept while a candidate ran. */
  #good: Checked<T> | null = null;
  /** The application may be running a candidate: its activation began, and no other has succeeded since. */
  #isOnCandidate = false;
  #isActivating = false;
  /** The candidate that is being activated, once that has taken {@link slowActivationMs}. */
  #slow: Version | null = null;
  /** The bake of the latest trial. It outlasts the trial, because the report names a candidate until the application has left it. */
  #bake: Bake | null = null;
  /** Why the last activation outside a trial failed. Null once one has succeeded. */
  #stuck: string | null = null;
  /** The revision of the stored version that was last kept. */
  #kept: string | null = null;
  /** After `close()`, the return from a candidate has been attempted. */
  #hasLeft = false;
  #checking: { readonly version: Version; readonly stop: AbortController } | null = null;
  #working: Promise<void> | null = null;
  #cancelTimer: () => void = () => {};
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
    this.#health = new Health(options, { runtime, isBusy: () => this.#isActivating, onResult: () => this.#onHealth() });
    this.#reporter = new Reporter({
      name,
      runtime,
      keys: rolloutKeys(prefix),
      candidates: this.#candidates,
      report: () => ({
        reads: this.#stored === null ? [] : readsOf(this.#stored),
        ...evidenceOf(this.#facts(), runtime.nowMs()),
        ...(this.#candidates.declined !== null && { declines: this.#candidates.declined }),
        hasCheck: this.#health.hasCheck,
      }),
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
    });
    this.#damage = new DamageWatch(steps, runtime, () => this.#update());
  }

  get status(): InstanceStatus {
    return statusOf(this.#facts());
  }

  /** Why the wanted version is not active: its check or an activation failed. */
  get failure(): string | null {
    const digest = this.#wanted?.digest;
    return this.#retries.reasonOf('check', digest) ?? this.#retries.reasonOf('activate', digest) ?? this.#stuck;
  }

  /** Offers the last good stored version of an earlier process. */
  seed(version: Version, value: T): void {
    this.#good ??= { version, value };
    this.#update();
  }

  /** Takes each state of the stored keys. Resolves when no step is left to run. */
  async take(state: Layered): Promise<void> {
    this.#stored = state;
    this.#update();
    await this.#working;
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
    }
  }

  /**
   * Checks the health once more before a stop, or returns null if the stop needs no check. A supervisor may stop the instance because
   * the candidate has just crashed the application, before the next periodic check has noticed that.
   */
  checkBeforeStop(): Promise<boolean> | null {
    const isTesting = this.#isOnCandidate && !!this.#candidates.trial?.effect.indexes.length;
    if (!isTesting || !this.#health.hasCheck || this.#isSuspect) return null;
    const wasActivating = this.#isActivating;
    return this.#health.checkOnce().then(async (hasPassed) => {
      if (hasPassed || !wasActivating) return hasPassed;
      // An application that a reload restarts is down for a moment.
      await this.#working;
      return this.#health.checkOnce();
    });
  }

  /**
   * Stops the instance. The application first returns to stored values, because nothing would supervise a candidate.
   * `isHealthy` is the result of {@link checkBeforeStop}.
   */
  async close(isHealthy = true): Promise<void> {
    if (this.#steps.isStopAlwaysClean || (isHealthy && !this.#isSuspect)) this.#reporter.leave();
    this.#closed.abort();
    this.#checking?.stop.abort();
    this.#health.stop();
    this.#damage.stop();
    this.#candidates.unregister();
    this.#update();
    await this.#working;
  }

  /** The checks have not confirmed the candidate that runs, so it may be the reason for a stop. */
  get #isSuspect(): boolean {
    const bake = this.#running;
    return !!bake?.effect?.indexes.length && (bake.isRecovering || this.#health.hasMissed);
  }

  /** The bake of the open trial, while its candidate is active. */
  get #running(): Bake | null {
    return this.#bake?.trial === this.#candidates.trial && this.#bake.effect !== null ? this.#bake : null;
  }

  #facts(): Facts {
    const version = this.#slow ?? this.#active?.version ?? null;
    const rollout = version?.rollout ?? null;
    const isPromoted =
      rollout !== null && (this.#candidates.isPromoted(rollout) || rollout === this.#good?.version.rollout);
    const running = this.#running;
    // A dropped candidate is active until the return is complete, and must not look healthy meanwhile.
    const isLoaded = this.#active !== null && this.#slow === null && (running !== null || !this.#isOnCandidate);
    return {
      version,
      bake: this.#bake,
      isTrialOpen: this.#bake?.trial === this.#candidates.trial,
      unpromoted: running?.trial.id ?? (isPromoted ? null : rollout),
      problem: this.failure ?? this.#health.reason,
      isConfirmed: isLoaded && this.#health.passedMs !== null,
      note: this.#stored?.gap ?? this.#damage.noteOn(version?.digest ?? null),
    };
  }

  #update(): void {
    this.#decide();
    if (this.#working !== null) return;
    // The loop starts later, so that a step never runs inside a listener of the caller or before `#working` is set.
    this.#working = Promise.resolve().then(() => this.#work());
  }

  async #work(): Promise<void> {
    for (let step = this.#nextStep(); step !== null; step = this.#nextStep()) {
      await step;
      this.#decide();
    }
    this.#working = null;
  }

  /** Updates all state that can change without running one of the application's steps. */
  #decide(): void {
    this.#reporter.verify();
    const wanted = this.#choose();
    const { trial } = this.#candidates;
    // `status` still describes the version from before the trial, so it tells whether the trial begins unhealthy.
    if (trial !== null && trial !== this.#bake?.trial)
      this.#bake = new Bake(trial, this.#health, this.status.state !== 'healthy');
    this.#wanted = wanted;
    this.#retries.retain([this.#wanted?.digest, this.#stored?.version.digest, this.#good?.version.digest]);
    const failure = this.#bake?.trial === trial ? this.#whyNot(this.#bake) : null;
    if (failure !== null) return this.#fail(failure);
    const checking = this.#checking?.version.rollout ?? null;
    if (checking !== null && checking !== trial?.id && !this.#candidates.isPromoted(checking))
      this.#checking?.stop.abort();
    this.#recognize();
    const nowMs = this.#runtime.nowMs();
    this.#running?.hear(this.#candidates.nonces, nowMs);
    const dueMs = Math.min(this.#candidates.dueMs, this.#retries.dueMs);
    this.#cancelTimer();
    if (dueMs < Infinity && !this.#closed.signal.aborted)
      this.#cancelTimer = this.#runtime.setTimer(dueMs - nowMs, () => this.#update());
    this.#publish();
  }

  #choose(): Version | null {
    if (this.#stored === null) return null;
    const { version } = this.#stored;
    const overrides = this.#candidates.step(this.#stored, this.#runtime.nowMs());
    const candidate = overrides === null ? version : overridden(this.#stored, overrides);
    const isCandidate = candidate.digest !== version.digest;
    this.#hidden = isCandidate && overrides?.hasPromoted === false ? version : null;
    return isCandidate ? candidate : version;
  }

  /** Returns the reason why the trial cannot continue, or null if it can. */
  #whyNot({ trial: { foreignKey, effect }, beganSick }: Bake): string | null {
    if (foreignKey !== null) return `the candidate changes ${JSON.stringify(foreignKey)}, outside its prefix`;
    if (this.#good === null && !beganSick) return 'the instance has no good stored version to return to';
    // The candidate changes no value of this instance, so a failure comes from the stored values and does not count.
    if (beganSick && effect.indexes.length === 0) return null;
    return this.#running === null ? this.#retries.reasonOf('check', this.#wanted?.digest) : this.failure;
  }

  /** Records the current role of the active version: a candidate that is baking, or the good version to return to. */
  #recognize(): void {
    if (this.#isActivating) return;
    const { trial } = this.#candidates;
    const [wanted, good] = [this.#wanted, this.#good];
    const isWanted = wanted !== null && wanted.digest === this.#active?.version.digest;
    if (this.#active !== null) {
      if (isWanted) this.#active = { version: wanted, value: this.#active.value };
      // A candidate can equal the last good version, and then needs no return.
      else if (trial === null && good?.version.digest === this.#active.version.digest) this.#active = good;
      const { rollout } = this.#active.version;
      this.#isOnCandidate = rollout !== null && !this.#candidates.isPromoted(rollout);
      // An outdated stored version that is still active must not replace a newer one that was kept for a candidate.
      if (!this.#isOnCandidate && (isWanted || rollout !== null)) this.#good = this.#active;
    }
    if (trial === null) return;
    const isUnaffected = trial.effect.indexes.length === 0 && !this.#isOnCandidate;
    const active = this.#active?.version;
    const effect = isWanted || isUnaffected ? trial.effect : active?.rollout === trial.id ? active.effect : undefined;
    if (effect !== undefined) this.#bake?.run(effect, this.#runtime.nowMs());
  }

  /** Starts the next step; null if there is nothing to do now. */
  #nextStep(): Promise<void> | null {
    const good = this.#good;
    if (this.#closed.signal.aborted) {
      if (!this.#isOnCandidate || this.#hasLeft) return null;
      this.#hasLeft = true;
      return good === null ? this.#withdraw() : this.#activate(good, new AbortController().signal);
    }
    // An earlier process may have left a candidate behind, which must not wait for the check of newer values.
    const isFirst = good !== null && this.#active === null && this.#checked === null && this.#stuck === null;
    if (isFirst) return this.#activate(good, this.#closed.signal);
    return this.#stepToStandby() ?? this.#stepToWanted() ?? this.#stepToKeep() ?? this.#stepToVerify();
  }

  /**
   * While a candidate runs, checks and keeps each new stored version as the version to return to. This happens before
   * the application sees any of the new values.
   */
  #stepToStandby(): Promise<void> | null {
    const version = this.#hidden;
    if (version === null || this.#good === null || !this.#mayKeep(version)) return null;
    const known = this.#checkedAs(version);
    if (known !== null) return this.#keep(known);
    return this.#retries.isPaused('check', version.digest) ? null : this.#check(version);
  }

  #stepToWanted(): Promise<void> | null {
    const wanted = this.#wanted;
    const known = wanted && this.#checkedAs(wanted);
    const isRefused = this.#retries.reasonOf('check', wanted?.digest) !== null;
    const isStuck = this.#retries.reasonOf('activate', wanted?.digest) !== null;
    // While the wanted version is being retried, the application must not stay on a dropped or half-activated candidate.
    const needsGood = known === null ? wanted === null || isRefused : isStuck && this.#isOnCandidate;
    const fallback = needsGood ? this.#stepBack() : null;
    if (fallback !== null || wanted === null) return fallback;
    if (known !== null) return this.#stepTo(known);
    return this.#retries.isPaused('check', wanted.digest) ? null : this.#check(wanted);
  }

  #stepBack(): Promise<void> | null {
    if (this.#good !== null) return this.#stepTo(this.#good);
    const isDue = this.#isOnCandidate && !this.#retries.isPaused('withdraw', this.#wanted?.digest ?? '');
    return isDue ? this.#withdraw() : null;
  }

  #stepTo(target: Checked<T>): Promise<void> | null {
    const { digest } = target.version;
    if (digest === this.#active?.version.digest || this.#retries.isPaused('activate', digest)) return null;
    return this.#activate(target, this.#closed.signal);
  }

  #stepToKeep(): Promise<void> | null {
    const active = this.#active;
    const isStored = active !== null && active.version === this.#stored?.version;
    return isStored && this.#mayKeep(active.version) ? this.#keep(active) : null;
  }

  #stepToVerify(): Promise<void> | null {
    return this.#damage.isDue ? this.#verify(this.#active) : null;
  }

  #mayKeep({ digest }: Version): boolean {
    return this.#stored?.revision !== this.#kept && !this.#retries.isPaused('keep', digest);
  }

  /** The version with the result of its check, if the same values have passed one. */
  #checkedAs(version: Version): Checked<T> | null {
    const known = [this.#active, this.#good, this.#checked].find((one) => one?.version.digest === version.digest);
    return known ? { version, value: known.value } : null;
  }

  async #check(version: Version): Promise<void> {
    const stop = new AbortController();
    this.#checking = { version, stop };
    const known = [this.#active, this.#good, this.#checked].flatMap((one) => (one === null ? [] : [one.value]));
    try {
      this.#checked = { version, value: await this.#steps.check(version, known, stop.signal) };
      this.#retries.passed('check', version.digest);
    } catch (error) {
      if (!stop.signal.aborted) this.#onFailure('check', version, error);
    } finally {
      this.#checking = null;
    }
  }

  async #activate(target: Checked<T>, signal: AbortSignal): Promise<void> {
    const { version, value } = target;
    const isCandidate = version.rollout === this.#candidates.trial?.id;
    const isFresh = this.#active === null || (this.#isOnCandidate && this.#running === null);
    this.#isOnCandidate ||= isCandidate;
    this.#isActivating = true;
    const cancelSlow = this.#runtime.setTimer(slowActivationMs, () => {
      if (isCandidate) this.#slow = version;
      this.#publish();
    });
    try {
      await this.#steps.activate(version, value, signal);
      this.#active = target;
      this.#isOnCandidate = isCandidate;
      if (!isCandidate) this.#good = target;
      this.#stuck = null;
      this.#retries.passed('activate', version.digest);
      this.#damage.onActivated(version);
      if (isFresh && !this.#closed.signal.aborted) this.#health.restart();
    } catch (error) {
      this.#active = null;
      if (signal.aborted) return;
      if (version.rollout !== this.#candidates.trial?.id) this.#stuck = messageOf(error);
      this.#onFailure('activate', version, error);
    } finally {
      cancelSlow();
      this.#slow = null;
      this.#isActivating = false;
    }
  }

  /** Leaves the application without any version. */
  async #withdraw(): Promise<void> {
    this.#health.stop();
    try {
      await this.#steps.withdraw?.();
      this.#isOnCandidate = false;
    } catch (error) {
      const reason = `cannot withdraw the candidate: ${messageOf(error)}`;
      if (this.#retries.failed('withdraw', this.#wanted?.digest ?? '', { reason, isFinal: false }))
        this.#steps.onProblem({ kind: 'activate', message: reason });
    }
    this.#active = null;
  }

  async #keep(target: Checked<T>): Promise<void> {
    const { version } = target;
    const revision = this.#stored?.revision ?? null;
    try {
      await this.#steps.keep(version, target.value);
      this.#kept = revision;
      this.#good = target;
      this.#retries.passed('keep', version.digest);
    } catch (error) {
      this.#onFailure('keep', version, error);
    }
  }

  /** After damage the version counts as inactive, so it is activated again, and a candidate's bake starts over. */
  async #verify(active: Checked<T> | null): Promise<void> {
    const description = await this.#damage.inspect(active?.version);
    if (description === null) return;
    this.#checked = active;
    this.#active = null;
    if (this.#bake !== null) this.#bake.effect = null;
    this.#steps.onProblem({ kind: 'repair', message: description });
  }

  /**
   * Handles a failed step. A failure of the candidate ends its trial. A step on stored values is retried unless the
   * failure is final, and is reported only when its reason changes.
   */
  #onFailure(step: Exclude<Step, 'withdraw'>, { digest, rollout }: Version, error: unknown): void {
    const reason = messageOf(error);
    if (rollout === this.#candidates.trial?.id) return this.#fail(reason);
    const isFinal = step === 'check' && this.#steps.isCheckFinal(error);
    if (this.#retries.failed(step, digest, { reason, isFinal })) this.#steps.onProblem({ kind: step, message: reason });
  }

  #onHealth(): void {
    this.#reporter.verify();
    const reason = this.#running?.judge(this.#runtime.nowMs()) ?? null;
    if (reason !== null) this.#fail(reason);
    else if (this.#healthSummary() !== this.#publishedHealth) this.#publish();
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
