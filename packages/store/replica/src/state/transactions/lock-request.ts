import { programAccesses, type KeyInterval } from '@skerry/api';
import { dotToText } from '@skerry/crdt';
import type { Command } from '../command.ts';
import { lockOfLease, locksToEndLease, type LockSet } from './locks.ts';
import type { Machine } from '../machine.ts';
import { partOf, attemptKey, locksOfTxn } from './cross-partition-txn.ts';
import { requestedWriteOf } from '../global/commands.ts';

/**
 * The key locks that a command needs. The command waits while a cross-partition transaction holds a conflicting lock.
 */
export interface LockRequest {
  /** Identifies the command, so that a duplicate is not queued twice. */
  readonly name: string;
  /** The keys that the command reads and writes. */
  readonly touch: LockSet;
}

/**
 * The locks that a command needs, or null if it never waits. Writes from other regions never wait, because they merge
 * regardless of local transactions.
 */
export function lockRequestOf(machine: Machine, command: Command): LockRequest | null {
  switch (command.kind) {
    case 'set':
    case 'swap':
      return clientLockRequest(command, {
        writes: [command.key],
        reads: command.lease === null ? [] : [lockOfLease(command.lease)],
      });
    case 'delete':
    case 'update':
    case 'setDeadline':
    case 'restore':
    case 'purge':
    case 'removeRemote':
      return clientLockRequest(command, { writes: [command.key], reads: [] });
    case 'txn':
      return clientLockRequest(command, locksOfTxn(command));
    // A program (a transaction of the etcd or Consul API) needs no locks. Only a region with several partitions locks
    // keys, and such a region rejects programs.
    case 'program':
      return null;
    case 'promote':
    case 'exactDelete':
      return { name: dotToText(command.write.op.dot), touch: { writes: [command.write.key], reads: [] } };
    // The base of a request must include every transaction that may have been acknowledged.
    case 'globalEntry': {
      const write = requestedWriteOf(machine, command.entry);
      return write && { name: `global/${write.id.name}/${write.key}`, touch: { writes: [], reads: [write.key] } };
    }
    case 'leaseRevoke':
    case 'leaseDrain':
      return clientLockRequest(command, locksToEndLease(machine.leases, command.lease));
    case 'txnPrepare': {
      const name = attemptKey(command.txn);
      // This partition has already prepared the transaction and holds its locks.
      if (machine.crossPartition.prepared.has(name)) return null;
      return { name, touch: locksOfTxn(partOf(command.txn, machine.partition)) };
    }
    default:
      return null;
  }
}

/** The keys and ranges that a command of this region reads or writes. */
export function intervalsOf(machine: Machine, command: Command): KeyInterval[] {
  if (command.kind === 'program') return programAccesses(command.steps).map(({ interval }) => interval);
  const { reads = [], writes = [] } = lockRequestOf(machine, command)?.touch ?? {};
  return [...reads, ...writes].map((key) => ({ key }));
}

function clientLockRequest({ kind, id }: Extract<Command, { id: unknown }>, touch: LockSet): LockRequest {
  return { name: `${kind}/${id.client}/${id.sequence}`, touch };
}

/**
 * True if the write was in flight during a split and has a key that moved to the other half. This partition ignores it:
 * the submitting node also sees the split, and resubmits the write to the key's new partition.
 */
export function hasMovedKey({ owns }: Machine, command: Command): boolean {
  if (command.kind === 'txn')
    return [...command.compares, ...command.then, ...command.otherwise].some(({ key }) => !owns(key));
  // Both halves of a split have the open requests.
  return 'key' in command && command.kind !== 'closeRequest' && !owns(command.key);
}
