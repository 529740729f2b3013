import { hostname } from 'node:os';
import { utf8Length } from '@skerry/base';
import type { Runtime } from '@skerry/client';
import { prefixProblem, rolloutKeys } from '@skerry/protocol';
import { Candidates } from './candidates.ts';
import { Health } from './health.ts';
import type { InstanceClient, InstanceProblem, InstanceStatus, RolloutOptions } from './instance-types.ts';
import { Reporter } from './reporter.ts';
import { Retries, type Step } from './retries.ts';
import { causeOf, messageOf } from './source.ts';
import type { Layered } from './stored-versions.ts';
import { overridden, type Version } from './version.ts';

/** The application's side. The steps run one at a time, and fail by throwing. `T` is the result of a check. */
export interface Steps<T> {
  readonly check: (version: Version, signal: AbortSignal) => Promise<T>;
  readonly activate: (version: Version, checked: T, signal: AbortSignal) => void | Promise<void>;
  /** The version is stored and good. It is active, or the one to return to from the active candidate. */
  readonly keep: (version: Version) => void | Promise<void>;
  /** Describes how the installed version differs from the active one, or returns null. */
  readonly verify?: ((version: Version) => string | null | Promise<string | null>) | undefined;
  readonly verifyIntervalMs?: number | undefined;
  /** A check depends only on the values, so repeating it is useless. */
  readonly isCheckFinal: boolean;
  readonly onStatus?: ((status: InstanceStatus) => void) | undefined;
  readonly onProblem: (problem: InstanceProblem) => void;
}

interface Checked<T> {
  readonly version: Version;
  readonly value: T;
}

const verifyIntervalMsDefault = 3_000;
const nameBytesMax = 255;
/** JSON takes up to 6 bytes for a character, and a report is limited in size. */
const reasonLengthMax = 400;

/**
 * Keeps comparing the version that an application should run with the one that it does run, and takes the next step toward it. It
 * also watches the application's health, and reports both.
 */
export class Instance<T> {
  readonly #runtime: Runtime;
  readonly #steps: Steps<T>;
  readonly #candidates: Candidates;
  readonly #health: Health;
  readonly #reporter: Reporter;
  readonly #closed = new AbortController();
  readonly #retries: Retries;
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
  /** The trial whose candidate is active, and since when. */
  #baking: { readonly id: string; readonly sinceMs: number } | null = null;
  /** Why the last activation outside a trial failed. Null once one has succeeded. */
  #stuck: string | null = null;
  /** The revision of the stored version that was last kept. */
  #kept: string | null = null;
  /** The last damage that was found, and the version that had it. */
  #damage: { readonly digest: string; readonly description: string } | null = null;
  #isVerifyDue = false;
  #cancelVerify: () => void = () => {};
  /** After `close()`, the return from a candidate has been attempted. */
  #hasLeft = false;
  #declines: string | null = null;
  #lastFailure: { readonly id: string; readonly afterMs: number } | null = null;
  #checking: { readonly version: Version; readonly stop: AbortController } | null = null;
  #working: Promise<void> | null = null;
  #cancelTimer: () => void = () => {};
  #published = '';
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
      report: () => {
        const { note, reason, ...status } = this.status;
        return {
          reads: this.#reads(),
          ...status,
          reason: reason ?? note,
          ...(this.#declines && { declines: this.#declines }),
          ...(this.#lastFailure?.id === status.rollout && { failedAfterMs: this.#lastFailure.afterMs }),
        };
      },
      onRecords: () => this.#update(),
      onUnregistered: () => {
        this.#declines = this.#candidates.trial?.id ?? this.#declines;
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
    this.#scheduleVerify();
  }

  get status(): InstanceStatus {
    const version = this.#active?.version.digest ?? null;
    const rollout = this.#baking?.id ?? this.#active?.version.rollout ?? null;
    const reason = this.failure ?? this.#health.reason;
    const repair = this.#damage?.digest === version ? `repaired: ${this.#damage.description}` : null;
    const remark = this.#stored?.gap ?? repair;
    const note = remark === null ? null : shorten(remark);
    if (reason !== null) return { version, rollout, state: 'unhealthy', reason: shorten(reason), note };
    const { passedMs } = this.#health;
    const bakedMs = this.#baking === null ? null : this.#baking.sinceMs + (this.#candidates.trial?.bakeMs ?? 0);
    // A dropped candidate is active until the return is complete, and must not look healthy meanwhile.
    const isProven =
      version !== null && passedMs !== null && (bakedMs === null ? !this.#isOnCandidate : passedMs >= bakedMs);
    return { version, rollout, state: isProven ? 'healthy' : 'baking', reason: null, note };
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

  /** Runs `follow`, which supplies the stored keys, and is registered from its call of `register` until it ends. */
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

  /** Nobody would watch over a candidate any more, so the application returns from it. */
  async close(): Promise<void> {
    this.#closed.abort();
    this.#checking?.stop.abort();
    this.#health.stop();
    this.#cancelVerify();
    this.#candidates.unregister();
    this.#update();
    await this.#working;
  }

  #reads(): { key: string; prefix: boolean }[] {
    const state = this.#stored;
    return state?.layers.map(([key]) => ({ key, prefix: state.isPrefix })) ?? [];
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

  /** Brings everything up to date that needs no step. */
  #decide(): void {
    this.#reporter.verify();
    this.#wanted = this.#choose();
    this.#retries.retain([this.#wanted?.digest, this.#stored?.version.digest, this.#good?.version.digest]);
    const { trial } = this.#candidates;
    const failure = trial === null ? null : this.#whyNot(trial.foreignKey);
    if (failure !== null) return this.#fail(failure);
    const checking = this.#checking?.version.rollout ?? null;
    if (checking !== null && checking !== trial?.id && !this.#candidates.isPromoted(checking))
      this.#checking?.stop.abort();
    this.#recognize();
    const nowMs = this.#runtime.nowMs();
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
  #whyNot(foreignKey: string | null): string | null {
    if (foreignKey !== null) return `the candidate changes ${JSON.stringify(foreignKey)}, outside its prefix`;
    if (this.#good === null) return 'the instance has no good stored version to return to';
    return this.#retries.reasonOf('check', this.#wanted?.digest);
  }

  /** Notes what the active version has become: a baking candidate, or the one to return to. */
  #recognize(): void {
    const { trial } = this.#candidates;
    if (this.#baking?.id !== trial?.id) this.#baking = null;
    if (this.#active === null || this.#isActivating) return;
    const { version, value } = this.#active;
    const isWanted = version.digest === this.#wanted?.digest;
    if (isWanted && this.#wanted !== null) this.#active = { version: this.#wanted, value };
    const { rollout } = this.#active.version;
    this.#isOnCandidate = rollout !== null && !this.#candidates.isPromoted(rollout);
    // A version that was kept for the next candidate is newer than the stored one that is still active.
    if (!this.#isOnCandidate && (isWanted || rollout !== null)) this.#good = this.#active;
    if (trial === null || this.#baking !== null || (!isWanted && rollout !== trial.id)) return;
    this.#baking = { id: trial.id, sinceMs: this.#runtime.nowMs() };
    this.#health.restart();
  }

  /** Starts the next step; null if there is nothing to do now. */
  #nextStep(): Promise<void> | null {
    const good = this.#good;
    if (this.#closed.signal.aborted) {
      if (!this.#isOnCandidate || good === null || this.#hasLeft) return null;
      this.#hasLeft = true;
      return this.#activate(good, new AbortController().signal);
    }
    // An earlier process may have left a candidate behind, which must not wait for the check of newer values.
    const isFirst = good !== null && this.#active === null && this.#checked === null && this.#stuck === null;
    if (isFirst) return this.#activate(good, this.#closed.signal);
    return this.#stepToStandby() ?? this.#stepToWanted() ?? this.#stepToKeep() ?? this.#stepToVerify();
  }

  /** Under a candidate, a new stored version becomes the one to return to, before the application sees any of its values. */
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
    // The application does not stay on a dropped candidate, or on half a version, while the wanted one is being retried.
    const needsGood = known === null ? wanted === null || isRefused : isStuck && this.#isOnCandidate;
    const fallback = needsGood && this.#good !== null ? this.#stepTo(this.#good) : null;
    if (fallback !== null || wanted === null) return fallback;
    if (known !== null) return this.#stepTo(known);
    return this.#retries.isPaused('check', wanted.digest) ? null : this.#check(wanted);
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
    if (!this.#isVerifyDue) return null;
    this.#isVerifyDue = false;
    return this.#verify(this.#active).finally(() => this.#scheduleVerify());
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
    try {
      this.#checked = { version, value: await this.#steps.check(version, stop.signal) };
      this.#retries.passed('check', version.digest);
    } catch (error) {
      if (!stop.signal.aborted) this.#onFailure('check', version, messageOf(error));
    } finally {
      this.#checking = null;
    }
  }

  async #activate(target: Checked<T>, signal: AbortSignal): Promise<void> {
    const { version, value } = target;
    const isCandidate = version.rollout === this.#candidates.trial?.id;
    const isFresh = this.#active === null || (this.#isOnCandidate && this.#baking === null);
    this.#isOnCandidate ||= isCandidate;
    this.#isActivating = true;
    try {
      await this.#steps.activate(version, value, signal);
      this.#active = target;
      this.#isOnCandidate = isCandidate;
      if (!isCandidate) this.#good = target;
      this.#stuck = null;
      this.#retries.passed('activate', version.digest);
      if (this.#damage?.digest !== version.digest) this.#damage = null;
      if (isFresh && !this.#closed.signal.aborted) this.#health.restart();
    } catch (error) {
      this.#active = null;
      if (signal.aborted) return;
      if (version.rollout !== this.#candidates.trial?.id) this.#stuck = messageOf(error);
      this.#onFailure('activate', version, messageOf(error));
    } finally {
      this.#isActivating = false;
    }
  }

  async #keep(target: Checked<T>): Promise<void> {
    const { version } = target;
    const revision = this.#stored?.revision ?? null;
    try {
      await this.#steps.keep(version);
      this.#kept = revision;
      this.#good = target;
      this.#retries.passed('keep', version.digest);
    } catch (error) {
      this.#onFailure('keep', version, messageOf(error));
    }
  }

  /** After damage the version counts as inactive, so it is activated again, and a candidate's bake starts over. */
  async #verify(active: Checked<T> | null): Promise<void> {
    if (active === null) return;
    const description = await (async () => this.#steps.verify?.(active.version))().catch(messageOf);
    if (description === null || description === undefined) return;
    this.#damage = { digest: active.version.digest, description };
    this.#checked = active;
    this.#active = this.#baking = null;
    this.#steps.onProblem({ kind: 'repair', message: description });
  }

  #scheduleVerify(): void {
    const { verify, verifyIntervalMs = verifyIntervalMsDefault } = this.#steps;
    if (verify === undefined || this.#closed.signal.aborted) return;
    this.#cancelVerify = this.#runtime.setTimer(verifyIntervalMs, () => {
      this.#isVerifyDue = true;
      this.#update();
    });
  }

  /** A failed candidate is never retried. A step on stored values is, and is reported when its reason changes. */
  #onFailure(step: Step, { digest, rollout }: Version, reason: string): void {
    if (rollout === this.#candidates.trial?.id) return this.#fail(reason);
    const isFinal = step === 'check' && this.#steps.isCheckFinal;
    if (this.#retries.failed(step, digest, { reason, isFinal })) this.#steps.onProblem({ kind: step, message: reason });
  }

  #onHealth(): void {
    this.#reporter.verify();
    const { reason } = this.#health;
    if (reason !== null && this.#baking !== null) this.#fail(reason);
    else this.#publish();
  }

  /** The return to stored values does not wait for the record of the failure. */
  #fail(reason: string): void {
    const { trial } = this.#candidates;
    if (trial === null) return;
    const afterMs = this.#baking === null ? 0 : Math.round(this.#runtime.nowMs() - this.#baking.sinceMs);
    this.#candidates.drop();
    this.#lastFailure = { id: trial.id, afterMs };
    this.#reporter.storeFailure(trial.id, { reason: shorten(reason), afterMs });
    this.#steps.onProblem({ kind: 'candidate', message: `the candidate of rollout ${trial.id} failed: ${reason}` });
    this.#update();
  }

  #publish(): void {
    this.#reporter.sync();
    const { status } = this;
    const text = JSON.stringify(status);
    if (text !== this.#published) queueMicrotask(() => this.#steps.onStatus?.(status));
    this.#published = text;
  }
}

function shorten(reason: string): string {
  return reason.length > reasonLengthMax ? `${reason.slice(0, reasonLengthMax)}…` : reason;
}
