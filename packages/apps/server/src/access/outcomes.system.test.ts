import { clientId, regionId, utf8Encode, type ClientId } from '@skerry/base';
import { ticketText, type Answer, type RequestMessage } from '@skerry/protocol';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TestRegion } from '../testing/region.ts';
import { TestClient } from '../testing/test-client.ts';
import { until } from '../testing/until.ts';

type Operation = RequestMessage['operation'];

const admin = 'the-bootstrap-token';
const secret = utf8Encode('hunter2');
const tokens = { admin, shop: '', auditor: '' };
let region: TestRegion;
let sessionCount = 0;

function urlOf(path: string): string {
  return (region.node('a').server?.clientUrl.replace('ws:', 'http:') ?? '') + path;
}

async function makeToken(name: string, prefix: string, allow: readonly string[]): Promise<string> {
  const headers = { authorization: `Bearer ${admin}`, 'content-type': 'application/json', connection: 'close' };
  const role = JSON.stringify({ rules: [{ prefix, allow }] });
  await fetch(urlOf(`/v1/access/roles/${name}`), { method: 'PUT', headers, body: role });
  const body = JSON.stringify({ name, roles: [name], endMs: null });
  const response = await fetch(urlOf('/v1/access/tokens'), { method: 'POST', headers, body });
  return ((await response.json()) as { token: string }).token;
}

async function connect(who: keyof typeof tokens): Promise<TestClient> {
  const headers = { authorization: `Bearer ${tokens[who]}` };
  return TestClient.greeted(region.node('a').server?.clientUrl ?? '', { headers });
}

/** `client`: the operation is the first write of this session. */
async function ask(who: keyof typeof tokens, operation: Operation, client?: ClientId): Promise<Answer | undefined> {
  const connection = await connect(who);
  connection.request(1, operation, client && { client, sequence: 1, answeredBelow: 1, retry: false });
  await until('an answer', () => connection.of('answer').length === 1);
  connection.socket.close();
  return connection.of('answer')[0]?.answer;
}

async function newClient(suffix = String(++sessionCount).padStart(20, '0')): Promise<ClientId> {
  const connection = await connect('admin');
  connection.socket.close();
  return clientId((connection.of('welcome')[0]?.nowMs ?? 0).toString(16).padStart(12, '0') + suffix);
}

function resolving(client: ClientId): Operation {
  return { kind: 'resolve', ticket: ticketText({ region: regionId('region-1'), partition: 0, client, sequence: 1 }) };
}

async function writtenByAdmin(operation: Operation): Promise<ClientId> {
  const client = await newClient();
  await ask('admin', operation, client);
  return client;
}

const swapOf = (key: string): Operation => ({ kind: 'swap', key, newValue: null, oldValue: utf8Encode('other') });
const readOf = (key: string): Operation => ({ kind: 'txn', compares: [], then: [{ kind: 'get', key }], otherwise: [] });
const addTo = (key: string): Operation => ({
  kind: 'update',
  key,
  change: { type: 'counter', action: 'add', amount: 7 },
  consistent: true,
});

beforeAll(async () => {
  region = await TestRegion.start(['a'], { bootstrapToken: admin, partitions: 1 });
  await region.untilReady('a');
  tokens.shop = await makeToken('shop', 'shop/', ['read', 'write']);
  tokens.auditor = await makeToken('auditor', 'secret/', ['read']);
  await writtenByAdmin({ kind: 'set', key: 'secret/password', value: secret, consistent: true });
});
afterAll(() => region.stop());

describe.each([
  ['a refused swap', swapOf, 'secret/password', { value: secret }],
  ['a transaction', readOf, 'secret/password', { results: [{ value: secret }] }],
  ['a counter update', addTo, 'secret/count', { view: { type: 'counter' } }],
])('the value in the result of %s', (_, operationOn, key, value) => {
  test('is returned by a lookup of the outcome only to a token that may read the key', async () => {
    const client = await writtenByAdmin(operationOn(key));
    const hidden = await ask('shop', resolving(client));
    const shown = await ask('auditor', resolving(client));
    expect(shown).toMatchObject(value);
    expect(hidden).not.toMatchObject(value);
    expect(hidden).toMatchObject({ outcome: (shown as { outcome: string }).outcome });
    expect(JSON.stringify(hidden)).not.toMatch(/secret|"version":"/);
  });

  test('is returned to a retry, but not to a different write that reuses the write ID', async () => {
    const client = await writtenByAdmin(operationOn(key));
    expect(await ask('shop', operationOn('shop/x'), client)).toMatchObject({ code: 'SEQUENCE_ANSWERED' });
    expect(await ask('admin', operationOn(key), client)).toMatchObject(value);
  });
});

test('the receipt of a quorum-less write can be queried only by tokens with access to the written key', async () => {
  const write = await ask(
    'admin',
    { kind: 'set', key: 'secret/x', value: secret, consistent: false },
    await newClient(),
  );
  const { receipt, version } = write as { receipt: string; version: string };
  const query = { kind: 'receipt', receipt, wait: true } as const;
  expect(await ask('auditor', query)).toMatchObject({ state: 'promoted', version });
  expect(await ask('shop', query)).toMatchObject({ state: 'unknown', version: null });
});

test('a client can neither fence nor use the client IDs that nodes use for lease commands', async () => {
  const client = await newClient('f'.repeat(20));
  expect(await ask('shop', resolving(client))).toMatchObject({ code: 'FORBIDDEN' });
  expect(await ask('shop', swapOf('shop/x'), client)).toMatchObject({ code: 'FORBIDDEN' });
});

test('acknowledging a write discards the stored results of earlier writes, even if the client disconnects without waiting', async () => {
  const client = await writtenByAdmin(swapOf('secret/password'));
  const connection = await connect('admin');
  const operation = { kind: 'resolve', ticket: `region-1:0:${client}:2:ack` } as const;
  connection.send({ kind: 'request', requestId: 1, operation, timeoutMs: 5_000 });
  connection.socket.close();
  await until('the result is discarded', async () => (await ask('admin', resolving(client)))?.kind === 'error');
  expect(await ask('admin', resolving(client))).toMatchObject({ code: 'TICKET_UNKNOWN' });
});

test('after a restart, looking up the outcome of a write by ticket, write ID or receipt still reveals only what the token may read', async () => {
  const client = await writtenByAdmin(swapOf('secret/password'));
  const write = { kind: 'set', key: 'secret/y', value: secret, consistent: false } as const;
  const { receipt, version } = (await ask('admin', write, await newClient())) as { receipt: string; version: string };
  const query = { kind: 'receipt', receipt, wait: true } as const;
  await ask('admin', query);
  await region.node('a').server?.stop();
  await region.startNode('a', { bootstrap: ['a'] });
  await region.untilReady('a');
  expect.soft(await ask('shop', resolving(client))).toMatchObject({ outcome: 'refused', value: null, version: null });
  expect.soft(await ask('auditor', resolving(client))).toMatchObject({ outcome: 'refused', value: secret });
  expect.soft(await ask('shop', swapOf('shop/x'), client)).toMatchObject({ code: 'SEQUENCE_ANSWERED' });
  expect.soft(await ask('auditor', query)).toMatchObject({ state: 'promoted', version });
  expect.soft(await ask('shop', query)).toMatchObject({ state: 'unknown', version: null });
});
