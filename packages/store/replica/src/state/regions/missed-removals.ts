import { findsNothing, type WriteRequest } from '@skerry/crdt';
import { valueAt, type Machine } from '../machine.ts';
import type { Miss } from '../result.ts';
import { isAtLeast } from '../upgrades/cluster-version.ts';

/** Call it before the request is applied. Returns undefined unless the request is a removal that finds nothing. */
export function missOf(machine: Machine, key: string, request: WriteRequest): Miss | undefined {
  const { regions, clusterVersion } = machine.header;
  if (regions.size === 0 || !isRemovalRequest(request) || !isAtLeast(clusterVersion, 9)) return undefined;
  // The timestamp also follows the writes that other regions made in this millisecond.
  return findsNothing(valueAt(machine, key), request) ? { missedAt: machine.values.nextStamp(1) } : undefined;
}

function isRemovalRequest(request: WriteRequest): boolean {
  if (!('action' in request)) return request.type === 'delete';
  return request.action === 'remove' || request.action === 'disable' || request.action === 'reset';
}
