import {
  httpBodySchema,
  httpValueRoutes,
  valueTypes,
  type FieldKinds,
  type ValueChange,
  type ValueType,
} from '@skerry/protocol';
import type { FastifyInstance, FastifyReply } from 'fastify';
import type { ClientLimits } from '@skerry/node';
import type { HttpDispatcher } from './dispatcher.ts';
import { expectAnswer, keyBody } from './bodies.ts';
import { expiryNames, expiryOf } from './expiry.ts';
import { bytesOf, checkMapJson, readWriteJson } from './json.ts';
import { pathRest, timeoutMsOf } from './parameters.ts';
import { rejectPreconditions } from './preconditions.ts';
import { sendIfNotModified, sendWritten } from './replies.ts';

/**
 * The routes of one value type, which is read with `GET` and written with one other method. `DELETE /v1/kv/<key>`
 * deletes any type.
 */
interface ValueRoute {
  /** The path prefix before the key, with a trailing slash. */
  readonly prefix: string;
  readonly type: ValueType;
  readonly bodySchema: ReturnType<typeof httpBodySchema>;
}

export function addValueRoutes(app: FastifyInstance, dispatcher: HttpDispatcher, limits: ClientLimits): void {
  for (const { path, type, method } of httpValueRoutes) {
    const route = { prefix: `/v1/${path}/`, type, bodySchema: httpBodySchema(type) };
    // `DocumentRoutes` adds the content to a document's chunks.
    if (type !== 'document') app.get(`${route.prefix}*`, (_request, reply) => readValue(dispatcher, route, reply));
    app.route({
      method: method === 'put' ? 'PUT' : 'POST',
      url: `${route.prefix}*`,
      bodyLimit: limits.httpJsonBytesMax,
      handler: (_request, reply) => changeValue(dispatcher, route, reply),
    });
  }
}

async function readValue(
  dispatcher: HttpDispatcher,
  { prefix, type }: ValueRoute,
  reply: FastifyReply,
): Promise<unknown> {
  const key = pathRest(reply.request.url, prefix);
  const parameters = dispatcher.parameters(reply, ['consistent', 'blocking', 'timeout', 'r', 'maxStalenessMs']);
  const answer = await dispatcher.readKey(reply, { kind: 'read', key, type }, parameters);
  return sendIfNotModified(reply, answer, 'json') ? reply : keyBody(answer, dispatcher.region);
}

async function changeValue(
  dispatcher: HttpDispatcher,
  { prefix, type, bodySchema }: ValueRoute,
  reply: FastifyReply,
): Promise<unknown> {
  const { request } = reply;
  const key = pathRest(request.url, prefix);
  const parameters = dispatcher.parameters(reply, ['consistent', 'blocking', 'timeout', 'w', 'bypass', ...expiryNames]);
  rejectPreconditions(request);
  const { consistent = true, w } = parameters;
  const body = readWriteJson(request.headers['content-type'], request.body, bodySchema);
  if (type === 'map') checkMapJson(request.body, 1);
  const change = changeOf(type, body);
  const operation = {
    kind: 'update',
    key,
    change,
    consistent,
    ...expiryOf(parameters),
    ...(w === undefined ? {} : { w }),
  } as const;
  const idempotency = dispatcher.idempotency(reply, key, change);
  const answer = await dispatcher.write(reply, operation, { key, timeoutMs: timeoutMsOf(parameters), idempotency });
  return sendWritten(reply, expectAnswer(answer, 'key'), dispatcher.region);
}

/** Converts a body that matches `httpBodySchema` to a change. */
export function changeOf(type: ValueType, body: Readonly<Record<string, unknown>>): ValueChange {
  if ('enabled' in body) return { type, action: body['enabled'] === true ? 'enable' : 'disable' } as ValueChange;
  const changes: Readonly<Record<string, Readonly<Record<string, keyof FieldKinds>>>> = valueTypes[type].changes;
  const action = Object.keys(changes).find((name) => name === '' || name in body) ?? '';
  const encoding = body['encoding'] as 'base64' | 'text' | undefined;
  const fields = Object.entries(changes[action] ?? {}).map(([field, kind], at) => {
    const name = at === 0 && action !== '' ? action : field;
    const given = body[name];
    if (kind === 'jsonObject') return [field, Buffer.from(JSON.stringify(given))];
    if (kind === 'names') return [field, [given].flat()];
    if (kind === 'bytes') return [field, bytesOf(name, given as string, encoding)];
    return [field, kind === 'chunk' ? bytesOf(name, given as string, 'base64') : given];
  });
  return { type, ...(action === '' ? {} : { action }), ...Object.fromEntries(fields) } as ValueChange;
}
