import type { Trial } from '../values/candidates.ts';
import type { Health } from './health.ts';
import type { Effect } from '../values/version.ts';

/**
 * Tracks the health checks during one trial, which is an instance's run of a candidate. It decides when the candidate
 * has baked (stayed healthy for the bake time), and which roll calls the instance confirms (I25). A roll call is a
 * controller's request for a fresh health check, identified by a nonce. The class has no I/O and no timers.
 */
export class Bake {
  readonly trial: Trial;
  /** The instance was unhealthy when the trial began, and the rollout includes such instances. */
  readonly beganSick: boolean;
  readonly #health: Health;
  /** True if the instance began the trial unhealthy, and no check has passed since. Failed checks then do not count. */
  isRecovering: boolean;
  /** The changes that the application runs. Null while the candidate is not active. */
  effect: Effect | null = null;
  /** The nonces of the confirmed roll calls. The list changes only to add a nonce, because each change rewrites the report. */
  confirms: readonly string[] = [];
  /** Why the trial failed on this instance. */
  failure: string | null = null;
  /** The application is starting, so the bake time begins with the first check that passes. */
  #isStarting = false;
  #appliedMs: number | null = null;
  #failedAfterMs: number | null = null;
  /** A passing check that begins at this time or later completes the bake. */
  #bakedMs: number = Number.POSITIVE_INFINITY;
  /** For each current roll call's nonce, how many checks had begun when it arrived. */
  #calls = new Map<string, number>();

  constructor(trial: Trial, health: Health, isSick: boolean) {
    this.trial = trial;
    this.#health = health;
    this.beganSick = isSick && trial.includeUnhealthy;
    this.isRecovering = this.beganSick && health.hasCheck;
  }

  get isBaked(): boolean {
    return (this.#health.passedMs ?? Number.NEGATIVE_INFINITY) >= this.#bakedMs;
  }

  /** Records the changes that the application runs now. If any of them is new, the bake starts again. */
  run(effect: Effect, nowMs: number): void {
    const before = this.effect;
    this.effect = effect;
    if (effect === before || (before !== null && effect.indexes.every((index) => before.indexes.includes(index))))
      return;
    this.#appliedMs ??= nowMs;
    this.#isStarting = this.#health.isStarting;
    this.#bakedMs = this.isRecovering || this.#isStarting ? Number.POSITIVE_INFINITY : nowMs + this.trial.bakeMs;
    this.confirms = [];
    this.#health.restart();
  }

  /**
   * Records the nonces of the current roll calls. A new nonce triggers a health check immediately, unless the bake time
   * has not passed yet.
   */
  hear(nonces: readonly string[], nowMs: number): void {
    const hasNew = nonces.some((nonce) => !this.#calls.has(nonce));
    this.#calls = new Map(nonces.map((nonce) => [nonce, this.#calls.get(nonce) ?? this.#health.begun]));
    if (hasNew && this.effect !== null && nowMs >= this.#bakedMs) this.#health.hurry();
  }

  /** Takes the result of a check on the active candidate. Returns the reason if the trial has failed. */
  judge(nowMs: number): string | null {
    const { hasMissed, reason, begun } = this.#health;
    if (hasMissed) return this.isRecovering ? null : reason;
    if (this.isRecovering) this.#bakedMs = nowMs + this.trial.bakeMs;
    else if (this.#isStarting) this.#bakedMs = nowMs + this.trial.bakeMs;
    this.isRecovering = this.#isStarting = false;
    // Checks do not overlap, so the one that passed is the last that began.
    const followed = [...this.#calls].filter(([, before]) => before < begun).map(([nonce]) => nonce);
    if (this.isBaked && followed.some((nonce) => !this.confirms.includes(nonce))) this.confirms = followed;
    return null;
  }

  /** How long after its first activation the candidate failed. The first call fixes the result. */
  failedAfterMs(nowMs: number): number {
    return (this.#failedAfterMs ??= Math.round(nowMs - (this.#appliedMs ?? nowMs)));
  }
}
