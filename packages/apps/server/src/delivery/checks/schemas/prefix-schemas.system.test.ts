import { utf8Decode, utf8Encode } from '@skerry/base';
import {
  encodeSchemaRecord,
  recordKey,
  recordsUnder,
  rolloutKeys,
  schemaKeys,
  type PrefixSchema,
} from '@skerry/delivery-records';
import type { TxnOperation } from '@skerry/protocol';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { HttpRegion } from '../../../testing/http-region.ts';
import { bootstrapToken, outcomeOf, setOf, type TokenClient } from '../../../testing/secure-region.ts';

type Operation = Parameters<TokenClient['ask']>[0];

const id = 'https://example.com/app';
const needs = (field: string): string => JSON.stringify({ $id: id, type: 'object', required: [field] });
const schemaOf = (pattern: string, schema: string | null, rest: Partial<PrefixSchema> = {}): PrefixSchema => ({
  pattern,
  format: null,
  schema,
  secret: false,
  ...rest,
});
const put = (key: string, value: string | Uint8Array): Extract<TxnOperation, { kind: 'set' }> => ({
  kind: 'set',
  key,
  value: typeof value === 'string' ? utf8Encode(value) : value,
});
const recordOf = (...schemas: PrefixSchema[]): Uint8Array => encodeSchemaRecord({ schemas });
const current = (prefix: string, ...schemas: PrefixSchema[]): ReturnType<typeof put> =>
  put(schemaKeys(prefix).current, recordOf(...schemas));
const txn = (
  then: readonly TxnOperation[],
  otherwise: readonly TxnOperation[] = [],
): Extract<Operation, { kind: 'txn' }> => ({
  kind: 'txn',
  compares: [],
  then,
  otherwise,
});
const start = (prefix: string, key: string, value: string): TxnOperation =>
  put(rolloutKeys(prefix).start('r1'), JSON.stringify({ id: 'r1', changes: [{ key, value, replaces: null }] }));

let region: HttpRegion;
let admin: TokenClient;
/** Has `read`, `write` and `schema` on `shop/`. */
let pipeline: TokenClient;
let pipelineToken: string;
/** Has `read` and `write` on all keys. */
let writer: TokenClient;

/** The response's kind, or the error's code and detail. */
async function outcome(client: TokenClient, operation: Operation): Promise<string> {
  const answer = await client.ask(operation);
  return answer.kind === 'error' ? `${answer.code}: ${answer.detail}` : answer.kind;
}

async function schemasOf(key: string): Promise<unknown> {
  return (await region.call(`POST /v1/validate/${encodeURIComponent(key)}`, { body: '{}' })).body['schemas'];
}

async function audited(client: TokenClient, operation: Operation): Promise<Record<string, unknown>[]> {
  const { logLines } = region.secure.region;
  const from = logLines.length;
  await client.ask(operation);
  const lines = logLines.slice(from).map((line) => JSON.parse(line) as Record<string, unknown>);
  return lines.filter((line) => line['audit'] === true);
}

beforeAll(async () => {
  region = await HttpRegion.start(['a'], { partitions: 2 });
  await region.untilFinalized();
  await region.call('PUT /v1/schemas/owner', {
    body: { keys: ['shop/**owned.json'], schema: needs('owner'), secret: true },
  });
  pipelineToken = await region.secure.token('pipeline', [
    { prefix: 'shop/', allow: ['read', 'write', 'schema'] },
    { prefix: 'team*/', allow: ['schema'] },
  ]);
  pipeline = await region.secure.connect(pipelineToken);
  writer = await region.secure.connect(await region.secure.token('writer', [{ prefix: '', allow: ['read', 'write'] }]));
  admin = await region.secure.connect(bootstrapToken);
  await admin.ask(txn([current('shop-eu/', schemaOf('app.json', needs('eu')))]));
});
afterAll(() => region.stop());

describe('a token with "schema" on one prefix', () => {
  it.each(['shop-eu/', '/', 'bank/', 'bank/../shop/', 'team/', 'teams/'])(
    'cannot change the schema records of the prefix %s',
    async (prefix) => {
      for (const key of Object.values(schemaKeys(prefix)) as string[])
        for (const step of [put(key, recordOf()), { kind: 'delete', key } as const])
          for (const operation of [{ ...step, consistent: false }, txn([step]), txn([], [step])])
            expect(await outcome(pipeline, operation)).toMatch(/^FORBIDDEN: .*allows "schema"/);
    },
  );

  it('reaches no key outside it, with any pattern', async () => {
    const patterns = ['**', '../**', '../shop-eu/app.json', '/**'].map((pattern) => schemaOf(pattern, 'false'));
    const prefixes = ['shop/wide/', 'team*/', 'shop/../'];
    expect(await outcome(pipeline, txn(prefixes.map((prefix) => current(prefix, ...patterns))))).toBe('txn');
    for (const key of ['shop/wide', 'shop/wider/a', 'shop/a', 'team/a', 'teams/a', 'bank/a'])
      expect([key, await schemasOf(key)]).toEqual([key, []]);
    expect(await schemasOf('shop-eu/app.json')).toEqual(['shop-eu/app.json']);
    expect(await schemasOf('team*/a')).toEqual(['team*/**']);
    expect(await schemasOf('shop/wide/')).toEqual(['shop/wide/**']);
  });

  it("cannot weaken the schema of a parent prefix, with the same name and $id, or change that prefix's record", async () => {
    await admin.ask(txn([current('shop/top/', schemaOf('sub/a.json', needs('top')))]));
    const token = await region.secure.token('sub', [{ prefix: 'shop/top/sub/', allow: ['write', 'schema'] }]);
    const child = await region.secure.connect(token);
    const lenient = current('shop/top/sub/', schemaOf('a.json', JSON.stringify({ $id: id })));
    const [write, drop] = [put('shop/top/sub/a.json', '{}'), { kind: 'delete', key: lenient.key } as const];
    expect(await outcome(child, txn([current('shop/top/')]))).toMatch(/^FORBIDDEN.*"shop\/top\/".*"schema"/);
    for (const steps of [[lenient], [drop]]) {
      expect(await outcome(child, txn([...steps, write]))).toMatch(/SCHEMA_VIOLATION.*top/);
      expect(await outcome(child, txn(steps))).toBe('txn');
      expect(await outcome(child, txn([write]))).toMatch(/SCHEMA_VIOLATION.*top/);
    }
  });

  it("cannot weaken an operator's schema, reveal its secrets, or hide its violations", async () => {
    const key = 'shop/op/owned.json';
    const record = current(
      'shop/op/',
      schemaOf('*', JSON.stringify({ $id: id })),
      schemaOf('**', null, { format: 'text' }),
    );
    expect(await outcome(pipeline, txn([record, put(key, '{}')]))).toMatch(/SCHEMA_VIOLATION.*\(schema "owner"\)/);
    expect(await outcome(pipeline, txn([record]))).toBe('txn');
    expect((await region.call(`POST /v1/validate/${key}`, { body: '{hunter2' })).body).toMatchObject({
      schemas: ['owner', 'shop/op/*', 'shop/op/**'],
      secret: true,
      violations: [{ schema: 'owner', rule: 'syntax', message: expect.not.stringContaining('hunter2') }],
    });
  });

  it("cannot use the routes of the operators' schemas, or skip schemas", async () => {
    const token = pipelineToken;
    expect((await region.call('PUT /v1/schemas/owner', { token, body: { keys: ['shop/x'] } })).status).toBe(403);
    expect((await region.call('DELETE /v1/schemas/owner', { token })).status).toBe(403);
    expect(await outcome(pipeline, { ...txn([put('shop/owned.json', '{}')]), skipSchema: true })).toMatch(/^FORBIDDEN/);
  });

  it('can store schemas that do not count toward the limit on the number of operator schemas', async () => {
    const schemas = Array.from({ length: 100 }, (_, at) => schemaOf(`${at}`, null));
    const records = Array.from({ length: 21 }, (_, at) => current(`shop/many/${at}/`, ...schemas));
    expect(await outcome(pipeline, txn(records))).toBe('txn');
    expect((await region.call('PUT /v1/schemas/another', { body: { keys: ['another'] } })).status).toBe(200);
    await pipeline.ask(txn(records.map(({ key }) => ({ kind: 'delete', key }))));
  });
});

describe('a token with only "write"', () => {
  it('can read the records, but not change them in any way', async () => {
    const { current: key, candidate, replaced } = schemaKeys('shop-eu/');
    const before = await writer.value(key);
    expect(before).toBe(utf8Decode(recordOf(schemaOf('app.json', needs('eu')))));
    const operations: Operation[] = [
      ...[key, candidate, replaced].map((one) => txn([], [put(one, recordOf())])),
      { kind: 'delete', key, consistent: true },
      { kind: 'swap', key, oldValue: utf8Encode(before ?? ''), newValue: null },
      { kind: 'purge', key },
      { kind: 'program', consistent: true, steps: [{ kind: 'put', key, value: recordOf() }] },
    ];
    for (const operation of operations) expect(outcomeOf(await writer.ask(operation))).toBe('FORBIDDEN');
    expect((await region.call(`DELETE /v1/kv/${encodeURIComponent(key)}`)).status).toBe(403);
    expect(await writer.value(key)).toBe(before);
  });

  it('cannot start a rollout that violates the active schema, even if another rollout has proposed a more lenient schema', async () => {
    await admin.ask(txn([put(schemaKeys('shop-eu/').candidate, recordOf())]));
    expect(await outcome(writer, txn([start('shop-eu/', 'shop-eu/app.json', '{}')]))).toMatch(/SCHEMA_VIOLATION/);
  });
});

describe('a transaction that changes the schemas of a prefix', () => {
  const [prefix, key] = ['shop/txn/', 'shop/txn/app.json'];
  const keys = schemaKeys(prefix);
  const [old, next] = [schemaOf('*.json', needs('old')), schemaOf('*.json', needs('next'))];
  const drop = { kind: 'delete', key: keys.current } as const;
  const [candidate, replaced] = [put(keys.candidate, recordOf(next)), put(keys.replaced, recordOf(next))];
  const [oldValue, nextValue] = [put(key, '{"old":1}'), put(key, '{"next":1}')];

  it.each<[string, boolean, Operation]>([
    ['the new record and its file', true, txn([nextValue, current(prefix, next)])],
    ['the new record and the old file', false, txn([current(prefix, next), oldValue])],
    ['the new record and the file in different branches', false, txn([nextValue], [current(prefix, next)])],
    ['each record with its file', true, txn([oldValue], [current(prefix, next), nextValue])],
    ['a delete of the record and any file', true, txn([drop, put(key, 'x')])],
    ['a delete of the record in the other branch', false, txn([put(key, 'x')], [drop])],
    ['a file beside records that are not in force', false, txn([candidate, replaced, nextValue])],
    ['a file beside the record of another prefix', false, txn([current('shop/txn2/', next), nextValue])],
    ['a start that fits its candidate record', true, txn([candidate, start(prefix, key, '{"next":1}')])],
    ['a start that violates its candidate record', false, txn([candidate, start(prefix, key, '{"old":1}')])],
    ['a start with that record in the other branch', false, txn([start(prefix, key, '{"next":1}')], [candidate])],
    ['a start of a parent prefix', false, txn([candidate, start('shop/', key, '{"next":1}')])],
    [
      'a start that deletes a candidate record',
      false,
      txn([{ ...drop, key: keys.candidate }, start(prefix, key, '{}')]),
    ],
  ])('with %s is accepted: %s', async (_, isAccepted, operation) => {
    await pipeline.ask(txn([current(prefix, old)]));
    expect(await outcome(pipeline, operation)).toMatch(
      isAccepted ? /^txn$/ : /SCHEMA_VIOLATION.*"shop\/txn\/\*\.json"/,
    );
  });

  it('responds only after the new schemas are enforced', async () => {
    await pipeline.ask(txn([current(prefix, next)]));
    expect((await region.call(`PUT /v1/kv/${key}`, { body: '{"old":1}' })).status).toBe(422);
    await pipeline.ask(txn([drop]));
    expect(await outcome(writer, setOf(key, 'x'))).toBe('key');
  });

  it('is audited with the changes of the branch that ran, and when it is refused', async () => {
    expect(await audited(pipeline, txn([candidate, drop], [replaced]))).toMatchObject([
      {
        who: expect.stringContaining('pipeline'),
        what: 'stored the candidate schemas of a rollout',
        prefix,
        record: 'candidate',
      },
      { what: 'deleted the schemas of a prefix', prefix, record: 'current' },
    ]);
    expect(await audited(pipeline, txn([], [current(prefix, next)]))).toEqual([]);
    expect(await audited(writer, txn([drop]))).toMatchObject([
      { prefix, refused: expect.stringContaining('"schema"') },
    ]);
  });
});

describe('a bad record is refused in either branch, even with skipSchema', () => {
  const prefix = 'bad/';
  const one = schemaOf('*', null);

  it.each<[string, RegExp, TxnOperation[]]>([
    ['another name', /must name a prefix/, [put(recordKey('schema', prefix, 'other'), recordOf())]],
    ['no prefix', /must name a prefix/, [put(recordsUnder('schema', 'bad'), recordOf())]],
    ['other JSON', /malformed/, [put(schemaKeys(prefix).replaced, '{}')]],
    ['an empty pattern', /is empty/, [current(prefix, schemaOf('', null))]],
    ['a repeated pattern', /occurs twice/, [current(prefix, one, one)]],
    ['too many wildcards', /wildcards/, [current(prefix, schemaOf('*a'.repeat(9), null))]],
    ['too many schemas', /^LIMIT.*101 schemas/, [current(prefix, ...Array.from({ length: 101 }, () => one))]],
    ['too many bytes', /^LIMIT.*bytes/, [current(prefix, schemaOf('*', ' '.repeat(512_000)))]],
    ['a remote $ref', /"bad\/\*" cannot be used/, [current(prefix, schemaOf('*', JSON.stringify({ $ref: id })))]],
    ['two changes', /only once/, [current(prefix, one), current(prefix)]],
    ['a lease', /lease/, [{ ...current(prefix, one), lease: '0000000000000001' }]],
  ])('with %s', async (_, detail, steps) => {
    for (const operation of [txn([], steps), { ...txn(steps), skipSchema: true } as const])
      expect(await outcome(admin, operation)).toMatch(detail);
    expect(await admin.value(schemaKeys(prefix).current)).toBeNull();
  });
});

describe('the HTTP API', () => {
  const name = 'shop/web*/*.json';
  const namesOf = async (query: string, token: string): Promise<string[]> => {
    const { schemas } = (await region.call(`GET /v1/schemas${query}`, { token })).body;
    return (schemas as { name: string }[]).map((one) => one.name);
  };
  beforeAll(async () => {
    await admin.ask(setOf('shop/web*/a.json', '{}'));
    await pipeline.ask(txn([current('shop/web*/', schemaOf('*.json', needs('web')))]));
  });

  it('lists the schemas of prefixes only on request, and to a token that may read the whole prefix', async () => {
    expect(await namesOf('', pipelineToken)).toEqual(['owner']);
    const names = await namesOf('?prefixes=true', pipelineToken);
    expect([names.includes(name), names.filter((one) => !one.startsWith('shop/'))]).toEqual([true, ['owner']]);
    const token = await region.secure.token('partial', [{ prefix: 'shop/web*/a', allow: ['read'] }]);
    expect(await namesOf('?prefixes=true', token)).toEqual(['owner']);
    expect((await region.call(`GET /v1/schemas/${encodeURIComponent(name)}`, { token })).status).toBe(404);
    expect((await region.call('GET /v1/violations', { token })).body).toMatchObject({ violations: [] });
  });

  it("shows a prefix's schema and its violations, but refuses to change it and refers to the manifest", async () => {
    const path = `/v1/schemas/${encodeURIComponent(name)}`;
    expect((await region.call(`GET ${path}`)).body).toMatchObject({ name, prefix: 'shop/web*/', schema: needs('web') });
    expect((await region.call(`GET /v1/violations?schema=${encodeURIComponent(name)}`)).body).toMatchObject({
      violations: [{ key: 'shop/web*/a.json', schema: name }],
    });
    for (const method of ['PUT', 'DELETE'])
      expect((await region.call(`${method} ${path}`)).body['detail']).toContain('edit the manifest');
  });
});
