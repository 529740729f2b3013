import {
  httpTxnBodySchema,
  looksLikeTimestamp,
  type Expiry,
  type HttpCondition,
  type HttpTxnOperation,
} from '@skerry/protocol';
import type { Compare, TxnOperation } from '@skerry/replica';
import type { FastifyReply } from 'fastify';
import { keysNamedBy } from '@skerry/node';
import type { HttpDispatcher } from './dispatcher.ts';
import { expectAnswer, requireInTime, txnBody } from './bodies.ts';
import { bytesOf, readJson } from './json.ts';
import { leaseFor } from './lease-routes.ts';
import { sendLongList } from './long-list.ts';
import { timeoutMsOf } from './parameters.ts';
import { rejectPreconditions } from './preconditions.ts';
import { HttpError } from './problem.ts';

export async function runTransaction(dispatcher: HttpDispatcher, reply: FastifyReply): Promise<FastifyReply> {
  const { request } = reply;
  const timeoutMs = timeoutMsOf(dispatcher.parameters(reply, ['blocking', 'timeout', 'skipSchema', 'bypass']));
  rejectPreconditions(request);
  const body = readJson(request.headers['content-type'], request.body, httpTxnBodySchema);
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
  const idempotency = dispatcher.idempotency(reply, key);
  const answer = expectAnswer(await dispatcher.write(reply, operation, { key, timeoutMs, idempotency }), 'txn');
  requireInTime(answer);
  return sendLongList(reply, txnBody(answer, dispatcher.region), 'results');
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
  const { set: key, value, encoding, lease } = operation;
  const attached = lease === undefined ? {} : { lease: leaseFor(dispatcher, key, lease) };
  return { kind: 'set', key, value: bytesOf('value', value, encoding), ...attached, ...expiryOfStep(operation) };
}

function expiryOfStep({ expiresInMs, expiresAtMs }: Extract<HttpTxnOperation, { set: string }>): {
  readonly expiry?: Expiry;
} {
  if (expiresInMs !== undefined && expiresAtMs !== undefined)
    throw new HttpError('BAD_REQUEST', 'expiresInMs: cannot be combined with expiresAtMs');
  if (expiresInMs != null && looksLikeTimestamp(expiresInMs))
    throw new HttpError(
      'BAD_REQUEST',
      `expiresInMs: ${expiresInMs} looks like a timestamp, not a duration; use expiresAtMs`,
    );
  if (expiresInMs != null) return { expiry: { kind: 'in', ms: expiresInMs } };
  return expiresAtMs == null ? {} : { expiry: { kind: 'at', ms: expiresAtMs } };
}
