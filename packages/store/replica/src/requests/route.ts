import { partitionId, type PartitionId } from '@skerry/base';
import type { ReplicaContext } from '../group/replica-context.ts';
import type { Places } from '../placement/places.ts';
import { isRegionWide, scopeOf } from './forwarding/scope.ts';
import { needsSinglePartition } from '../history/revisions.ts';
import type { NodeContext } from '../node/node-context.ts';
import { refusalOfKeyless } from '../leases/keyless-leases.ts';
import type { OpenRequest } from './open-request.ts';

/**
 * - `serve`: this node handles the request, because it hosts all partitions involved or will refuse the request.
 * - `forward`: `RequestForwarder` sends a sub-request to a replica of each partition, which may be on this node.
 * - `family`: the request names a lease, ticket or receipt of a partition that has since split. `DescendantRequests`
 *   sends it to the partitions that resulted from the split.
 */
export type Route = 'serve' | 'forward' | 'family';

/**
 * Decides where a request is served. `turn.slices` maps partitions to hash ranges, and `places` maps them to nodes. A
 * sub-request (its `partitions` is not null) is never forwarded again: its sender chose this node.
 */
export function routeOf(open: OpenRequest, { nodeContext, regionState }: ReplicaContext, places: Places): Route {
  if (open.partitions !== null || (places.remoteCount === 0 && !nodeContext.slices.isSplit)) return 'serve';
  // Operations on region-wide revisions need a region with one partition, and are refused locally in any other.
  const isFirstRemote = places.isRemote(partitionId(0));
  if (needsSinglePartition(open.request.operation))
    return isFirstRemote && nodeContext.slices.count === 1 ? 'forward' : 'serve';
  if (isFirstRemote && isRegionWide(open.request.operation)) return 'forward';
  // A purge erases a key's history. It is refused locally if history was never enabled (generation 0).
  if (open.request.operation.kind === 'purge' && regionState.history.generation === 0) return 'serve';
  // Leases without a key (etcd leases and Consul sessions) are refused locally if the region has several partitions.
  if (refusalOfKeyless(open.request.operation, nodeContext) !== null) return 'serve';
  const scope = scopeOf(open.request.operation, nodeContext);
  // While only some partitions have split, the partition IDs have gaps. The request then takes the `forward` route even
  // if all partitions are local, because the forwarder addresses only the partitions that exist.
  if (scope === 'all')
    return places.remoteCount > 0 || nodeContext.slices.all().length < nodeContext.slices.count ? 'forward' : 'serve';
  if (scope.length > 1) return 'family';
  return scope.some((id) => places.isRemote(id)) ? 'forward' : 'serve';
}

/** The partitions that serve the request. */
export function partitionsOf({ partitions, request }: OpenRequest, nodeContext: NodeContext): readonly PartitionId[] {
  const scope = partitions ?? scopeOf(request.operation, nodeContext);
  return scope === 'all' ? nodeContext.slices.all() : scope;
}
