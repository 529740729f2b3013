import { deliveryPrefix, parseRecordKey, prefixesAbove, recordKey, recordsUnder } from '@skerry/protocol';
import type { Answer, ClientRequest } from '@skerry/replica';
import type { Rights } from './rights.ts';

type Operation = ClientRequest['operation'];

/** True of the operations that can use delivery records, if they name one or a prefix of them. */
export function namesRecord(operation: Operation): boolean {
  switch (operation.kind) {
    case 'get':
    case 'set':
    case 'delete':
    case 'watch':
      return isRecord(operation);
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

/** The rights that decide an operation and filter its responses. */
export function rightsFor(operation: Operation, rights: Rights): Rights {
  return namesRecord(operation) ? rights.withRecords : rights;
}

/** A check that needs the responses to queries of the node itself. `refusal` returns null if the request may go on. */
export interface RecordCheck {
  readonly queries: readonly ClientRequest[];
  readonly refusal: (answers: readonly Answer[]) => Answer | null;
}

/** Refuses an apply record whose prefix contains, or lies in, that of another one, because the two owners would erase each other's keys. */
export function nestingCheck({ operation, timeoutMs }: ClientRequest): RecordCheck | null {
  const steps = operation.kind === 'txn' ? [...operation.then, ...operation.otherwise] : [operation];
  const [key, ...others] = steps.flatMap((step) => (step.kind === 'set' && isRecord(step) ? [step.key] : []));
  if (key === undefined) return null;
  const prefix = parseRecordKey(key)?.prefix;
  if (prefix === undefined || others.some((other) => other !== key))
    return {
      queries: [],
      refusal: () => badRequest('a request can write the record of one prefix, which must end with "/"'),
    };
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
