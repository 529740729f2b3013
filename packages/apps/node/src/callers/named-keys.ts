import { isReadStep, parseGlobalTicket, programAccesses } from '@skerry/protocol';
import type { ClientRequest } from '@skerry/replica';
import type { KeyAction } from './rights.ts';

type Operation = ClientRequest['operation'];
type TxnOperation = Extract<Operation, { kind: 'txn' }>;

/** The keys that an operation names, or its prefix. */
export function keysNamedBy(operation: Operation): readonly string[] {
  if (operation.kind === 'txn') return [...new Set(keysOf(operation).map(([, key]) => key))];
  if (operation.kind === 'program')
    return [...new Set(programAccesses(operation.steps).map(({ interval }) => interval.key))];
  if (operation.kind === 'leases') return [];
  if (operation.kind === 'validate') return operation.entries.map(({ key }) => key);
  if (operation.kind === 'resolve') {
    const ticket = parseGlobalTicket(operation.ticket);
    return ticket === null ? [] : [ticket.key];
  }
  if ('key' in operation) return [operation.key];
  return 'prefix' in operation ? [operation.prefix] : [];
}

/** The keys that any branch of a set, delete, update, expire, swap or transaction writes. */
export function keysWrittenBy(operation: Operation): readonly string[] {
  if (operation.kind !== 'txn') return keysNamedBy(operation);
  return [...new Set(keysOf(operation).flatMap(([action, key]) => (action === 'write' ? key : [])))];
}

/** The keys of a transaction, each with the right that it needs. */
export function keysOf({ compares, then, otherwise }: TxnOperation): (readonly [KeyAction, string])[] {
  const operations = [...then, ...otherwise].map((step): readonly [KeyAction, string] => [
    isReadStep(step) ? 'read' : 'write',
    step.key,
  ]);
  return [...compares.map(({ key }): readonly [KeyAction, string] => ['read', key]), ...operations];
}
