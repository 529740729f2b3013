import type { NodeTiming } from '../core-api.ts';

/** The heartbeat interval of a quiet partition. It equals the default interval of idle beats between regions, so they share a wake-up. */
export const quietHeartbeatMs = 500;
/** A quiet follower notices a frozen leader after 750 ms. With a longer election timeout, other regions could mark this one as down. */
const electionMsMax = 1_250;

/** False if the settings leave nothing to save, or no time to spare. */
export function allowsQuiet(timing: NodeTiming): boolean {
  const { tickMs, heartbeatTicks, electionTicksMax } = timing;
  return quietHeartbeatTicks(timing) > heartbeatTicks && electionTicksMax * tickMs <= electionMsMax;
}

export function quietHeartbeatTicks({ tickMs, heartbeatTicks }: NodeTiming): number {
  return Math.max(heartbeatTicks, Math.ceil(quietHeartbeatMs / tickMs));
}

/** The ticks until the monotonic clock has passed the next multiple of `everyMs`. The last tick may be up to one tick old. */
export function ticksToMultiple(everyMs: number, nowMs: number, tickMs: number): number {
  return 1 + Math.ceil((everyMs - (nowMs % everyMs)) / tickMs);
}
