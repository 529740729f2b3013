import type { ControlOperation, Operation } from '@skerry/protocol';

/**
 * Whether only the home region may execute the operation.
 * - Leases, members and revisions belong to one region, so operations that depend on them never fail over.
 * - `failover` decides for the other operations whose result depends on the region.
 * - Any region can serve a local read, a quorum-less write, or a query about a node or about all regions.
 */
export function isOfHome(operation: Operation | ControlOperation, failover: boolean): boolean {
  switch (operation.kind) {
    case 'leaseGrant':
    case 'leaseKeepAlive':
    case 'renewLeases':
    case 'leaseRevoke':
    case 'leases':
    case 'transferLeadership':
    case 'changeMembers':
    case 'splitPartitions':
    case 'history':
    case 'range':
    case 'changes':
    case 'compact':
    case 'program':
    case 'historyStatus':
    case 'setHistory':
    case 'setLockRegion':
      return true;
    case 'set':
      return typeof operation.lease === 'string' || (operation.consistent && !failover);
    case 'swap':
      return typeof operation.lease === 'string' || !failover;
    // The staged parts of a restore stay in their region.
    case 'restore':
      return operation.upload !== undefined || !failover;
    case 'txn':
      return !failover || [...operation.then, ...operation.otherwise].some((each) => 'lease' in each);
    case 'get':
    case 'read':
    case 'list':
    case 'delete':
    case 'update':
    case 'expire':
      return operation.consistent && !failover;
    // The record numbers by which `conflicts` pages through the ledger are specific to one region.
    case 'replicated':
    case 'conflicts':
    case 'purge':
    case 'lockRegions':
    case 'validate':
    case 'watch':
      return !failover;
    case 'status':
    case 'regions':
    case 'voters':
    case 'forceVoters':
    case 'finalizeUpgrade':
    case 'receipt':
    case 'resolve':
    case 'addNonVoter':
    case 'setVoting':
    case 'addRegion':
    case 'evictRegion':
    case 'removeRegion':
      return false;
  }
}

/** Whether a call that waits for the home region moves to a new home. Calls about existing leases and about members do not. */
export function followsHome({ operation }: { readonly operation: Operation | ControlOperation }): boolean {
  return isOfHome(operation, false) && !staysInRegion.has(operation.kind);
}

const staysInRegion: ReadonlySet<string> = new Set([
  'leaseKeepAlive',
  'renewLeases',
  'leaseRevoke',
  'transferLeadership',
  'changeMembers',
  'splitPartitions',
  'history',
  'range',
  'changes',
  'compact',
  'program',
  'setHistory',
  'setLockRegion',
]);
