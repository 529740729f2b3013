import type { Logger } from 'pino';
import type { NodeCoreLike } from '@skerry/node';
import { olderDisksWarnings } from './older-disks.ts';
import { statusChanges, type StatusSnapshot } from './status-changes.ts';
import type { StatusPolls } from './status-polls.ts';

const everyMs = 1_000;

/** `replica` is null until the node has started. */
export function statusSnapshotOf(
  status: StatusSnapshot['status'],
  core: NodeCoreLike | null,
  region: string,
): StatusSnapshot {
  const metrics = core?.status.metrics() ?? {};
  const conflictsDropped = metrics['conflicts_dropped_total'] ?? 0;
  // The age of the oldest write would include the pauses of this process, and fall to 0 between two slow syncs.
  const diskWaitsMs = 1_000 * (metrics['storage_slow_sync_seconds'] ?? 0);
  const stalls = core?.status.housekeepingStalls() ?? [];
  const mismatches = core?.status.mismatches() ?? [];
  const catchUps = core?.status.catchUps() ?? [];
  const outOfService = core?.status.outOfService() ?? [];
  return {
    status,
    outOfService,
    mismatches,
    regions: core?.status.regions() ?? [],
    diskWaitsMs,
    conflictsDropped,
    stalls,
    catchUps,
    differingPeers: core?.status.differingPeers ?? [],
    restoreAwaits: core?.status.restoreAwaits ?? [],
    olderDisks: core === null ? [] : olderDisksWarnings(region, core.status.olderDisks(), Date.now()),
  };
}

/** Logs changes of the node's status, starting from `before`. It polls at most once a second, so it misses shorter changes. */
export function logStatusChanges(
  before: StatusSnapshot,
  takeSnapshot: () => StatusSnapshot,
  { log, polls }: { readonly log: Logger; readonly polls: StatusPolls },
): void {
  let last = before;
  polls.add(everyMs, () => {
    const now = takeSnapshot();
    for (const { level, text } of statusChanges(last, now)) log[level](text);
    last = now;
  });
}
