import type { PartitionId } from '@skerry/base';
import type { ReplicaContext } from '../group/replica-context.ts';
import { collectedKinds, firstDue, type RetentionTask } from './due-work.ts';
import { expirePostponedMsMax, type RetentionSchedule } from './retention-schedule.ts';
import type { LeaseExpiry } from '../leases/lease-expiry.ts';

/** `leases` is the removal of expired leases, and `revocations` that of revoked leases with many keys. */
export type HousekeepingTask = RetentionTask | 'leases' | 'revocations';

/** Background work of a partition that is due, but makes no progress. */
export interface HousekeepingStall {
  readonly partition: PartitionId;
  readonly task: HousekeepingTask;
  readonly forMs: number;
  /** The error code with which the partition last refused the task's command, or null if it refused none. */
  readonly refusal: string | null;
}

const checkEveryMs = 5_000;
const leaseStallMsMin = 10_000;
/** This exceeds the time for which expiring leases can postpone the collection of records. */
const retentionStallMsMin = 1.5 * expirePostponedMsMax;

/**
 * Runs on the leader, and finds stalled housekeeping. It looks at the applied state instead of the commands that were
 * proposed, so it notices a stall whatever its cause.
 */
export class HousekeepingMonitor {
  /** The result of the last check. */
  stalls: readonly HousekeepingStall[] = [];
  readonly #replica: ReplicaContext;
  readonly #leaseExpiry: LeaseExpiry;
  readonly #schedule: RetentionSchedule;
  /** The first due work of each task that has any, and the monotonic time since which that has not changed. */
  #due: Map<RetentionTask, { readonly work: string | number; readonly sinceMs: number }> = new Map();
  /** After a pause of the process, a lease is overdue for a moment, which is no stall. */
  #wasLeaseOverdue = false;
  #checkedMs = Number.NEGATIVE_INFINITY;

  constructor(replica: ReplicaContext, leaseExpiry: LeaseExpiry, schedule: RetentionSchedule) {
    this.#replica = replica;
    this.#leaseExpiry = leaseExpiry;
    this.#schedule = schedule;
  }

  /** How long ago the oldest lease that still exists has expired. It is 0 if there is none, and on a follower. */
  get leaseOverdueMs(): number {
    const { isLeader, state, proposals } = this.#replica;
    const clusterMs = proposals.clusterMs();
    return isLeader && state.leases.hasExpired(clusterMs) ? clusterMs - state.leases.earliestExpiryMs : 0;
  }

  tick(): void {
    const { id: partition, nodeContext } = this.#replica;
    const { monoMs } = nodeContext.now;
    if (monoMs - this.#checkedMs < checkEveryMs) return;
    this.#checkedMs = monoMs;
    this.#updateDue();
    const overdueMs = this.leaseOverdueMs;
    const { refusal, revocationStalledMs } = this.#leaseExpiry;
    const ofLeases = [
      { partition, task: 'leases', forMs: this.#wasLeaseOverdue ? overdueMs : 0, refusal },
      { partition, task: 'revocations', forMs: revocationStalledMs, refusal },
    ] as const;
    this.#wasLeaseOverdue = overdueMs > 0;
    this.stalls = [
      ...ofLeases.filter(({ forMs }) => forMs >= leaseStallMsMin),
      ...Array.from(this.#due, ([task, { sinceMs }]) => ({
        partition,
        task,
        forMs: monoMs - sinceMs,
        refusal: null,
      })).filter(({ forMs }) => forMs >= retentionStallMsMin),
    ];
  }

  stop(): void {
    this.stalls = [];
    this.#due.clear();
    this.#wasLeaseOverdue = false;
  }

  #updateDue(): void {
    const { proposals, nodeContext } = this.#replica;
    const clusterMs = proposals.clusterMs();
    const collected = this.#schedule.isCollectionDue(clusterMs) ? collectedKinds : [];
    const before = this.#due;
    this.#due = new Map();
    for (const task of [...collected, 'history', 'regionLogs'] as const) {
      const work = firstDue[task](this.#replica, clusterMs);
      const known = before.get(task);
      if (work !== null) this.#due.set(task, known?.work === work ? known : { work, sinceMs: nodeContext.now.monoMs });
    }
  }
}
