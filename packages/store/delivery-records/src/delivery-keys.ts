/*
 * Delivery records are registers that are stored among the system keys. A record's key contains the prefix that it
 * describes, and access to the record follows the access rules for that prefix. A record is visible only to native API
 * calls that explicitly name it or a prefix of records.
 */

export const deliveryPrefix = '\u0000skerry/delivery/';

/**
 * The kinds of record. An `apply` record lists what the last apply wrote under the prefix. `schema-records.ts`
 * describes `schema`, and `rollouts.ts` describes the others. Instances write only reports.
 */
export const recordKinds = ['apply', 'rollout', 'report', 'schema'] as const;
export type RecordKind = (typeof recordKinds)[number];

/** Returns the common key prefix of all records of this kind whose prefix starts with `start`. */
export function recordsUnder(kind: RecordKind, start: string): string {
  return `${deliveryPrefix}${kind}/${start}`;
}

/** Builds a record's key. U+0000 terminates the prefix, which separates the records of `a/` from those of `a/b/`. */
export function recordKey(kind: RecordKind, prefix: string, name = ''): string {
  return `${recordsUnder(kind, prefix)}\0${name}`;
}

export interface RecordName {
  readonly kind: RecordKind;
  readonly prefix: string;
  readonly name: string;
}

/** Null if the key is not that of a delivery record. */
export function parseRecordKey(key: string): RecordName | null {
  const kind = recordKinds.find((one) => key.startsWith(recordsUnder(one, '')));
  const end = key.indexOf('\0', 1);
  if (kind === undefined || end < 0) return null;
  const prefix = key.slice(recordsUnder(kind, '').length, end);
  return prefixProblem(prefix) === null ? { kind, prefix, name: key.slice(end + 1) } : null;
}

const segmentsMax = 32;

/** Returns the reason why `prefix` is not valid for a delivery record, or null if it is valid. */
export function prefixProblem(prefix: string): string | null {
  if (!prefix.endsWith('/')) return 'must end with "/"';
  if (prefix.includes('\0')) return 'must not contain U+0000';
  return prefix.split('/').length - 1 > segmentsMax ? `must have at most ${segmentsMax} segments` : null;
}

/** Returns the ancestor prefixes of a key or prefix, shortest first: `a/` and `a/b/` for both `a/b/c` and `a/b/c/`. */
export function prefixesAbove(key: string): string[] {
  const prefixes: string[] = [];
  for (let at = key.indexOf('/'); at >= 0 && at < key.length - 1; at = key.indexOf('/', at + 1)) {
    if (prefixes.push(key.slice(0, at + 1)) === segmentsMax) break;
  }
  return prefixes;
}

const valueHolder = /^(?:events\/[^/]*\/start$|controller\/(?:replaced|archive)\/)/;

/** True for the records that contain values of ordinary keys: a rollout's start, its replaced values and its archive. */
export function holdsValues(key: string): boolean {
  const record = key.charCodeAt(0) === 0 ? parseRecordKey(key) : null;
  return record?.kind === 'rollout' && valueHolder.test(record.name);
}

const valueTrace = /^(?:events\/[^/]*\/abort$|controller\/(?:undo|record|summary)\/|failure\/)/;

/** True for the records that a purge can change. They contain values, hashes of values, or the output of a failed check. */
export function isPurgeable(key: string): boolean {
  return key.charCodeAt(0) === 0 && (holdsValues(key) || valueTrace.test(parseRecordKey(key)?.name ?? ''));
}

/** True for the names that belong to the records of a controller. No report may have such a name. */
export function isControllerName(name: string): boolean {
  return /^(?:controller|events|selection|stage)(?:\/|$)/.test(name);
}

/** True for the reports that must end with their instance: its status, its waits and claims, and its marks about a version. */
export function isLeasedReport(key: string): boolean {
  const record = parseRecordKey(key);
  return record?.kind === 'report' && /^(?:instance\/|queue:|claim:|mark:|reload:|survived:)/.test(record.name);
}

/** True for the key of an instance's report, under any prefix. */
export function isInstanceReport(key: string): boolean {
  const record = parseRecordKey(key);
  return record?.kind === 'report' && record.name.startsWith('instance/');
}
