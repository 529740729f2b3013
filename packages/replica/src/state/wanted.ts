import { dotToText } from '@skerry/crdt';
import type { Command } from './command.ts';
import { lockOfLease, touchOfLease, type Touch } from './transactions/locks.ts';
import type { Machine } from './machine.ts';
import { partOf, textOfName, touchOfTxn } from './transactions/spanning-txn.ts';

/** A command that has to wait while others hold its keys. */
export interface Wanted {
  /** Tells copies of one command from others. */
  readonly name: string;
  readonly touch: Touch;
}

/**
 * What a command needs for itself; null: nothing that transactions hold. What other regions send is let through: it merges, whatever is
 * under way here.
 */
export function wantedBy(machine: Machine, command: Command): Wanted | null {
  switch (command.kind) {
    case 'set':
    case 'swap':
      return named(command, {
        writes: [command.key],
        reads: command.lease === null ? [] : [lockOfLease(command.lease)],
      });
    case 'delete':
    case 'update':
    case 'purge':
    case 'removeRemote':
      return named(command, { writes: [command.key], reads: [] });
    case 'txn':
      return named(command, touchOfTxn(command));
    // Only a region with several partitions holds keys, and there a program is rejected before it reads any.
    case 'program':
      return null;
    case 'promote':
      return { name: dotToText(command.write.op.dot), touch: { writes: [command.write.key], reads: [] } };
    case 'leaseRevoke':
    case 'leaseDrain':
      return named(command, touchOfLease(machine.leases, command.lease));
    case 'txnPrepare': {
      const name = textOfName(command.txn);
      // It is back from the others.
      if (machine.spanning.prepared.has(name)) return null;
      return { name, touch: touchOfTxn(partOf(command.txn, machine.partition)) };
    }
    default:
      return null;
  }
}

function named({ kind, id }: Extract<Command, { id: unknown }>, touch: Touch): Wanted {
  return { name: `${kind}/${id.client}/${id.sequence}`, touch };
}

/**
 * A write that was on its way when the partition split, of a key that has gone. It leaves no trace here: its node sees the split, too, and
 * hands it to the partition that has the key.
 */
export function isForOthers({ owns }: Machine, command: Command): boolean {
  if (command.kind === 'txn')
    return [...command.compares, ...command.then, ...command.otherwise].some(({ key }) => !owns(key));
  return 'key' in command && !owns(command.key);
}
