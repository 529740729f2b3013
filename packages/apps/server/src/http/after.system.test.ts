import { replicaId } from '@skerry/base';
import { lossQuery, partitionOf } from '@skerry/protocol';
import type { Answer, KeyAnswer } from '@skerry/replica';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { HttpApiHarness } from '../testing/http-api-harness.ts';

const keyIn = (partition: number): string =>
  Array.from({ length: 20 }, (_, at) => `k${at}`).find((name) => partitionOf(name, 4) === partition) ?? '';
const [key, other] = [keyIn(2), keyIn(1)];
const headers = { 'skerry-session': '2:a-8:' };
const partitions = [{ partition: 2, positions: [{ origin: replicaId(10), sequence: 8 }], dots: [] }];
const after = { partitions, waitMs: 1_000, once: true };
const old: KeyAnswer = {
  kind: 'key',
  valid: true,
  timeout: false,
  value: Uint8Array.of(118),
  version: '5',
  behind: true,
};

let harness: HttpApiHarness;
beforeEach(() => {
  harness = new HttpApiHarness(() => old);
});
afterEach(() => harness.api.terminate());

describe('a request with a session header', () => {
  const swap = { newValue: 'n', oldValue: 'o' };
  const total = { ...old, value: null, view: { type: 'counter', total: '3' } } as const;

  test.each<[string, 'GET' | 'POST' | 'PUT', string | object | undefined, Answer]>([
    [`/v1/kv/${key}`, 'GET', undefined, old],
    [`/v1/counter/${key}`, 'GET', undefined, total],
    [`/v1/counter/${key}`, 'POST', { add: 1 }, { ...total, outcome: 'applied' }],
    [`/v1/kv/${key}/swap`, 'POST', swap, { ...old, valid: false, outcome: 'refused' }],
    [`/v1/kv/${key}?consistent=false`, 'PUT', 'v', old],
    ['/v1/kv?prefix=a', 'GET', undefined, { kind: 'list', entries: [], next: null, timeout: false, behind: true }],
    ['/v1/conflicts', 'GET', undefined, { kind: 'conflicts', entries: [], next: null, behind: true }],
  ])(
    "reaches the replica once with the session's positions, and returns the behind flag: %s (%s)",
    async (path, method, body, answer) => {
      harness.reply = () => answer;
      const response = await harness.call(method, path, { headers, ...(body !== undefined && { body }) });
      expect(response.body).toMatchObject({ behind: true });
      expect(harness.requests).toMatchObject([{ after }, lossQuery(partitions)]);
    },
  );

  test('waits until its own timeout if it reads a key', async () => {
    await harness.call('GET', `/v1/kv/${key}?timeout=5000`, { headers });
    expect(harness.requests.map((request) => [request.timeoutMs, request.after])).toEqual([
      [5_000, { partitions, waitMs: null }],
      [lossQuery(partitions).timeoutMs, lossQuery(partitions).after],
    ]);
  });

  test('keeps its session token, and gets the behind flag in a header if it requested raw bytes', async () => {
    const accept = { ...headers, accept: 'application/octet-stream' };
    const response = await harness.api.app.inject({ url: `/v1/kv/${key}`, headers: accept });
    expect([response.body, response.headers['skerry-behind']]).toEqual(['v', 'true']);
    expect(response.headers['skerry-session']).toBe('2:a-8:');
  });

  test("does not wait for the session's writes in other partitions, or at all if the request is a consistent write", async () => {
    await harness.call('GET', `/v1/kv/${other}`, { headers });
    await harness.call('PUT', `/v1/kv/${key}`, { headers, body: 'v' });
    expect(harness.requests.map((request) => request.after)).toEqual([undefined, undefined]);
  });

  test('reports that a failed precondition was checked against a value that may be stale', async () => {
    harness.reply = () => ({
      kind: 'txn',
      timeout: false,
      outcome: 'applied',
      succeeded: false,
      results: [],
      behind: true,
    });
    const { status, body } = await harness.call('PUT', `/v1/kv/${key}`, {
      headers: { ...headers, 'if-match': '"5"' },
      body: 'v',
    });
    expect([status, body]).toMatchObject([
      412,
      { detail: expect.stringContaining('have not reached north') as string },
    ]);
  });

  test.each([`key=${key}&cursor=`, 'prefix=&cursor=', `key=${key}`])(
    "passes on the session's positions and returns the behind flag for the watch %s",
    async (query) => {
      harness.reply = () => ({ kind: 'watch', events: [], cursor: 'c', behind: true });
      const url = await harness.api.app.listen({ host: '127.0.0.1', port: 0 });
      const reader = (await fetch(`${url}/v1/watch?${query}`, { headers })).body!.getReader();
      expect(new TextDecoder().decode((await reader.read()).value)).toContain('"behind":true');
      expect(harness.requests).toMatchObject([{ after }]);
      await reader.cancel();
    },
  );
});
