import {
  httpBodySchema,
  httpFaces,
  valueTypes,
  type FieldKinds,
  type ValueChange,
  type ValueType,
} from '@skerry/protocol';
import type { FastifyInstance, FastifyReply } from 'fastify';
import type { ClientLimits } from '../limits.ts';
import type { Asking } from './asking.ts';
import { expectAnswer, keyBody } from './bodies.ts';
import { bytesOf, readJson } from './json.ts';
import { pathRest, timeoutMsOf } from './parameters.ts';
import { rejectPreconditions } from './preconditions.ts';
import { sendKnown, sendWritten } from './replies.ts';

/**
 * The routes of one value type, which is read with `GET` and written with one other method. `DELETE /v1/kv/<key>`
 * deletes any type.
 */
interface ValueFace {
  /** The path prefix before the key, with a trailing slash. */
  readonly prefix: string;
  readonly type: ValueType;
}

export function addValueRoutes(app: FastifyInstance, asking: Asking, limits: ClientLimits): void {
  for (const { path, type, method } of httpFaces) {
    const face = { prefix: `/v1/${path}/`, type };
    // `DocumentRoutes` adds the content to a document's chunks.
    if (type !== 'document') app.get(`${face.prefix}*`, (_request, reply) => readValue(asking, face, reply));
    app.route({
      method: method === 'put' ? 'PUT' : 'POST',
      url: `${face.prefix}*`,
      bodyLimit: limits.httpJsonBytesMax,
      handler: (_request, reply) => changeValue(asking, face, reply),
    });
  }
}

async function readValue(asking: Asking, { prefix, type }: ValueFace, reply: FastifyReply): Promise<unknown> {
  const key = pathRest(reply.request.url, prefix);
  const parameters = asking.parameters(reply, ['consistent', 'blocking', 'timeout', 'r', 'maxStalenessMs']);
  const answer = await asking.readKey(reply, { kind: 'read', key, type }, parameters);
  return sendKnown(reply, answer, 'json') ? reply : keyBody(answer, asking.region);
}

async function changeValue(asking: Asking, { prefix, type }: ValueFace, reply: FastifyReply): Promise<unknown> {
  const { request } = reply;
  const key = pathRest(request.url, prefix);
  const parameters = asking.parameters(reply, ['consistent', 'blocking', 'timeout', 'w']);
  rejectPreconditions(request);
  const { consistent = true, w } = parameters;
  const change = changeOf(type, readJson(request.headers['content-type'], request.body, httpBodySchema(type)));
  const operation = { kind: 'update', key, change, consistent, ...(w === undefined ? {} : { w }) } as const;
  const idempotency = asking.idempotency(reply, key);
  const answer = await asking.write(reply, operation, { key, timeoutMs: timeoutMsOf(parameters), idempotency });
  return sendWritten(reply, expectAnswer(answer, 'key'), asking.region);
}

/** Converts a body that matches `httpBodySchema` to a change. */
function changeOf(type: ValueType, body: Readonly<Record<string, unknown>>): ValueChange {
  if ('enabled' in body) return { type, action: body['enabled'] === true ? 'enable' : 'disable' } as ValueChange;
  const changes: Readonly<Record<string, Readonly<Record<string, keyof FieldKinds>>>> = valueTypes[type].changes;
  const action = Object.keys(changes).find((name) => name === '' || name in body) ?? '';
  const encoding = body['encoding'] as 'base64' | 'text' | undefined;
  const fields = Object.entries(changes[action] ?? {}).map(([field, kind], at) => {
    const name = at === 0 && action !== '' ? action : field;
    const given = body[name];
    if (kind === 'bytes') return [field, bytesOf(name, given as string, encoding)];
    return [field, kind === 'chunk' ? bytesOf(name, given as string, 'base64') : given];
  });
  return { type, ...(action === '' ? {} : { action }), ...Object.fromEntries(fields) } as ValueChange;
}
