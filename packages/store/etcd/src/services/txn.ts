import {
  allSteps,
  inInterval,
  programLimits,
  programWrites,
  type BranchStep,
  type Condition,
  type KeyInterval,
  type Operand,
  type ProgramAnswer,
  type ProgramStep,
  type StepResult,
} from '@skerry/api';
import { noBytes } from '../codec/wire.ts';
import { knownError, refusal } from '../errors.ts';
import type { Compare, RequestOp, ResponseHeader, ResponseOp, TxnRequest, TxnResponse } from '../generated/rpc.ts';
import { clamp, intervalOf } from './keys.ts';
import { checkRange, rangeResponse, readOf } from './range.ts';
import type { UnaryCall } from './service.ts';
import {
  checkDelete,
  checkPut,
  deleteResponse,
  deleteStep,
  entriesOf,
  headerOfProgram,
  putResponse,
  putStep,
} from './writes.ts';

/** etcd's default for the comparisons, and for the operations of each branch. A nested transaction gets what its parents leave. */
export const operationsMax = 128;
/** By etcd's numbers. */
const relations = ['=', '>', '<', '!='] as const;

export function txn(call: UnaryCall<TxnRequest, TxnResponse>): void {
  const { request } = call;
  checkTxn(request, operationsMax);
  const steps = [branchOf(request)];
  // This also bounds the search for overlaps, which is quadratic.
  if (allSteps(steps).length > programLimits.stepsMax)
    throw knownError('tooManyOperations', `a transaction may have ${programLimits.stepsMax} operations in all`);
  checkOverlaps(steps);
  const consistent = programWrites(steps) || !isSerializable(request);
  call.ask({ kind: 'program', steps, consistent }, (_, answer: ProgramAnswer) => {
    const header = headerOfProgram(call.member, answer);
    call.respond(txnResponse(request, answer.results.values(), header));
  });
}

function checkTxn({ compare, success, failure }: TxnRequest, countMax: number): void {
  const count = Math.max(compare.length, success.length, failure.length);
  if (count > countMax) throw knownError('tooManyOperations');
  if (compare.some(({ key }) => key.length === 0)) throw knownError('emptyKey');
  for (const { requestRange, requestPut, requestDeleteRange, requestTxn } of [...success, ...failure]) {
    if (requestRange !== null) checkRange(requestRange);
    else if (requestPut !== null) checkPut(requestPut);
    else if (requestDeleteRange !== null) checkDelete(requestDeleteRange);
    else if (requestTxn !== null) checkTxn(requestTxn, countMax - count);
    // etcd uses this error for an empty operation too.
    else throw knownError('keyNotFound');
  }
}

/** As in etcd, a transaction needs no quorum if each of its operations is a serializable range. */
function isSerializable({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].every(({ requestRange }) => requestRange?.serializable === true);
}

function branchOf({ compare, success, failure }: TxnRequest): BranchStep {
  return {
    kind: 'branch',
    conditions: compare.map(conditionOf),
    then: success.map(stepOf),
    otherwise: failure.map(stepOf),
  };
}

function stepOf({ requestRange, requestPut, requestDeleteRange, requestTxn }: RequestOp): ProgramStep {
  if (requestRange !== null) return { kind: 'read', read: readOf(requestRange) };
  if (requestPut !== null) return putStep(requestPut);
  if (requestDeleteRange !== null) return deleteStep(requestDeleteRange);
  return branchOf(requestTxn as TxnRequest);
}

function conditionOf(compare: Compare): Condition {
  const relation = relations[compare.result];
  if (relation === undefined) throw refusal('INVALID_ARGUMENT', `unknown comparison result ${compare.result}`);
  return { interval: intervalOf(compare), relation, operand: operandOf(compare) };
}

/** An operand that does not match the target counts as zero. */
function operandOf(compare: Compare): Operand {
  switch (compare.target) {
    case 0:
      return { kind: 'changeCount', number: clamp(compare.version ?? 0) };
    case 1:
      return { kind: 'createRevision', number: clamp(compare.createRevision ?? 0) };
    case 2:
      return { kind: 'modRevision', number: clamp(compare.modRevision ?? 0) };
    case 3:
      return { kind: 'value', value: compare.value ?? noBytes };
    case 4:
      return { kind: 'leaseNumber', decimal: String(compare.lease ?? 0n) };
    default:
      throw refusal('INVALID_ARGUMENT', `unknown comparison target ${compare.target}`);
  }
}

interface Writes {
  readonly puts: Set<string>;
  readonly deletes: KeyInterval[];
}

/** Throws if one run of the steps could put a key twice, or put and delete it. Returns everything that they may write. */
function checkOverlaps(steps: readonly ProgramStep[]): Writes {
  const earlier: Writes = { puts: new Set(), deletes: [] };
  for (const step of steps) {
    const { puts, deletes } = writesOf(step);
    for (const key of puts) if (earlier.puts.has(key) || covers(earlier.deletes, key)) throw knownError('duplicateKey');
    if (deletes.length > 0) for (const key of earlier.puts) if (covers(deletes, key)) throw knownError('duplicateKey');
    for (const key of puts) earlier.puts.add(key);
    earlier.deletes.push(...deletes);
  }
  return earlier;
}

function writesOf(step: ProgramStep): Writes {
  if (step.kind !== 'branch')
    return {
      puts: new Set(step.kind === 'put' ? [step.key] : []),
      deletes: step.kind === 'delete' ? [step.interval] : [],
    };
  // Only one of the branches runs, so they may overlap each other.
  const [then, otherwise] = [checkOverlaps(step.then), checkOverlaps(step.otherwise)];
  return { puts: new Set([...then.puts, ...otherwise.puts]), deletes: [...then.deletes, ...otherwise.deletes] };
}

function covers(intervals: readonly KeyInterval[], key: string): boolean {
  return intervals.some((interval) => inInterval(key, interval));
}

/** Takes the results of this transaction from `results`, which lists a branch before its steps. */
function txnResponse(
  request: TxnRequest,
  results: Iterator<StepResult, undefined>,
  header: ResponseHeader,
): TxnResponse {
  const branch = results.next().value;
  if (branch?.kind !== 'branch') throw new Error(`a branch has the result ${branch?.kind}`);
  const responses = (branch.succeeded ? request.success : request.failure).map((operation): ResponseOp => {
    if (operation.requestTxn !== null) return { responseTxn: txnResponse(operation.requestTxn, results, header) };
    const result = entriesOf(results.next().value);
    if (operation.requestRange !== null)
      return { responseRange: rangeResponse(operation.requestRange, result, header) };
    if (operation.requestPut !== null) return { responsePut: putResponse(result, header) };
    return { responseDeleteRange: deleteResponse(result, header) };
  });
  return { header, succeeded: branch.succeeded, responses };
}
