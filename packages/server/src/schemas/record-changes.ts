import {
  decodeSchemaRecord,
  jsonSchemaConflict,
  parseRecordKey,
  schemaKeys,
  schemaRecordLimits,
  type SchemaKeys,
  type SchemaRecord,
  type TxnOperation,
} from '@skerry/protocol';
import type { ClientRequest, NodeAnswer } from '@skerry/replica';
import { patternProblem } from '@skerry/schemas';
import { schemaRecordsPrefix } from './prefix-schemas.ts';

/* How a request changes the schema records of prefixes. Only a set, a delete and a transaction can name a record. */

type Operation = ClientRequest['operation'];

/** A write of a key of the kind `schema`. A null value deletes it. */
export interface RecordChange {
  readonly key: string;
  readonly value: Uint8Array | null;
}

export interface RecordPlace {
  readonly prefix: string;
  readonly role: keyof SchemaKeys;
}

/** A well-formed change. A null record deletes the key. */
export interface ParsedChange extends RecordPlace {
  readonly record: SchemaRecord | null;
}

export interface Malformed {
  readonly kind: 'error';
  readonly code: 'BAD_REQUEST' | 'LIMIT_EXCEEDED';
  readonly detail: string;
}

function isChange({ kind, key }: { readonly kind: string; readonly key: string }): boolean {
  return key.charCodeAt(0) === 0 && kind !== 'get' && key.startsWith(schemaRecordsPrefix);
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
  if ((answer.kind !== 'txn' && answer.kind !== 'key') || answer.timeout) return null;
  return changesIn(branchesOf(operation)[answer.kind === 'txn' && !answer.succeeded ? 1 : 0] ?? []);
}

/** Null unless the key is one of the three of {@link schemaKeys}. */
export function placeOf(key: string): RecordPlace | null {
  const prefix = parseRecordKey(key)?.prefix;
  if (prefix === undefined) return null;
  const keys = schemaKeys(prefix);
  const role = (['current', 'candidate', 'replaced'] as const).find((one) => keys[one] === key);
  return role === undefined ? null : { prefix, role };
}

/** Checks everything about the changes of one branch, except that their schemas compile. */
export function parseChanges(steps: readonly TxnOperation[]): ParsedChange[] | Malformed {
  const changes = new Map<string, ParsedChange>();
  for (const step of steps.filter(isChange)) {
    const place = placeOf(step.key);
    if (place === null)
      return malformed('the key of a schema record must name a prefix, and "", "candidate" or "replaced"');
    const subject = `the schema record of ${JSON.stringify(place.prefix)}`;
    if (changes.has(step.key)) return malformed(`a branch of a transaction can change ${subject} only once`);
    // The end of a lease would delete the record without a check of rights, and without an audit entry.
    if (step.kind === 'set' && step.lease !== undefined) return malformed(`${subject} cannot be attached to a lease`);
    const record = step.kind === 'set' ? parseRecord(step.value, subject) : null;
    if (record !== null && 'kind' in record) return record;
    changes.set(step.key, { ...place, record });
  }
  return [...changes.values()];
}

function parseRecord(value: Uint8Array, subject: string): SchemaRecord | Malformed {
  const { bytesMax, schemasMax } = schemaRecordLimits;
  if (value.length > bytesMax)
    return malformed(`${subject} has ${value.length} bytes, the limit is ${bytesMax}`, 'LIMIT_EXCEEDED');
  const record = decodeSchemaRecord(value);
  if (record === null) return malformed(`${subject} is malformed, or has a format that this node does not know`);
  if (record.schemas.length > schemasMax)
    return malformed(`${subject} has ${record.schemas.length} schemas, the limit is ${schemasMax}`, 'LIMIT_EXCEEDED');
  const patterns = new Set<string>();
  for (const { pattern, format, schema } of record.schemas) {
    const conflict = schema === null ? null : jsonSchemaConflict(format);
    if (conflict !== null) return malformed(`in ${subject}, ${conflict}`);
    const problem = pattern === '' ? 'is empty' : patterns.has(pattern) ? 'occurs twice' : patternProblem(pattern);
    if (problem !== null)
      return malformed(`in ${subject}, the key pattern ${JSON.stringify(pattern.slice(0, 80))} ${problem}`);
    patterns.add(pattern);
  }
  return record;
}

function malformed(detail: string, code: Malformed['code'] = 'BAD_REQUEST'): Malformed {
  return { kind: 'error', code, detail };
}
