import type { Answer, KeyAnswer } from '@skerry/replica';
import type { InjectOptions } from 'fastify';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { HttpApiHarness } from '../testing/http-api-harness.ts';

const found: KeyAnswer = { kind: 'key', valid: true, timeout: false, value: Uint8Array.of(118), version: '5.1' };

let harness: HttpApiHarness;
beforeEach(() => {
  harness = new HttpApiHarness(() => found);
});
afterEach(() => harness.api.terminate());

describe('every response names its region', () => {
  const region = { region: 'north' };
  test.each([
    ['a read', { url: '/v1/kv/k' }, found, region],
    ['a 304 response', { url: '/v1/kv/k', headers: { 'if-none-match': '"5.1"' } }, found, null],
    ['bytes', { url: '/v1/kv/k', headers: { accept: 'application/octet-stream' } }, found, null],
    ['a write', { method: 'PUT', url: '/v1/kv/k', payload: 'v' }, { ...found, outcome: 'applied' }, region],
    ['a list', { url: '/v1/kv' }, { kind: 'list', entries: [], next: null, timeout: false }, region],
    [
      'a receipt',
      { url: '/v1/receipts/r' },
      { kind: 'receipt', state: 'unknown', version: null, timeout: false },
      region,
    ],
    ['a resolved ticket', { url: '/v1/tickets/t' }, { ...found, outcome: 'applied' }, region],
    ['regions', { url: '/v1/regions' }, { kind: 'regions', regions: [] }, null],
    ['an error', { url: '/v1/kv/k' }, { kind: 'error', code: 'TICKET_UNKNOWN', detail: 't' }, region],
    ['a timeout', { url: '/v1/kv/k?timeout=1' }, { ...found, valid: false, timeout: true }, region],
    ['an unknown path', { url: '/nowhere' }, null, region],
    ['a malformed path', { url: '/v1/kv/%zz' }, null, region],
  ] as [string, InjectOptions, Answer | null, object | null][])('%s', async (_, call, answer, inBody) => {
    if (answer !== null) harness.reply = () => answer;
    const response = await harness.api.app.inject(call);
    expect(response.headers['skerry-region']).toBe('north');
    if (inBody !== null) expect(response.json()).toMatchObject(inBody);
  });

  test.each([
    ['receipts', 'south:0:000000000001-7', 'RECEIPT_UNKNOWN'],
    ['tickets', `south:0:${'0'.repeat(32)}:7`, 'TICKET_UNKNOWN'],
  ])('a request for %s of another region gets 404 with the name of that region', async (path, name, code) => {
    const { status, body } = await harness.call('GET', `/v1/${path}/${encodeURIComponent(name)}`);
    expect([status, body]).toMatchObject([
      404,
      {
        code,
        region: 'north',
        detail: 'the write was made in region south, but this node is in north: send the request to a node in south',
      },
    ]);
    await harness.call('GET', `/v1/${path}/${encodeURIComponent(name.replace('south', 'north'))}`);
    expect(harness.requests.length).toBe(1);
  });

  test('a watch with a cursor of another region gets the full state, and one with a local cursor resumes', async () => {
    const url = `${await harness.api.app.listen({ host: '127.0.0.1', port: 0 })}/v1/watch?key=k`;
    harness.reply = () => ({ kind: 'watch', events: [], cursor: 'c' });
    for (const cursor of ['south:1', 'north:1', 'c']) {
      const watching = await fetch(url, { headers: { 'last-event-id': cursor } });
      await watching.body?.cancel();
    }
    expect(harness.requests.map(({ operation }) => 'cursor' in operation && operation.cursor)).toEqual([
      '',
      'north:1',
      'c',
    ]);
  });

  test('a watch has the region header, whether it is accepted or refused', async () => {
    const url = `${await harness.api.app.listen({ host: '127.0.0.1', port: 0 })}/v1/watch?key=k`;
    harness.reply = () => ({ kind: 'watch', events: [], cursor: 'c' });
    const watching = await fetch(url);
    expect(watching.headers.get('skerry-region')).toBe('north');
    await watching.body?.cancel();
    harness.reply = () => ({ kind: 'error', code: 'CURSOR_INVALID', detail: 'c' });
    const refused = await fetch(url);
    expect([refused.headers.get('skerry-region'), await refused.json()]).toMatchObject(['north', region]);
  });
});
