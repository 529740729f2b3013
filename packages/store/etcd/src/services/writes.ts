import type { DeleteStep, IntervalResult, ProgramAnswer, PutStep, StepFailure, StepResult } from '@skerry/api';
import { checkOutcome, knownError, refusal } from '../errors.ts';
import type {
  CompactionRequest,
  CompactionResponse,
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  PutResponse,
  ResponseHeader,
} from '../generated/rpc.ts';
import type { Member } from '../member.ts';
import { clamp, intervalOf, keyOf, keyValueOf, leaseName } from './keys.ts';
import type { AnswerOf, UnaryCall } from './service.ts';

export function put(call: UnaryCall<PutRequest, PutResponse>): void {
  checkPut(call.request);
  call.ask({ kind: 'program', steps: [putStep(call.request)], consistent: true }, respondToPut);
}

function respondToPut(call: UnaryCall<PutRequest, PutResponse>, answer: ProgramAnswer): void {
  const header = headerOfProgram(call.member, answer);
  call.respond(putResponse(entriesOf(answer.results[0]), header));
}

export function checkPut({ key, value, lease, ignoreValue, ignoreLease }: PutRequest): void {
  if (key.length === 0) throw knownError('emptyKey');
  if (ignoreValue && value.length > 0) throw knownError('valueProvided');
  if (ignoreLease && lease !== 0n) throw knownError('leaseProvided');
}

export function putStep(request: PutRequest): PutStep {
  const step: { -readonly [Name in keyof PutStep]: PutStep[Name] } = {
    kind: 'put',
    key: keyOf(request.key),
    value: request.ignoreValue ? null : request.value,
  };
  if (request.lease !== 0n) step.lease = leaseName(request.lease);
  if (request.ignoreLease) step.keepLease = true;
  if (request.prevKv) step.report = 'previous';
  return step;
}

export function putResponse({ entries: [previous] }: IntervalResult, header: ResponseHeader): PutResponse {
  return { header, prevKv: previous && keyValueOf(previous) };
}

export function deleteRange(call: UnaryCall<DeleteRangeRequest, DeleteRangeResponse>): void {
  checkDelete(call.request);
  call.ask({ kind: 'program', steps: [deleteStep(call.request)], consistent: true }, (_, answer: ProgramAnswer) => {
    const header = headerOfProgram(call.member, answer);
    call.respond(deleteResponse(entriesOf(answer.results[0]), header));
  });
}

export function checkDelete({ key }: Pick<DeleteRangeRequest, 'key'>): void {
  if (key.length === 0) throw knownError('emptyKey');
}

export function deleteStep(request: DeleteRangeRequest): DeleteStep {
  const interval = intervalOf(request);
  return request.prevKv ? { kind: 'delete', interval, report: 'previous' } : { kind: 'delete', interval };
}

export function deleteResponse({ entries, count }: IntervalResult, header: ResponseHeader): DeleteRangeResponse {
  return { header, deleted: count, prevKvs: entries.map(keyValueOf) };
}

export function compact(call: UnaryCall<CompactionRequest, CompactionResponse>): void {
  if (call.request.revision < 0) throw knownError('compacted');
  call.ask({ kind: 'compact', key: '', revision: clamp(call.request.revision) }, (_, answer: AnswerOf<'compact'>) => {
    checkOutcome(answer.outcome);
    call.respond({ header: call.member.header(answer.revision) });
  });
}

/** Throws unless the program was applied. */
export function headerOfProgram(member: Member, answer: ProgramAnswer): ResponseHeader {
  checkOutcome(answer.outcome);
  const failure = answer.failures[0];
  if (failure !== undefined) throw errorOfFailure(member, failure);
  return member.header(answer.revision, answer.term);
}

export function entriesOf(result: StepResult | undefined): IntervalResult {
  if (result?.kind !== 'entries') throw new Error(`a step has the result ${result?.kind} instead of entries`);
  return result;
}

function errorOfFailure({ host }: Member, { reason }: StepFailure): Error {
  switch (reason) {
    case 'keyNotFound':
    case 'leaseNotFound':
    case 'compacted':
    case 'futureRevision':
      return knownError(reason);
    case 'valueTooLarge':
      return knownError('requestTooLarge', `a value is larger than ${host.limits().valueBytesMax} bytes`);
    case 'lockHeld':
      return refusal('FAILED_PRECONDITION', 'a Consul session holds the key, so it cannot be attached to a lease');
    case 'wrongType':
      return refusal(
        'FAILED_PRECONDITION',
        'the key holds a value of another type, which only the native API can change',
      );
    default:
      return new Error(`a step failed with ${reason}, which no etcd request can cause`);
  }
}
