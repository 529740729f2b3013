import type { PartitionId } from '@skerry/base';
import type { PartitionCore } from '../group/core.ts';
import type { Places } from '../placement/places.ts';
import { scopeOf } from '../placement/scope.ts';
import { needsSinglePartition } from '../reads/revisions.ts';
import type { Turn } from '../turn/turn.ts';
import { refusalOfKeyless } from '../writes/keyless-leases.ts';
import type { OpenRequest } from './open-request.ts';

/**
 * - `serve`: all partitions of the request are on this node.
 * - `forward`: some are on other nodes.
 * - `family`: the request names an initial partition that has split, so it is sent to each descendant.
 */
export type Route = 'serve' | 'forward' | 'family';

/**
 * The route stage. A sub-request (its `partitions` is not null) is never forwarded again: its sender chose this node.
 */
export function routeOf(open: OpenRequest, { turn, regionState }: PartitionCore, places: Places): Route {
  if (open.partitions !== null || (places.remoteCount === 0 && !turn.slices.isSplit)) return 'serve';
  // These need a region with one partition, and the serve stage refuses them in any other.
  if (needsSinglePartition(open.request.operation)) return 'serve';
  if (open.request.operation.kind === 'purge' && regionState.history.generation === 0) return 'serve';
  if (refusalOfKeyless(open.request.operation, turn) !== null) return 'serve';
  const scope = scopeOf(open.request.operation, turn);
  // During a split some partition numbers are unused. They count as absent, so that only the existing ones are read.
  if (scope === 'all')
    return places.remoteCount > 0 || turn.slices.all().length < turn.slices.count ? 'forward' : 'serve';
  if (scope.length > 1) return 'family';
  return scope.some((id) => places.isRemote(id)) ? 'forward' : 'serve';
}

/** The partitions that serve the request. */
export function partitionsOf({ partitions, request }: OpenRequest, turn: Turn): readonly PartitionId[] {
  const scope = partitions ?? scopeOf(request.operation, turn);
  return scope === 'all' ? turn.slices.all() : scope;
}
