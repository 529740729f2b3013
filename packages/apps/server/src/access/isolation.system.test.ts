import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { assertPresent, nodeId, regionId, utf8Encode } from '@skerry/base';
import { consulRoutes } from '@skerry/consul';
import {
  httpValueRoutes,
  parseTicket,
  ticketText,
  type Answer,
  type ProgramStep,
  type RequestMessage,
} from '@skerry/protocol';
import type { FastifyInstance } from 'fastify';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { operationLayout } from '../../../../store/protocol/src/wire/layouts.ts';
import { ConsulClient } from '../testing/consul-client.ts';
import { bootstrapToken, outcomeOf, SecureRegion, setOf, type TokenClient } from '../testing/secure-region.ts';

/*
 * I17: a token for `shop/` tries every operation, route and handle on an administrator's data. Each attempt must be
 * rejected, or succeed without revealing the secret key or its value. A new operation or route fails this test until it
 * has a row.
 */

type Operation = RequestMessage['operation'];

/** Handles that were issued to the administrator, and that the other token's holder has learned. */
interface Handles {
  readonly ticket: string;
  readonly receipt: string;
  readonly cursor: string;
}

const key = 'secret/password';
const secret = 'correct-horse-battery';
const lease = 'admin-lease';
const own = 'shop/own';
const leaseHandle = `${lease}~${Buffer.from(own).toString('base64url')}`;
const value = utf8Encode('changed');

type Row = readonly [expected: string, operation: Operation | ((handles: Handles) => Operation)];

const txn = { kind: 'txn', compares: [], then: [], otherwise: [] } as const;
const list = { kind: 'list', after: '', limit: 100, consistent: true, keysOnly: false } as const;
const past = { limit: 100, consistent: true } as const;
const range = { ...past, kind: 'range', after: '', changedOnly: true, timeMs: 0 } as const;
const interval = { ...past, kind: 'range', prefix: false, after: '', changedOnly: false, select: {} } as const;

const program = (...steps: ProgramStep[]): Operation => ({ kind: 'program', steps, consistent: true });
const isSecret = { interval: { key }, relation: '=', operand: { kind: 'value', value } } as const;
const branch = { kind: 'branch', conditions: [], then: [], otherwise: [] } as const;

/** `expected` is a pattern for the error code or the kind of the response. */
const operations: Readonly<Record<Operation['kind'], readonly Row[]>> = {
  get: [
    ['FORBIDDEN', { kind: 'get', key, consistent: true }],
    ['FORBIDDEN', { kind: 'get', key, consistent: false }],
  ],
  read: [['FORBIDDEN', { kind: 'read', key, type: 'counter', consistent: true }]],
  list: [
    ['list', { ...list, prefix: '' }],
    ['list', { ...list, prefix: 'secret/' }],
    ['list', { ...list, prefix: '', after: 'secret/', consistent: false }],
    ['list', { ...list, prefix: '\u0000skerry/' }],
  ],
  conflicts: [['conflicts', { kind: 'conflicts', prefix: '', limit: 100 }]],
  history: [
    ['FORBIDDEN', { ...past, kind: 'history', key, prefix: false }],
    ['history', { ...past, kind: 'history', key: '', prefix: true }],
    ['history', { ...past, kind: 'history', key: '', prefix: true, limit: 1 }],
  ],
  range: [
    ['FORBIDDEN', { ...range, key, prefix: false }],
    ['FORBIDDEN', { ...range, key: '', prefix: true }],
    ['FORBIDDEN', { ...interval, key }],
    ['FORBIDDEN', { ...interval, key, filtered: true }],
    ['FORBIDDEN', { ...interval, key: 'secret/', end: 'shop0' }],
    ['FORBIDDEN', { ...interval, key: 'shop/', end: '' }],
    ['FORBIDDEN', { ...interval, key: '', end: '', within: ['secret/'] }],
    ['range', { ...interval, key: '', end: '', filtered: true, lastChange: true }],
    ['range', { ...interval, key: '', end: '', filtered: true, within: ['secret/'] }],
  ],
  changes: [
    ['FORBIDDEN', { kind: 'changes', key, fromRevision: 1 }],
    ['FORBIDDEN', { kind: 'changes', key: 'secret/', end: 'shop0', fromRevision: 1 }],
    ['changes', { kind: 'changes', key: '', end: '', fromRevision: 1, filtered: true, within: ['secret/'] }],
  ],
  compact: [['FORBIDDEN', { kind: 'compact', key: '', revision: 1 }]],
  program: [
    program({ kind: 'read', read: { key } }),
    program({ kind: 'read', read: { key: 'shop/', end: '', countOnly: true } }),
    program({ kind: 'put', key, value }),
    program({ kind: 'put', key: own, value, onlyIf: isSecret }),
    program({ kind: 'delete', interval: { key: 'secret/', end: 'shop0' } }),
    program({ kind: 'delete', interval: { key: own }, onlyIf: isSecret }),
    program({ kind: 'assert', condition: isSecret }),
    program({ kind: 'lock', action: 'acquire', key, value, session: 'any' }),
    program({ ...branch, conditions: [isSecret] }),
    program({ ...branch, otherwise: [{ ...branch, then: [{ kind: 'read', read: { key } }] }] }),
  ].map((operation) => ['FORBIDDEN', operation]),
  purge: [['FORBIDDEN', { kind: 'purge', key }]],
  historyStatus: [['historyStatus', { kind: 'historyStatus' }]],
  finalizeUpgrade: [['FORBIDDEN', { kind: 'finalizeUpgrade' }]],
  setHistory: [['FORBIDDEN', { kind: 'setHistory', enabled: false }]],
  set: [
    ['FORBIDDEN', setOf(key, 'changed')],
    ['FORBIDDEN', { kind: 'set', key, value, consistent: false }],
    ['FORBIDDEN', setOf('\u0000skerry/access/on', 'changed')],
    ['FORBIDDEN', setOf(own, 'changed', lease)],
  ],
  delete: [['FORBIDDEN', { kind: 'delete', key, consistent: true }]],
  restore: [['FORBIDDEN', { kind: 'restore', key, changes: [{ type: 'flag', action: 'enable' }], mode: 'replace' }]],
  expire: [['FORBIDDEN', { kind: 'expire', key, expiry: { kind: 'in', ms: 1 }, consistent: true }]],
  update: [['FORBIDDEN', { kind: 'update', key, change: { type: 'counter', action: 'reset' }, consistent: true }]],
  swap: [
    ['FORBIDDEN', { kind: 'swap', key, newValue: value, oldValue: null }],
    ['FORBIDDEN', { kind: 'swap', key: own, newValue: value, oldValue: null, lease }],
  ],
  txn: [
    ['FORBIDDEN', { ...txn, compares: [{ kind: 'value', key, equals: null }] }],
    ['FORBIDDEN', { ...txn, then: [{ kind: 'get', key }] }],
    ['FORBIDDEN', { ...txn, otherwise: [{ kind: 'delete', key }] }],
    ['FORBIDDEN', { ...txn, then: [{ kind: 'set', key: own, value, lease }] }],
  ],
  leaseGrant: [
    ['FORBIDDEN', { kind: 'leaseGrant', lease: 'new', key, ttlMs: 1_000 }],
    ['LEASE_EXISTS', { kind: 'leaseGrant', lease, key: own, ttlMs: 1 }],
  ],
  leases: [
    ['FORBIDDEN', { ...past, kind: 'leases', name: lease, prefix: false, after: '' }],
    ['leases', { ...past, kind: 'leases', name: '', prefix: true, after: '' }],
  ],
  leaseKeepAlive: [key, own, ''].map((named) => ['FORBIDDEN', { kind: 'leaseKeepAlive', lease, key: named }]),
  renewLeases: [key, own, ''].map((named) => ['FORBIDDEN', { kind: 'renewLeases', leases: [lease], key: named }]),
  leaseRevoke: [key, own, ''].map((named) => ['FORBIDDEN', { kind: 'leaseRevoke', lease, key: named }]),
  receipt: [['receipt', ({ receipt }) => ({ kind: 'receipt', receipt, wait: true })]],
  resolve: [['key|FORBIDDEN|TICKET_UNKNOWN', ({ ticket }) => ({ kind: 'resolve', ticket })]],
  watch: [
    ['FORBIDDEN', { kind: 'watch', key, prefix: false, cursor: '' }],
    ['watch', { kind: 'watch', key: '', prefix: true, cursor: '' }],
    ['watch', ({ cursor }) => ({ kind: 'watch', key: '', prefix: true, cursor })],
  ],
  status: [['status', { kind: 'status' }]],
  regions: [['regions', { kind: 'regions' }]],
  voters: [['voters', { kind: 'voters' }]],
  validate: [['FORBIDDEN', { kind: 'validate', entries: [{ key, value: null }] }]],
  lockRegions: [['lockRegions', { kind: 'lockRegions' }]],
  setLockRegion: [['FORBIDDEN', { kind: 'setLockRegion', prefix: 'shop/', region: regionId('any') }]],
  replicated: [['replicated', { kind: 'replicated' }]],
  forceVoters: [['FORBIDDEN', { kind: 'forceVoters', region: regionId('south'), voting: false }]],
  transferLeadership: [['FORBIDDEN', { kind: 'transferLeadership', partition: null, to: null }]],
  changeMembers: [['FORBIDDEN', { kind: 'changeMembers', add: [], remove: [nodeId('a')] }]],
  splitPartitions: [['FORBIDDEN', { kind: 'splitPartitions', count: 2 }]],
  addRegion: [['FORBIDDEN', { kind: 'addRegion', region: regionId('south'), urls: ['ws://127.0.0.1:1'] }]],
  addNonVoter: [['FORBIDDEN', { kind: 'addNonVoter', region: regionId('south'), urls: ['ws://127.0.0.1:1'] }]],
  setVoting: [['FORBIDDEN', { kind: 'setVoting', region: regionId('south'), voting: false }]],
  removeRegion: [['FORBIDDEN', { kind: 'removeRegion', region: regionId('south') }]],
  evictRegion: [['FORBIDDEN', { kind: 'evictRegion', region: regionId('south') }]],
};

interface Route {
  /** `public` routes need no token, and are only checked for the secret. */
  readonly status: number | readonly number[] | 'public';
  /** Replaces `*`, or follows a path without one. */
  readonly rest?: string | ((handles: Handles) => string);
  readonly body?: object;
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

const routes: Readonly<Record<string, Route>> = {
  'GET /v1/kv/*': { status: 403, rest: key },
  'PUT /v1/kv/*': { status: 403, rest: key, body: {} },
  'DELETE /v1/kv/*': { status: 403, rest: key },
  'POST /v1/kv/*': { status: 403, rest: `${key}/swap`, body: { newValue: 'changed', oldValue: null } },
  'GET /v1/kv': { status: 200, rest: '?prefix=' },
  'DELETE /v1/kv': { status: 200, rest: '?prefix=secret/' },
  ...Object.fromEntries(
    httpValueRoutes.flatMap(({ path, method }) => [
      [`GET /v1/${path}/*`, { status: 403, rest: key }],
      [`${method.toUpperCase()} /v1/${path}/*`, { status: 403, rest: key, body: changes[path] ?? {} }],
    ]),
  ),
  'PATCH /v1/doc/*': { status: 403, rest: key, body: {} },
  'PUT /v1/doc/*': { status: 403, rest: key, body: {} },
  'POST /v1/txn': { status: 403, body: { then: [{ get: key }] } },
  'POST /v1/leases': { status: 403, body: { key, ttlMs: 1_000 } },
  'POST /v1/leases/*': { status: 403, rest: `${leaseHandle}/renew` },
  'DELETE /v1/leases/*': { status: 403, rest: leaseHandle },
  'GET /v1/history/*': { status: 403, rest: key },
  'GET /v1/history': { status: 200, rest: '?prefix=' },
  'POST /v1/rollback/*': { status: 403, rest: `${key}?dryRun=true`, body: {} },
  'POST /v1/rollback': { status: 403, rest: '?prefix=&time=1ms&dryRun=true', body: {} },
  'POST /v1/purge/*': { status: 403, rest: key, body: {} },
  'GET /v1/watch': { status: 200, rest: '?prefix=&cursor=' },
  'GET /v1/receipts/*': { status: 200, rest: ({ receipt }) => encodeURIComponent(receipt) },
  'GET /v1/tickets/*': { status: [200, 403, 404], rest: ({ ticket }) => encodeURIComponent(ticket) },
  'GET /v1/conflicts': { status: 200 },
  'GET /v1/regions': { status: 200 },
  'GET /v1/status': { status: 200 },
  'GET /openapi.json': { status: 200 },
  'GET /v1/schemas': { status: 200 },
  'GET /v1/schemas/*': { status: 404, rest: 'other' },
  'PUT /v1/schemas/*': { status: 403, rest: 'other', body: { keys: ['**'] } },
  'DELETE /v1/schemas/*': { status: 403, rest: 'other' },
  'GET /v1/rules': { status: 200 },
  'PUT /v1/rules/protection/*': { status: 403, rest: 'other', body: { keys: ['**'] } },
  'PUT /v1/rules/global/*': { status: 403, rest: 'other', body: { keys: ['**'] } },
  'PUT /v1/rules/freeze/*': { status: 403, rest: 'other', body: { keys: ['**'], untilMs: 1 } },
  'DELETE /v1/rules/protection/*': { status: 403, rest: 'other' },
  'DELETE /v1/rules/global/*': { status: 403, rest: 'other' },
  'DELETE /v1/rules/freeze/*': { status: 403, rest: 'other' },
  'GET /v1/violations': { status: 200 },
  'POST /v1/validate/*': { status: 403, rest: key, body: {} },
  'GET /v1/access': { status: 403 },
  'GET /v1/access/self': { status: 200 },
  'PUT /v1/access/roles/*': { status: 403, rest: 'shop', body: { rules: [{ prefix: '', allow: ['read'] }] } },
  'DELETE /v1/access/roles/*': { status: 403, rest: 'shop' },
  'POST /v1/access/tokens': { status: 403, body: { name: 'more', roles: ['shop'], endMs: null } },
  'DELETE /v1/access/tokens/*': { status: 403, rest: 'shop' },
  'PUT /v1/access/issuers/*': { status: 403, rest: 'own', body: {} },
  'DELETE /v1/access/issuers/*': { status: 403, rest: 'corp' },
  'PUT /v1/access/bindings/*': { status: 403, rest: 'own', body: {} },
  'DELETE /v1/access/bindings/*': { status: 403, rest: 'shop' },
  'POST /v1/access/explain': { status: 403, body: { token: '' } },
  'GET /v1/access/login': { status: 'public' },
  'GET /livez': { status: 'public' },
  'GET /readyz': { status: 'public' },
  'GET /': { status: 'public' },
  'GET /assets/:name': { status: 'public' },
  'GET /metrics': { status: 200 },
  'GET /status': { status: 200 },
  'GET /admin/events': { status: 200 },
  'GET /admin/history': { status: 200 },
  'GET /admin/revisions': { status: 200 },
  'POST /admin/revisions': { status: 403, body: { enabled: false } },
  'GET /admin/upgrade': { status: 200 },
  'POST /admin/upgrade': { status: 403, body: { finalize: true } },
  'GET /admin/members': { status: 200 },
  'GET /admin/regions': { status: 200 },
  'GET /admin/regions/:region/leased-keys': { status: 403 },
  'GET /admin/backup': { status: 403 },
  'POST /admin/members': { status: 403, body: { remove: ['a'] } },
  'POST /admin/backup/cut': { status: 403, body: { step: 'record', partitions: [0] } },
  'POST /admin/backup/restore': { status: 403, body: { savedAtMs: 0 } },
  'GET /nodes/*': { status: 403, rest: 'region-1/a/admin/backup' },
  'POST /nodes/*': { status: 403, rest: 'region-1/b/admin/backup/cut', body: { step: 'record', partitions: [0] } },
  'PUT /v1/access/tokens/*': { status: 403, rest: '0123456789ab', body: {} },
  'POST /admin/transfer': { status: 403, body: {} },
  'POST /admin/regions': { status: 403, body: { evict: 'south' } },
  'POST /chaos/cut': { status: 403, body: { peers: ['a'] } },
  'POST /chaos/heal': { status: 403, body: {} },
  'GET /chaos/nodes': { status: 403 },
  'POST /chaos/nodes': { status: 403, body: { action: 'pause', node: 'a' } },
};

const served = new Set<string>();
let secure: SecureRegion;
let token: string;
let admin: TokenClient;
let shop: TokenClient;
let handles: Handles;

function noteRoutes(message: unknown): void {
  (message as { readonly fastify: FastifyInstance }).fastify.addHook('onRoute', ({ method, url }) => {
    for (const one of [method].flat()) if (one !== 'HEAD') served.add(`${one} ${url}`);
  });
}

beforeAll(async () => {
  subscribe('fastify.initialization', noteRoutes);
  secure = await SecureRegion.start(['a'], { partitions: 1, consulPort: 0 });
  unsubscribe('fastify.initialization', noteRoutes);
  token = await secure.token('shop', [{ prefix: 'shop/', allow: ['read', 'write', 'watch'] }]);
  [admin, shop] = [await secure.connect(bootstrapToken), await secure.connect(token)];
  const watched = await admin.ask({ kind: 'watch', key: '', prefix: true, cursor: '' });
  const written = await admin.ask({ kind: 'set', key, value: utf8Encode(secret), consistent: false });
  await admin.ask({ kind: 'leaseGrant', lease, key, ttlMs: 600_000 });
  await admin.ask(setOf(key, secret, lease));
  // Its stored result has the secret.
  await admin.ask({ kind: 'swap', key, newValue: value, oldValue: null });
  const ticket = ticketText({ region: regionId('region-1'), partition: 0, client: admin.client, sequence: admin.last });
  await admin.ask(setOf('shop/visible', 'x'));
  if (watched.kind !== 'watch' || written.kind !== 'key') throw new Error('the administrator was refused');
  handles = { ticket, receipt: written.receipt ?? '', cursor: watched.cursor };
});
afterAll(() => secure.region.stop());

function textOf(answers: readonly Answer[]): string {
  return JSON.stringify(answers, (_name, part: unknown) => {
    const bytes = part instanceof Uint8Array ? part : (part as { readonly data?: number[] } | null)?.data;
    return bytes === undefined ? part : Buffer.from(bytes).toString();
  });
}

/** An error may repeat the key that the caller named. */
async function expectIsolated(told: string, isError: boolean): Promise<void> {
  for (const form of [secret, btoa(secret), ...(isError ? [] : [key])]) expect(told).not.toContain(form);
  expect(await admin.value(key)).toBe(secret);
}

/** A stream is read up to the key that the token may see, which sorts after the secret one. */
async function bodyOf(response: Response): Promise<string> {
  const isStream = response.headers.get('content-type') === 'text/event-stream';
  let text = '';
  for await (const chunk of response.body ?? []) {
    text += Buffer.from(chunk as Uint8Array).toString();
    if (isStream && text.includes('shop/visible')) break;
  }
  return text;
}

describe('over WebSocket', () => {
  test('the isolation table covers every operation', () => {
    const kinds = Object.values(operationLayout.alternatives).map(({ kind }) => kind);
    const withRows = Object.entries(operations).filter(([, rows]) => rows.length > 0);
    expect(new Set(withRows.map(([kind]) => kind))).toEqual(new Set(kinds));
  });

  const rows = Object.entries(operations).flatMap(([kind, its]) => its.map((row, at) => [kind, at, ...row] as const));
  test.each(rows)('%s (row %i) ends with %s, and reveals and changes nothing', async (kind, _at, expected, given) => {
    const operation = typeof given === 'function' ? given(handles) : given;
    const answer = await shop.ask(operation);
    expect(`${operation.kind} ${outcomeOf(answer)}`).toMatch(new RegExp(`^${kind} (${expected})$`));
    // Later batches of a watch arrive before this response.
    await shop.value(own);
    const answers = shop.socket.of('answer').filter(({ requestId }) => requestId === shop.last - 1);
    await expectIsolated(textOf(answers.map((one) => one.answer)), answer.kind === 'error');
  });

  test('a write that reuses the write ID of another token does not get the stored result of the original write', async () => {
    const { client, sequence } = assertPresent(parseTicket(handles.ticket), 'the ticket is valid');
    const answer = await shop.ask({ kind: 'swap', key: own, newValue: value, oldValue: null }, { client, sequence });
    await expectIsolated(textOf([answer]), false);
  });
});

describe('over HTTP', () => {
  test('the isolation table covers every route of both ports', () => {
    expect(Object.keys(routes).toSorted()).toEqual([...served].toSorted());
  });

  test.each(Object.entries(routes))('%s reveals and changes nothing', async (route, { status, rest = '', body }) => {
    const request = route.replace('*', '') + (typeof rest === 'function' ? rest(handles) : rest);
    const port = /^\w+ \/(v1\/|openapi)/.test(route) ? 'client' : 'admin';
    const response = await secure.fetch(request, { token, body, port });
    const told = await bodyOf(response);
    expect(status === 'public' || [status].flat().includes(response.status), `${response.status} ${told}`).toBe(true);
    await expectIsolated(told, response.status === 403);
    const stranger = await secure.fetch(request, { token: 'unknown', body, port });
    expect(stranger.status === 401).toBe(status !== 'public');
    await expectIsolated(await stranger.text(), false);
  });
});

describe('over the Consul API', () => {
  const lock = 'secret/lock';
  const kv = (Verb: string, Key: string): object[] => [{ KV: { Verb, Key, Session: 'SESSION' } }];
  const verbs = [
    'set',
    'cas',
    'lock',
    'unlock',
    'get',
    'delete',
    'delete-cas',
    'check-index',
    'check-session',
    'check-not-exists',
  ];
  type ConsulRow = readonly [status: number, rest: string, body?: object];
  /** `SESSION` stands for the administrator's session, which has the secret as its name and holds a lock. */
  const consulRows: Readonly<Record<string, readonly ConsulRow[]>> = {
    'GET /v1/kv/': [
      ...['', '?raw', '?stale', '?index=999999'].map((query): ConsulRow => [403, key + query]),
      ...['?recurse', '?keys', '?keys&separator=/', '?recurse&index=999999&wait=1ms'].map((query): ConsulRow => [
        200,
        query,
      ]),
      [404, 'secret/?recurse'],
    ],
    'PUT /v1/kv/': [key, `${key}?cas=0`, `${lock}?release=SESSION`, `${own}?acquire=SESSION`].map((rest) => [
      403,
      rest,
    ]),
    'DELETE /v1/kv/': [key, `${key}?cas=1`, 's?recurse', '?recurse'].map((rest) => [403, rest]),
    'PUT /v1/txn': [
      ...verbs.map((verb) => kv(verb, key)),
      kv('get-tree', 's'),
      kv('delete-tree', ''),
      kv('lock', own),
    ].map((body) => [403, '', body]),
    'PUT /v1/session/create': [[200, '', { ID: 'SESSION' }]],
    'PUT /v1/session/renew/': [[403, 'SESSION']],
    'PUT /v1/session/destroy/': [[403, 'SESSION']],
    'GET /v1/session/info/': [[403, 'SESSION']],
    'GET /v1/session/list': [[200, '']],
    'GET /v1/session/node/': [[200, 'a']],
    'GET /v1/status/leader': [[200, '']],
    'GET /v1/status/peers': [[200, '']],
    'GET /v1/catalog/datacenters': [[200, '']],
    'GET /v1/agent/self': [[200, '']],
  };
  const as = (caller: string): ConsulClient => new ConsulClient(secure.server, { token: caller });
  let session: string;

  beforeAll(async () => {
    session = await as(bootstrapToken).createSession({ Name: secret });
    await as(bootstrapToken).json(`PUT /v1/kv/${lock}?acquire=${session}`, secret);
  });

  test('the isolation table covers every route', () => {
    const names = consulRoutes.flatMap(({ path, methods }) => [...methods.keys()].map((method) => `${method} ${path}`));
    expect(Object.keys(consulRows).toSorted()).toEqual(names.toSorted());
  });

  const rows = Object.entries(consulRows).flatMap(([route, its]) =>
    its.map(([status, rest, body], at) => ({ line: route + rest, at, status, body })),
  );
  test.each(rows)(
    '$line (row $at) ends with $status, and reveals and changes nothing',
    async ({ line, status, body }) => {
      const call = (caller: string): Promise<string> =>
        as(caller).outcome(line.replace('SESSION', session), body && JSON.stringify(body).replace('SESSION', session));
      const told = await call(token);
      expect(told).toMatch(new RegExp(`^${status} `));
      if (status !== 403) expect(told).not.toMatch(new RegExp(`secret/|${session}`));
      await expectIsolated(told, status === 403);
      expect(await call('unknown')).toMatch(/^403 ACL not found/);
      expect(await as(bootstrapToken).json(`GET /v1/kv/${lock}`)).toMatchObject([{ Session: session }]);
    },
  );
});
