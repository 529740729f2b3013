import { httpDeletedResponseSchema } from '@skerry/protocol';
import type { Answer, ClientRequest } from '@skerry/replica';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { HttpApiHarness } from '../testing/http-api-harness.ts';

/** The keys, of any type, that the replica stores. */
let keys: Set<string>;
/** The number of deletes that succeed before the quorum is lost. */
let answersLeft: number;
let harness: HttpApiHarness;
beforeEach(() => {
  keys = new Set(['a', 'b/', ...Array.from({ length: 300 }, (_, at) => `b/${at}`), 'c']);
  answersLeft = Number.POSITIVE_INFINITY;
  harness = new HttpApiHarness(answer);
});
afterEach(() => harness.api.terminate());

function answer({ operation }: ClientRequest): Answer {
  if (operation.kind === 'list') {
    const under = [...keys].filter((key) => key.startsWith(operation.prefix) && key > operation.after).sort();
    const page = under.slice(0, operation.limit);
    const entries = page.map((key) => ({ key, value: null, version: '1' }));
    return { kind: 'list', entries, next: under.length > page.length ? (page.at(-1) ?? null) : null, timeout: false };
  }
  if (operation.kind !== 'txn') return { kind: 'error', code: 'BAD_REQUEST', detail: operation.kind };
  const results: [] = [];
  if (answersLeft-- <= 0) return { kind: 'txn', timeout: true, outcome: 'notApplied', succeeded: false, results };
  const [one] = operation.otherwise;
  return { kind: 'txn', timeout: false, outcome: 'applied', succeeded: !keys.delete(one?.key ?? ''), results };
}

test('a prefix deletion deletes and counts all keys of the prefix, across pages', async () => {
  const warnings: string[] = [];
  const note = ({ name }: Error): unknown => warnings.push(name);
  process.on('warning', note);
  const { status, body, headers } = await harness.call('DELETE', '/v1/kv?prefix=b%2F');
  expect([status, httpDeletedResponseSchema.parse(body)]).toEqual([200, { deleted: 301, region: 'north' }]);
  expect([...keys]).toEqual(['a', 'c']);
  expect(headers['skerry-session']).toBeDefined();
  expect((await harness.call('DELETE', '/v1/kv?prefix=b%2F')).body).toMatchObject({ deleted: 0 });
  process.off('warning', note);
  expect(warnings).toEqual([]);
});

test('a prefix deletion does not count a key that another client deletes meanwhile', async () => {
  harness.reply = (request) => {
    const answered = answer(request);
    if (request.operation.kind === 'list') keys.delete('b/7');
    return answered;
  };
  expect((await harness.call('DELETE', '/v1/kv?prefix=b%2F')).body).toMatchObject({ deleted: 300 });
});

test('deleting all keys needs both an empty prefix and all=true', async () => {
  for (const query of ['', '?prefix=', '?all=true', '?prefix=&all=false'])
    expect(await harness.call('DELETE', `/v1/kv${query}`)).toMatchObject({
      status: 400,
      body: { code: 'BAD_REQUEST' },
    });
  expect(harness.requests).toEqual([]);
  expect((await harness.call('DELETE', '/v1/kv?prefix=&all=true')).body).toMatchObject({ deleted: 303 });
});

test('a prefix deletion that times out reports how many keys it deleted', async () => {
  answersLeft = 150;
  const { status, body } = await harness.call('DELETE', '/v1/kv?prefix=b%2F&timeout=5000');
  expect([status, body]).toMatchObject([
    504,
    {
      code: 'TIMEOUT',
      definite: false,
      deleted: 150,
      detail: expect.stringContaining('150 keys were deleted') as string,
    },
  ]);
  expect(keys.size).toBe(153);
});
