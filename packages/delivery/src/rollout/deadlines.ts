import { reportLeaseMs } from '@skerry/protocol';
import type { Member } from './members.ts';
import type { RolloutSettings } from './settings.ts';

/** The lease's TTL, and a moment for its region to expire it and for the others to learn of that. */
export const expiryMs: number = reportLeaseMs + 2_000;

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

/** The deadlines of one stage's members, on the controller's clock. A controller that resumes a stage gives each its whole time again. */
export class Deadlines {
  readonly #patience: Patience;
  readonly #clocks = new Map<string, Clock>();
  /** When the latest roll call was written. */
  calledMs: number = Number.POSITIVE_INFINITY;

  constructor(patience: Patience) {
    this.#patience = patience;
  }

  observe(members: readonly Member[], nowMs: number): void {
    for (const { process, state } of members) {
      const clock = this.#clocks.get(process) ?? { sinceMs: nowMs, phase: 'first', leftMs: null };
      this.#clocks.set(process, clock);
      if (state === 'healthy' && clock.phase === 'first') clock.phase = 'baked';
      if (state === 'pending' && clock.phase === 'baked') [clock.phase, clock.sinceMs] = ['renewed', nowMs];
      clock.leftMs = state === 'vanished' || state === 'stopped' ? (clock.leftMs ?? nowMs) : null;
    }
  }

  /** How long ago the member stopped or vanished; 0 if it has not. */
  absentMs({ process }: Member, nowMs: number): number {
    return nowMs - (this.#clocks.get(process)?.leftMs ?? nowMs);
  }

  isOverdue(member: Member, nowMs: number): boolean {
    const { state, process, selection, report } = member;
    const { bakeMs, deadlineMs, noticeMs, callMs } = this.#patience;
    if (state === 'healthy') return nowMs - this.calledMs >= callMs;
    if (state === 'vanished') return this.absentMs(member, nowMs) >= noticeMs;
    if (state === 'stopped') return this.absentMs(member, nowMs) >= deadlineMs;
    // An unhealthy instance has the whole deadline to recover, and its bake begins then.
    const hasRecovered =
      selection?.unhealthy === true && report?.rollout === selection.id && report.recovering !== true;
    return nowMs - (this.#clocks.get(process)?.sinceMs ?? nowMs) >= deadlineMs + (hasRecovered ? bakeMs : 0);
  }
}
