import { dayMs } from './plan.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';

const pollEveryMs = 50;
/** How long a healthy cluster may take to reach an expected state. It exceeds the TTLs of locks and of instances' reports. */
const patienceMs = 30_000;
/** A node saves its idle cluster time about once a minute, so a restart can lose that much. */
const restartLossMsMax = 75_000;

/** Ends a run at its first violation, because a stalled cluster would fail all later checks too. */
export class AgeViolation extends Error implements RunViolation {
  readonly invariant: string;

  constructor(invariant: string, message: string) {
    super(message);
    this.invariant = invariant;
  }
}

/** Advances the time of an aging run, and tracks a lower bound on the cluster time that must have passed. */
export class Timeline {
  readonly #system: System;
  #lostMs = 0;
  /** The value of {@link countedMs} while nodes are being disturbed, and otherwise null. */
  #frozenMs: number | null = null;

  constructor(system: System) {
    this.#system = system;
  }

  get nowMs(): number {
    return this.#system.queue.nowMs;
  }

  /**
   * A clock that is never faster than any partition's cluster time. It omits the periods in which a partition may have
   * had no leader, and the time that restarts may have lost. Deadlines for leases and retention use it.
   */
  get countedMs(): number {
    return this.#frozenMs ?? this.nowMs - this.#lostMs;
  }

  /** Runs `disturb`, which may restart nodes, and must return with a leader in every partition. */
  async disturbed(disturb: () => Promise<void>): Promise<void> {
    const frozenMs = this.countedMs - restartLossMsMax;
    this.#frozenMs = frozenMs;
    await disturb();
    this.#lostMs = this.nowMs - frozenMs;
    this.#frozenMs = null;
  }

  run(ms: number): Promise<void> {
    return this.#system.run(this.nowMs + ms);
  }

  /** Runs until `findProblem` returns null, and fails the run with its description if that takes too long. */
  async until(invariant: string, findProblem: () => string | null, everyMs: number = pollEveryMs): Promise<void> {
    const endMs = this.nowMs + patienceMs;
    for (let problem = findProblem(); problem !== null; problem = findProblem()) {
      if (this.nowMs >= endMs) this.fail(invariant, `${problem}, even after ${patienceMs / 1_000} s without faults`);
      await this.run(everyMs);
    }
  }

  /** Waits until no message is in flight, and then moves all clocks forward by `ms`. */
  async skip(ms: number, clients: { readonly isIdle: boolean }): Promise<void> {
    const { machines, worlds, links, queue, trace, sometimes } = this.#system;
    const parts = [clients, ...machines, ...worlds.map(({ network }) => network), ...(links === null ? [] : [links])];
    await this.until('I26', () => (parts.every(({ isIdle }) => isIdle) ? null : 'messages are always in flight'), 3);
    trace.line(`skip ${ms} ms`);
    queue.skip(ms);
    sometimes.saw('idle period skipped');
  }

  fail(invariant: string, message: string): never {
    throw new AgeViolation(invariant, `on day ${(this.nowMs / dayMs).toFixed(2)}, ${message}`);
  }
}
