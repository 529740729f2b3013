import { CliError, exitCode } from '@skerry/processes';
import { AdminRefusal, type AdminConnection } from '../../shared/cluster/admin.ts';
import { visible } from '../../shared/output/format.ts';
import { requestRegion } from '../../shared/regions/own-region.ts';
import type { Invocation } from '../../shared/invocation/command.ts';

interface SkipOptions {
  readonly savedAtMs: number;
  readonly isNew: boolean;
  /** Continues although a region refuses to skip. */
  readonly reuseRevisions: boolean;
}

/**
 * Makes an empty region skip the revisions from before the backup, from which etcd and Consul clients would otherwise
 * resume. Each region counts its own revisions, so in a new cluster (`isNew`), all of them skip.
 */
export async function skipEarlierRevisions(
  { db, terminal }: Invocation,
  { savedAtMs, isNew, reuseRevisions }: SkipOptions,
  credentials: AdminConnection['credentials'],
): Promise<void> {
  const signal = terminal.interrupted;
  const request = { path: '/admin/backup/restore', body: { savedAtMs } };
  const regions = (await db.regions({ signal })).filter(
    ({ state }) => state === 'self' || (isNew && state !== 'evicted'),
  );
  await Promise.all(
    regions.map((one) =>
      requestRegion(one, request, { db, signal, credentials }).catch(async (error: Error) => {
        signal.throwIfAborted();
        // Only a region with one partition serves watches by revision.
        if ((await db.status({ signal })).partitions.length > 1) return;
        const risk = `${one.state === 'self' ? 'the region' : one.region} may reuse revisions from before the backup (${visible(error.message)})`;
        if (error instanceof AdminRefusal && !reuseRevisions)
          throw new CliError(
            `${risk}, so its etcd and Consul clients could miss changes. Nothing was restored. Fix that cause, or pass --reuse-revisions and restart those clients`,
            exitCode.refused,
          );
        terminal.err(`Warning: ${risk}. Restart its etcd and Consul clients\n`);
      }),
    ),
  );
}
