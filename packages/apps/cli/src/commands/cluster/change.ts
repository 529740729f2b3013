// Decides how an existing cluster's layout changes when servers or regions are added or removed. It does no I/O.
import { CliError } from '@skerry/processes';
import type { NatsRequest } from './nats.ts';
import {
  listenHostOf,
  planCluster,
  serversOf,
  type ClusterPlan,
  type ClusterRequest,
  type PlannedRegion,
  type PlannedServer,
} from './plan.ts';

export interface ChangeRequest extends Pick<ClusterRequest, 'regions' | 'listen' | 'allowPlaintext'> {
  readonly nats: NatsRequest;
  /** The values of `--nats-server`. */
  readonly natsServers: readonly string[];
  /** The names of nodes, NATS servers and regions. */
  readonly remove: readonly string[];
  /** The regions whose nodes all start empty. */
  readonly rebuild: readonly string[];
  /** The servers that earlier changes have removed. */
  readonly removedNames: readonly string[];
}

export interface ClusterChange {
  readonly before: ClusterPlan;
  readonly after: ClusterPlan;
  readonly added: readonly PlannedServer[];
  readonly removed: readonly PlannedServer[];
  readonly rebuilt: readonly string[];
}

export function planChange(
  before: ClusterPlan,
  { natsServers, remove, rebuild, ...request }: ChangeRequest,
): ClusterChange {
  const { cluster, partitions, natsPasswords: passwords } = before;
  const servers = serversOf(before);
  const unknown = remove.find((name) => ![...before.regions, ...servers].some((known) => known.name === name));
  if (unknown !== undefined)
    throw new CliError(`--remove ${unknown} names no region, node or NATS server of the cluster ${cluster}`);
  const removed = servers.filter(({ name, region }) => remove.includes(name) || remove.includes(region));
  const kept = before.regions.filter(({ name }) => !remove.includes(name)).map((region) => without(region, removed));
  if (kept.length === 0) throw new CliError('--remove would leave no region');
  const link =
    passwords !== null ? '--nats-server' : before.regions.some(({ nats }) => nats !== null) ? '--nats' : null;
  const hasNatsFlag = request.nats.servers.length + request.nats.credentials.length > 0;
  if ((natsServers.length > 0 && link !== '--nats-server') || (hasNatsFlag && link !== '--nats'))
    throw new CliError(
      `all regions need the same kind of link, and ${cluster} ${link === null ? 'does not use NATS' : `was created with ${link}`}`,
    );
  const extended = planCluster({
    ...request,
    cluster,
    partitions,
    kept,
    ownNats: passwords === null ? null : { regions: natsServers, passwords },
    listen: request.listen ?? explicitListenHost(servers),
    removedNames: [...request.removedNames, ...removed.map(({ name }) => name)],
  });
  const after = withFounders(extended, rebuild);
  const again = after.regions.find(({ name }) => remove.includes(name));
  if (again !== undefined) throw new CliError(`${again.name} is both removed and added. Use two commands for that`);
  const added = serversOf(after).filter(({ name }) => !servers.some((server) => server.name === name));
  if (hasNatsFlag && after.regions.length === kept.length)
    throw new CliError('--nats and --nats-credentials apply only to a new region, and none is added');
  if (added.length + removed.length + rebuild.length === 0)
    throw new CliError(
      `the cluster ${cluster} already exists in this directory, and no address is new, so nothing was written. ` +
        'For a new cluster, name a new directory',
    );
  return { before, after, added, removed, rebuilt: rebuild };
}

function without(region: PlannedRegion, removed: readonly PlannedServer[]): PlannedRegion {
  const isKept = (server: PlannedServer): boolean => !removed.includes(server);
  const nodes = region.nodes.filter(isKept);
  if (nodes.length === 0)
    throw new CliError(
      `--remove would leave ${region.name} none of its nodes. Add the new nodes to it first, or remove the region by its name`,
    );
  return { ...region, nodes, natsServers: region.natsServers.filter(isKept) };
}

/** An empty region waits for every node in `bootstrap` to create it too, and a node with `join` never does. */
function withFounders(plan: ClusterPlan, rebuilt: readonly string[]): ClusterPlan {
  const unknown = rebuilt.find((name) => !plan.regions.some((region) => region.name === name));
  if (unknown !== undefined) throw new CliError(`--rebuild ${unknown} names no region of the cluster ${plan.cluster}`);
  const regions = plan.regions.map((region) =>
    rebuilt.includes(region.name)
      ? { ...region, nodes: region.nodes.map((node) => ({ ...node, joins: false })) }
      : region,
  );
  return { ...plan, regions };
}

/** The `--listen` with which the cluster was created, if any. */
function explicitListenHost(servers: readonly PlannedServer[]): string | null {
  const explicit = servers.find(({ address, listenHost }) => listenHost !== listenHostOf(address))?.listenHost;
  return explicit === '0.0.0.0' || explicit === '::' ? explicit : null;
}
