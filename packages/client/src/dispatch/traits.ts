import {
  contentBytes,
  frameBytesMaxDefault,
  partitionOf,
  programWrites,
  type ControlOperation,
  type Operation,
} from '@skerry/protocol';
import { entryBytes, otherPartitions, txnBytes, txnPartition } from './txn-traits.ts';

/** What the dispatcher needs to know of an operation. */
export interface Traits {
  /** The partition whose state the response reflects, or null if it reflects all partitions or none. */
  readonly partition: number | null;
  /** Further partitions that a transaction may show; null: none. */
  readonly others: readonly number[] | null;
  readonly write: boolean;
  /** Its write id can be resolved. That of a quorum-less write cannot: a fence could forbid what its receipt promises. */
  readonly resolvable: boolean;
  readonly repeatable: boolean;
  /** May rightly take for ever: says nothing about the node's health. */
  readonly patient: boolean;
  /** True if the response contains values, so it must not be older than what the session has seen (I13). */
  readonly shows: boolean;
  /** The leader of its partition carries it out, whichever node is asked. */
  readonly byLeader: boolean;
  /** About, on the wire. */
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

// The calls that are made most, without a spread.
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
  // What can be resolved is consistent.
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
 * About keys of one partition, whose leader may be asked itself. Leases stay with their renewals: a node that has not heard of one
 * would call it ended.
 */
export function isForLeader({
  operation: { kind },
  byLeader,
  others,
}: Pick<Traits, 'byLeader' | 'others'> & { readonly operation: Operation | ControlOperation }): boolean {
  return byLeader && others === null && !kind.startsWith('lease') && kind !== 'renewLeases';
}

/** A write that is acknowledged without a quorum, and promoted later. */
export function isQuorumless(operation: Operation | ControlOperation): boolean {
  return (
    (operation.kind === 'set' || operation.kind === 'delete' || operation.kind === 'update') && !operation.consistent
  );
}

function valueBytes(operation: Operation): number {
  switch (operation.kind) {
    case 'set':
      return operation.value.length;
    case 'swap':
      return (operation.newValue?.length ?? 0) + (operation.oldValue?.length ?? 0);
    case 'update':
      return contentBytes(operation.change);
    default:
      return 0;
  }
}
