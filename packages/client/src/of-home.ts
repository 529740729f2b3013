import type { ControlOperation, Operation } from '@skerry/protocol';

/**
 * Whether only the home region may carry it out. Leases and members are of one region, and so is what hangs on them; of all
 * else `failover` decides, where the answer speaks for a region. A local read, a quorum-less write and a question about a
 * node or about all regions are as good elsewhere.
 */
export function isOfHome(operation: Operation | ControlOperation, failover: boolean): boolean {
  switch (operation.kind) {
    case 'leaseGrant':
    case 'leaseKeepAlive':
    case 'renewLeases':
    case 'leaseRevoke':
    case 'transferLeadership':
    case 'changeMembers':
    case 'splitPartitions':
      return true;
    case 'set':
      return typeof operation.lease === 'string' || (operation.consistent && !failover);
    case 'swap':
      return typeof operation.lease === 'string' || !failover;
    case 'txn':
      return !failover || [...operation.then, ...operation.otherwise].some((each) => 'lease' in each);
    case 'get':
    case 'read':
    case 'list':
    case 'delete':
    case 'update':
      return operation.consistent && !failover;
    // The numbers by which a ledger is paged are of one region.
    case 'conflicts':
    case 'watch':
      return !failover;
    case 'status':
    case 'regions':
    case 'receipt':
    case 'resolve':
    case 'addRegion':
    case 'evictRegion':
      return false;
  }
}
