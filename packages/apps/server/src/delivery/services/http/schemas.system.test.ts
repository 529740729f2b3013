import { utf8Encode } from '@skerry/base';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { bootstrapToken, SecureRegion, setOf } from '../../../testing/secure-region.ts';
import { until } from '../../../testing/until.ts';

const schema = { type: 'object', properties: { timeoutMs: { type: 'integer' } } };
const bad = { timeoutMs: 'fast' };
let secure: SecureRegion;

const put = (path: string, body: object, token = bootstrapToken) => secure.http(`PUT /v1/${path}`, { body, token });

beforeAll(async () => {
  secure = await SecureRegion.start(['a'], { partitions: 2 });
  const isSet = async () => (await put('schemas/app', { keys: ['app/*'], schema })).status === 200;
  await until('the cluster is finalized', isSet, 20_000);
});
afterAll(() => secure.region.stop());

it('a schema is in force when its call returns, and no longer when it is deleted', async () => {
  await put('schemas/once', { keys: ['once'], schema: 'type: string' });
  expect(await put('kv/once', {})).toMatchObject({ status: 422, body: { code: 'SCHEMA_VIOLATION', definite: true } });
  expect((await secure.http('DELETE /v1/schemas/once')).body).toMatchObject({ name: 'once', schema: 'type: string' });
  expect((await put('kv/once', {})).status).toBe(200);
});

it('a schema that is sent as an object keeps its integers above 2^53', async () => {
  const set = await put('schemas/id', Buffer.from('{"keys": ["id"], "schema": {"enum": [1234567890123456789]}}'));
  expect(set.body).toMatchObject({ schema: '{"enum":[1234567890123456789]}' });
  expect((await put('kv/id', Buffer.from('1234567890123456790'))).status).toBe(422);
  expect((await put('kv/id', Buffer.from('1234567890123456789'))).status).toBe(200);
});

it.each([
  [{ keys: [] }, 'keys'],
  [{ keys: ['*a'.repeat(9)] }, 'wildcards'],
  [{ keys: ['a'], schema: '{"type":' }, 'cannot be used'],
  [{ keys: ['a'], schema: { $ref: 'https://example.com/a.json' } }, 'cannot be used'],
])('the body %j is refused', async (body, reason) => {
  expect(await put('schemas/wrong', body)).toMatchObject({
    status: 400,
    body: { detail: expect.stringContaining(reason) },
  });
});

it('a schema that existing values violate is refused without allowExisting, and with it /v1/violations lists those values page by page', async () => {
  const admin = await secure.connect(bootstrapToken);
  const keys = [...Array.from({ length: 130 }, (_, at) => `old/a/${String(at).padStart(3, '0')}`), 'old/c/1'];
  const invalid = ['old/a/000', 'old/a/129', 'old/c/1'];
  const then = keys.map(
    (key) => ({ kind: 'set', key, value: utf8Encode(JSON.stringify(invalid.includes(key) ? bad : {})) }) as const,
  );
  await admin.ask({ kind: 'txn', compares: [], then, otherwise: [] });
  const body = { keys: ['old/c/*', 'old/b/*', 'old/a/*', 'old/d/*'], schema };
  const refusal = await put('schemas/old', body);
  expect(refusal).toMatchObject({
    status: 422,
    body: { violations: invalid.map((key) => ({ key, path: '/timeoutMs' })) },
  });
  expect((await secure.http('GET /v1/schemas/old')).status).toBe(404);
  await put('schemas/old?allowExisting=true', body);
  const violating = async (token: string) => {
    const found: string[] = [];
    for (let after: string | null = ''; after !== null;) {
      const page = await secure.http(`GET /v1/violations?schema=old&after=${encodeURIComponent(after)}`, {
        token,
      });
      found.push(...(page.body['violations'] as { key: string }[]).map(({ key }) => key));
      after = page.body['next'] as string | null;
    }
    return found;
  };
  expect(await violating(bootstrapToken)).toEqual(invalid);
  const token = await secure.token('c', [{ prefix: 'old/c/', allow: ['read'] }]);
  expect(await violating(token)).toEqual(['old/c/1']);
  expect((await secure.http('GET /v1/schemas', { token })).body).toMatchObject({
    schemas: [{ name: 'old', keys: ['old/c/*'] }],
  });
  const operator = await secure.token('operator', [{ prefix: '', allow: ['operate'] }]);
  expect(JSON.stringify(await put('schemas/old', body, operator))).toMatch(/^(?!.*old\/).*3 stored values/);
});

it('a value is validated without being written', async () => {
  const token = await secure.token('reader', [{ prefix: 'app/', allow: ['read'] }]);
  const { body } = await secure.http('POST /v1/validate/app/tried', { body: bad, token });
  expect(body).toMatchObject({
    valid: false,
    schemas: ['app'],
    violations: [{ path: '/timeoutMs', rule: 'type', line: 1 }],
  });
  expect((await secure.http('GET /v1/kv/app/tried')).body).toMatchObject({ value: null });
});

it('changing a schema and skipping it are audited', async () => {
  expect((await put('kv/app/forced?skipSchema=true', bad)).status).toBe(200);
  const lines = secure.region.logLines.join('\n');
  expect(lines).toContain('the bootstrap token: set a schema');
  expect(lines).toContain('the bootstrap token: set without schemas');
});

it('a retry of a write that was applied before a schema was set gets the original result, although the value violates the schema', async () => {
  const client = await secure.connect(bootstrapToken);
  const first = await client.ask(setOf('late/native', '['));
  const send = async (name: string, query = '') => {
    const headers = { authorization: `Bearer ${bootstrapToken}`, 'idempotency-key': name, connection: 'close' };
    const url = `${secure.server.clientUrl.replace('ws:', 'http:')}/v1/kv/late/http${query}`;
    return (await fetch(url, { method: 'PUT', headers, body: '[' })).json();
  };
  const { version } = (await send('one')) as { version: string };
  await put('schemas/late?allowExisting=true', { keys: ['late/*'] });
  expect(await client.ask(setOf('late/native', '['), { sequence: 1, retry: true })).toEqual(first);
  expect(await client.ask(setOf('late/native', '['), { retry: true })).toEqual({
    kind: 'error',
    code: 'SCHEMA_VIOLATION',
    detail: expect.any(String),
  });
  expect(await send('one')).toMatchObject({ outcome: 'applied', version });
  expect(await send('two')).toMatchObject({ code: 'SCHEMA_VIOLATION', definite: true });
  expect(await send('one', '?consistent=false')).toMatchObject({ code: 'SCHEMA_VIOLATION', definite: false });
});
