import type { ReplicaContext } from '../group/replica-context.ts';
import { firstDueInHistory } from '../history/history-upkeep.ts';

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

type DueCheck = (replica: Pick<ReplicaContext, 'state' | 'nodeContext'>, clusterMs: number) => string | number | null;

/**
 * For each task, the first piece of work that is due at a cluster time, or null if there is none. The result has no
 * meaning, except that it changes when the task makes progress.
 */
export const firstDue: Readonly<Record<RetentionTask, DueCheck>> = {
  sessions({ state, nodeContext }, clusterMs) {
    const { sessionIdleMs, sessionIdleQuorumlessMs } = nodeContext.options.timing;
    return state.retries.firstIdle(clusterMs - sessionIdleMs, clusterMs - sessionIdleQuorumlessMs);
  },
  idempotencyKeys: ({ state }, clusterMs) => state.idempotency.firstExpired(clusterMs),
  lockDelays: ({ state }, clusterMs) => state.leases.lockDelays.firstExpired(clusterMs),
  receipts: ({ state, nodeContext }) =>
    state.receipts.canTrim(nodeContext.options.limits.receiptCountMax) ? state.header.receipts.first : null,
  conflicts({ state, nodeContext }, clusterMs) {
    const { first, next } = state.header.conflicts;
    const { ledgerCountMax, ledgerAgeMs } = nodeContext.options.limits;
    return next - first > ledgerCountMax || state.oldestConflictMs() < clusterMs - ledgerAgeMs ? first : null;
  },
  tombstones: ({ state, nodeContext }, clusterMs) =>
    state.regions.firstCollectable(clusterMs - nodeContext.options.timing.tombstoneKeepMs),
  history: firstDueInHistory,
  regionLogs: ({ state }) => state.regions.firstTrimmable(),
};
