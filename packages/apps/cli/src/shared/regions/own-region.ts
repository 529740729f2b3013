import type { RegionStatus } from '@skerry/protocol';
import { CliError } from '@skerry/processes';
import { locate, requestAdmin, type AdminConnection } from '../cluster/admin.ts';

interface AdminRequest {
  readonly path: string;
  readonly body?: object;
}

/** Like {@link requestRegion}, for the connected region. */
export async function requestOwnRegion(
  regions: readonly RegionStatus[],
  request: AdminRequest,
  connection: AdminConnection,
): Promise<unknown> {
  const own = regions.find(({ state }) => state === 'self');
  if (own === undefined || own.nodes.length === 0)
    throw new CliError('the node does not know the members of its region yet. Try again shortly');
  return requestRegion(own, request, connection);
}

/** Sends an admin request to the first node of a region that responds, and returns the JSON body. */
export async function requestRegion(
  { region, nodes }: RegionStatus,
  { path, body }: AdminRequest,
  connection: AdminConnection,
): Promise<unknown> {
  const first = await Promise.any(
    nodes.map(async (node) => {
      const located = await locate({ region, ...node }, connection);
      if ('problem' in located) throw new Error(`${node.node}: ${located.problem}`);
      return { node: node.node, url: located.url + path };
    }),
  ).catch(({ errors }: { errors: Error[] }) => {
    throw new CliError(`no node of ${region} responds: ${errors.map(({ message }) => message).join('; ')}`);
  });
  return (await requestAdmin({ ...first, ...(body && { body }) }, connection)).json();
}
