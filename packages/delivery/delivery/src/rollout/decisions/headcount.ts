import { noticeLeaseMs, timeOfVersion } from '@skerry/delivery-records';
import type { RolloutRecords } from '../records/records.ts';

/** How many instances a prefix has, and how many it should have (I30). */
export interface Headcount {
  /** It includes the instances that are unhealthy, or known only through an unreachable region. */
  readonly registered: number;
  readonly expected: number;
}

/** Without `minInstances`, a prefix expects one instance once it has had one. */
export function headcountFrom(registered: number, isSeen: boolean, minInstances: number | undefined): Headcount {
  return { registered, expected: minInstances ?? Number(isSeen) };
}

export function headcountOf(records: RolloutRecords, minInstances: number | undefined): Headcount {
  const isSeen = records.stored.has(records.keys.seen) || records.reports.size + records.notices.size > 0;
  return headcountFrom(records.instances.length, isSeen, minInstances);
}

export function missingCount({ registered, expected }: Headcount): number {
  return Math.max(0, expected - registered);
}

/** For example `expects 3 instances, but only 1 is registered`. */
export function headcountText({ registered, expected }: Headcount): string {
  const found = registered === 0 ? 'none is' : `only ${registered} ${registered === 1 ? 'is' : 'are'}`;
  return `expects ${expected} ${expected === 1 ? 'instance' : 'instances'}, but ${found} registered`;
}

/** A stage cannot select an instance whose first health check has not passed, so such an instance does not count here. */
export function haveStarted({ instances }: RolloutRecords, { expected }: Headcount): boolean {
  return instances.filter(({ state, rollout }) => state !== 'baking' || rollout !== null).length >= expected;
}

/** True if an instance has just stopped cleanly, and too few have started. `nowMs` is the time since the Unix epoch. */
export function isRestarting(records: RolloutRecords, headcount: Headcount, nowMs: number): boolean {
  if (haveStarted(records, headcount)) return false;
  // A notice expires by itself, unless it belongs to a rollout.
  return [...records.notices].some(
    ([process, { rollout }]) =>
      rollout === null || nowMs - timeOfVersion(records.version(records.keys.stopped(process)) ?? '') < noticeLeaseMs,
  );
}
