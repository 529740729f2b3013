import {
  isControllerName,
  isInstanceReport,
  isLeasedReport,
  parseRecordKey,
  readInstanceReport,
  reportBytesMax,
  reportLeaseMs,
  reportLeaseMsMax,
} from '@skerry/delivery-records';
import type { TxnOperation } from '@skerry/protocol';
import type { ClientRequest } from '@skerry/replica';
import type { Rights } from '../../../callers/rights.ts';
import { branchesOf } from './schema-changes.ts';

/*
 * The rules for reports. A controller waits for every instance that reads a changed key, under whichever prefix the instance has
 * registered. A report must therefore name only keys that its token can read, and must end when its token can no longer renew it (I17).
 * Only a native set or transaction can write a report, so these functions see every such write.
 */

type Operation = ClientRequest['operation'];
type Write = Extract<TxnOperation, { kind: 'set' }>;

function writesOf(operation: Operation): Write[] {
  return branchesOf(operation).flatMap((steps) => steps.filter((step) => step.kind === 'set'));
}

/** Returns why no caller may store the reports of the operation, or null. */
export function reportProblem(operation: Operation): string | null {
  if (operation.kind === 'leaseGrant' && operation.ttlMs > reportLeaseMsMax && isLeasedReport(operation.key))
    return `the lease of an instance's report can last at most ${reportLeaseMsMax} ms, not ${operation.ttlMs}; use ${reportLeaseMs} ms and renew it`;
  for (const { key, value, lease } of writesOf(operation)) {
    const record = parseRecordKey(key);
    if (record?.kind !== 'report') continue;
    if (value.length > reportBytesMax) return `the report has ${value.length} bytes, the limit is ${reportBytesMax}`;
    if (isControllerName(record.name))
      return `the name ${JSON.stringify(record.name)} belongs to a controller's record, so a report cannot have it`;
    if (lease === undefined && isLeasedReport(key))
      return "an instance's report must be attached to a lease, so that it ends with the instance; grant one with the report's key";
  }
  return null;
}

/** Returns why this caller may not store the reports of the operation, or null. */
export function reportRefusal(operation: Operation, rights: Rights): string | null {
  if (rights.may('read', '')) return null;
  for (const { key, value } of writesOf(operation)) {
    // Controllers ignore a report that this function cannot parse.
    const reads = isInstanceReport(key) ? (readInstanceReport(value)?.reads ?? []) : [];
    // A rule that covers a prefix covers all keys under it. A binding receives its values through a watch.
    const claim = reads.find((one) => !rights.may('read', one.key) && !rights.may('watch', one.key));
    if (claim === undefined) continue;
    const keys = `${claim.prefix ? 'all keys under ' : ''}${JSON.stringify(claim.key)}`;
    return `the instance reports that it reads ${keys}, which no access rule allows; add a rule, or narrow the prefixes that it reads`;
  }
  return null;
}
