import { parseRecordKey, readArchivedChanges, type CandidateChange } from '@skerry/delivery-records';
import type { KeyedValue } from './schemas.ts';

/** The prefix of the rollout whose start record has this key, or null for any other key. */
export function prefixOfStart(key: string): string | null {
  const record = key.charCodeAt(0) === 0 ? parseRecordKey(key) : null;
  return record?.kind === 'rollout' && /^events\/[^/]*\/start$/.test(record.name) ? record.prefix : null;
}

/** Decodes a value as instances do. They accept any text as base64, whereas a controller is strict. */
export function bytesOfChange({ value, encoding }: CandidateChange): Uint8Array | null {
  return value === null ? null : new Uint8Array(Buffer.from(value, encoding ?? 'utf8'));
}

/** The values that an instance could run because of this write. Only the write of a start record has any. */
export function candidateValues({ key: recordKey, value: record }: KeyedValue): KeyedValue[] {
  const prefix = prefixOfStart(recordKey);
  if (prefix === null || !(record instanceof Uint8Array)) return [];
  // Read only `changes`. Each release requires other fields of a start, so one may run a start that another rejects.
  const changes = readArchivedChanges(record)?.changes ?? [];
  // No instance runs a candidate with a key outside its prefix, and a verdict would reveal schemas of keys that the caller may not read.
  return changes
    .filter(({ key, value }) => value !== null && key.startsWith(prefix))
    .map((change) => ({ key: change.key, value: bytesOfChange(change) }));
}
