import type { NodeTiming } from '../core-api.ts';

/** A region that has sent no heartbeat for this long, directly or through others, is down. `RegionLiveness` extends it for slow links. */
export const regionDownAfterMs = 3_000;

/** The interval of beats without news. It is short enough to keep voter records and announcements current too. */
export function idleBeatMs({ linkHeartbeatMs, linkRetryMs }: NodeTiming): number {
  return Math.min(2 * linkHeartbeatMs, linkRetryMs, regionDownAfterMs / 3);
}

/** A fast link is broken after three missed beats. By default, the detour then works before the region counts as down. */
export function linkSilenceMs(timing: NodeTiming): number {
  return Math.max(1_000, 3 * idleBeatMs(timing));
}
