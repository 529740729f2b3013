import type { Logger } from 'pino';
import type { ReplicaLike } from '@skerry/node';
import { statusChanges, type StatusSnapshot } from './status-changes.ts';
import type { StatusPolls } from './status-polls.ts';

const everyMs = 1_000;

/** `replica` is null until the node has started. */
export function statusSnapshotOf(status: StatusSnapshot['status'], replica: ReplicaLike | null): StatusSnapshot {
  const metrics = replica?.metrics() ?? {};
  const conflictsDropped = metrics['conflicts_dropped_total'] ?? 0;
  // The age of the oldest write would include the pauses of this process, and fall to 0 between two slow syncs.
  const diskWaitsMs = 1_000 * (metrics['storage_slow_sync_seconds'] ?? 0);
  const stalls = replica?.housekeepingStalls() ?? [];
  const mismatches = replica?.mismatches() ?? [];
  const catchUps = replica?.catchUps() ?? [];
  const outOfService = replica?.outOfService() ?? [];
  return {
    status,
    outOfService,
    mismatches,
    regions: replica?.regions() ?? [],
    diskWaitsMs,
    conflictsDropped,
    stalls,
    catchUps,
    differingPeers: replica?.differingPeers ?? [],
    restoreAwaits: replica?.restoreAwaits ?? [],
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
