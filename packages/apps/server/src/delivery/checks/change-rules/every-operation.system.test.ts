import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { utf8Encode } from '@skerry/base';
import { consulRoutes } from '@skerry/consul';
import { httpValueRoutes, isWrite, type ProgramStep, type RequestMessage } from '@skerry/protocol';
import type { FastifyInstance } from 'fastify';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { methods } from '../../../../../../store/etcd/src/generated/rpc.ts';
import { routes as etcdRoutes } from '../../../../../../store/etcd/src/services/routes.ts';
import { GrpcClient, type MethodName } from '../../../../../../store/etcd/src/testing/grpc-client.ts';
import { base64, type Plain } from '../../../../../../store/etcd/src/testing/reflection.ts';
import type { RunningServer } from '../../../server.ts';
import { ConsulClient } from '../../../testing/consul-client.ts';
import { TestRegion } from '../../../testing/region.ts';
import { setOf, TokenClient } from '../../../testing/secure-region.ts';
import { TestClient } from '../../../testing/test-client.ts';
import { until } from '../../../testing/until.ts';

/*
 * I31, without access control: every way to change a key is tried under each kind of rule, at a node that was down while the
 * rules were set. A new operation, route or method fails this test until it has rows, or is listed as one that changes no key.
 */

type Operation = RequestMessage['operation'];
/** A table's rows for the covered prefix `under`, which has the register `key`. */
type Rows<Row> = (key: string, under: string) => readonly Row[];

/** The prefix of each kind of rule, with the code of its refusals. */
const prefixes = { 'protected/': 'PROTECTED', 'global/': 'PROTECTED', 'frozen/': 'FROZEN' };
const value = utf8Encode('changed');
const [lease, etcdLease] = ['native', '77'];
const txn = { kind: 'txn', compares: [], then: [], otherwise: [] } as const;
const list = { kind: 'list', after: '', limit: 100, keysOnly: false } as const;
const bothWays = <T extends object>(write: T) => [true, false].map((consistent) => ({ ...write, consistent }));

/** Null for an operation that changes no key, or that is exempt. */
const native: Readonly<Record<Operation['kind'], Rows<Operation> | null>> = {
  set: (key) => [
    ...bothWays({ kind: 'set', key, value } as const),
    setOf(key, 'second', lease),
    setOf(`${key}-new`, ''),
  ],
  delete: (key) => [
    ...bothWays({ kind: 'delete', key } as const),
    { kind: 'delete', key, consistent: true, remoteOnly: true },
  ],
  restore: (key) => [{ kind: 'restore', key, changes: [{ type: 'flag', action: 'enable' }], mode: 'replace' }],
  expire: (key) => bothWays({ kind: 'expire', key, expiry: { kind: 'in', ms: 1 } } as const),
  update: (key) => bothWays({ kind: 'update', key: `${key}-new`, change: { type: 'flag', action: 'enable' } } as const),
  swap: (key) => [value, null].map((newValue) => ({ kind: 'swap', key, newValue, oldValue: utf8Encode('second') })),
  txn: (key) => [
    {
      ...txn,
      then: [
        { kind: 'set', key: 'open', value },
        { kind: 'set', key, value },
      ],
    },
    { ...txn, otherwise: [{ kind: 'delete', key }] },
    { ...txn, then: [{ kind: 'update', key: `${key}-new`, change: { type: 'flag', action: 'enable' } }] },
  ],
  program: (key, under) => {
    const steps: ProgramStep[] = [
      { kind: 'put', key, value },
      { kind: 'put', key, value: null, lease },
      { kind: 'delete', interval: { key } },
      { kind: 'delete', interval: { key: under.slice(0, 2), end: `${under}z` } },
      { kind: 'lock', action: 'release', key, value, session: lease },
      { kind: 'branch', conditions: [], then: [], otherwise: [{ kind: 'put', key, value }] },
    ];
    return steps.map((step) => ({ kind: 'program', steps: [step], consistent: true }));
  },
  list: (_, under) => bothWays({ ...list, prefix: under.slice(0, 2), toDelete: true } as const),
  ...nulls('leaseGrant', 'leaseKeepAlive', 'renewLeases', 'leaseRevoke', 'leases', 'purge', 'compact', 'setHistory'),
  ...nulls('get', 'read', 'range', 'history', 'conflicts', 'watch', 'changes', 'validate', 'receipt', 'resolve'),
  ...nulls('status', 'historyStatus', 'regions', 'voters', 'replicated', 'lockRegions', 'setLockRegion', 'forceVoters'),
  ...nulls('transferLeadership', 'changeMembers', 'splitPartitions', 'finalizeUpgrade', 'setVoting'),
  ...nulls('addRegion', 'addNonVoter', 'evictRegion', 'removeRegion'),
};

function nulls<Name extends string>(...names: Name[]): Record<Name, null> {
  return Object.fromEntries(names.map((name) => [name, null])) as Record<Name, null>;
}

interface HttpRow {
  /** Replaces `*`, or follows a path without one. */
  readonly rest: string;
  readonly body?: object;
  readonly headers?: Readonly<Record<string, string>>;
  /** True if the request reads, or grants a lease, before it writes. */
  readonly needsQuorum?: true;
}

const changes: Readonly<Record<string, object>> = {
  multi: { value: 'changed', context: null },
  counter: { add: 1 },
  set: { add: 'changed' },
  flag: { enabled: true },
  doc: { change: 'AAAA', operations: 1 },
  bounded: { add: 1 },
  map: { update: { a: 1 } },
};
const needsQuorum = true;

const http: Readonly<Record<string, Rows<HttpRow> | null>> = {
  'PUT /v1/kv/*': (key) => [
    ...['', '?consistent=false', '?skipSchema=true'].map((query) => ({ rest: key + query, body: {} })),
    { rest: key, body: {}, headers: { 'if-match': '*' } },
    { rest: key, body: {}, headers: { 'idempotency-key': key }, needsQuorum },
    { rest: `${key}?ttl=600000`, body: {}, needsQuorum },
  ],
  'DELETE /v1/kv/*': (key) => [{ rest: key }, { rest: `${key}?consistent=false` }],
  'POST /v1/kv/*': (key) => [{ rest: `${key}/swap`, body: { newValue: 'changed', oldValue: 'second' } }],
  'DELETE /v1/kv': (_, under) =>
    [under, under.slice(0, 2), `${under}empty/`].map((one) => ({ rest: `?prefix=${one}` })),
  ...Object.fromEntries(
    httpValueRoutes.map(({ path, method }) => [
      `${method.toUpperCase()} /v1/${path}/*`,
      (key: string) => [{ rest: `${key}-new`, body: changes[path] ?? {} }],
    ]),
  ),
  'PATCH /v1/doc/*': (key) => [
    { rest: `${key}-new`, body: { a: 1 }, headers: { 'content-type': 'application/merge-patch+json' }, needsQuorum },
  ],
  'PUT /v1/doc/*': (key) => [{ rest: `${key}-new`, body: { a: 1 }, needsQuorum }],
  'POST /v1/txn': (key) =>
    [
      { set: key, value: 'changed' },
      { counter: `${key}-new`, add: 1 },
    ].map((step) => ({ rest: '', body: { then: [step] } })),
  'POST /v1/rollback/*': (key) => [{ rest: key, needsQuorum }],
  'POST /v1/rollback': (_, under) => [{ rest: `?prefix=${under}&revision=2`, needsQuorum }],
  ...nulls('POST /v1/leases', 'POST /v1/leases/*', 'DELETE /v1/leases/*', 'POST /v1/purge/*', 'POST /v1/validate/*'),
};
/** These routes read, or administer the cluster and its rules. */
const withoutKeys = /^(?:GET|HEAD) |^\w+ \/(?:admin|chaos|nodes|v1\/(?:access|schemas|rules))\//;

const etcd: { readonly [Name in MethodName]?: Rows<Plain> | null } = {
  Put: (key) => [
    { key: base64(key), value: base64('changed') },
    { key: base64(key), ignore_value: true, lease: etcdLease },
  ],
  DeleteRange: (key, under) => [
    { key: base64(key) },
    { key: base64(under), range_end: base64(under.replace('/', '0')) },
    { key: base64(`${under[0]}`), range_end: base64(`${under}z`) },
  ],
  Txn: (key) => [{ failure: [{ request_txn: { success: [{ request_delete_range: { key: base64(key) } }] } }] }],
  Lock: (key) => [{ name: base64(key), lease: etcdLease }],
  Unlock: (key) => [{ key: base64(key) }],
  ...nulls('Range', 'Watch', 'Compact', 'MemberList', 'Status', 'Alarm', 'Defragment', 'AuthStatus', 'Authenticate'),
  ...nulls('LeaseGrant', 'LeaseRevoke', 'LeaseKeepAlive', 'LeaseTimeToLive', 'LeaseLeases'),
  ...nulls('HealthCheck', 'HealthList', 'HealthWatch'),
};

let session = '';
const consul: Readonly<Record<string, Rows<readonly [rest: string, body?: object]> | null>> = {
  'PUT /v1/kv/': (key) => ['', '?cas=0', `?acquire=${session}`, `?release=${session}`].map((query) => [key + query]),
  'DELETE /v1/kv/': (key, under) => [[key], [`${key}?cas=3`], [`${under.slice(0, 2)}?recurse`]],
  'PUT /v1/txn': (key) =>
    ['set', 'cas', 'lock', 'unlock', 'delete', 'delete-cas', 'delete-tree'].map((Verb) => [
      '',
      [{ KV: { Verb, Key: key, Session: session } }],
    ]),
  ...nulls('PUT /v1/session/create', 'PUT /v1/session/renew/', 'PUT /v1/session/destroy/'),
};

const httpRoutes = new Set<string>();
let region: TestRegion;
let server: RunningServer;
let socket: TokenClient;
let grpc: GrpcClient;

function noteRoutes(message: unknown): void {
  (message as { readonly fastify: FastifyInstance }).fastify.addHook('onRoute', ({ method, url }) => {
    for (const one of [method].flat()) httpRoutes.add(`${one} ${url}`);
  });
}

async function call(request: string, { body, headers }: Omit<HttpRow, 'rest'> = {}, at = server): Promise<string> {
  const [method = '', path = ''] = request.split(' ');
  const response = await fetch(at.clientUrl.replace('ws:', 'http:') + path, {
    method,
    headers: { connection: 'close', ...(body && { 'content-type': 'application/json' }), ...headers },
    body: body === undefined ? null : JSON.stringify(body),
  });
  return `${response.status} ${await response.text()}`;
}

beforeAll(async () => {
  region = await TestRegion.start(['a', 'b', 'c'], { etcdPort: 0, consulPort: 0 });
  await region.ready();
  const first = region.node('a').server as RunningServer;
  const put = (path: string, body: object) =>
    until(`${path} is stored`, async () => (await call(`PUT /v1/${path}`, { body }, first)).startsWith('200'), 60_000);
  await new ConsulClient(first).untilServing();
  for (const text of ['first', 'second'])
    for (const under of Object.keys(prefixes)) expect((await region.set('a', `${under}key`, text)).status).toBe(200);
  await region.kill('c');
  await put('rules/protection/rule', { keys: ['protected/**'], except: ['*/switch'] });
  await put('rules/global/rule', { keys: ['global/**'], except: ['*/switch'] });
  await put('rules/freeze/rule', { keys: ['frozen/**'], except: ['*/switch'], untilMs: Date.now() + 3_600_000 });
  subscribe('fastify.initialization', noteRoutes);
  server = await region.startNode('c', { bootstrap: ['a', 'b', 'c'] });
  unsubscribe('fastify.initialization', noteRoutes);
  await region.untilReady('c');
  socket = new TokenClient(await TestClient.greeted(server.clientUrl));
  expect(await socket.ask({ kind: 'leaseGrant', lease, key: 'open', ttlMs: 600_000 })).toMatchObject({ kind: 'lease' });
  grpc = new GrpcClient(server.etcdUrl ?? '');
  const grant = async () => (await grpc.call('LeaseGrant', { ID: etcdLease, TTL: 600 })).code;
  // Status 9 means that an attempt which timed out has granted the lease.
  await until('the lease is granted', async () => [0, 9].includes(await grant()), 60_000);
  const create = () => new ConsulClient(server).createSession().catch(() => '');
  await until('the session is created', async () => (session = await create()) !== '', 60_000);
}, 120_000);

afterAll(async () => {
  grpc.close();
  await region.stop();
});

/** The keys and their history as the node has them, and the number of its pending writes. */
async function stored(): Promise<unknown> {
  const keys = await socket.ask({ ...list, prefix: '', consistent: false });
  const history = await socket.ask({ kind: 'history', key: '', prefix: true, limit: 100, consistent: false });
  if (keys.kind !== 'list' || history.kind !== 'history') throw new Error('the node refused a local read');
  return [keys.entries, history.entries, server.status().partitions[0]?.pending];
}

/** Sends all rows of a table for each rule. `send` resolves to the response as text, or to null if it skips the row. */
async function expectRefused<Row>(
  table: Readonly<Record<string, Rows<Row> | null | undefined>>,
  send: (name: string, row: Row) => Promise<string> | null,
  refusal: (code: string) => RegExp,
): Promise<void> {
  const before = await stored();
  for (const [under, code] of Object.entries(prefixes))
    for (const [name, rows] of Object.entries(table))
      for (const [at, row] of (rows?.(`${under}key`, under) ?? []).entries()) {
        const response = await send(name, row);
        if (response !== null) expect(response, `${name}, row ${at}`).toMatch(refusal(code));
      }
  expect(await stored()).toEqual(before);
}

test('the tables cover every route and method that can change a key', () => {
  const consulNames = consulRoutes.flatMap((one) => [...one.methods.keys()].map((method) => `${method} ${one.path}`));
  const changing = (names: Iterable<string>) => new Set([...names].filter((name) => !withoutKeys.test(name)));
  expect(new Set(Object.keys(http))).toEqual(changing(httpRoutes));
  expect(new Set(Object.keys(consul))).toEqual(changing(consulNames));
  const etcdPaths = Object.keys(etcd).map((name) => methods[name as MethodName].path);
  expect(new Set(etcdPaths)).toEqual(new Set(etcdRoutes.map(({ method }) => method.path)));
  const writes = Object.keys(native).filter((kind) => isWrite({ kind, steps: [] } as unknown as Operation));
  const exempt = writes.filter((kind) => native[kind as Operation['kind']] === null);
  expect(exempt).toEqual(['leaseGrant', 'leaseKeepAlive', 'leaseRevoke', 'purge', 'compact']);
});

test('exceptions, purges and the end of a lease pass, and a bypass needs no token', async () => {
  const accepted: Operation[] = [
    setOf('frozen/switch', 'on'),
    setOf('global/switch', 'on'),
    { kind: 'set', key: 'global/bypassed', value, consistent: true, bypass: 'test' },
    { kind: 'set', key: 'protected/leased', value, consistent: true, lease: 'brief', bypass: 'test' },
    { kind: 'leaseRevoke', lease: 'brief', key: 'protected/leased' },
    { kind: 'purge', key: 'protected/leased' },
  ];
  await socket.ask({ kind: 'leaseGrant', lease: 'brief', key: 'protected/leased', ttlMs: 600_000 });
  for (const operation of accepted) expect(await socket.ask(operation)).toMatchObject({ outcome: 'applied' });
  expect([await socket.value('frozen/switch'), await socket.value('protected/leased')]).toEqual(['on', null]);
});

test('a global write satisfies a global protection, and no other rule', async () => {
  const put = (under: string) => call(`PUT /v1/kv/${under}new?regions=global`, { body: {} });
  expect(await Promise.all(Object.keys(prefixes).map(put))).toEqual([
    expect.stringMatching(/^403 .*"reason":"direct"/),
    expect.stringMatching(/^200 /),
    expect.stringMatching(/^403 .*"code":"FROZEN"/),
  ]);
  expect(await call('DELETE /v1/kv/global/new?regions=global')).toMatch(/^200 /);
});

test('the HTTP API lists a global protection, and refuses the options of a rollout for one', async () => {
  expect(await call('GET /v1/rules')).toContain(
    '{"kind":"global","name":"rule","keys":["global/**"],"except":["*/switch"],"message":null}',
  );
  expect(await call('PUT /v1/rules/global/staged', { body: { keys: ['a'], stages: ['1'] } })).toMatch(/^400 .*stages/);
});

describe.each(['with', 'without'])('%s a quorum', (mode) => {
  beforeAll(async () => {
    if (mode === 'without') await Promise.all(['a', 'b'].map((name) => region.kill(name)));
  });

  test('the native protocol changes no covered key', async () => {
    const send = async (_: string, operation: Operation) => JSON.stringify(await socket.ask(operation));
    await expectRefused(native, send, (code) => new RegExp(`"code":"${code}"`));
  });

  test('the HTTP API changes no covered key', async () => {
    const send = (route: string, row: HttpRow) =>
      row.needsQuorum === true && mode === 'without' ? null : call(route.replace('*', '') + row.rest, row);
    await expectRefused(http, send, (code) => new RegExp(`^403 .*"rule":"rule".*"code":"${code}","definite":true`));
  });

  test('the etcd API changes no covered key', async () => {
    const send = async (name: string, request: Plain) => JSON.stringify(await grpc.call(name as MethodName, request));
    await expectRefused(etcd, send, (code) => new RegExp(`"code":7,.*skerry: ${code}: `));
  });

  test('the Consul API changes no covered key', async () => {
    const send = (route: string, [rest, body]: readonly [string, object?]) =>
      new ConsulClient(server).outcome(route + rest, body);
    await expectRefused(consul, send, (code) => new RegExp(`^403 Permission denied: ${code}: `));
  });
});
