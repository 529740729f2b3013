import { hostname } from 'node:os';
import { utf8Length } from '@skerry/base';
import type { Runtime } from '@skerry/client';
import { prefixProblem, rolloutKeys } from '@skerry/protocol';
import { Candidates } from './candidates.ts';
import { Health } from './health.ts';
import type { InstanceClient, InstanceProblem, InstanceStatus, RolloutOptions } from './instance-types.ts';
import type { Layered } from './layers.ts';
import { Reporter } from './reporter.ts';
import { causeOf, messageOf } from './source.ts';
import { backoffMs } from './timing.ts';
import { overridden, versionOf, type Version } from './version.ts';

/** The application's side. The steps run one at a time, and fail by throwing. `T` is the result of a check. */
export interface Steps<T> {
  readonly check: (version: Version, signal: AbortSignal) => Promise<T>;
  readonly activate: (version: Version, checked: T, signal: AbortSignal) => void | Promise<void>;
  /** The active version is stored and good. */
  readonly keep: (version: Version) => void | Promise<void>;
  readonly onStatus?: ((status: InstanceStatus) => void) | undefined;
  readonly onProblem: (problem: InstanceProblem) => void;
}

interface Checked<T> {
  readonly version: Version;
  readonly value: T;
}

interface Failed {
  readonly digest: string;
  readonly reason: string;
}

const nameBytesMax = 255;
/** JSON takes up to 6 bytes for a character, and a report is limited in size. */
const reasonLengthMax = 400;

/** Moves an application to the version that it should run, watches its health, and reports both. */
export class Instance<T> {
  readonly #runtime: Runtime;
  readonly #steps: Steps<T>;
  readonly #candidates: Candidates;
  readonly #health: Health;
  readonly #reporter: Reporter;
  readonly #closed = new AbortController();
  #stored: { readonly state: Layered; readonly version: Version } | null = null;
  /** A node that was not behind has responded. */
  #hasSeenAll = false;
  /** The stored version, or a candidate over it. */
  #wanted: Version | null = null;
  /** The last version that passed its check. */
  #checked: Checked<T> | null = null;
  /** Null before the first activation, and after one that failed. */
  #active: Checked<T> | null = null;
  /** The version to return to: the last stored or promoted one that was active. */
  #good: Checked<T> | null = null;
  /** The last activation that began was of a candidate. */
  #isOnCandidate = false;
  #isActivating = false;
  /** The trial whose candidate is active, and since when. */
  #baking: { readonly id: string; readonly sinceMs: number } | null = null;
  /** Failures outside a trial. A check is not repeated, and an activation is repeated at `retryMs`. */
  #refused: Failed | null = null;
  #stuck: (Failed & { readonly retries: number; readonly retryMs: number }) | null = null;
  /** The digest that `keep` last received, with the prefixes that it was read from. */
  #kept: string | null = null;
  #declines: string | null = null;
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
    this.#candidates = new Candidates(prefix);
    this.#health = new Health(options, { runtime, isBusy: () => this.#isActivating, onResult: () => this.#onHealth() });
    this.#reporter = new Reporter({
      name,
      runtime,
      keys: rolloutKeys(prefix),
      candidates: this.#candidates,
      report: () => ({ reads: this.#reads(), ...this.status, ...(this.#declines && { declines: this.#declines }) }),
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
  }

  get status(): InstanceStatus {
    const version = this.#active?.version.digest ?? null;
    const rollout = this.#baking?.id ?? this.#active?.version.rollout ?? null;
    const reason = this.failure ?? this.#health.reason;
    if (reason !== null) return { version, rollout, state: 'unhealthy', reason: shorten(reason) };
    const { passedMs } = this.#health;
    const bakedMs = this.#baking === null ? null : this.#baking.sinceMs + (this.#candidates.trial?.bakeMs ?? 0);
    // A dropped candidate is active until the return is complete, and must not look healthy meanwhile.
    const isProven = passedMs !== null && (bakedMs === null ? !this.#isOnCandidate : passedMs >= bakedMs);
    return { version, rollout, state: isProven ? 'healthy' : 'baking', reason: null };
  }

  /** Why the wanted version is not active: its check or an activation failed. */
  get failure(): string | null {
    if (this.#refused !== null && this.#refused.digest === this.#wanted?.digest) return this.#refused.reason;
    return this.#stuck?.reason ?? null;
  }

  /** Offers the last good stored version of an earlier process. */
  seed(version: Version, value: T): void {
    this.#good ??= { version, value };
    this.#update();
  }

  /** Takes each state of the stored keys. Resolves when no step is left to run. */
  async take(state: Layered): Promise<void> {
    this.#hasSeenAll ||= !state.isBehind;
    this.#stored = { state, version: versionOf(state.entries) };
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
    this.#candidates.unregister();
    this.#update();
    await this.#working;
  }

  #reads(): { key: string; prefix: boolean }[] {
    const state = this.#stored?.state;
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
    const { trial } = this.#candidates;
    const failure = trial === null ? null : this.#whyNot(trial.foreignKey);
    if (failure !== null) return this.#fail(failure);
    const checking = this.#checking?.version.rollout ?? null;
    if (checking !== null && checking !== trial?.id && !this.#candidates.isPromoted(checking))
      this.#checking?.stop.abort();
    this.#recognize();
    const nowMs = this.#runtime.nowMs();
    const retryMs = this.#stuck !== null && this.#stuck.retryMs > nowMs ? this.#stuck.retryMs : Infinity;
    const dueMs = Math.min(this.#candidates.dueMs, retryMs);
    this.#cancelTimer();
    if (dueMs < Infinity && !this.#closed.signal.aborted)
      this.#cancelTimer = this.#runtime.setTimer(dueMs - nowMs, () => this.#update());
    this.#publish();
  }

  #choose(): Version | null {
    if (this.#stored === null) return null;
    const { state, version } = this.#stored;
    const overrides = this.#candidates.step(state, this.#runtime.nowMs());
    const candidate = overrides === null ? version : overridden(state, overrides);
    return candidate.digest === version.digest ? version : candidate;
  }

  /** Returns the reason why the trial cannot continue, or null if it can. */
  #whyNot(foreignKey: string | null): string | null {
    if (foreignKey !== null) return `the candidate changes ${JSON.stringify(foreignKey)}, outside its prefix`;
    if (this.#good === null) return 'the instance has no good stored version to return to';
    return this.#refused?.digest === this.#wanted?.digest ? this.failure : null;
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
    if (!this.#isOnCandidate) this.#good = this.#active;
    if (trial === null || this.#baking !== null || (!isWanted && rollout !== trial.id)) return;
    this.#baking = { id: trial.id, sinceMs: this.#runtime.nowMs() };
    this.#health.restart();
  }

  /** Starts the next step; null if there is nothing to do now. */
  #nextStep(): Promise<void> | null {
    if (this.#closed.signal.aborted)
      return this.#isOnCandidate && this.#good !== null
        ? this.#activate(this.#good, new AbortController().signal)
        : null;
    const wanted = this.#wanted;
    // An earlier process may have left a candidate behind, which must not wait for the check of newer values.
    const isFirst = this.#good !== null && this.#active === null && this.#checked === null && this.#stuck === null;
    let target = this.#good;
    if (wanted !== null && wanted.digest !== this.#refused?.digest && !isFirst) {
      const known = [this.#active, this.#good, this.#checked].find((one) => one?.version.digest === wanted.digest);
      if (!known) return this.#check(wanted);
      target = { version: wanted, value: known.value };
    }
    if (target === null) return null;
    const { digest } = target.version;
    if (digest !== this.#active?.version.digest) {
      const isPaused = this.#stuck?.digest === digest && this.#runtime.nowMs() < this.#stuck.retryMs;
      return isPaused ? null : this.#activate(target, this.#closed.signal);
    }
    const kept = `${digest} ${JSON.stringify(this.#reads())}`;
    if (target.version !== this.#stored?.version || !this.#hasSeenAll || kept === this.#kept) return null;
    this.#kept = kept;
    return this.#keep(target.version);
  }

  async #check(version: Version): Promise<void> {
    const stop = new AbortController();
    this.#checking = { version, stop };
    try {
      this.#checked = { version, value: await this.#steps.check(version, stop.signal) };
    } catch (error) {
      if (stop.signal.aborted) return;
      const reason = messageOf(error);
      if (version.rollout === this.#candidates.trial?.id) return this.#fail(reason);
      this.#refused = { digest: version.digest, reason };
      this.#steps.onProblem({ kind: 'check', message: reason });
    } finally {
      this.#checking = null;
    }
  }

  async #activate(target: Checked<T>, signal: AbortSignal): Promise<void> {
    const { version, value } = target;
    const { trial } = this.#candidates;
    const isFresh = this.#active === null || (this.#isOnCandidate && this.#baking === null);
    this.#isOnCandidate = version.rollout === trial?.id;
    this.#isActivating = true;
    try {
      await this.#steps.activate(version, value, signal);
      this.#active = target;
      this.#stuck = null;
      if (isFresh && !this.#closed.signal.aborted) this.#health.restart();
    } catch (error) {
      const reason = messageOf(error);
      this.#active = null;
      if (signal.aborted) return;
      if (version.rollout === this.#candidates.trial?.id) return this.#fail(reason);
      const retries = this.#stuck?.digest === version.digest ? this.#stuck.retries + 1 : 0;
      this.#stuck = { digest: version.digest, reason, retries, retryMs: this.#runtime.nowMs() + backoffMs(retries) };
      this.#steps.onProblem({ kind: 'activate', message: reason });
    } finally {
      this.#isActivating = false;
    }
  }

  async #keep(version: Version): Promise<void> {
    try {
      await this.#steps.keep(version);
    } catch (error) {
      this.#steps.onProblem({ kind: 'keep', message: messageOf(error) });
    }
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
