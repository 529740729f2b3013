import { prefixInterval, rangeOperation } from '@skerry/protocol';
import { nodeId } from '@skerry/base';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { bootstrapToken, SecureRegion, setOf, type TokenClient } from '../testing/secure-region.ts';

const rules = [{ prefix: '', allow: ['read', 'write', 'watch'] }];
let secure: SecureRegion;
let token: string;
let app: TokenClient;

beforeAll(async () => {
  secure = await SecureRegion.start(['a'], { partitions: 1, auditPrefixes: ['secrets/'] });
  token = await secure.token('app', rules);
  app = await secure.connect(token);
});
afterAll(() => secure.region.stop());

/** The audit lines that `act` causes. */
async function audited(act: () => Promise<unknown>): Promise<Record<string, unknown>[]> {
  const { logLines: said } = secure.region;
  const from = said.length;
  await act();
  const lines = said.slice(from).map((line) => JSON.parse(line) as Record<string, unknown>);
  return lines.filter((line) => line['audit'] === true);
}

function containing(text: string): unknown {
  return expect.stringContaining(text);
}

describe('the audit log', () => {
  test.each([
    ['PUT /v1/access/roles/x', 'tried to set a role', { rules }],
    ['DELETE /v1/access/roles/app', 'tried to delete a role', undefined],
    ['POST /v1/access/tokens', 'tried to make a token', { name: 'x', roles: ['app'], endMs: null }],
    ['DELETE /v1/access/tokens/app', 'tried to delete a token', undefined],
    ['POST /admin/members', 'changeMembers', { remove: ['a'] }],
    ['POST /admin/regions', 'changeRegions', { evict: 'south' }],
    ['POST /admin/transfer', 'transferLeadership', {}],
    ['POST /chaos/heal', 'POST /chaos/heal', {}],
    ['GET /admin/backup', 'backup', undefined],
  ])('has one line for a refused %s', async (request, what, body) => {
    const port = request.includes('/v1/') ? 'client' : 'admin';
    expect(await audited(() => secure.http(request, { token, body, port }))).toMatchObject([
      { who: containing('app ('), what, refused: containing('FORBIDDEN') },
    ]);
    expect(await audited(() => secure.http(request, { token: 'wrong', body, port }))).toMatchObject([
      { what, refused: containing('UNAUTHENTICATED') },
    ]);
  });

  test('records a change that was authorized and then failed', async () => {
    const admin = await secure.connect(bootstrapToken);
    const refused = [{ what: 'changeMembers', remove: ['nobody'], refused: containing('MEMBER_UNKNOWN') }];
    const overHttp = { body: { remove: ['nobody'] }, port: 'admin' } as const;
    expect(await audited(() => secure.http('POST /admin/members', overHttp))).toMatchObject(refused);
    const operation = { kind: 'changeMembers', add: [], remove: [nodeId('nobody')] } as const;
    expect(await audited(() => admin.ask(operation))).toMatchObject(refused);
    expect(await audited(() => secure.http('DELETE /v1/access/roles/app'))).toMatchObject([
      { who: 'the bootstrap token', refused: containing('is used by') },
    ]);
  });

  test.each([
    ['GET /admin/backup?prefix=p', 'backup', undefined],
    ['POST /chaos/heal', 'POST /chaos/heal', {}],
    ['POST /admin/transfer', 'transferLeadership', { to: 'a' }],
    ['POST /admin/regions', 'changeRegions', { first: true }],
    ['PUT /v1/access/roles/new', 'set a role', { rules }],
  ])('has one line for a successful %s', async (request, what, body) => {
    const port = request.includes('/v1/') ? 'client' : 'admin';
    const lines = await audited(async () => (await secure.fetch(request, { body, port })).text());
    expect(lines).toMatchObject([{ msg: `the bootstrap token: ${what}` }]);
  });

  test.each([
    ['', 1],
    ['secrets', 1],
    ['secrets/db', 1],
    ['secretary', 0],
  ])('records each read of the prefix "%s" in %i lines', async (prefix, count) => {
    const operations = [
      { kind: 'list', prefix, after: '', limit: 10, consistent: true, keysOnly: false },
      { kind: 'watch', key: prefix, prefix: true, cursor: '' },
      { kind: 'conflicts', prefix, limit: 10 },
      rangeOperation(prefixInterval(prefix), { consistent: true, staleReadPrefixes: [] }),
      { kind: 'changes', ...prefixInterval(prefix) },
    ] as const;
    for (const operation of operations) expect(await audited(() => app.ask(operation))).toHaveLength(count);
  });

  test('does not record access to a key such as "sec" whose name is merely the start of an audited prefix', async () => {
    expect(await audited(() => app.ask({ kind: 'watch', key: 'secrets', prefix: false, cursor: '' }))).toEqual([]);
    expect(await audited(() => app.ask(setOf('sec', 'x')))).toEqual([]);
  });

  test.each([
    ['GET /v1/kv/secrets/db', ['secrets/db']],
    ['PUT /v1/kv/secrets%2Fdb', ['secrets/db']],
    ['GET /v1/kv', ['']],
    ['GET /v1/watch?key=secrets/db', ['secrets/db']],
    ['GET /v1/kv/secrets', []],
    ['GET /v1/status', []],
  ])('names the audited keys of %s without a valid token', async (request, keys) => {
    const lines = await audited(() => secure.http(request, { token: 'wrong' }));
    expect(lines).toMatchObject(keys.map((key) => ({ keys: [key], refused: containing('UNAUTHENTICATED') })));
  });

  test('shows which revocation deleted an audited key', async () => {
    const lines = await audited(async () => {
      await app.ask({ kind: 'leaseGrant', key: 'plain', lease: 'worker', ttlMs: 60_000 });
      await app.ask(setOf('secrets/leased', 'x', 'worker'));
      await app.ask({ kind: 'leaseRevoke', key: 'plain', lease: 'worker' });
    });
    expect(lines).toMatchObject([
      { what: 'set', keys: ['secrets/leased'], lease: 'worker' },
      { what: 'leaseRevoke', lease: 'worker' },
    ]);
  });

  test('names every audited key of a large transaction', async () => {
    const keys = Array.from({ length: 20 }, (_, at) => `secrets/${at}`);
    const then = keys.map((key) => ({ kind: 'get', key }) as const);
    const lines = await audited(() => app.ask({ kind: 'txn', compares: [], then, otherwise: [] }));
    expect(lines.flatMap((line) => line['keys'])).toEqual(keys);
  });
});

describe('a warning about access control', () => {
  const operate = [{ prefix: '', allow: ['operate'] }];

  test.each([
    ['app/*', 'use "app/"'],
    ['${APP}/', 'variables are not expanded'],
  ])('accompanies a rule on %s, which is stored', async (prefix, advice) => {
    const body = { rules: [{ prefix, allow: ['read'] }] };
    expect(await secure.http('PUT /v1/access/roles/odd', { body })).toMatchObject({
      status: 200,
      body: { ...body, warnings: [containing(advice)] },
    });
  });

  test('is returned only for the change that removes the last administrator', async () => {
    await secure.token('first', operate);
    await secure.token('second', operate);
    const lockout = { status: 200, body: { warnings: [containing('last administrator')] } };
    expect((await secure.http('DELETE /v1/access/tokens/first')).body).not.toHaveProperty('warnings');
    expect(await secure.http('PUT /v1/access/roles/second', { body: { rules } })).toMatchObject(lockout);
    await secure.http('PUT /v1/access/roles/second', { body: { rules: operate } });
    expect(await secure.http('DELETE /v1/access/tokens/second')).toMatchObject(lockout);
  });
});

test('a token is deleted by its name, unless several have that name', async () => {
  const [first] = [await secure.token('twin', rules), await secure.token('twin', rules)];
  const id = first.split('_')[1] ?? '';
  expect(await secure.http('DELETE /v1/access/tokens/twin')).toMatchObject({
    status: 400,
    body: { detail: containing(id) },
  });
  expect((await secure.http(`DELETE /v1/access/tokens/${id}`)).status).toBe(200);
  expect((await secure.http('DELETE /v1/access/tokens/twin')).status).toBe(200);
  expect((await secure.http('DELETE /v1/access/tokens/twin')).status).toBe(404);
});
