import {
  deliveryPrefix,
  parseRecordKey,
  prefixesAbove,
  recordKey,
  recordsUnder,
  rolloutKeys,
} from '@skerry/delivery-records';
import type { TxnOperation } from '@skerry/protocol';
import type { Answer, ClientRequest } from '@skerry/replica';
import { reportProblem } from './reports.ts';
import type { Rights } from '../../../callers/rights.ts';

type Operation = ClientRequest['operation'];

/**
 * True if the operation can use delivery records, and names a record or a prefix of records. Delivery records are the
 * system keys in which `skerry apply` and rollouts keep their state and the reports of consumers.
 */
export function namesRecord(operation: Operation): boolean {
  switch (operation.kind) {
    case 'get':
    case 'set':
    case 'delete':
    case 'watch':
      return isRecord(operation);
    case 'leaseGrant':
    case 'leaseKeepAlive':
    case 'renewLeases':
    case 'leaseRevoke':
      return isRecord(operation) && parseRecordKey(operation.key)?.kind === 'report';
    case 'list':
      return operation.prefix.startsWith(deliveryPrefix);
    case 'txn':
      return operation.compares.some(isRecord) || operation.then.some(isRecord) || operation.otherwise.some(isRecord);
    default:
      return false;
  }
}

function isRecord({ key }: { readonly key: string }): boolean {
  return key.charCodeAt(0) === 0 && key.startsWith(deliveryPrefix);
}

/** True if any branch may delete an apply record. It allocates nothing, because every request passes it. */
export function mayForget(operation: Operation): boolean {
  if (operation.kind === 'txn') return operation.then.some(isForget) || operation.otherwise.some(isForget);
  return operation.kind === 'delete' && isForget(operation);
}

/** The prefixes whose apply records these steps delete. */
export function forgottenIn(steps: readonly TxnOperation[]): string[] {
  return steps.filter(isForget).flatMap(({ key }) => parseRecordKey(key)?.prefix ?? []);
}

const applyRecordsPrefix = recordsUnder('apply', '');

function isForget({ kind, key }: TxnOperation): boolean {
  return kind === 'delete' && key.startsWith(applyRecordsPrefix);
}

/** The rights that decide an operation and filter its responses. */
export function rightsFor(operation: Operation, rights: Rights): Rights {
  return namesRecord(operation) ? rights.withRecords : rights;
}

/** The rights that apply to a key which a request reaches without naming it: through a lease, a ticket or a receipt. */
export function rightsOver(key: string, rights: Rights): Rights {
  return isRecord({ key }) ? rights.withRecords : rights;
}

/** A check that needs the responses to the node's own queries. `refusal` returns null if the request may proceed. */
export interface RecordCheck {
  readonly queries: readonly ClientRequest[];
  readonly refusal: (answers: readonly Answer[]) => Answer | null;
}

/** Rejects malformed keys, invalid reports and nested prefixes. Returns null if the request needs no check. */
export function recordCheck({ operation, timeoutMs }: ClientRequest): RecordCheck | null {
  const problem = reportProblem(operation);
  if (problem !== null) return rejectingCheck(problem);
  const steps = operation.kind === 'txn' ? [...operation.then, ...operation.otherwise] : [operation];
  const appliedPrefixes = new Set<string>();
  for (const step of steps) {
    if (step.kind !== 'set' || !isRecord(step)) continue;
    const record = parseRecordKey(step.key);
    if (record === null)
      return rejectingCheck('the key of a record must name its kind and a prefix that ends with "/"');
    if (record.kind === 'apply' || step.key === rolloutKeys(record.prefix).current) appliedPrefixes.add(record.prefix);
  }
  const [prefix] = appliedPrefixes;
  if (appliedPrefixes.size > 1) return rejectingCheck('a request can apply to one prefix only');
  return prefix === undefined ? null : nestingCheck(prefix, timeoutMs);
}

function rejectingCheck(detail: string): RecordCheck {
  return { queries: [], refusal: () => badRequest(detail) };
}

/**
 * Rejects an apply to a prefix that contains, or lies in, another applied prefix, because the two owners would erase
 * each other's keys.
 */
function nestingCheck(prefix: string, timeoutMs: ClientRequest['timeoutMs']): RecordCheck {
  const key = recordKey('apply', prefix);
  const prefixes = [recordsUnder('apply', prefix), ...prefixesAbove(prefix).map((above) => recordKey('apply', above))];
  const queries = prefixes.map((under): ClientRequest => ({
    operation: { kind: 'list', prefix: under, after: '', limit: 2, keysOnly: true, consistent: true },
    timeoutMs,
  }));
  const refusal = (answers: readonly Answer[]): Answer | null => {
    const failure = answers.find((answer) => answer.kind !== 'list' || answer.timeout);
    if (failure !== undefined) return failure.kind === 'error' ? failure : noQuorum;
    const isNested = answers.some((answer) => answer.kind === 'list' && answer.entries.some((one) => one.key !== key));
    const why = `the prefix ${JSON.stringify(prefix)} contains, or lies in, another prefix that is managed by apply. Choose another prefix, or drop the other record with skerry apply --forget`;
    return isNested ? badRequest(why) : null;
  };
  return { queries, refusal };
}

function badRequest(detail: string): Answer {
  return { kind: 'error', code: 'BAD_REQUEST', detail };
}

const noQuorum: Answer = {
  kind: 'error',
  code: 'NO_LEADER',
  detail:
    'the other applied prefixes could not be read in time, so nothing was changed; retry when the region has a quorum',
};
