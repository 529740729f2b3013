import { decodeSchemaRecord, patternProblem, schemaRecordLimits, type SchemaRecord } from '@skerry/delivery-records';
import { jsonSchemaConflict, type ErrorDetails, type TxnOperation } from '@skerry/protocol';
import { isChange, placeOf, type RecordPlace } from '../record-access/schema-changes.ts';

/** A well-formed change. A null record deletes the key. */
export interface ParsedChange extends RecordPlace {
  readonly record: SchemaRecord | null;
}

export interface Malformed {
  readonly kind: 'error';
  readonly code: 'BAD_REQUEST' | 'LIMIT_EXCEEDED';
  readonly detail: string;
  readonly details?: ErrorDetails;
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
    return {
      ...malformed(`${subject} has ${value.length} bytes, the limit is ${bytesMax}`, 'LIMIT_EXCEEDED'),
      details: { bytesMax },
    };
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
