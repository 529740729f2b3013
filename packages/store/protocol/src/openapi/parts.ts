import { leaseHandlePattern } from '../http/transactions.ts';

/* The parameters and responses that the operations of the OpenAPI document share. */

export type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };
export type JsonObject = { readonly [key: string]: Json };

export const text: JsonObject = { type: 'string' };
export const bytes: JsonObject = { type: 'string', format: 'binary' };
export const flag: JsonObject = { type: 'boolean' };
const integerMax = 999_999_999;
export const count: JsonObject = { type: 'integer', minimum: 1, maximum: integerMax };

export function query(name: string, schema: JsonObject, description = ''): JsonObject {
  return { name, in: 'query', schema, ...(description === '' ? {} : { description }) };
}

export function path(name: string, description: string): JsonObject {
  return { name, in: 'path', required: true, schema: { ...text, minLength: 1 }, description };
}

export const keyParameter: JsonObject = path(
  'key',
  'The key, percent-encoded including its slashes, as by encodeURIComponent(key).',
);
export const consistent: JsonObject = query(
  'consistent',
  { ...flag, default: true },
  'If false, the request uses the local view of this node and needs no quorum.',
);
// This parameter has no `default`. Generated clients would send it, and it could then conflict with `timeout`.
export const blocking: JsonObject = query(
  'blocking',
  flag,
  'If true, the node waits for a definite outcome, and timeout is not allowed. If false, it responds by the deadline.',
);
export const timeout: JsonObject = query(
  'timeout',
  { type: 'integer', minimum: 0, maximum: integerMax },
  'The maximum time to wait, in milliseconds. The default is 30000, or 1000 with blocking=false.',
);
export const regions: JsonObject = query(
  'regions',
  { ...text, pattern: '^(majority|all|[1-9][0-9]{0,8})$' },
  'How many regions a consistent request waits for. Up to the number of voting regions, only those count. The default is 1.',
);
export const regionsOrGlobal: JsonObject = query(
  'regions',
  { ...text, pattern: '^(majority|all|global|[1-9][0-9]{0,8})$' },
  'How many regions a consistent request waits for. Up to the number of voting regions, only those count. The default is 1. ' +
    'With global, the request is linearizable across all regions, and cannot use a lease.',
);
export const scope: JsonObject = query(
  'scope',
  { ...text, enum: ['region', 'global'] },
  'Where a condition has one winner. By default, that is the whole cluster, which needs a majority of the voting regions. ' +
    'With region, this region decides by itself, and each other region can have a winner too. With several regions, a condition that ' +
    'involves several keys, a lease or a merging type needs region.',
);
export const skipSchema: JsonObject = query(
  'skipSchema',
  flag,
  'Write without validating against schemas. Requires the right to operate, and is audited.',
);
export const bypass: JsonObject = query(
  'bypass',
  { ...text, minLength: 1, maxLength: 256 },
  'The reason to write despite protections and freezes. Requires the right to bypass on the keys, and is audited.',
);
export const raw: JsonObject = query('raw', flag, 'Return only the value, regardless of the Accept header.');
export const copies = (name: 'r' | 'w'): JsonObject =>
  query(
    name,
    count,
    name === 'r'
      ? 'The number of replicas to read and merge when consistent=false.'
      : 'The number of replicas that must store a quorum-less write durably before the node responds.',
  );
export const maxStaleness: JsonObject = query(
  'maxStalenessMs',
  { type: 'integer', minimum: 0 },
  'With consistent=false, fail with TOO_STALE unless the node has heard from the leader within this many milliseconds.',
);
export const session: JsonObject = {
  name: 'Skerry-Session',
  in: 'header',
  schema: text,
  description:
    'The session token from the previous response of any node. This node waits until it has caught up with the session, or sets behind in the response.',
};
export const ifMatch: JsonObject = {
  name: 'If-Match',
  in: 'header',
  schema: { ...text, pattern: '^(\\*|"[0-9a-f]{28}(-[a-z]+)?")$' },
  description: 'The ETag that the key must have, or * for any existing key. Cannot be combined with If-None-Match.',
};
export const ifNoneMatch: JsonObject = {
  name: 'If-None-Match',
  in: 'header',
  schema: { ...text, pattern: '^\\*$' },
  description: 'With *, the key is written only if it does not exist.',
};

export const idempotencyKey: JsonObject = {
  name: 'Idempotency-Key',
  in: 'header',
  schema: { ...text, minLength: 1 },
  description:
    'A unique value, such as a UUID. Requests with the same token, target key and value take effect once in this region, or for a global write in all regions, within 24 hours by default. A different request with the same value fails with 422.',
};
export const lease: JsonObject = query(
  'lease',
  { ...text, pattern: leaseHandlePattern.source },
  'Attach the key to this lease. Requires a consistent write.',
);
const durationPattern = '([0-9]+(\\.[0-9]+)?(ms|s|m|h|d))+';
export const ttl: JsonObject = query(
  'ttl',
  { ...text, pattern: `^([1-9][0-9]*|${durationPattern})$` },
  'Delete the key after this time, in milliseconds or as a duration such as 30s or 1h30m. The key gets a lease of this region. Requires a consistent write, and cannot be combined with lease, expiresIn or expiresAt.',
);

export const deadline: readonly JsonObject[] = [
  query(
    'expiresIn',
    { ...text, pattern: `^(never|${durationPattern})$` },
    'Let the value expire in every region after this duration, such as 90s or 1h30m, or never. Cannot be combined with expiresAt, ttl or lease.',
  ),
  query(
    'expiresAt',
    text,
    'Let the value expire in every region at this time: an RFC 3339 timestamp, or milliseconds since the Unix epoch.',
  ),
];

export function reference(name: string): JsonObject {
  return { $ref: `#/components/schemas/${name}` };
}

export function json(name: string): JsonObject {
  return { 'application/json': { schema: reference(name) } };
}

export const keyAnswer: JsonObject = {
  description: 'The result.',
  headers: {
    ETag: {
      schema: text,
      description:
        'The version of the key, in quotes. A read may append a dash and letters, which identify the representation and a merged value.',
    },
    'Skerry-Behind': {
      schema: { const: 'true' },
      description: 'Present if the value may be older than what the session has seen. A JSON body also sets behind.',
    },
    'Skerry-Expires-At-Ms': {
      schema: { type: 'integer', minimum: 1 },
      description: 'The deadline of the value, in milliseconds since the Unix epoch. Absent if it has none.',
    },
    'Skerry-Staleness-Ms': {
      schema: { type: 'integer', minimum: 0 },
      description: 'With consistent=false, how long ago the node last heard from the leader. Absent if unknown.',
    },
    'Skerry-Session': {
      schema: text,
      description: 'The updated session token. Send it with the next request.',
    },
    'Skerry-Writes-Lost': {
      schema: { const: 'true' },
      description:
        'Present if writes of the session were lost with their region. The updated session token no longer has them.',
    },
  },
  content: json('KeyResponse'),
};

export const refusedContent: JsonObject = {
  ...json('KeyResponse'),
  'application/problem+json': { schema: reference('Problem') },
};

/** The response to a read, which can be JSON or the raw value. */
export const valueAnswer: JsonObject = {
  ...keyAnswer,
  content: {
    ...json('KeyResponse'),
    'application/octet-stream': { schema: bytes },
    'text/plain': { schema: text },
  },
};

const region: JsonObject = { schema: text, description: 'The region that served the request.' };

const idempotency: JsonObject = {
  schema: { enum: ['honored'] },
  description: 'Present if the request has an Idempotency-Key.',
};

export const notModified: JsonObject = { description: 'The key still has the ETag in If-None-Match.' };

export const writeAnswers: Readonly<Record<string, JsonObject>> = {
  200: keyAnswer,
  202: {
    description: 'The quorum-less write is durable on this node. Location is the URL of its receipt.',
    headers: { Location: { schema: text } },
    content: json('KeyResponse'),
  },
};

/** The errors of a write that can have a condition, or be global. */
export const conditionErrors: Readonly<Record<string, JsonObject>> = {
  400: problem('SCOPE_REQUIRED if only a region can decide the condition, or another invalid request.'),
  503: problem(
    'NO_MAJORITY if a regional condition depends on an undecided global write while the region is cut off, or another temporary error.',
  ),
  504: problem('TIMEOUT. For a global write without a majority, the detail names the missing regions.'),
  507: problem('OUTCOMES_FULL if the stored outcomes of writes have reached their limit, or STORAGE_FULL.'),
};

export const deadlinePassed: JsonObject = problem(
  'DEADLINE_PASSED if the value of a global write had expired before the write was decided, or another conflict.',
);

function problem(description: string): JsonObject {
  return { description, content: { 'application/problem+json': { schema: reference('Problem') } } };
}

export function operation(
  operationId: string,
  summary: string,
  parameters: readonly JsonObject[],
  responses: Readonly<Record<string, JsonObject>>,
): JsonObject {
  const all: Readonly<Record<string, JsonObject>> = {
    ...responses,
    default: problem('An error.'),
  };
  const headers = {
    'Skerry-Region': region,
    ...(parameters.includes(idempotencyKey) && { 'Skerry-Idempotency': idempotency }),
  };
  return {
    operationId,
    summary,
    parameters,
    responses: Object.fromEntries(
      Object.entries(all).map(([status, response]) => [
        status,
        { ...response, headers: { ...(response['headers'] as JsonObject | undefined), ...headers } },
      ]),
    ),
  };
}
