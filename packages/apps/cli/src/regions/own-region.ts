import type { RegionStatus } from '@skerry/protocol';
import { CliError } from '@skerry/processes';
import { locate, requestAdmin, type AdminConnection } from '../cluster/admin.ts';

/** Sends an admin request to the first node of the connected region that responds, and returns the JSON body. */
export async function requestOwnRegion(
  regions: readonly RegionStatus[],
  { path, body }: { readonly path: string; readonly body?: object },
  connection: AdminConnection,
): Promise<unknown> {
  const own = regions.find(({ state }) => state === 'self');
  if (own === undefined || own.nodes.length === 0)
    throw new CliError('the node does not know the members of its region yet. Try again shortly');
  const first = await Promise.any(
    own.nodes.map(async (node) => {
      const located = await locate({ region: own.region, ...node }, connection);
      if ('problem' in located) throw new Error(`${node.node}: ${located.problem}`);
      return { node: node.node, url: located.url + path };
    }),
  ).catch(({ errors }: { errors: Error[] }) => {
    throw new CliError(`no node of ${own.region} responds: ${errors.map(({ message }) => message).join('; ')}`);
  });
  return (await requestAdmin({ ...first, ...(body && { body }) }, connection)).json();
}
