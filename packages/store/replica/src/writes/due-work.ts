import type { PartitionCore } from '../group/core.ts';
import { needsUpkeep } from '../state/history/trimming.ts';

/** The kinds of records that the `expire` command collects. */
export const collectedKinds = [
  'sessions',
  'idempotencyKeys',
  'lockDelays',
  'receipts',
  'conflicts',
  'tombstones',
] as const;

export type RetentionTask = (typeof collectedKinds)[number] | 'history' | 'regionLogs';

type DueCheck = (partition: Pick<PartitionCore, 'state' | 'turn'>, clusterMs: number) => string | number | null;

/**
 * For each task, the first piece of work that is due at a cluster time, or null if there is none. The result has no
 * meaning, except that it changes when the task makes progress.
 */
export const firstDue: Readonly<Record<RetentionTask, DueCheck>> = {
  sessions({ state, turn }, clusterMs) {
    const { sessionIdleMs, sessionIdleQuorumlessMs } = turn.options.timing;
    return state.sessions.firstIdle(clusterMs - sessionIdleMs, clusterMs - sessionIdleQuorumlessMs);
  },
  idempotencyKeys: ({ state }, clusterMs) => state.idempotency.firstExpired(clusterMs),
  lockDelays: ({ state }, clusterMs) => state.leases.lockDelays.firstExpired(clusterMs),
  receipts: ({ state, turn }) =>
    state.receipts.canTrim(turn.options.limits.receiptCountMax) ? state.header.receipts.first : null,
  conflicts({ state, turn }, clusterMs) {
    const { first, next } = state.header.conflicts;
    const { ledgerCountMax, ledgerAgeMs } = turn.options.limits;
    return next - first > ledgerCountMax || state.oldestConflictMs() < clusterMs - ledgerAgeMs ? first : null;
  },
  tombstones: ({ state, turn }, clusterMs) =>
    state.regions.firstCollectable(clusterMs - turn.options.timing.tombstoneKeepMs),
  history({ state, turn }, clusterMs) {
    const meta = state.header.history;
    if (!needsUpkeep(meta, clusterMs - turn.options.limits.historyAgeMs)) return null;
    return [meta.firstStored, meta.scrubsDone, meta.scrubbedTo].join();
  },
  regionLogs: ({ state }) => state.regions.firstTrimmable(),
};
