import { z } from 'zod';
import {
  httpDeletedResponseSchema,
  httpKeyResponseSchema,
  httpListResponseSchema,
  httpProblemSchema,
  httpReceiptResponseSchema,
  httpSwapBodySchema,
  httpWatchEventSchema,
} from '../http/http.ts';
import { valueTypes, type HttpRoute, type ValueType } from '@skerry/api';
import { httpBodySchema, httpConflictsResponseSchema, httpRegionsResponseSchema } from '../http/values.ts';
import { historyPaths, historySchemas, message, revision } from './history.ts';
import {
  blocking,
  bypass,
  bytes,
  conditionErrors,
  consistent,
  copies,
  count,
  deadline,
  deadlinePassed,
  flag,
  idempotencyKey,
  ifMatch,
  ifNoneMatch,
  json,
  keyAnswer,
  keyParameter,
  lease,
  maxStaleness,
  notModified,
  operation,
  path,
  query,
  raw,
  reference,
  refusedContent,
  regions,
  regionsOrGlobal,
  scope,
  session,
  skipSchema,
  text,
  timeout,
  ttl,
  valueAnswer,
  writeAnswers,
  type JsonObject,
} from './parts.ts';
import { documentOperations, documentSchemas } from './documents.ts';
import { transactionPaths, transactionSchemas } from './transactions.ts';
import { statusAnswerSchema } from './status-schema.ts';
import { rulePaths, ruleSchemas } from './rules.ts';
import { schemaPaths, schemaSchemas } from './schemas.ts';

interface ValueRoute extends HttpRoute {
  readonly type: ValueType;
  /** `put` if the body contains the new value, and `post` if it describes a change to the value. */
  readonly method: 'post' | 'put';
}

/** The value types that have their own HTTP routes. */
export const httpValueRoutes: readonly ValueRoute[] = Object.entries(valueTypes).flatMap(([type, described]) =>
  'http' in described
    ? [
        {
          ...described.http,
          type: type as ValueType,
          method: '' in described.changes || 'enable' in described.changes ? ('put' as const) : ('post' as const),
        },
      ]
    : [],
);

const schemas: Readonly<Record<string, z.ZodType>> = {
  KeyResponse: httpKeyResponseSchema,
  SwapBody: httpSwapBodySchema,
  ListResponse: httpListResponseSchema,
  DeletedResponse: httpDeletedResponseSchema,
  WatchEvent: httpWatchEventSchema,
  ReceiptResponse: httpReceiptResponseSchema,
  ...Object.fromEntries(httpValueRoutes.map(({ name, type }) => [`${name}Body`, httpBodySchema(type)])),
  MapFields: z.looseObject({}),
  ...documentSchemas,
  ...transactionSchemas,
  ...historySchemas,
  ...schemaSchemas,
  ...ruleSchemas,
  ConflictsResponse: httpConflictsResponseSchema,
  RegionsResponse: httpRegionsResponseSchema,
  StatusResponse: statusAnswerSchema,
  Problem: httpProblemSchema,
};

/** The OpenAPI 3.1 document of the HTTP API, made from the schemas that check its bodies. */
export function openApiDocument(options: { readonly version: string; readonly serverUrl?: string }): JsonObject {
  return {
    openapi: '3.1.0',
    info: { title: 'Skerry', version: options.version, license: { name: 'Apache-2.0', identifier: 'Apache-2.0' } },
    ...(options.serverUrl === undefined ? {} : { servers: [{ url: options.serverUrl }] }),
    paths: {
      '/v1/kv/{key}': {
        parameters: [keyParameter],
        get: operation(
          'getKey',
          'Read a key.',
          [consistent, blocking, timeout, regionsOrGlobal, copies('r'), maxStaleness, raw, revision, session],
          {
            200: valueAnswer,
            304: notModified,
          },
        ),
        put: {
          ...operation(
            'setKey',
            'Write a key. With If-Match, the write applies only if the key has that version.',
            [
              consistent,
              blocking,
              timeout,
              regionsOrGlobal,
              scope,
              copies('w'),
              lease,
              ttl,
              ...deadline,
              message,
              skipSchema,
              bypass,
              ifMatch,
              ifNoneMatch,
              idempotencyKey,
              session,
            ],
            { ...writeAnswers, ...conditionErrors, 409: deadlinePassed },
          ),
          requestBody: {
            required: true,
            description: 'The value, which is stored unchanged. Any content type is accepted.',
            content: { 'application/octet-stream': { schema: bytes } },
          },
        },
        delete: operation(
          'deleteKey',
          'Delete a key of any type.',
          [
            consistent,
            blocking,
            timeout,
            regionsOrGlobal,
            scope,
            copies('w'),
            message,
            bypass,
            ifMatch,
            idempotencyKey,
            session,
          ],
          { ...writeAnswers, ...conditionErrors },
        ),
      },
      '/v1/kv/{key}/swap': {
        parameters: [keyParameter],
        post: {
          ...operation(
            'swapKey',
            'Compare and swap: write newValue if the current value is oldValue. Null means that the key does not exist.',
            [
              blocking,
              timeout,
              regionsOrGlobal,
              scope,
              lease,
              ttl,
              ...deadline,
              message,
              skipSchema,
              bypass,
              ifMatch,
              ifNoneMatch,
              idempotencyKey,
              session,
            ],
            {
              ...conditionErrors,
              200: keyAnswer,
              409: {
                ...keyAnswer,
                description:
                  'The current value differs from oldValue and is returned in the body. Other conflicts, such as DEADLINE_PASSED, return a Problem.',
                content: refusedContent,
              },
            },
          ),
          requestBody: { required: true, content: json('SwapBody') },
        },
      },
      '/v1/kv/{key}/expire': {
        parameters: [keyParameter],
        post: operation(
          'expireKey',
          'Change only the deadline of a key. Requires expiresIn or expiresAt.',
          [...deadline, consistent, blocking, timeout, regions, copies('w'), message, bypass, idempotencyKey, session],
          {
            ...writeAnswers,
            409: {
              ...keyAnswer,
              description: 'The key does not exist, or has expired. Other conflicts return a Problem.',
              content: refusedContent,
            },
          },
        ),
      },
      '/v1/kv': {
        get: operation(
          'listKeys',
          'List one page of the keys under a prefix.',
          [
            query('prefix', text),
            query('after', text),
            query('limit', count),
            query('keysOnly', flag),
            maxStaleness,
            consistent,
            timeout,
            regions,
            session,
          ],
          {
            200: {
              description: 'A page of keys. To get the next page, pass next as the after parameter.',
              content: json('ListResponse'),
            },
          },
        ),
        delete: operation(
          'deleteKeys',
          'Delete all keys under a prefix, of any type. The deletion runs in batches and is not atomic.',
          [
            { ...query('prefix', text), required: true },
            query('all', flag, 'Must be true if the prefix is empty, which deletes every key.'),
            bypass,
            blocking,
            timeout,
            regions,
            idempotencyKey,
            session,
          ],
          { 200: { description: 'The number of deleted keys.', content: json('DeletedResponse') } },
        ),
      },
      ...Object.fromEntries(httpValueRoutes.map((route) => [`/v1/${route.path}/{key}`, value(route)])),
      ...transactionPaths,
      ...historyPaths,
      ...schemaPaths,
      ...rulePaths,
      '/v1/regions': {
        get: operation('listRegions', 'List the regions and the replication lag in both directions.', [timeout], {
          200: { description: 'All known regions.', content: json('RegionsResponse') },
        }),
      },
      '/v1/conflicts': {
        get: operation(
          'listConflicts',
          'List the writes that merges discarded, for the keys under a prefix.',
          [query('prefix', text), query('limit', count), query('before', text), timeout],
          {
            200: { description: 'Entries of the conflict ledger.', content: json('ConflictsResponse') },
          },
        ),
      },
      '/v1/watch': {
        get: operation(
          'watchKeys',
          'Watch a key or a prefix as server-sent events. Resume with Last-Event-ID.',
          [
            query('key', text),
            query('prefix', text),
            query('cursor', text),
            query(
              'consistent',
              { type: 'boolean', default: true },
              'With false, the watch also sends the pending writes of the node, and resumes with the current state.',
            ),
            session,
          ],
          {
            200: {
              description: 'An event stream. The data of each event is a WatchEvent.',
              content: { 'text/event-stream': { schema: reference('WatchEvent') } },
            },
          },
        ),
      },
      '/v1/receipts/{receipt}': {
        parameters: [path('receipt', 'The receipt of a quorum-less write.')],
        get: operation('getReceipt', 'Get the state of a quorum-less write.', [query('wait', flag), timeout, regions], {
          200: { description: 'The state of the write.', content: json('ReceiptResponse') },
        }),
      },
      '/v1/tickets/{ticket}': {
        parameters: [
          path('ticket', 'The ticket of an undecided write. Every region accepts the ticket of a global write.'),
        ],
        get: operation('resolveTicket', 'Wait for the outcome of an undecided write.', [timeout], {
          200: keyAnswer,
        }),
      },
      '/v1/status': {
        get: operation('getStatus', 'Get the status of this node.', [], {
          200: { description: 'The status of the node.', content: json('StatusResponse') },
        }),
      },
    },
    components: {
      schemas: Object.fromEntries(
        Object.entries(schemas).map(([name, schema]) => [name, withoutDialect(jsonSchemaOf(schema) as JsonObject)]),
      ),
    },
  };
}

const declined: JsonObject = {
  ...keyAnswer,
  description: "The region's share is too small, and the body has the counter. Other conflicts return a Problem.",
  content: refusedContent,
};

/** Returns the read and write operations for one value type. */
function value({ name, shows, does, method, type }: ValueRoute): JsonObject {
  return {
    parameters: [keyParameter],
    get: operation(
      `get${name}`,
      `Read ${shows}. Fails with WRONG_TYPE if the key holds a different type.`,
      [consistent, blocking, timeout, regions, copies('r'), maxStaleness, session],
      { 200: keyAnswer, 304: notModified },
    ),
    [method]: {
      ...operation(
        `change${name}`,
        `${does} Fails with WRONG_TYPE if the key holds a different type.`,
        [
          consistent,
          blocking,
          timeout,
          regions,
          copies('w'),
          ...(type === 'boundedCounter' ? [] : deadline),
          bypass,
          idempotencyKey,
          session,
        ],
        type === 'boundedCounter' ? { ...writeAnswers, 409: declined } : writeAnswers,
      ),
      requestBody: { required: true, content: json(`${name}Body`) },
    },
    ...(type === 'document' && documentOperations),
  };
}

/** Removes `$schema`, because an OpenAPI 3.1 document defines the dialect for all of its schemas. */
function withoutDialect(schema: JsonObject): JsonObject {
  const { $schema: _, ...rest } = schema;
  return rest;
}

/** The JSON Schema of the input of `schema`. */
function jsonSchemaOf(schema: z.ZodType): Record<string, unknown> {
  return z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' }) as Record<string, unknown>;
}
