import {
  changesBytes,
  contentBytes,
  frameBytesMaxDefault,
  partitionOf,
  programWrites,
  type ControlOperation,
  type Operation,
} from '@skerry/protocol';
import { entryBytes, otherPartitions, txnBytes, txnPartition } from './txn-traits.ts';

/** The properties of an operation that determine how the dispatcher routes and retries it. */
export interface Traits {
  /** The partition whose state the response reflects, or null if it reflects all partitions or none. */
  readonly partition: number | null;
  /** The other partitions that a transaction involves, or null if there are none. */
  readonly others: readonly number[] | null;
  readonly write: boolean;
  /**
   * True if the write can have a ticket. A quorum-less write cannot, because resolving the ticket could fence a write
   * that a receipt has already guaranteed.
   */
  readonly resolvable: boolean;
  readonly repeatable: boolean;
  /** True if the call may legitimately take any time, so that a late response does not indicate an unhealthy node. */
  readonly patient: boolean;
  /** True if the response contains values, so it must not be older than what the session has seen (I13). */
  readonly shows: boolean;
  /** True if the partition's leader executes the call, whichever node receives it. */
  readonly byLeader: boolean;
  /** The approximate size of the encoded request. */
  readonly bytes: number;
}

export function traitsOf(operation: Operation | ControlOperation, partitionCount: number): Traits {
  switch (operation.kind) {
    case 'get':
    case 'read':
      return readTraits(partitionOf(operation.key, partitionCount), operation.consistent);
    case 'list':
    case 'replicated':
    case 'conflicts':
      return { ...other, shows: true };
    case 'history':
    case 'range':
      return { ...other, partition: operation.prefix ? null : partitionOf(operation.key, partitionCount), shows: true };
    case 'historyStatus':
    case 'status':
    case 'regions':
    case 'voters':
    case 'lockRegions':
      return other;
    case 'validate':
      return { ...other, patient: true, bytes: operation.entries.reduce((sum, entry) => sum + entryBytes(entry), 64) };
    case 'leases':
      return { ...other, patient: operation.waitAbove !== undefined };
    case 'receipt':
      return { ...other, patient: operation.wait };
    case 'renewLeases':
      return {
        ...other,
        partition: partitionOf(operation.key, partitionCount),
        byLeader: true,
        bytes: 256 + 32 * operation.leases.length,
      };
    case 'resolve':
    case 'watch':
    case 'changes':
    case 'splitPartitions':
    case 'setHistory':
      return { ...other, patient: true };
    case 'transferLeadership':
    case 'changeMembers':
    case 'addNonVoter':
    case 'setVoting':
    case 'addRegion':
    case 'evictRegion':
    case 'removeRegion':
    case 'forceVoters':
    case 'finalizeUpgrade':
    case 'setLockRegion':
      return { ...other, repeatable: false, patient: true };
    case 'program':
      return programWrites(operation.steps) ? writeTraits(0, true, other.bytes) : readTraits(0, operation.consistent);
    case 'txn': {
      const operations = [...operation.then, ...operation.otherwise];
      const partition = txnPartition(operation.compares, operations, partitionCount);
      const bytes = txnBytes(operation.compares, operations);
      const others = otherPartitions(partition, [...operation.compares, ...operations], partitionCount);
      return { ...other, partition, others, write: true, resolvable: true, byLeader: true, bytes };
    }
    case 'set':
    case 'swap':
    case 'delete':
    case 'update':
    case 'expire':
    case 'restore':
    case 'purge':
    case 'compact':
    case 'leaseGrant':
    case 'leaseKeepAlive':
    case 'leaseRevoke': {
      const bytes = Math.min(192 + 3 * operation.key.length, frameBytesMaxDefault) + valueBytes(operation);
      return writeTraits(partitionOf(operation.key, partitionCount), !isQuorumless(operation), bytes);
    }
  }
}

const other = {
  partition: null,
  others: null,
  write: false,
  resolvable: false,
  repeatable: true,
  patient: false,
  shows: false,
  byLeader: false,
  bytes: 256,
};

// Reads and writes are the most frequent calls, so their traits are built without a spread, which is slower.
function readTraits(partition: number, consistent: boolean): Traits {
  return {
    partition,
    others: null,
    write: false,
    resolvable: false,
    repeatable: true,
    patient: false,
    shows: true,
    byLeader: consistent,
    bytes: 256,
  };
}

function writeTraits(partition: number, resolvable: boolean, bytes: number): Traits {
  // The resolvable writes are the consistent ones, which the leader executes.
  return {
    partition,
    others: null,
    write: true,
    resolvable,
    repeatable: true,
    patient: false,
    shows: false,
    byLeader: resolvable,
    bytes,
  };
}

/**
 * True if the call involves one partition and may be sent directly to its leader. Lease calls all use the main
 * connection, like their renewals, because a node that has not yet learned of a lease would report it as expired.
 */
export function isForLeader({
  operation: { kind },
  byLeader,
  others,
}: Pick<Traits, 'byLeader' | 'others'> & { readonly operation: Operation | ControlOperation }): boolean {
  return byLeader && others === null && !kind.startsWith('lease') && kind !== 'renewLeases';
}

/** True if the call changes the cluster without being a write. Only such calls are not repeatable, but two of them are. */
export function isAdminChange({
  operation: { kind },
  repeatable,
}: Pick<Traits, 'repeatable'> & { readonly operation: Operation | ControlOperation }): boolean {
  return !repeatable || kind === 'splitPartitions' || kind === 'setHistory';
}

/** True if a node serves the operation without a leader. */
export function isLocal(operation: Operation | ControlOperation): boolean {
  return 'consistent' in operation && !operation.consistent;
}

/** A write that is acknowledged without a quorum, and promoted later. */
export function isQuorumless(operation: Operation | ControlOperation): boolean {
  const { kind } = operation;
  return (kind === 'set' || kind === 'delete' || kind === 'update' || kind === 'expire') && !operation.consistent;
}

export function namedKeys(operation: Operation | ControlOperation): readonly string[] {
  if (operation.kind !== 'txn') return 'key' in operation && operation.key != null ? [operation.key] : [];
  return [...operation.compares, ...operation.then, ...operation.otherwise].map(({ key }) => key);
}

/** The keys that a call reads or writes, or as a string their common prefix. Null if it is not about keys. */
export function keysOfCall(operation: Operation | ControlOperation): readonly string[] | string | null {
  switch (operation.kind) {
    case 'list':
      return operation.prefix;
    case 'history':
    case 'range':
      return operation.prefix ? operation.key : [operation.key];
    case 'replicated':
      return '';
    case 'get':
    case 'read':
    case 'set':
    case 'swap':
    case 'delete':
    case 'update':
    case 'expire':
    case 'restore':
    case 'purge':
    case 'txn':
      return namedKeys(operation);
    default:
      return null;
  }
}

/** True for a transaction that only reads. */
export function isReadingTxn(operation: Operation | ControlOperation): boolean {
  if (operation.kind !== 'txn') return false;
  return [...operation.then, ...operation.otherwise].every(({ kind }) => kind === 'get' || kind === 'read');
}

/** True for an addition to a counter, which has the same effect before and after another one. */
export function commutes(operation: Operation | ControlOperation): boolean {
  return operation.kind === 'update' && operation.change.type === 'counter' && operation.change.action === 'add';
}

function valueBytes(operation: Operation): number {
  switch (operation.kind) {
    case 'set':
      return operation.value.length;
    case 'swap':
      return (operation.newValue?.length ?? 0) + (operation.oldValue?.length ?? 0);
    case 'update':
      return contentBytes(operation.change);
    case 'restore':
      return changesBytes(operation.changes);
    default:
      return 0;
  }
}
