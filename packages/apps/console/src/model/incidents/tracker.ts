import { type Cluster, diagnose, type Finding } from '@skerry/diagnosis';

export interface Incident extends Finding {
  readonly firstSeenMs: number;
  /** False while a finding that may be transient has not lasted long enough to be shown. */
  readonly isConfirmed: boolean;
}

export interface Incidents {
  readonly open: readonly Incident[];
  /** Findings that are not confirmed yet. */
  readonly suspected: readonly Incident[];
  /** True while the console cannot call the cluster healthy, even if no incident is open. */
  readonly isChecking: boolean;
  /** The start and the end of the current period of uninterrupted polling. */
  readonly watchingSinceMs: number;
  readonly updatedMs: number;
}

export const noIncidents: Incidents = {
  open: [],
  suspected: [],
  isChecking: true,
  watchingSinceMs: 0,
  updatedMs: Number.NEGATIVE_INFINITY,
};

/**
 * How long a possibly transient finding must last. It exceeds an election, and the 3 s plus one poll that other regions
 * need to report a dead region.
 */
const confirmMs = 5_000;
/** Findings from the first polls need no confirmation, because their faults began before the page started polling. */
const firstPollsMs = 1_500;
/** A hidden tab does not poll. After a longer gap, a finding with a known id may be a new occurrence. */
const gapMsMax = 10_000;

/** Turns the current findings into incidents that keep their start times. */
export function track(before: Incidents, cluster: Cluster, nowMs: number): Incidents {
  const isResumed = nowMs - before.updatedMs > gapMsMax;
  const watchingSinceMs = isResumed ? nowMs : before.watchingSinceMs;
  const known = isResumed ? [] : [...before.open, ...before.suspected];
  const incidents = diagnose(cluster).map((finding): Incident => {
    const previous = known.find(({ id }) => id === finding.id);
    const firstSeenMs = previous?.firstSeenMs ?? nowMs;
    const recordedMs = previous?.startedAtMs ?? finding.startedAtMs;
    const isConfirmed =
      finding.mayBeTransient !== true ||
      previous?.isConfirmed === true ||
      nowMs - firstSeenMs >= confirmMs ||
      firstSeenMs - watchingSinceMs <= firstPollsMs;
    return {
      ...finding,
      startedAtMs: recordedMs === null ? null : Math.min(recordedMs, firstSeenMs),
      firstSeenMs,
      isConfirmed,
    };
  });
  const suspected = incidents.filter(({ isConfirmed }) => !isConfirmed);
  const isPolling = cluster.nodes.some(({ status, silentSinceMs }) => status === null && silentSinceMs === null);
  return {
    open: incidents.filter(({ isConfirmed }) => isConfirmed),
    suspected,
    isChecking: suspected.length > 0 || isPolling,
    watchingSinceMs,
    updatedMs: nowMs,
  };
}
