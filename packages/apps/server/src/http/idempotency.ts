import { createHash } from 'node:crypto';
import type { FailedCondition, Idempotency, WriteOperation } from '@skerry/protocol';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { callerOf, tokenOf } from './callers.ts';
import { readQuery } from './parameters.ts';
import { HttpError } from './problem.ts';

export interface IdempotencyOptions {
  /** The target of the write, usually its key. */
  readonly target: string;
  readonly keepMs: number;
}

/** These parameters change how a write is delivered, not its effect, so a retry may use other values. */
const deliveryParameters: ReadonlySet<string> = new Set([
  'consistent',
  'blocking',
  'timeout',
  'w',
  'regions',
  'skipSchema',
  'bypass',
]);

/**
 * Reads the `Idempotency-Key` header. Returns undefined if it is absent, and throws {@link HttpError} if it is empty.
 */
export function idempotencyOf(reply: FastifyReply, options: IdempotencyOptions): Idempotency | undefined {
  const { request } = reply;
  const header = request.headers['idempotency-key'];
  if (header === undefined) return undefined;
  // The IETF draft quotes the value, and most applications do not.
  const key = String(header).replace(/^"(.*)"$/, '$1');
  if (key === '') throw new HttpError('BAD_REQUEST', 'Idempotency-Key is empty; send a unique value, such as a UUID');
  const { target, keepMs } = options;
  reply.header('skerry-idempotency', 'honored');
  const identity = callerOf(request.raw)?.login?.identity;
  // An identity is wrapped, so that no token's text can equal it.
  const name = digest([identity === undefined ? tokenOf(request.headers) : { identity }, target, key]);
  return { name, fingerprint: fingerprintOf(request), keepMs, mode: 'write' };
}

/** A transaction that only carries an idempotency key to the partition of `key`, and is never evaluated. */
export function carrierTransaction(key: string): WriteOperation {
  return { kind: 'txn', compares: [], then: [{ kind: 'get', key }], otherwise: [] };
}

/** The region stores the failure's detail, which can quote a long part of the request, so its length is limited. */
const detailLengthMax = 2_048;

/** Returns options that record the failure as the request's result, unless an earlier attempt already has a result. */
export function withFailure(idempotency: Idempotency, { code, detail }: FailedCondition): Idempotency {
  const shortened = detail.slice(0, detailLengthMax).replace(/\p{Surrogate}$/u, '');
  return { ...idempotency, mode: 'fail', failure: { code, detail: shortened } };
}

function fingerprintOf({ method, routeOptions, url, headers, body }: FastifyRequest): string {
  const query = readQuery(url);
  const names = Object.keys(query).filter((name) => !deliveryParameters.has(name));
  const parameters = names.sort().map((name) => [name, query[name]]);
  const request = [method, routeOptions.url, parameters, headers['if-match'], headers['if-none-match']];
  return digest(request, Buffer.isBuffer(body) ? body : '');
}

/** 128 bits, in hexadecimal. */
function digest(fields: readonly unknown[], rest: Buffer | '' = ''): string {
  return createHash('sha256').update(JSON.stringify(fields)).update(rest).digest('hex').slice(0, 32);
}
