import type { RegionStatus } from '@skerry/protocol';
import { isTypedError } from '../../shared/base/typed-error.ts';
import type { Invocation } from '../../shared/invocation/command.ts';
import { visible } from '../../shared/output/format.ts';
import { locate, type AdminConnection } from '../../shared/cluster/admin.ts';
import { severalRegionsNote, twoVotersWarning } from '../../shared/regions/conditions.ts';

/** After `region add`: says what a second region changes for applications, and warns if exactly two regions will vote. */
export async function explainConditions({ db, terminal }: Invocation): Promise<void> {
  const regions = await db.regions({ signal: terminal.interrupted }).catch((error: unknown): RegionStatus[] => {
    // The region has been added whatever else went wrong.
    if (isTypedError(error)) return [];
    throw error;
  });
  if (regions.length === 2) terminal.err(`${severalRegionsNote}\n`);
  const voters = regions.filter(({ state, nonVoting }) => state !== 'evicted' && nonVoting !== true);
  const names = voters.toSorted((a, b) => Number(b.state === 'self') - Number(a.state === 'self'));
  if (names.length === 2) terminal.err(`Warning: ${twoVotersWarning(names.map(({ region }) => region))}\n`);
}

/** After `region add`: warns that keys without a rule get no locks through the etcd and Consul APIs. */
export async function warnOfMissingLockRegion({ db, terminal }: Invocation): Promise<void> {
  const rules = await db.lockRegions({ blocking: false, signal: terminal.interrupted }).catch((error: unknown) => {
    // The region has been added, so a failure here must not fail the command.
    if (isTypedError(error)) return null;
    throw error;
  });
  if (rules === null || rules.some(({ prefix, region }) => prefix === '' && region !== null)) return;
  terminal.err(
    'Warning: in a cluster of several regions, the etcd and Consul APIs reject conditions, leases and sessions on keys ' +
      `without a lock region. If you use these APIs, run: skerry lock-region set '' ${db.home}\n`,
  );
}

/** After `region add`: warns that a region that is down may know of a removal, which would override the addition. */
export async function warnOfUnseenRemoval({ db, terminal }: Invocation, added: string): Promise<void> {
  const regions = await db.regions({ signal: terminal.interrupted }).catch((error: unknown): RegionStatus[] => {
    // The region has been added whatever else went wrong.
    if (isTypedError(error)) return [];
    throw error;
  });
  const down = regions.filter(({ region, state }) => state === 'down' && region !== added).map(({ region }) => region);
  if (down.length === 0) return;
  terminal.err(
    `Warning: this region cannot reach ${visible(down.join(', '))}. If ${added} was removed there in the meantime, the ` +
      `removal wins when they reconnect. Check skerry region ls then, and repeat this command if ${added} is missing.\n`,
  );
}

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
