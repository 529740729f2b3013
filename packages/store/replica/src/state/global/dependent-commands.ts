import { programAccesses, type KeyInterval } from '@skerry/api';
import type { Command } from '../command.ts';
import type { Machine } from '../machine.ts';
import type { CommandResult } from '../result.ts';
import { dependenciesOfTxn } from './txn-dependencies.ts';

/* The regional writes whose effect depends on a value, and which a global write of that value could therefore contradict. */

/** The result of a command that has changed nothing, because it must wait for an open request. It is not final, and not stored. */
export const awaitsOpenRequest: CommandResult = { kind: 'notApplied' };

/** A key whose open request the command must wait for, or null. */
export function blockingKeyOf({ values }: Machine, command: Command): string | null {
  const { open } = values.global;
  return open.isEmpty ? null : open.firstKeyIn(dependenciesOf(command));
}

function dependenciesOf(command: Command): readonly KeyInterval[] {
  if (command.kind === 'swap' || command.kind === 'setDeadline') return [{ key: command.key }];
  if (command.kind === 'restore')
    return command.mode === 'create' || command.mode === 'update' ? [{ key: command.key }] : [];
  if (command.kind === 'txn') return dependenciesOfTxn(command);
  if (command.kind === 'txnPrepare') return dependenciesOfTxn(command.txn);
  const accesses = command.kind === 'program' ? programAccesses(command.steps) : [];
  if (accesses.every(({ action }) => action === 'read')) return [];
  return accesses.flatMap(({ action, interval }) => (action === 'read' ? [interval] : []));
}

export function blockedDetail(key: string, missing: string): string {
  return `the call depends on ${JSON.stringify(key)}, which has an undecided global write, and ${missing}; a set or a delete still works`;
}
