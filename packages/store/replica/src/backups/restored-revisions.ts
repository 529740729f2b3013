import type { Replica } from '../replica.ts';
import type { Responder } from '../node/responder.ts';
import type { Admin } from '../members/admin.ts';

export interface BackupRestore {
  /** When the backup was saved. */
  readonly savedAtMs: number;
  readonly timeoutMs: number;
  readonly answer: Responder['answer'];
}

/**
 * Prepares a region for the keys of a backup. If its history began after the backup was saved, the backup comes from an
 * earlier incarnation, whose revisions etcd and Consul clients may still hold. The region skips those revisions, so
 * that such clients' watches fail as compacted (I16).
 */
export function skipEarlierRevisions(first: Replica, admin: Admin, restore: BackupRestore): void {
  const { nodeContext, regionState } = first;
  const isDone = (): boolean => {
    const { generation, baseMs, restoredRevision } = regionState.header.history;
    // Watches by revision need history and a single partition.
    if (!regionState.wantsHistory || nodeContext.slices.count > 1) return true;
    return generation > 0 && (restoredRevision > 0 || baseMs <= restore.savedAtMs);
  };
  const act = (): void => {
    const { origin, history } = regionState.header;
    if (history.generation > 0) admin.propose({ kind: 'historyRestored', origin });
  };
  admin.retryUntil({
    isDone,
    act,
    timeoutMs: restore.timeoutMs,
    responder: { isOpen: () => true, answer: restore.answer },
  });
}
