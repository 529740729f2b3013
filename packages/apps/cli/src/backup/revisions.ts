import { type AdminConnection } from '../cluster/admin.ts';
import { visible } from '../output/format.ts';
import { requestRegion } from '../regions/own-region.ts';
import type { Session } from '../session/command.ts';

/**
 * Makes an empty region skip the revisions from before the backup, from which etcd and Consul clients would otherwise
 * resume. Each region counts its own revisions, so in a new cluster (`isNew`), all of them skip.
 */
export async function skipEarlierRevisions(
  { db, terminal }: Session,
  { savedAtMs, isNew }: { readonly savedAtMs: number; readonly isNew: boolean },
  credentials: AdminConnection['credentials'],
): Promise<void> {
  const signal = terminal.interrupted;
  const request = { path: '/admin/backup/restore', body: { savedAtMs } };
  const regions = (await db.regions({ signal })).filter(
    ({ state }) => state === 'self' || (isNew && state !== 'evicted'),
  );
  await Promise.all(
    regions.map((one) =>
      requestRegion(one, request, { db, signal, credentials }).catch((error: Error) => {
        signal.throwIfAborted();
        // A merge does not need the right to operate.
        terminal.err(
          `Warning: ${one.state === 'self' ? 'the region' : one.region} may reuse revisions from before the backup ` +
            `(${visible(error.message)}). Restart its etcd and Consul clients\n`,
        );
      }),
    ),
  );
}
