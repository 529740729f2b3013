import type { Answer, KeyAnswer } from '@skerry/replica';
import type { InjectOptions } from 'fastify';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { HttpApiHarness } from '../testing/http-api-harness.ts';

const written: KeyAnswer = { kind: 'key', valid: true, timeout: false, value: null, version: '5', outcome: 'applied' };

let harness: HttpApiHarness;
beforeEach(() => {
  harness = new HttpApiHarness(() => written);
});
afterEach(() => harness.api.terminate());

async function send(call: InjectOptions): Promise<[number, unknown]> {
  const response = await harness.api.app.inject(call);
  return [response.statusCode, response.json()];
}

describe('the body of a PUT', () => {
  const put = (headers: Record<string, string>, payload: string | Buffer = '{"port": 1.10}\r\n') =>
    send({ method: 'PUT', url: '/v1/kv/k', payload, headers });

  test.each([
    'application/json',
    'application/json; charset=utf-8',
    'application/yaml',
    'application/xml',
    'text/plain; format=flowed; charset="UTF-8"',
    'application/gzip',
  ])('is stored unchanged with the content type %s', async (type) => {
    const payload = Buffer.from('\uFEFF{"port": 1.10}\r\n');
    expect((await put({ 'content-type': type }, payload))[0]).toBe(200);
    expect(harness.requests[0]?.operation).toMatchObject({ kind: 'set', value: payload });
  });

  test.each([
    [{ 'content-range': 'bytes 5-9/10' }, 400, 'Content-Range'],
    [{ 'content-encoding': 'gzip' }, 415, 'Content-Encoding'],
    [{ 'content-type': 'multipart/form-data; boundary=x' }, 415, 'multipart'],
    [{ 'content-type': 'application/json; charset=windows-1252' }, 415, 'UTF-8'],
  ] as [Record<string, string>, number, string][])(
    'what is not the whole value is refused: %j',
    async (headers, status, word) => {
      const [code, problem] = await put(headers);
      expect([code, problem]).toMatchObject([status, { detail: expect.stringContaining(word) as string }]);
      expect(harness.requests).toEqual([]);
    },
  );

  test.each(['identity', 'UTF-8'])(
    'is accepted with Content-Encoding: %s, which means no compression',
    async (encoding) => {
      expect((await put({ 'content-encoding': encoding }))[0]).toBe(200);
    },
  );

  test('is refused if it is too large, with its size, the limit and the setting', async () => {
    const [status, problem] = await put({}, 'x'.repeat(1_001));
    expect([status, problem]).toMatchObject([
      413,
      { detail: 'the body has 1001 bytes, the limit is 1000; to allow more, raise limits.valueBytesMax on the nodes' },
    ]);
  });
});

describe('a JSON body', () => {
  const add = (payload: Buffer, type = 'application/json') =>
    send({ method: 'POST', url: '/v1/set/k', payload, headers: { 'content-type': type } });
  const element = (): unknown => {
    const operation = harness.requests[0]?.operation;
    return operation?.kind === 'update' && 'element' in operation.change
      ? Buffer.from(operation.change.element).toString()
      : null;
  };

  test('is accepted with a byte-order mark', async () => {
    expect((await add(Buffer.from('\uFEFF{"add": "é"}')))[0]).toBe(200);
    expect(element()).toBe('é');
  });

  test.each([
    ['Windows-1252', Buffer.from('{"add": "caf\xe9"}', 'latin1'), 'not UTF-8'],
    ['UTF-16', Buffer.from('\uFEFF{"add": "a"}', 'utf16le'), 'not UTF-8'],
    ['UTF-16 without a byte-order mark', Buffer.from('{"add": "a"}', 'utf16le'), 'not UTF-8'],
    ['a lone surrogate', Buffer.from('{"add": "\\ud83d"}'), 'lone surrogate'],
  ])('is refused with the cause, instead of getting a replacement character: %s', async (_, payload, word) => {
    const [status, problem] = await add(payload);
    expect([status, problem]).toMatchObject([400, { detail: expect.stringContaining(word) as string }]);
    expect(harness.requests).toEqual([]);
  });

  test('that declares another charset is accepted only if its text is the same as in UTF-8', async () => {
    const type = 'application/json; charset=iso-8859-1';
    expect((await add(Buffer.from('{"add": "a"}'), type))[0]).toBe(200);
    expect(await add(Buffer.from('{"add": "é"}'), type)).toMatchObject([400, { code: 'BAD_REQUEST' }]);
  });
});

test.each([
  [{ get: 'k' }, 413, 'the transaction has 101 operations, the limit is 8'],
  [{ set: 'k', value: 1 }, 400, 'then: 0: '],
])('a transaction with too many steps like %j is refused without a look at its last one', async (step, code, text) => {
  const payload = { then: [...Array<object>(100).fill(step), { unknown: 1 }] };
  const detail = expect.stringContaining(text);
  expect(await send({ method: 'POST', url: '/v1/txn', payload })).toMatchObject([code, { detail }]);
  expect(harness.requests).toEqual([]);
});

describe('a swap with a precondition', () => {
  const results = (value: string | null, version: string | null): Answer => ({
    kind: 'txn',
    timeout: false,
    outcome: 'applied',
    succeeded: false,
    results: [{ key: 'k', value: value === null ? null : Buffer.from(value), version }],
  });
  const swap = (headers: Record<string, string>) =>
    send({ method: 'POST', url: '/v1/kv/k/swap', payload: { newValue: 'b', oldValue: 'a' }, headers });

  test('compares the version and the value in one transaction', async () => {
    harness.reply = () => ({
      kind: 'txn',
      timeout: false,
      outcome: 'applied',
      succeeded: true,
      results: [{ key: 'k', value: null, version: '6' }],
    });
    expect(await swap({ 'if-match': '"5"' })).toMatchObject([200, { outcome: 'applied', version: '6' }]);
    expect(harness.requests[0]?.operation).toMatchObject({
      kind: 'txn',
      compares: [
        { kind: 'version', key: 'k', relation: '=', version: '5' },
        { kind: 'value', key: 'k', equals: new TextEncoder().encode('a') },
      ],
      then: [{ kind: 'set', key: 'k', value: new TextEncoder().encode('b') }],
    });
  });

  test('is refused with 412 for another version, and with 409 for another value', async () => {
    harness.reply = () => results('a', '7');
    expect(await swap({ 'if-match': '"5"' })).toMatchObject([412, { code: 'PRECONDITION_FAILED' }]);
    harness.reply = () => results('z', '5');
    expect(await swap({ 'if-match': '"5"' })).toMatchObject([
      409,
      { valid: false, outcome: 'refused', value: 'z', version: '5' },
    ]);
    expect((await swap({ 'if-match': '*' }))[0]).toBe(409);
    expect((await swap({ 'if-none-match': '*' }))[0]).toBe(412);
  });
});
