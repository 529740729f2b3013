import type { Values } from '../fleet/values.ts';

/** The options of all agents, in milliseconds. */
export const agentTiming = {
  healthIntervalMs: 200,
  healthMisses: 2,
  startTimeoutMs: 1_500,
  minHealthyMs: 800,
} as const;
export const stopMsMax = 200;
export const bootMsMax = 600;
/** How long a `flaky` version serves: for one health check, but not for the minimum healthy time. */
const flakyMs = 200;
/** How long after its first health check a version fails late. That is more than the minimum healthy time. */
export const lateMs = 1_100;

/**
 * What the value of the key `app` does to an application.
 * - `hang`: it runs, but never serves.
 * - `crash`: it exits while it starts.
 * - `flaky`: it serves for a moment, and then hangs.
 * - `late`, `dying`: it starts, and hangs or exits a moment later.
 * - `picky`: every second instance never serves with it.
 */
export type Quality = 'good' | 'hang' | 'crash' | 'flaky' | 'late' | 'dying' | 'picky';

/** The value of `app` is a number and a quality, such as `7.good`. The optional key `page` has the same form, and is `good` or `crash`. */
export function qualityOf(values: Values): Quality {
  if (values.get('page')?.endsWith('.crash') === true) return 'crash';
  return (values.get('app')?.split('.')[1] ?? 'crash') as Quality;
}

export function failsLate(values: Values): boolean {
  return ['late', 'dying'].includes(qualityOf(values));
}

interface Start {
  readonly values: Values;
  readonly startMs: number;
  readonly bootMs: number;
  readonly isPicky: boolean;
  /** The lowest value of the key `secret` that the application's database accepts. */
  readonly secretMin: () => number;
}

/** One process of an application, which reads its values once, or its state after a reload. Its record is in true time, and does not depend on the agent's opinion. */
export class Application {
  readonly values: Values;
  readonly startMs: number;
  readonly #start: Start;
  readonly #quality: Quality;
  isStopped = false;
  /** A health check has passed after the minimum healthy time. */
  hasSurvived = false;
  /** When the agent could tell that a process which had survived has failed. */
  harmedMs: number = Number.POSITIVE_INFINITY;
  #misses = 0;
  #firstPassMs = Number.POSITIVE_INFINITY;
  #hasPassedLast = false;

  constructor(start: Start) {
    const quality = qualityOf(start.values);
    this.values = start.values;
    this.startMs = start.startMs;
    this.#start = start;
    this.#quality = quality === 'picky' ? (start.isPicky ? 'hang' : 'good') : quality;
  }

  /** True if the process serves for good once it has booted. */
  get isViable(): boolean {
    return this.#quality === 'good' && this.#hasAccess;
  }

  isServing(nowMs: number): boolean {
    const servedMs = nowMs - this.startMs - this.#start.bootMs;
    if (this.isStopped || servedMs < 0 || !this.#hasAccess) return false;
    if (failsLate(this.values)) return nowMs < this.#firstPassMs + lateMs;
    return this.#quality === 'good' || (this.#quality === 'flaky' && servedMs < flakyMs);
  }

  /** Responds to a health check. */
  check(nowMs: number): boolean {
    this.#hasPassedLast = this.isServing(nowMs);
    if (this.#hasPassedLast) this.#firstPassMs = Math.min(this.#firstPassMs, nowMs);
    this.hasSurvived ||= this.#hasPassedLast && nowMs >= this.#firstPassMs + agentTiming.minHealthyMs - 1;
    this.#misses = this.#hasPassedLast ? 0 : this.#misses + 1;
    if (this.#misses === agentTiming.healthMisses) this.noteFailure(nowMs);
    return this.#hasPassedLast;
  }

  noteFailure(nowMs: number): void {
    if (this.hasSurvived) this.harmedMs = Math.min(this.harmedMs, nowMs);
  }

  /** True if the process serves, and its agent has seen that. */
  isHealthy(nowMs: number): boolean {
    return this.#hasPassedLast && this.isServing(nowMs);
  }

  hasStarted(nowMs: number): boolean {
    if (failsLate(this.values)) return this.hasSurvived;
    return this.isViable && nowMs >= this.#firstPassMs + agentTiming.minHealthyMs - 1;
  }

  get #hasAccess(): boolean {
    return Number(this.values.get('secret')) >= this.#start.secretMin();
  }
}
