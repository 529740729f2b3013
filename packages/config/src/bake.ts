import type { Trial } from './candidates.ts';
import type { Health } from './health.ts';
import type { Effect } from './version.ts';

/** What the health checks have shown about one trial, and which roll calls they confirm (I25). It has no I/O and no timers. */
export class Bake {
  readonly trial: Trial;
  /** The instance was unhealthy when the trial began, and the rollout includes such instances. */
  readonly beganSick: boolean;
  readonly #health: Health;
  /** No check has passed on the candidate since a sick beginning, so misses do not count. */
  isRecovering: boolean;
  /** The changes that the application runs. Null while the candidate is not active. */
  effect: Effect | null = null;
  /** The nonces for the report. They change only when a new one is confirmed, because each change is a write. */
  confirms: readonly string[] = [];
  /** Why the trial failed on this instance. */
  failure: string | null = null;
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

  /** Notes the changes that the application runs now. One that it did not run before starts the bake again. */
  run(effect: Effect, nowMs: number): void {
    const before = this.effect;
    this.effect = effect;
    if (effect === before || (before !== null && effect.indexes.every((index) => before.indexes.includes(index))))
      return;
    this.#appliedMs ??= nowMs;
    this.#bakedMs = this.isRecovering ? Number.POSITIVE_INFINITY : nowMs + this.trial.bakeMs;
    this.confirms = [];
    this.#health.restart();
  }

  /** Takes the nonces of the current roll calls. A new one needs a check at once, unless the bake lasts longer anyway. */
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
    this.isRecovering = false;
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
