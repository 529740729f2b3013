import { messageOf } from '@skerry/base';
import type { Runtime } from '@skerry/client';
import type { RolloutOptions } from '../instance-types.ts';
import { waitAtMost } from '../timing.ts';

interface HealthOwner {
  readonly runtime: Runtime;
  /** No check starts while this is true. */
  readonly isBusy: () => boolean;
  readonly onResult: () => void;
  /** After a switch, misses do not count for this long, or until a check passes. */
  readonly startTimeoutMs: number;
}

/** How often a check that cannot wait for its interval is attempted while the instance is busy. */
const busyRetryMs = 100;

/** A shared abort reason. By default, each abort creates an exception, whose stack trace costs more than a typical check. */
const checkEnded = new DOMException('This operation was aborted', 'AbortError');

/** Runs the health check at its interval, and counts misses. */
export class Health {
  readonly #owner: HealthOwner;
  readonly #check: RolloutOptions['health'];
  readonly #intervalMs: number;
  readonly #timeoutMs: number;
  readonly #missesMax: number;
  #misses = 0;
  #startUntilMs = Number.NEGATIVE_INFINITY;
  #isChecking = false;
  /** The next check does not wait for the interval. */
  #isUrgent = false;
  /** How many checks have begun. */
  begun = 0;
  /** Cancels the running check, or the timer of the next one. */
  #cancel: () => void = () => {};
  /** When the last check that passed began. Null if none has passed since the restart. */
  passedMs: number | null = null;
  /** Why the health checks fail. The first reason stays until a check passes, because each change rewrites the report. */
  reason: string | null = null;
  /** The latest check since the restart was a miss, whether or not it counts. */
  hasMissed = false;

  constructor(options: RolloutOptions, owner: HealthOwner) {
    const { health, healthIntervalMs = 1_000, healthMisses = 3 } = options;
    const { healthTimeoutMs = Math.max(healthIntervalMs, 1_000) } = options;
    for (const [name, value] of Object.entries({ healthIntervalMs, healthTimeoutMs, healthMisses })) {
      if (!Number.isInteger(value) || value < 1 || value >= 2 ** 31)
        throw new TypeError(`${name} must be a positive integer below 2^31, but is ${value}`);
    }
    if (health !== undefined && typeof health !== 'function') throw new TypeError('health must be a function');
    this.#owner = owner;
    this.#check = health;
    this.#intervalMs = healthIntervalMs;
    this.#timeoutMs = healthTimeoutMs;
    this.#missesMax = healthMisses;
  }

  get hasCheck(): boolean {
    return this.#check !== undefined;
  }

  /** The application is within its start timeout, and no check has passed yet. */
  get isStarting(): boolean {
    return this.#owner.runtime.nowMs() < this.#startUntilMs;
  }

  /** Begins the start timeout, after a switch. */
  beginStart(): void {
    const { runtime, startTimeoutMs } = this.#owner;
    if (this.hasCheck) this.#startUntilMs = runtime.nowMs() + startTimeoutMs;
    this.restart();
  }

  /** Starts a check now, or as soon as the running one has ended. */
  hurry(): void {
    this.#isUrgent = true;
    if (this.#isChecking) return;
    this.#cancel();
    this.#schedule(0);
  }

  /** Forgets all results, which were about another version, and checks immediately. */
  restart(): void {
    this.stop();
    this.#misses = 0;
    this.hasMissed = false;
    this.reason = null;
    this.passedMs = this.#check === undefined ? this.#owner.runtime.nowMs() : null;
    this.#schedule(0);
  }

  /** Ends the periodic checks, and runs one that begins now. Resolves with the reason of a miss, or null if it passes in time. */
  async checkOnce(): Promise<string | null> {
    this.stop();
    const over = new AbortController();
    let reason: string | null = this.#timeoutReason;
    const check = this.#miss(over.signal).then((miss) => (reason = miss));
    await waitAtMost(this.#owner.runtime, this.#timeoutMs, check);
    over.abort(checkEnded);
    return reason;
  }

  stop(): void {
    this.#cancel();
  }

  get #timeoutReason(): string {
    return `health check took longer than ${this.#timeoutMs} ms`;
  }

  #schedule(delayMs: number): void {
    this.#cancel = this.#owner.runtime.setTimer(Math.max(0, delayMs), () => this.#run());
  }

  #run(): void {
    const { runtime, isBusy, onResult } = this.#owner;
    if (isBusy()) return this.#schedule(this.#isUrgent ? busyRetryMs : this.#intervalMs);
    this.#isUrgent = false;
    this.#isChecking = true;
    this.begun++;
    const startMs = runtime.nowMs();
    const over = new AbortController();
    const end = (miss: string | null): void => {
      if (over.signal.aborted) return;
      this.#cancel();
      this.hasMissed = miss !== null;
      if (miss === null) this.#startUntilMs = Number.NEGATIVE_INFINITY;
      this.#misses = miss === null || this.isStarting ? 0 : this.#misses + 1;
      this.reason = this.#misses < this.#missesMax ? null : (this.reason ?? miss);
      if (miss === null) this.passedMs = startMs;
      this.#schedule(this.#isUrgent ? 0 : startMs + this.#intervalMs - runtime.nowMs());
      onResult();
    };
    const cancelTimeout = runtime.setTimer(this.#timeoutMs, () => end(this.#timeoutReason));
    this.#cancel = () => {
      this.#isChecking = false;
      cancelTimeout();
      over.abort(checkEnded);
    };
    void this.#miss(over.signal).then(end);
  }

  /** Null if the check passes. */
  async #miss(signal: AbortSignal): Promise<string | null> {
    try {
      return (await this.#check?.(signal)) === false ? 'health check returned false' : null;
    } catch (error) {
      return messageOf(error);
    }
  }
}
