import { reportLeaseMs, type InstanceReport } from '@skerry/delivery-records';
import { isWaiting, isWell, type Member } from './members.ts';
import type { RolloutSettings } from '../records/settings.ts';

/** The lease's TTL, and a moment for its region to expire it and for the others to learn of that. */
export const expiryMs: number = reportLeaseMs + 2_000;

/**
 * How many restarts of one instance extend a stage: for an earlier change, for the candidate, and for a write of
 * another key. Without a limit, an instance that keeps restarting would keep the stage open forever.
 */
const restartsMax = 3;

export interface Patience extends Pick<RolloutSettings, 'bakeMs' | 'deadlineMs'> {
  /** How long a report may be gone before its stop notice arrives. */
  readonly noticeMs: number;
  /** How long an instance may take to respond to a roll call. */
  readonly callMs: number;
}

interface Clock {
  /** When the time for the member's deadline began to run. */
  sinceMs: number;
  /** `renewed`: the member has baked once, and got a second deadline to bake again, for example after a repair of its files. */
  phase: 'first' | 'baked' | 'renewed';
  /** When the member was first seen to have stopped or vanished. */
  leftMs: number | null;
}

/** What was last seen of an instance with a budget, whether or not it is selected. */
interface Turn {
  readonly isWaiting: boolean;
  readonly hasSlot: boolean;
  /** How often it has begun a restart during the stage. */
  readonly restarts: number;
}

/** The longest time that one of these instances may take to stop and start its application. */
export function longestRestartMs(reports: readonly InstanceReport[]): number {
  return reports.reduce((longest, { restartMs = 0 }) => Math.max(longest, restartMs), 0);
}

/** The deadlines of one stage's members, on the controller's clock. A controller that resumes a stage gives each its whole time again. */
export class Deadlines {
  readonly #patience: Patience;
  readonly #clocks = new Map<string, Clock>();
  readonly #turns = new Map<string, Turn>();
  /** When an instance last took or released a slot, or when no member was waiting. Null before the first observation. */
  #advancedMs: number | null = null;
  /** The longest restart in the fleet, because any instance can hold the slot that a member waits for. */
  #restartMs = 0;
  /** How much longer a replacement may take, because an instance is making its first start. */
  firstStartMs = 0;
  /** When the latest roll call was written. */
  calledMs: number = Number.POSITIVE_INFINITY;

  constructor(patience: Patience) {
    this.#patience = patience;
  }

  /** `instances` are all registered instances, because the members queue for slots together with the others. */
  observe(members: readonly Member[], instances: readonly InstanceReport[], nowMs: number): void {
    this.#restartMs = longestRestartMs(instances);
    this.firstStartMs = longestRestartMs(
      instances.filter((report) => report.state === 'baking' && report.rollout === null && !isWell(report)),
    );
    if (this.#advancedMs === null || !members.some(isWaiting)) this.#advancedMs = nowMs;
    for (const { process, state } of members) {
      const clock = this.#clocks.get(process) ?? { sinceMs: nowMs, phase: 'first', leftMs: null };
      this.#clocks.set(process, clock);
      if (state === 'healthy' && clock.phase === 'first') clock.phase = 'baked';
      if (state === 'pending' && clock.phase === 'baked') [clock.phase, clock.sinceMs] = ['renewed', nowMs];
      clock.leftMs = state === 'vanished' || state === 'stopped' ? (clock.leftMs ?? nowMs) : null;
    }
    for (const report of instances) if (report.maxUnavailable !== undefined) this.#observeTurn(report, nowMs);
  }

  /** A member's deadline counts from its slot. An instance that is unhealthy ends its wait without one. */
  #observeTurn(report: InstanceReport, nowMs: number): void {
    const { process, waiting } = report;
    const hasSlot = report.hasSlot === true;
    const last = this.#turns.get(process) ?? { isWaiting: false, hasSlot: false, restarts: 0 };
    const hasBegun = waiting === undefined && (last.isWaiting || (hasSlot && !last.hasSlot));
    const restarts = last.restarts + Number(hasBegun);
    this.#turns.set(process, { isWaiting: waiting !== undefined, hasSlot, restarts });
    if (restarts > restartsMax) return;
    if (hasBegun || hasSlot !== last.hasSlot) this.#advancedMs = nowMs;
    const clock = this.#clocks.get(process);
    if (hasBegun && clock !== undefined) clock.sinceMs = nowMs;
  }

  /** How long ago the member stopped or vanished; 0 if it has not. */
  absentMs({ process }: Member, nowMs: number): number {
    return nowMs - (this.#clocks.get(process)?.leftMs ?? nowMs);
  }

  isOverdue(member: Member, nowMs: number): boolean {
    const { state, process, selection, report } = member;
    const { bakeMs, deadlineMs, noticeMs, callMs } = this.#patience;
    const restartMs = report?.restartMs ?? 0;
    if (state === 'healthy') return nowMs - this.calledMs >= callMs + restartMs;
    if (state === 'vanished') return this.absentMs(member, nowMs) >= noticeMs;
    if (state === 'stopped') return this.absentMs(member, nowMs) >= deadlineMs + this.firstStartMs;
    if (isWaiting(member)) return nowMs - (this.#advancedMs ?? nowMs) >= deadlineMs + this.#restartMs;
    // An unhealthy instance has the whole deadline to recover, and its bake begins then.
    const hasRecovered =
      selection?.unhealthy === true && report?.rollout === selection.id && report.recovering !== true;
    const limitMs = deadlineMs + restartMs + (hasRecovered ? bakeMs : 0);
    return nowMs - (this.#clocks.get(process)?.sinceMs ?? nowMs) >= limitMs;
  }
}
