import { parseRecordKey, recordsUnder, schemaKeys, type SchemaKeys } from '@skerry/delivery-records';
import type { TxnOperation } from '@skerry/protocol';
import type { ClientRequest, NodeAnswer } from '@skerry/replica';

/* How a request changes the schema records of prefixes. Only a set, a delete and a transaction can name a record. */

type Operation = ClientRequest['operation'];

/** The start of the keys of all schema records. */
export const schemaRecordsPrefix: string = recordsUnder('schema', '');

/** A write of a key of the kind `schema`. A null value deletes it. */
export interface RecordChange {
  readonly key: string;
  readonly value: Uint8Array | null;
}

export interface RecordPlace {
  readonly prefix: string;
  readonly role: keyof SchemaKeys;
}

export function isChange({ kind, key }: { readonly kind: string; readonly key: string }): boolean {
  return key.charCodeAt(0) === 0 && (kind === 'set' || kind === 'delete') && key.startsWith(schemaRecordsPrefix);
}

/** True if any branch of the operation changes a schema record. */
export function changesSchemas(operation: Operation): boolean {
  if (operation.kind === 'txn') return operation.then.some(isChange) || operation.otherwise.some(isChange);
  return (operation.kind === 'set' || operation.kind === 'delete') && isChange(operation);
}

/** The alternative lists of steps. A set or a delete is the only step of its only branch. */
export function branchesOf(operation: Operation): readonly (readonly TxnOperation[])[] {
  if (operation.kind === 'txn') return [operation.then, operation.otherwise];
  return operation.kind === 'set' || operation.kind === 'delete' ? [[operation]] : [];
}

export function changesIn(steps: readonly TxnOperation[]): RecordChange[] {
  return steps.filter(isChange).map((step) => ({ key: step.key, value: step.kind === 'set' ? step.value : null }));
}

/** The changes that the response confirms. Null if it is an error or a timeout. */
export function confirmedChanges(operation: Operation, answer: NodeAnswer): RecordChange[] | null {
  const steps = confirmedSteps(operation, answer);
  return steps && changesIn(steps);
}

/** The steps of the branch that ran. Null if the response is an error or a timeout. */
export function confirmedSteps(operation: Operation, answer: NodeAnswer): readonly TxnOperation[] | null {
  if ((answer.kind !== 'txn' && answer.kind !== 'key') || answer.timeout) return null;
  return branchesOf(operation)[answer.kind === 'txn' && !answer.succeeded ? 1 : 0] ?? [];
}

/** Null unless the key is one of the three of {@link schemaKeys}. */
export function placeOf(key: string): RecordPlace | null {
  const prefix = parseRecordKey(key)?.prefix;
  if (prefix === undefined) return null;
  const keys = schemaKeys(prefix);
  const role = (['current', 'candidate', 'replaced'] as const).find((one) => keys[one] === key);
  return role === undefined ? null : { prefix, role };
}
