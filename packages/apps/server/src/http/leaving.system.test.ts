import { parseTicket } from '@skerry/protocol';
import type { Answer, KeyAnswer } from '@skerry/replica';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { HttpApiHarness } from '../testing/http-api-harness.ts';
import { until } from '../testing/until.ts';

const found: KeyAnswer = { kind: 'key', valid: true, timeout: false, value: Buffer.from('v'), version: '5' };
const eventSource = { accept: 'text/event-stream' };

let harness: HttpApiHarness;
let url: string;
beforeEach(async () => {
  harness = new HttpApiHarness(() => null);
  url = await harness.api.app.listen({ host: '127.0.0.1', port: 0 });
});
afterEach(() => harness.api.terminate());

describe('a node that stops', () => {
  test('fails unfinished requests with STOPPING, and gives a write a ticket for looking up its outcome', async () => {
    const reading = fetch(`${url}/v1/kv/k`);
    const writing = fetch(`${url}/v1/kv/k`, { method: 'PUT', body: 'v' });
    await until('both', () => harness.requests.length === 2);
    await harness.api.stop(20);
    const [read, write] = [await reading, await writing];
    expect([read.status, write.status]).toEqual([503, 503]);
    expect(await read.json()).toMatchObject({ code: 'STOPPING' });
    const { ticket, ...problem } = (await write.json()) as { ticket: string };
    expect(problem).toMatchObject({ code: 'STOPPING', definite: false });
    const { client, sequence } = harness.requests.find(({ id }) => id !== undefined)?.id ?? {};
    expect(parseTicket(decodeURIComponent(ticket.replace('/v1/tickets/', '')))).toMatchObject({
      region: 'north',
      client,
      sequence,
    });
  });

  test('sends Connection: close with the responses that it still completes', async () => {
    const reading = fetch(`${url}/v1/kv/k`);
    await until('the request', () => harness.requests.length === 1);
    const stopped = harness.api.stop(5_000);
    harness.answer(0, found);
    expect((await reading).headers.get('connection')).toBe('close');
    await stopped;
  });
});

describe('an EventSource client', () => {
  const state: Answer = { kind: 'watch', events: [], cursor: 'north:1', reset: 'last' };

  test('gets an error event from a node that is not serving, so that it reconnects, while other clients get 503', async () => {
    harness.api.rejectClients({ code: 'STOPPING', detail: 'the node is starting' });
    const stopping = harness.api.stop(0);
    const [stream, plain] = await Promise.all([
      harness.api.app.inject({ url: '/v1/watch?key=k', headers: eventSource }),
      harness.api.app.inject({ url: '/v1/watch?key=k' }),
    ]);
    expect([stream.statusCode, stream.headers['content-type']]).toEqual([200, 'text/event-stream']);
    expect(stream.body).toMatch(/^retry: \d+\nevent: error\ndata: \{.*"STOPPING".*\}\n\n$/);
    expect(plain.statusCode).toBe(503);
    await stopping;
  });

  test('gets an error event from an overloaded node, so that it reconnects', async () => {
    harness.reply = () => ({ kind: 'error', code: 'OVERLOADED', detail: 'too many' });
    const stream = await fetch(`${url}/v1/watch?key=k`, { headers: eventSource });
    expect([stream.status, await stream.text()]).toEqual([200, expect.stringContaining('event: error\n')]);
    expect((await fetch(`${url}/v1/watch?key=k`)).status).toBe(503);
  });

  test('gets the full state if it reconnects with an invalid cursor', async () => {
    harness.reply = ({ operation }) =>
      'cursor' in operation && operation.cursor === '' ? state : { kind: 'error', code: 'CURSOR_INVALID', detail: 'c' };
    const resumed = await fetch(`${url}/v1/watch?key=k`, { headers: { ...eventSource, 'last-event-id': 'north:1.2' } });
    expect(resumed.status).toBe(200);
    const { value } = (await resumed.body?.getReader().read()) ?? {};
    expect(new TextDecoder().decode(value)).toContain('"reset":"last"');
    expect((await fetch(`${url}/v1/watch?key=k&cursor=north:1.2`)).status).toBe(400);
  });

  test('gets headers that turn off buffering in nginx', async () => {
    harness.reply = () => state;
    const { headers, body } = await fetch(`${url}/v1/watch?key=k`, { headers: eventSource });
    expect([headers.get('x-accel-buffering'), headers.get('cache-control')]).toEqual(['no', 'no-store']);
    await body?.cancel();
  });
});

test('oversized headers are rejected with the limit', async () => {
  const response = await fetch(`${url}/v1/kv/k`, { headers: { cookie: 'x'.repeat(20_000) } });
  expect(await response.json()).toMatchObject({
    code: 'BAD_REQUEST',
    detail: expect.stringContaining('headers exceed the limit of 16384 bytes') as string,
  });
});
