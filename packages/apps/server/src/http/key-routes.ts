import { utf8Decode } from '@skerry/base';
import { contentVersionOf, httpSwapBodySchema, leasedConditionDetail } from '@skerry/protocol';
import type { Answer, KeyAnswer, TxnOperation, WriteOperation } from '@skerry/replica';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { ClientLimits } from '@skerry/node';
import type { HttpDispatcher } from './dispatcher.ts';
import { expectAnswer, keyAnswerOfTxn, keyBody, listJson, requireInTime } from './bodies.ts';
import { negotiateRepresentation } from './content-negotiation.ts';
import { mergedTypeOf, readTags, tagOf } from './entity-tags.ts';
import { expiryNames, expiryOf } from './expiry.ts';
import { readAtRevision } from './history-routes.ts';
import { bytesOf, isUtf8, readContentType, readWriteJson, requireNoBody } from './json.ts';
import { writeWithLease } from './lease-routes.ts';
import { pathRest, timeoutMsOf, type Parameters } from './parameters.ts';
import {
  conditionOf,
  satisfiesPrecondition,
  preconditionFailed,
  preconditionOf,
  rejectPreconditions,
  type VersionCompare,
} from './preconditions.ts';
import { deletePrefix } from './prefix-route.ts';
import { HttpError } from './problem.ts';
import { requireFresh, sendIfNotModified, sendWritten } from './replies.ts';

const prefix = '/v1/kv/';
const swapSuffix = '/swap';
const expireSuffix = '/expire';
const mayBeGlobal = { mayBeGlobal: true };

export function addKeyRoutes(
  app: FastifyInstance,
  dispatcher: HttpDispatcher,
  limits: ClientLimits & { readonly valueBytesMax: number },
): void {
  const value = { bodyLimit: limits.valueBytesMax, config: { limit: 'limits.valueBytesMax' } };
  const action = { bodyLimit: limits.httpJsonBytesMax, config: { endsIn: [swapSuffix, expireSuffix] } };
  app.get(`${prefix}*`, (request, reply) => getKey(dispatcher, request, reply));
  app.put(`${prefix}*`, value, (request, reply) => putKey(dispatcher, request, reply));
  app.delete(`${prefix}*`, (request, reply) =>
    writeKey(dispatcher, reply, { kind: 'delete', key: pathRest(request.url, prefix) }),
  );
  app.post(`${prefix}*`, action, async ({ url }, reply) => {
    const rest = pathRest(url, prefix);
    if (rest.endsWith(swapSuffix)) return swapKey(dispatcher, reply, rest.slice(0, -swapSuffix.length));
    if (rest.endsWith(expireSuffix)) return expireKey(dispatcher, reply, rest.slice(0, -expireSuffix.length));
    throw new HttpError('METHOD_NOT_ALLOWED', 'POST is supported only on /v1/kv/<key>/swap and /v1/kv/<key>/expire');
  });
  app.get('/v1/kv', (request, reply) => listKeys(dispatcher, request, reply));
  app.delete('/v1/kv', (request, reply) => deletePrefix(dispatcher, request, reply));
}

async function getKey(dispatcher: HttpDispatcher, request: FastifyRequest, reply: FastifyReply): Promise<unknown> {
  const key = pathRest(request.url, prefix);
  const parameters = dispatcher.parameters(
    reply,
    ['consistent', 'blocking', 'timeout', 'r', 'raw', 'maxStalenessMs', 'revision'],
    mayBeGlobal,
  );
  const { revision } = parameters;
  const answer = await (revision === undefined
    ? dispatcher.readKey(reply, { kind: 'get', key }, parameters)
    : readAtRevision(dispatcher, reply, { key, revision, parameters }));
  const form = negotiateRepresentation(request.headers.accept, parameters.raw === true);
  if (sendIfNotModified(reply, answer, form)) return reply;
  if (form === 'json') return keyBody(answer, dispatcher.region);
  if (answer.value === null) throw new HttpError('NOT_FOUND', 'the key does not exist');
  // Label the value as text only if it is valid UTF-8, because a client would replace the invalid bytes.
  const isText = form === 'text' && utf8Decode(answer.value) !== null;
  reply.type(isText ? 'text/plain; charset=utf-8' : 'application/octet-stream');
  return reply.send(Buffer.from(answer.value));
}

/**
 * Stores the body verbatim as the value. The content type is checked only for multipart and for its charset, because
 * readers assume that text is UTF-8.
 */
async function putKey(dispatcher: HttpDispatcher, request: FastifyRequest, reply: FastifyReply): Promise<unknown> {
  const key = pathRest(request.url, prefix);
  const { mediaType, charset } = readContentType(request.headers['content-type']);
  if (mediaType.startsWith('multipart/') || !isUtf8(charset)) {
    throw new HttpError(
      'UNSUPPORTED_MEDIA_TYPE',
      `${request.headers['content-type']} is not supported; send the raw value with any type except multipart (such as application/octet-stream, ` +
        'application/json, application/x-www-form-urlencoded or text/plain), and encode text as UTF-8',
    );
  }
  const value = Buffer.isBuffer(request.body) ? request.body : Buffer.alloc(0);
  return writeKey(dispatcher, reply, { kind: 'set', key, value });
}

async function writeKey(
  dispatcher: HttpDispatcher,
  reply: FastifyReply,
  write: Extract<TxnOperation, { kind: 'set' | 'delete' }>,
): Promise<unknown> {
  const { key } = write;
  const setParameters = write.kind === 'set' ? (['ttl', 'lease', ...expiryNames, 'skipSchema'] as const) : [];
  const parameters = dispatcher.parameters(
    reply,
    ['consistent', 'blocking', 'timeout', 'w', 'scope', 'message', 'bypass', ...setParameters],
    mayBeGlobal,
  );
  const { consistent = true, w } = parameters;
  const expiry = expiryOf(parameters);
  const compare = preconditionOf(reply.request, key);
  if (compare !== null && (!consistent || w !== undefined))
    throw new HttpError(
      'BAD_REQUEST',
      'If-Match and If-None-Match require consistent=true and cannot be combined with w',
    );
  if (compare !== null) refuseLeasedCondition(dispatcher, reply, parameters);
  const request = {
    key,
    parameters,
    content: write.kind === 'set' ? write.value : null,
    keepsDeadline: compare !== null,
  };
  if (compare === null || needsPrecondition(dispatcher, parameters)) {
    const answer = await writeWithLease(dispatcher, reply, {
      ...request,
      precondition: conditionOf(compare),
      operation: (attached) => ({ ...write, ...attached, ...expiry, consistent, ...(w === undefined ? {} : { w }) }),
    });
    return sendWritten(reply, keyAnswerOf(answer, { compare, region: dispatcher.region }), dispatcher.region);
  }
  // The holder of a global call refuses a merging type by itself.
  const isRegionalDelete = write.kind === 'delete' && !dispatcher.isConditionGlobal(reply);
  const guard = isRegionalDelete ? await withContent(dispatcher, reply, { compare, parameters }) : compare;
  // `If-Match: *` fails for an expired value. A delete still removes it, or a late extension would bring it back.
  const otherwise = isRegionalDelete && compare.relation === '>' ? [write] : [];
  const answer = await writeWithLease(dispatcher, reply, {
    ...request,
    operation: (attached) => ({
      kind: 'txn',
      compares: [guard],
      then: [{ ...write, ...attached, ...expiry }],
      otherwise,
    }),
  });
  return sendWritten(reply, keyAnswerOf(answer, { compare, region: dispatcher.region }), dispatcher.region);
}

/** A global transaction needs cluster version 0.9, but a global write with a precondition does not. */
function needsPrecondition(dispatcher: HttpDispatcher, { regions, scope }: Parameters): boolean {
  return regions === 'global' || (scope === 'global' && !dispatcher.isFinalized);
}

/** The core would refuse the write too, but only after the grant of its lease. */
function refuseLeasedCondition(dispatcher: HttpDispatcher, reply: FastifyReply, { ttl }: Parameters): void {
  if (ttl !== undefined && dispatcher.isConditionGlobal(reply))
    throw new HttpError('SCOPE_REQUIRED', leasedConditionDetail);
}

/**
 * A write with a precondition is a transaction, unless it {@link needsPrecondition}. A retry with an idempotency key gets the result
 * of its first attempt, so it can be of either kind. A failed precondition takes precedence over a swap's mismatch of the old value.
 */
function keyAnswerOf(
  answer: Answer,
  { compare, region, isSwap = false }: { compare: VersionCompare | null; region: string; isSwap?: boolean },
): KeyAnswer {
  if (answer.kind !== 'txn' || compare === null) return expectAnswer(answer, 'key');
  if (answer.succeeded || answer.timeout) return keyAnswerOfTxn(answer);
  const [current] = answer.results;
  if (!isSwap || !satisfiesPrecondition(compare, current?.version ?? null))
    throw preconditionFailed(compare.key, { region, isBehind: answer.behind === true });
  const behind = answer.behind && { behind: answer.behind };
  return { ...keyAnswerOfTxn(answer), value: current?.value ?? null, outcome: 'refused', ...behind };
}

/**
 * If `If-Match` names a merged value, makes the commit compare its content, which a merge changes without a new version. A
 * difference of the version is left to the transaction, so that a retry with an idempotency key gets its first result.
 */
async function withContent(
  dispatcher: HttpDispatcher,
  reply: FastifyReply,
  { compare, parameters }: { readonly compare: VersionCompare; readonly parameters: Parameters },
): Promise<VersionCompare> {
  const { key, version } = compare;
  const [tag = ''] = readTags(reply.request.headers['if-match']);
  const type = mergedTypeOf(tag);
  if (type === undefined || version === null) return compare;
  const current = await dispatcher.readKey(reply, { kind: 'read', key, type }, parameters).catch((error: unknown) => {
    if (error instanceof HttpError && error.problem.code === 'WRONG_TYPE') return null;
    throw error;
  });
  if (current?.version === version && !tag.startsWith(tagOf(current, 'json') ?? ''))
    throw preconditionFailed(key, { region: dispatcher.region, isBehind: current.behind === true });
  if (!dispatcher.isFinalized) return compare;
  // No merged value has the digest of an empty view.
  const view = (current?.version === version ? current.view : undefined) ?? {};
  return { ...compare, version: contentVersionOf({ version, view }) };
}

async function expireKey(dispatcher: HttpDispatcher, reply: FastifyReply, key: string): Promise<unknown> {
  const parameters = dispatcher.parameters(reply, [
    ...expiryNames,
    'consistent',
    'blocking',
    'timeout',
    'w',
    'message',
    'bypass',
  ]);
  requireNoBody(reply.request);
  rejectPreconditions(reply.request);
  const { expiry } = expiryOf(parameters);
  if (expiry === undefined)
    throw new HttpError(
      'BAD_REQUEST',
      'expiresIn or expiresAt is required; to remove the deadline, set expiresIn=never',
    );
  const { consistent = true, w, message } = parameters;
  const operation: WriteOperation = {
    kind: 'expire',
    key,
    expiry,
    consistent,
    ...(w !== undefined && { w }),
    ...(message !== undefined && { message }),
  };
  const idempotency = dispatcher.idempotency(reply, key);
  const answer = await dispatcher.write(reply, operation, { key, timeoutMs: timeoutMsOf(parameters), idempotency });
  return sendWritten(reply, expectAnswer(answer, 'key'), dispatcher.region);
}

async function swapKey(dispatcher: HttpDispatcher, reply: FastifyReply, key: string): Promise<unknown> {
  const { request } = reply;
  const parameters = dispatcher.parameters(
    reply,
    ['blocking', 'timeout', 'scope', 'ttl', 'lease', ...expiryNames, 'message', 'skipSchema', 'bypass'],
    mayBeGlobal,
  );
  const body = readWriteJson(request.headers['content-type'], request.body, httpSwapBodySchema);
  const newValue = body.newValue === null ? null : bytesOf('newValue', body.newValue, body.encoding);
  const oldValue = body.oldValue === null ? null : bytesOf('oldValue', body.oldValue, body.encoding);
  const expiry = expiryOf(parameters);
  if (newValue === null && 'expiry' in expiry)
    throw new HttpError('BAD_REQUEST', 'a swap that deletes the key cannot have expiresIn or expiresAt');
  const compare = preconditionOf(request, key);
  refuseLeasedCondition(dispatcher, reply, parameters);
  const isTxn = compare !== null && !needsPrecondition(dispatcher, parameters);
  const answer = await writeWithLease(dispatcher, reply, {
    key,
    parameters,
    content: { newValue, oldValue },
    keepsDeadline: true,
    precondition: isTxn ? undefined : conditionOf(compare),
    operation: (attached) => {
      if (!isTxn) return { kind: 'swap', key, newValue, oldValue, ...attached, ...expiry };
      return {
        kind: 'txn',
        compares: [compare, { kind: 'value', key, equals: oldValue }],
        then: [
          newValue === null ? { kind: 'delete', key } : { kind: 'set', key, value: newValue, ...attached, ...expiry },
        ],
        otherwise: [{ kind: 'get', key }],
      };
    },
  });
  const { region } = dispatcher;
  return sendWritten(reply, keyAnswerOf(answer, { compare, region, isSwap: true }), region);
}

async function listKeys(dispatcher: HttpDispatcher, request: FastifyRequest, reply: FastifyReply): Promise<unknown> {
  const parameters = dispatcher.parameters(reply, [
    'prefix',
    'after',
    'limit',
    'keysOnly',
    'maxStalenessMs',
    'consistent',
    'blocking',
    'timeout',
  ]);
  const { prefix: under = '', after = '', limit = 100, keysOnly = false, consistent = true } = parameters;
  const operation = { kind: 'list', prefix: under, after, limit, keysOnly, consistent } as const;
  const answer = expectAnswer(await dispatcher.list(reply, operation, timeoutMsOf(parameters)), 'list');
  requireInTime(answer);
  requireFresh(reply, answer, parameters);
  reply.type('application/json; charset=utf-8');
  return listJson(answer, dispatcher.region);
}
