import { readAttendance, readRolloutStart } from './rollout-values.ts';
import { reportLeaseMs, type InstanceReport, type RolloutKeys, type RolloutStart } from './rollouts.ts';

/*
 * Determines from the rollout records which instances and controllers are alive. Controllers, the status output and the
 * node's metrics share these rules.
 */

/** Extracts the time of a write from the start of its version, in milliseconds since the Unix epoch. */
export function timeOfVersion(version: string): number {
  return Number.parseInt(version.slice(0, 12), 16) || 0;
}

/** The region that holds the report's lease. While that region is unreachable, the report neither changes nor expires. */
export function servingRegion({ via, region }: Pick<InstanceReport, 'via' | 'region'>): string {
  return via ?? region;
}

/**
 * The processes whose reports are ignored, because their instances have registered again. The reports must be those of one prefix.
 * A report replaces only another process of the same instance name, so that it cannot hide the rest of the fleet.
 */
export function supersededProcesses(reports: Iterable<InstanceReport>): Set<string> {
  const byProcess = new Map(Array.from(reports, (report) => [report.process, report]));
  const processes = new Set<string>();
  for (const { name, process: own, earlier = [] } of byProcess.values())
    for (const id of earlier) if (id !== own && byProcess.get(id)?.name === name) processes.add(id);
  return processes;
}

export interface AttendanceInput {
  readonly keys: RolloutKeys;
  /** Returns a record of the prefix, or undefined if it does not exist. */
  readonly get: (key: string) => { readonly value: Uint8Array | null; readonly version: string } | undefined;
  /** Some key under `keys.heartbeat(id, '')` exists. */
  readonly hasHeartbeat: boolean;
  readonly isReachable: (region: string) => boolean;
  /** Milliseconds since the Unix epoch. */
  readonly nowMs: number;
}

/** True if the open rollout is not held, and its controller's heartbeat has stopped in a reachable region. */
export function isUnattended(id: string, { keys, get, hasHeartbeat, isReachable, nowMs }: AttendanceInput): boolean {
  const [start, attendance] = [get(keys.start(id)), get(keys.attendance(id))];
  if (start === undefined || hasHeartbeat || get(keys.held(id)) !== undefined) return false;
  const region = readAttendance(attendance?.value ?? null)?.region;
  if (region !== undefined) return isReachable(region);
  // The controller writes its first heartbeat after the start record, so allow time for it to arrive.
  const hasWaited = nowMs - timeOfVersion(start.version) > reportLeaseMs;
  const record: Partial<RolloutStart> & { readonly region?: unknown } = readRolloutStart(start.value) ?? {};
  return hasWaited && (typeof record.region !== 'string' || isReachable(record.region));
}
