import { randomBytes } from 'node:crypto';
import { utf8Decode } from '@skerry/base';
import { isAdmitRefusal } from '@skerry/delivery-records';
import { httpLeaseBodySchema, leaseHandlePattern, type HttpLeaseResponse } from '@skerry/protocol';
import type { Answer, WriteOperation } from '@skerry/replica';
import type { FastifyInstance, FastifyReply } from 'fastify';
import { countdown, type ClientLimits } from '@skerry/node';
import type { HttpDispatcher, WriteOptions } from './dispatcher.ts';
import { expectAnswer, requireInTime } from './bodies.ts';
import { readJson } from './json.ts';
import { pathRest, readParameters, timeoutMsOf, type Parameters } from './parameters.ts';
import { HttpError } from './problem.ts';

const prefix = '/v1/leases/';
const renewSuffix = '/renew';
/** A lease with a short TTL can expire between its grant and the write. */
const ttlAttemptsMax = 3;
/** The timeout for revoking an unused lease. If that fails, the lease expires by itself. */
const cleanupMs = 1_000;

type LeaseOperation = Extract<WriteOperation, { kind: 'leaseGrant' | 'leaseKeepAlive' | 'leaseRevoke' }>;
type LeaseName = Pick<LeaseOperation, 'lease' | 'key'>;

export function addLeaseRoutes(app: FastifyInstance, dispatcher: HttpDispatcher, limits: ClientLimits): void {
  app.post('/v1/leases', { bodyLimit: limits.httpJsonBytesMax }, ({ headers, body }, reply) => {
    const { key, ttlMs } = readJson(headers['content-type'], body, httpLeaseBodySchema);
    // An application that retries must receive the same lease. The name depends on its token, so no other caller can predict it.
    const idempotency = dispatcher.idempotency(reply, key, ttlMs);
    const lease = idempotency?.name ?? newLeaseId();
    return send(dispatcher, reply, { operation: { kind: 'leaseGrant', lease, key, ttlMs }, idempotency });
  });
  app.post(`${prefix}*`, { config: { endsIn: [renewSuffix] } }, ({ url }, reply) => {
    const rest = pathRest(url, prefix);
    if (!rest.endsWith(renewSuffix))
      throw new HttpError('METHOD_NOT_ALLOWED', `POST is supported only on ${prefix}<lease>${renewSuffix}`);
    return change(dispatcher, reply, { kind: 'leaseKeepAlive', ...parseHandle(rest.slice(0, -renewSuffix.length)) });
  });
  app.delete(`${prefix}*`, { config: { isOneSegment: true } }, ({ url }, reply) => {
    const rest = pathRest(url, prefix);
    if (rest.endsWith(renewSuffix))
      throw new HttpError('METHOD_NOT_ALLOWED', `DELETE is supported only on ${prefix}<lease>`);
    return change(dispatcher, reply, { kind: 'leaseRevoke', ...parseHandle(rest) });
  });
}

function change(
  dispatcher: HttpDispatcher,
  reply: FastifyReply,
  operation: LeaseOperation,
): Promise<HttpLeaseResponse> {
  return send(dispatcher, reply, { operation, idempotency: dispatcher.idempotency(reply, handleOf(operation)) });
}

async function send(
  dispatcher: HttpDispatcher,
  reply: FastifyReply,
  { operation, idempotency }: { readonly operation: LeaseOperation } & Pick<WriteOptions, 'idempotency'>,
): Promise<HttpLeaseResponse> {
  const timeoutMs = timeoutMsOf(readParameters(reply.request.url, ['blocking', 'timeout']));
  const answer = expectAnswer(
    await dispatcher.write(reply, operation, { key: operation.key, timeoutMs, idempotency }),
    'lease',
  );
  requireInTime(answer);
  return { lease: handleOf(operation), ttlMs: answer.ttlMs, region: dispatcher.region };
}

function newLeaseId(): string {
  return randomBytes(16).toString('hex');
}

function handleOf({ lease, key }: LeaseName): string {
  return `${lease}~${Buffer.from(key).toString('base64url')}`;
}

function parseHandle(handle: string): LeaseName {
  const [, lease, encodedKey = ''] = leaseHandlePattern.exec(handle) ?? [];
  const key = utf8Decode(Buffer.from(encodedKey, 'base64url'));
  if (lease === undefined || key === null)
    throw new HttpError('BAD_REQUEST', 'the lease is not valid; use the one that POST /v1/leases returned');
  return { lease, key };
}

/** The ID of the lease that `key` is to be attached to. Throws {@link HttpError}. */
export function leaseFor(dispatcher: HttpDispatcher, key: string, handle: string): string {
  const granted = parseHandle(handle);
  if (dispatcher.partitionOf(granted.key) === dispatcher.partitionOf(key)) return granted.lease;
  throw new HttpError(
    'CROSS_PARTITION',
    `the lease was granted with ${JSON.stringify(granted.key)}, and ${JSON.stringify(key)} is in another partition; grant a lease with that key`,
  );
}

/** Writes one key, attached to the lease that `?lease=` names, to a new one for `?ttl=`, or to none. */
export async function writeWithLease(
  dispatcher: HttpDispatcher,
  reply: FastifyReply,
  write: {
    readonly key: string;
    readonly parameters: Parameters;
    readonly operation: (attached: { readonly lease?: string }) => WriteOperation;
    /** The parsed body. */
    readonly content: unknown;
    readonly precondition?: WriteOptions['precondition'];
    readonly keepsDeadline?: boolean;
  },
): Promise<Answer> {
  const { key, parameters, precondition, keepsDeadline = false } = write;
  const { lease: handle, ttl: ttlMs, consistent = true, message } = parameters;
  const operation: typeof write.operation = (attached) => ({
    ...write.operation(attached),
    ...(message !== undefined && { message }),
  });
  const timeoutMs = timeoutMsOf(parameters);
  const isLeased = handle !== undefined || ttlMs !== undefined;
  if (isLeased && !consistent) throw new HttpError('BAD_REQUEST', 'ttl and lease require consistent=true');
  if (handle !== undefined && ttlMs !== undefined)
    throw new HttpError('BAD_REQUEST', 'ttl: cannot be combined with lease');
  const idempotency = dispatcher.idempotency(reply, key, write.content);
  if (ttlMs === undefined) {
    const attached = handle === undefined ? {} : { lease: leaseFor(dispatcher, key, handle) };
    return dispatcher.write(reply, operation(attached), { key, timeoutMs, idempotency, precondition, keepsDeadline });
  }
  const leftMs = countdown(timeoutMs);
  for (let attempt = 0; attempt < ttlAttemptsMax; attempt++) {
    const lease = newLeaseId();
    requireGranted(
      await dispatcher.write(reply, { kind: 'leaseGrant', lease, key, ttlMs }, { key, timeoutMs: leftMs() }),
    );
    const answer = await dispatcher.write(reply, operation({ lease }), { key, timeoutMs: leftMs(), idempotency });
    // A caller that polls for a lock would otherwise leave one empty lease per request.
    if (isRefused(answer))
      await dispatcher.write(reply, { kind: 'leaseRevoke', lease, key }, { key, timeoutMs: cleanupMs });
    if (answer.kind !== 'error' || answer.code !== 'LEASE_NOT_FOUND') return answer;
  }
  const detail = `outcome: notApplied; the ttl of ${ttlMs} ms ended before the write was committed, so use a longer one`;
  throw new HttpError('TIMEOUT', detail, { definite: true });
}

function isRefused(answer: Answer): boolean {
  if (answer.kind === 'error') return isAdmitRefusal(answer.code);
  if (answer.kind === 'txn') return answer.outcome === 'applied' && !answer.succeeded;
  return answer.kind === 'key' && answer.outcome === 'refused';
}

/**
 * Throws unless the lease was granted. The key has not been written yet, so the error is definite and omits the grant's
 * ticket.
 */
function requireGranted(answer: Answer): void {
  if (answer.kind === 'error') throw new HttpError(answer.code, answer.detail, { definite: true });
  requireInTime({ timeout: expectAnswer(answer, 'lease').timeout });
}
