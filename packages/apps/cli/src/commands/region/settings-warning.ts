import { isTypedError } from '../../shared/base/typed-error.ts';
import { locate, type AdminConnection } from '../../shared/cluster/admin.ts';
import type { Invocation } from '../../shared/invocation/command.ts';

/** After `region add`: warns about the nodes of the connected region whose settings list no other region. */
export async function warnOfUnnamedRegions(
  { db, terminal }: Invocation,
  added: string,
  connection: AdminConnection,
): Promise<void> {
  const regions = await db.regions({ signal: terminal.interrupted }).catch((error: unknown) => {
    // The region has been added whatever else went wrong.
    if (isTypedError(error)) return [];
    throw error;
  });
  const own = regions.find(({ state }) => state === 'self');
  if (own === undefined) return;
  const lacking = await Promise.all(
    own.nodes.map(async (node) => {
      const located = await locate({ region: own.region, ...node }, connection);
      const status = 'problem' in located ? {} : (located.status as { readonly configuredRegions?: readonly string[] });
      return status.configuredRegions?.length === 0 ? [node.node] : [];
    }),
  );
  const names = lacking.flat().join(', ');
  if (names === '') return;
  terminal.err(
    `Warning: the settings of ${names} name no other region. If ${own.region} is rebuilt with them, it is a majority by ` +
      `itself until another region reaches it. Add ${added} to the setting "regions", and restart the nodes one at a time.\n`,
  );
}
