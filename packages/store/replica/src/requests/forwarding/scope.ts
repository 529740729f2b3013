import { partitionId, type PartitionId } from '@skerry/base';
import { parseGlobalTicket, type After, type ClientRequest } from '@skerry/api';
import { parseLocalReceipt, parseLocalTicket } from '../../state/offline/public-ids.ts';
import { singleKeysOf } from '../../state/transactions/program/shape.ts';
import { overlaps } from '../../state/splits/slice.ts';
import type { NodeContext } from '../../node/node-context.ts';
import { keysOf } from '../../writes/to-command.ts';

type AnyOperation = ClientRequest['operation'];

/**
 * A sub-request specifies its partition, so its key is irrelevant. No client can store a value of another type under
 * this key.
 */
export const placeholderKey = '\u0000';

export const firstPartition: readonly PartitionId[] = [partitionId(0)];

export function isKeyRead(operation: AnyOperation): operation is Extract<AnyOperation, { kind: 'get' | 'read' }> {
  return operation.kind === 'get' || operation.kind === 'read';
}

const regionWideKinds: ReadonlySet<AnyOperation['kind']> = new Set([
  'regions',
  'voters',
  'forceVoters',
  'addNonVoter',
  'setVoting',
  'addRegion',
  'evictRegion',
  'removeRegion',
  'changeMembers',
  'splitPartitions',
  'setHistory',
  'finalizeUpgrade',
  'lockRegions',
  'setLockRegion',
]);

/** An operation on the state of the whole region. Every node has that in partition 0, unless its replica is out of service. */
export function isRegionWide({ kind }: AnyOperation): boolean {
  return regionWideKinds.has(kind);
}

/** A quorum-less write. */
export function isQuorumlessWrite(operation: AnyOperation): operation is Extract<
  AnyOperation,
  { kind: 'set' | 'delete' | 'update' | 'expire' }
> & {
  readonly consistent: false;
} {
  return (
    (operation.kind === 'set' ||
      operation.kind === 'delete' ||
      operation.kind === 'update' ||
      operation.kind === 'expire') &&
    !operation.consistent
  );
}

/** The request's `after` in its general form. `root` is the initial partition of its key, to which the older form refers. */
export function afterOf({ after, operation }: ClientRequest, root: number): After | null {
  if (after === undefined || 'partitions' in after) return after ?? null;
  return isKeyRead(operation) ? { partitions: [{ ...after, partition: root }], waitMs: null } : null;
}

/** The request with its timeout and its session wait reduced by `elapsedMs`. */
export function withRemainingTime<R extends ClientRequest & { readonly waitedMs?: number }>(
  request: R,
  elapsedMs: number,
): R {
  const remaining = (ms: number | null): number | null => (ms === null ? null : Math.max(0, Math.ceil(ms - elapsedMs)));
  const { after, timeoutMs } = request;
  if (elapsedMs === 0) return request;
  const waits = after !== undefined && 'waitMs' in after && { after: { ...after, waitMs: remaining(after.waitMs) } };
  const waited = request.regions === 'global' && { waitedMs: (request.waitedMs ?? 0) + Math.ceil(elapsedMs) };
  return { ...request, timeoutMs: remaining(timeoutMs), ...waits, ...waited };
}

/** The partitions that a node must host to serve the operation. The list is empty if any node can serve it. */
export function scopeOf(
  operation: ClientRequest['operation'],
  { slices, options: { region } }: NodeContext,
): readonly PartitionId[] | 'all' {
  switch (operation.kind) {
    case 'list':
    case 'conflicts':
    case 'historyStatus':
      return 'all';
    case 'watch':
    case 'history':
    case 'range':
      return operation.prefix ? 'all' : [slices.partitionOf(operation.key)];
    case 'leaseGrant':
    case 'leaseKeepAlive':
    case 'leaseRevoke':
    case 'renewLeases':
      return slices.descendantsOf(slices.partitionOf(operation.key));
    case 'leases':
      return [slices.partitionOf('')];
    case 'receipt': {
      const slice = parseLocalReceipt(operation.receipt, region, slices.roots)?.slice;
      return slice === undefined ? [] : slices.descendantsOf(slice.id).filter((id) => overlaps(slice, slices.of(id)));
    }
    case 'resolve': {
      const key = parseGlobalTicket(operation.ticket)?.key;
      if (key !== undefined) return [slices.partitionOf(key)];
      const ticket = parseLocalTicket(operation.ticket, region, slices.roots);
      return ticket === null ? [] : slices.descendantsOf(ticket.partition);
    }
    case 'program':
      return firstPartition;
    case 'txn':
      // The home partition, that of the first key, coordinates with the other partitions on any node.
      return keysOf(operation)
        .slice(0, 1)
        .map((key) => slices.partitionOf(key));
    case 'status':
    case 'regions':
    case 'voters':
    case 'forceVoters':
    case 'replicated':
    case 'addNonVoter':
    case 'setVoting':
    case 'addRegion':
    case 'evictRegion':
    case 'removeRegion':
    case 'transferLeadership':
    case 'changeMembers':
    case 'splitPartitions':
    case 'setHistory':
    case 'finalizeUpgrade':
    case 'lockRegions':
    case 'validate':
    case 'setLockRegion':
      return [];
    default:
      return [slices.partitionOf(operation.key)];
  }
}

/**
 * The keys that a consistent call accesses, or as a string their common prefix. The list is empty for any other
 * operation.
 */
export function consistentKeysOf(operation: ClientRequest['operation']): readonly string[] | string {
  switch (operation.kind) {
    case 'list':
      return operation.consistent ? operation.prefix : [];
    case 'history':
    case 'range':
      if (!operation.consistent) return [];
      return operation.prefix ? operation.key : [operation.key];
    case 'get':
    case 'read':
    case 'set':
    case 'delete':
    case 'expire':
    case 'update':
      return operation.consistent ? [operation.key] : [];
    case 'swap':
    case 'restore':
    case 'purge':
    case 'txn':
      return keysOf(operation);
    case 'program':
      return operation.consistent ? (singleKeysOf(operation.steps) ?? '') : [];
    default:
      return [];
  }
}

/**
 * The partitions whose state a response reflects: the `partitions` that served the request, or for a transaction the
 * partitions of all its keys.
 */
export function partitionsSeenBy(
  { operation }: Pick<ClientRequest, 'operation'>,
  partitions: readonly PartitionId[],
  { slices }: NodeContext,
): readonly PartitionId[] {
  if (operation.kind !== 'txn') return partitions;
  return [...new Set(keysOf(operation).map((key) => slices.partitionOf(key)))];
}
