import type { PartitionId } from '@skerry/base';
import type { ClientRequest } from '@skerry/api';
import { ownReceipt, ownTicket } from '../state/names.ts';
import { overlaps } from '../state/slice.ts';
import type { Turn } from '../turn/turn.ts';
import { keysOf } from '../writes/to-command.ts';

/** Which partitions a node needs to have to serve a request; 'all' of them, or none. */
export function scopeOf(
  operation: ClientRequest['operation'],
  { slices, options: { region } }: Turn,
): readonly PartitionId[] | 'all' {
  switch (operation.kind) {
    case 'list':
    case 'conflicts':
      return 'all';
    case 'watch':
      return operation.prefix ? 'all' : [slices.partitionOf(operation.key)];
    case 'get':
    case 'read':
      return [slices.partitionOf(operation.key)];
    case 'leaseGrant':
    case 'leaseKeepAlive':
    case 'leaseRevoke':
    case 'renewLeases':
      return slices.familyOf(slices.partitionOf(operation.key));
    case 'receipt': {
      const slice = ownReceipt(operation.receipt, region, slices.roots)?.slice;
      return slice === undefined ? [] : slices.familyOf(slice.id).filter((id) => overlaps(slice, slices.of(id)));
    }
    case 'resolve': {
      const ticket = ownTicket(operation.ticket, region, slices.roots);
      return ticket === null ? [] : slices.familyOf(ticket.partition);
    }
    case 'txn':
      // Its home: from there it gets to the others, wherever these are.
      return keysOf(operation)
        .slice(0, 1)
        .map((key) => slices.partitionOf(key));
    case 'status':
    case 'regions':
    case 'addRegion':
    case 'evictRegion':
    case 'transferLeadership':
    case 'changeMembers':
    case 'splitPartitions':
      return [];
    default:
      return [slices.partitionOf(operation.key)];
  }
}

/** The keys of a call that wants a quorum, or the prefix of all of them; none of any other request. */
export function consistentKeysOf(operation: ClientRequest['operation']): readonly string[] | string {
  switch (operation.kind) {
    case 'get':
    case 'read':
      return operation.consistent ? [operation.key] : [];
    case 'list':
      return operation.consistent ? operation.prefix : [];
    case 'set':
    case 'delete':
    case 'update':
      return operation.consistent ? [operation.key] : [];
    case 'swap':
    case 'txn':
      return keysOf(operation);
    default:
      return [];
  }
}

/** Which partitions the answer to a request shows that was served for the sake of `partitions`. */
export function shownBy(
  { operation }: Pick<ClientRequest, 'operation'>,
  partitions: readonly PartitionId[],
  { slices }: Turn,
): readonly PartitionId[] {
  if (operation.kind !== 'txn') return partitions;
  return [...new Set(keysOf(operation).map((key) => slices.partitionOf(key)))];
}
