import type { Budget } from './restart-limits.ts';
import type { Version } from '../values/version.ts';

/* How far the application of an instance with a budget has come since its last switch. Nothing here has a side effect. */

/** The application has not been started yet, or its start has failed. */
interface Down {
  readonly kind: 'down';
  /** Why the start failed. Null before the first one. */
  readonly failure: string | null;
  /** The switch failed without stopping the command, as a failed reload does, so the command may still be serving. */
  readonly isRunning?: boolean;
}

export interface Starting {
  readonly kind: 'starting';
  readonly version: Version;
  /** When the activation ended. */
  readonly sinceMs: number;
  /** The switch did not restart an application that was up, so it counts as up before its first check. */
  readonly wasUp: boolean;
  readonly hasPassed: boolean;
  /** Since when all health checks have passed. Null before the first one, and after a miss. */
  readonly passingSinceMs: number | null;
  /** The start has timed out with no version to return to, or no reason to return. It holds no slot, and can still succeed. */
  readonly isOverdue: boolean;
}

/** The health checks have passed for the minimum time. The application may have become unhealthy since. */
interface Started {
  readonly kind: 'started';
  readonly version: Version;
}

export type Start = Down | Starting | Started;

/** A stored version that did not start on this instance. */
export interface Refusal {
  readonly digest: string;
  readonly reason: string;
  /** How often it did not start. */
  readonly tries: number;
}

/** The activation or the start of a version has failed, or the command has exited on a candidate. */
export interface StartFailure extends Pick<Down, 'isRunning'> {
  readonly digest: string;
  readonly reason: string;
  readonly isStored: boolean;
}

/** The result of a health check. */
export interface Probe {
  readonly isPass: boolean;
  readonly nowMs: number;
  readonly minHealthyMs: number;
}

export function afterProbe(start: Start, { isPass, nowMs, minHealthyMs }: Probe): Start {
  if (start.kind !== 'starting') return start;
  const passingSinceMs = isPass ? (start.passingSinceMs ?? nowMs) : null;
  if (passingSinceMs !== null && nowMs - passingSinceMs >= minHealthyMs)
    return { kind: 'started', version: start.version };
  return passingSinceMs === start.passingSinceMs ? start : { ...start, hasPassed: true, passingSinceMs };
}

/** True while a start may still succeed in time. */
export function isInProgress(start: Start): start is Starting {
  return start.kind === 'starting' && !start.isOverdue;
}

/** Returns why a miss ends the start of an application whose checks alternate, or null. Such a start must not hold its slot forever. */
export function flappingFailure(
  start: Starting,
  { startTimeoutMs, minHealthyMs }: Budget,
  nowMs: number,
): string | null {
  const isLate = start.hasPassed && nowMs - start.sinceMs > startTimeoutMs + minHealthyMs;
  return isLate ? `the health checks did not pass for ${minHealthyMs} ms in a row` : null;
}
