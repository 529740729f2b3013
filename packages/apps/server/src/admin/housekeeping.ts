import type { HousekeepingStall, HousekeepingTask } from '@skerry/replica';
import type { Warning } from '@skerry/node';

export const taskNames: Readonly<Record<HousekeepingTask, string>> = {
  leases: 'lease expiry',
  revocations: 'the revocation of a large lease',
  sessions: 'the collection of sessions',
  idempotencyKeys: 'the collection of idempotency keys',
  lockDelays: 'the collection of lock delays',
  receipts: 'the collection of receipts',
  conflicts: 'the trimming of the conflict ledger',
  tombstones: 'the collection of tombstones',
  history: 'the trimming of the history',
  regionLogs: 'the trimming of the region logs',
};

export function stallText({ partition, task, forMs, refusal }: HousekeepingStall): string {
  const seconds = Math.floor(forMs / 1_000);
  const problem = task === 'leases' ? `is ${seconds} s overdue` : `has made no progress for ${seconds} s`;
  const cause = refusal === null ? '' : `, because its commands are refused with ${refusal}`;
  return `${taskNames[task]} in partition ${partition} ${problem}${cause}`;
}

/** The text changes with the duration, so `id` tells the console that it is still the same incident. */
export function housekeepingWarning(
  stall: HousekeepingStall,
): Warning & { readonly id: string; readonly title: string } {
  const title = 'Housekeeping is stalled';
  const todo =
    'Check that every partition has a quorum and free disk space. If both are fine, make a follower the leader with ' +
    `\`skerry member transfer NODE --partition ${stall.partition}\`, and report the bug.`;
  return { id: `${stall.task} ${stall.partition}`, title, what: `${title}: ${stallText(stall)}.`, todo };
}
