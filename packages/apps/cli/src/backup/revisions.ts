import { type AdminConnection } from '../cluster/admin.ts';
import { visible } from '../output/format.ts';
import { requestOwnRegion } from '../regions/own-region.ts';
import type { Session } from '../session/command.ts';

/**
 * Makes an empty region skip the revisions of the backup's region, from which etcd and Consul clients would otherwise
 * resume.
 */
export async function skipEarlierRevisions(
  { db, terminal }: Session,
  savedAtMs: number,
  credentials: AdminConnection['credentials'],
): Promise<void> {
  const signal = terminal.interrupted;
  try {
    const request = { path: '/admin/backup/restore', body: { savedAtMs } };
    await requestOwnRegion(await db.regions({ signal }), request, { db, signal, credentials });
  } catch (error) {
    signal.throwIfAborted();
    // A merge does not need the right to operate.
    const reason = visible((error as Error).message);
    terminal.err(
      `Warning: the region may reuse revisions from before the backup (${reason}). ` +
        'Restart its etcd and Consul clients\n',
    );
  }
}
