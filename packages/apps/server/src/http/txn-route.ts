import { assertPresent } from '@skerry/base';
import {
  httpTxnBodySchema,
  updatedTypes,
  type Expiring,
  type Expiry,
  type HttpCondition,
  type HttpTxnBody,
  type HttpTxnOperation,
} from '@skerry/protocol';
import { refusalOfTxnSize, type Compare, type TxnOperation } from '@skerry/replica';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { keysNamedBy } from '@skerry/node';
import type { HttpDispatcher } from './dispatcher.ts';
import { expectAnswer, requireInTime, txnBody } from './bodies.ts';
import { bytesOf, checkJson, checkMapJson, parseJsonBody } from './json.ts';
import { leaseFor } from './lease-routes.ts';
import { sendLongList } from './long-list.ts';
import { timeoutMsOf } from './parameters.ts';
import { rejectPreconditions } from './preconditions.ts';
import { HttpError } from './problem.ts';
import { changeOf } from './value-routes.ts';

interface TxnLimits {
  readonly txnOperationsMax: number;
}

export async function runTransaction(
  dispatcher: HttpDispatcher,
  reply: FastifyReply,
  limits: TxnLimits,
): Promise<FastifyReply> {
  const { request } = reply;
  const timeoutMs = timeoutMsOf(
    dispatcher.parameters(reply, ['blocking', 'timeout', 'scope', 'skipSchema', 'bypass'], { mayBeGlobal: true }),
  );
  rejectPreconditions(request);
  const body = readTransaction(request, limits);
  if ([...(body.then ?? []), ...(body.else ?? [])].some((step) => 'map' in step)) checkMapJson(request.body, 3);
  const branch = (operations: readonly HttpTxnOperation[] = []): TxnOperation[] =>
    operations.map((one) => operationOf(dispatcher, one));
  const compares = (body.if ?? []).map(compareOf);
  const operation = {
    kind: 'txn',
    compares,
    then: branch(body.then),
    otherwise: branch(body.else),
    ...(body.message !== undefined && { message: body.message }),
  } as const;
  const [key = ''] = keysNamedBy(operation);
  const idempotency = dispatcher.idempotency(reply, key, operation);
  const answer = expectAnswer(await dispatcher.write(reply, operation, { key, timeoutMs, idempotency }), 'txn');
  requireInTime(answer);
  return sendLongList(reply, txnBody(answer, dispatcher.region), 'results');
}

/** Steps beyond the limit are counted but not validated, because trying the forms of each step takes far longer than parsing it. */
function readTransaction({ headers, body }: FastifyRequest, limits: TxnLimits): HttpTxnBody {
  const parsed = parseJsonBody(headers['content-type'], body);
  let count = 0;
  for (const list of ['if', 'then', 'else'].map((name): unknown => Reflect.get(Object(parsed.json), name))) {
    if (!Array.isArray(list)) continue;
    count += list.length;
    list.length = Math.min(list.length, limits.txnOperationsMax);
  }
  const transaction = checkJson(parsed, httpTxnBodySchema);
  const refusal = refusalOfTxnSize(count, limits);
  if (refusal !== null) throw new HttpError(refusal.code, refusal.detail);
  return transaction;
}

function compareOf(condition: HttpCondition): Compare {
  const { key } = condition;
  if ('version' in condition)
    return { kind: 'version', key, relation: condition.relation ?? '=', version: condition.version };
  const { value, encoding } = condition;
  return { kind: 'value', key, equals: value === null ? null : bytesOf('value', value, encoding) };
}

function operationOf(dispatcher: HttpDispatcher, operation: HttpTxnOperation): TxnOperation {
  if ('get' in operation) return { kind: 'get', key: operation.get };
  if ('delete' in operation) return { kind: 'delete', key: operation.delete };
  if ('read' in operation) return { kind: 'read', key: operation.read, type: operation.type };
  const expiry = expiryOfStep(operation as Expiring);
  if (!('set' in operation)) return { ...updateOf({ context: null, ...operation }), ...(expiry && { expiry }) };
  const { set: key, value, encoding, lease } = operation;
  const attached = lease === undefined ? {} : { lease: leaseFor(dispatcher, key, lease) };
  // A set replaces the deadline anyway.
  const deadline = expiry?.kind !== 'never' && expiry && { expiry };
  return { kind: 'set', key, value: bytesOf('value', value, encoding), ...attached, ...deadline };
}

function updateOf(step: Readonly<Record<string, unknown>>): Extract<TxnOperation, { kind: 'update' }> {
  const [field, type] = assertPresent(
    Object.entries(updatedTypes).find(([name]) => name in step),
    'the type of a step',
  );
  return { kind: 'update', key: step[field] as string, change: changeOf(type, step) };
}

function expiryOfStep({ expiresInMs, expiresAtMs }: Expiring): Expiry | undefined {
  if (expiresInMs !== undefined && expiresAtMs !== undefined)
    throw new HttpError('BAD_REQUEST', 'expiresInMs: cannot be combined with expiresAtMs');
  if (expiresInMs != null) return { kind: 'in', ms: expiresInMs };
  if (expiresAtMs != null) return { kind: 'at', ms: expiresAtMs };
  return expiresInMs === null || expiresAtMs === null ? { kind: 'never' } : undefined;
}
