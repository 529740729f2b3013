import { globalTicketOf, globalTicketText, notAGlobalCall, type WriteId } from '@skerry/protocol';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { HttpApiHarness } from '../testing/http-api-harness.ts';
import { ticketAddress } from './problem.ts';

let harness: HttpApiHarness;
beforeEach(() => {
  harness = new HttpApiHarness(() => ({
    kind: 'key',
    valid: true,
    timeout: false,
    value: null,
    version: null,
    outcome: 'applied',
  }));
});
afterEach(() => harness.api.terminate());

test("each global write has an ID of its own, with the time of the node's wall clock", async () => {
  const startMs = Date.now();
  await harness.call('PUT', '/v1/kv/k?regions=global', { body: 'v' });
  await harness.call('DELETE', '/v1/kv/k?regions=global');
  const id = { sequence: 1, answeredBelow: 1, retry: false };
  expect(harness.requests).toMatchObject([0, 1].map(() => ({ id, regions: 'global' })));
  const clients = harness.requests.map((request) => request.id?.client ?? '');
  expect(new Set(clients).size).toBe(2);
  for (const client of clients) expect(Number.parseInt(client.slice(0, 12), 16)).toBeGreaterThanOrEqual(startMs);
});

test('a global write that is open when the node stops gets a global ticket', async () => {
  const arrived = new Promise<void>((resolve) => (harness.reply = () => (resolve(), null)));
  const headers = { 'idempotency-key': 'once' };
  const writing = harness.call('PUT', '/v1/kv/k?regions=global', { body: 'v', headers });
  await arrived;
  expect(harness.requests).toHaveLength(1);
  const stopping = harness.api.stop(0);
  const id = harness.requests[0]?.id as WriteId;
  expect(id.idempotency?.mode).toBe('write');
  const ticket = ticketAddress(globalTicketText(globalTicketOf('k', id)));
  expect((await writing).body).toMatchObject({ code: 'STOPPING', definite: false, ticket });
  await stopping;
});

test.each([
  ['GET', '/v1/kv?'],
  ['DELETE', '/v1/kv?prefix=p&'],
  ['POST', '/v1/kv/k/expire?expiresIn=1h&'],

  ['POST', '/v1/counter/k?'],
  ['GET', '/v1/map/k?'],
  ['GET', '/v1/receipts/r?'],
] as const)('%s %sregions=global is refused before its first call', async (method, path) => {
  const { body } = await harness.call(method, `${path}regions=global`);
  expect([body, harness.requests]).toMatchObject([{ code: 'BAD_REQUEST', detail: notAGlobalCall }, []]);
});

test('a global write with a ttl is refused before its lease is granted', async () => {
  const { body } = await harness.call('PUT', '/v1/kv/k?regions=global&ttl=1m', { body: 'v' });
  expect([body, harness.requests]).toMatchObject([{ detail: expect.stringContaining('use expiresIn') }, []]);
});

const create = { body: 'v', headers: { 'if-none-match': '*' } };

test.each([
  ['', true, 'global', true],
  ['', false, undefined, true],
  ['?scope=global', false, 'global', true],
  ['?scope=region', true, undefined, false],
])('a conditional PUT with "%s", where conditions are global: %s', async (query, isGlobal, regions, hasOneWinner) => {
  harness.hasGlobalConditions = isGlobal;
  await harness.call('PUT', `/v1/kv/k${query}`, create);
  expect(harness.requests.map((one) => [one.regions, 'oneWinner' in one.operation])).toEqual([[regions, hasOneWinner]]);
});

test('a condition is repeated as a global call if a second region has just joined', async () => {
  const { reply } = harness;
  harness.reply = (request) =>
    request.regions === 'global' ? reply(request) : { kind: 'error', code: 'SCOPE_REQUIRED', detail: '' };
  await harness.call('PUT', '/v1/kv/k', create);
  expect(harness.requests.map(({ regions }) => regions)).toEqual([undefined, 'global']);
});

test('a refused swap is repeated if its condition is true again', async () => {
  const { reply } = harness;
  harness.reply = (request) =>
    harness.requests.length > 1
      ? reply(request)
      : { kind: 'key', valid: false, timeout: false, value: null, version: null, outcome: 'notApplied' };
  const { body } = await harness.call('POST', '/v1/kv/k/swap?scope=global', {
    body: { newValue: 'v', oldValue: null },
  });
  expect([body, harness.requests.length]).toMatchObject([{ outcome: 'applied' }, 2]);
});

test.each(['scope=region&regions=global', 'scope=global&regions=all', 'scope=global&ttl=1m', 'scope=world'])(
  'a PUT with %s is refused',
  async (query) => {
    const { body } = await harness.call('PUT', `/v1/kv/k?${query}`, { body: 'v' });
    expect([body, harness.requests]).toMatchObject([{ code: 'BAD_REQUEST' }, []]);
  },
);
