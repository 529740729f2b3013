import type { Replica } from '../replica.ts';
import type { Clocks } from '../node/timing/clocks.ts';
import type { ClockJump } from '../node/timing/steady-clock.ts';

export interface ClockStatus {
  /** The time that the node gives to new timestamps. */
  readonly nowMs: number;
  /** How far the newest timestamp of any hosted partition is ahead of `nowMs`, or 0. */
  readonly stampsAheadMs: number;
  readonly jump: ClockJump | null;
}

export function clockStatus(clocks: Clocks, replicas: readonly Replica[]): ClockStatus {
  const nowMs = clocks.wallMs();
  const newestMs = replicas.reduce((latest, { state }) => Math.max(latest, state.header.clock.wallMs), nowMs);
  return { nowMs, stampsAheadMs: newestMs - nowMs, jump: clocks.jump };
}
