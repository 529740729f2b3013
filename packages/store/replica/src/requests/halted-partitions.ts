import type { PartitionId } from '@skerry/base';
import type { ClientRequest } from '@skerry/api';
import type { Places } from '../placement/places.ts';
import { consistentKeysOf, isQuorumlessWrite } from './forwarding/scope.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { OpenRequest } from './open-request.ts';
import { partitionsOf } from './route.ts';
import type { Refusal } from '../node/refusals.ts';

/* How a node responds to requests while a partition is halted (I35). */

/**
 * Refuses a new call that needs the leader of a partition whose majority is halted, because no election will help. A retry
 * may be in the log already, so it waits and ends as undecided. Renewals wait too, so that they arrive with the recovery.
 */
export function refusalOfHalted(open: OpenRequest, nodeContext: NodeContext, places: Places): Refusal | null {
  if (nodeContext.outOfService.isEmpty || open.request.id?.retry === true) return null;
  const halted = partitionsToLead(open, nodeContext).find((id) => places.isMajorityHalted(id));
  if (halted === undefined) return null;
  return {
    code: 'NO_LEADER',
    detail: `partition ${halted} has halted before a write that it cannot apply; do not repeat writes in another region, and run skerry status`,
  };
}

/** True if this node is about to serve the request from a halted state. */
export function readsHaltedState(open: OpenRequest, nodeContext: NodeContext, places: Places): boolean {
  if (nodeContext.outOfService.isEmpty || !isLocalRead(open.request.operation)) return false;
  return partitionsOf(open, nodeContext).some(
    (id) => nodeContext.outOfService.kindOf(nodeContext.options.node, id) !== null || places.isMajorityHalted(id),
  );
}

function isLocalRead(operation: ClientRequest['operation']): boolean {
  if (operation.kind === 'conflicts') return true;
  return 'consistent' in operation && !operation.consistent && !isQuorumlessWrite(operation);
}

/** A transaction needs all of its partitions. Otherwise it would lock keys in the others until the recovery. */
function partitionsToLead(open: OpenRequest, nodeContext: NodeContext): readonly PartitionId[] {
  const { operation } = open.request;
  const keys = consistentKeysOf(operation);
  const needsLeader = ['leaseGrant', 'leaseRevoke', 'compact', 'program'].includes(operation.kind);
  if (typeof keys === 'string' || (needsLeader && !isLocalRead(operation))) return partitionsOf(open, nodeContext);
  return keys.map((key) => nodeContext.slices.partitionOf(key));
}
