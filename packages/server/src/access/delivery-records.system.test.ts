import { utf8Encode } from '@skerry/base';
import { deliveryPrefix, recordKey, recordsUnder, type Answer } from '@skerry/protocol';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { bootstrapToken, outcomeOf, SecureRegion, setOf, type TokenClient } from '../testing/secure-region.ts';
import { until } from '../testing/until.ts';

const recordOf = (prefix: string) => recordKey('apply', prefix);
let secure: SecureRegion;
let admin: TokenClient;

async function clientWith(name: string, prefix: string, allow: string[]): Promise<TokenClient> {
  return secure.connect(await secure.token(name, [{ prefix, allow }]));
}

function keysIn(answer: Answer): string[] {
  if (answer.kind === 'watch') return answer.events.map(({ key }) => key);
  return answer.kind === 'list' ? answer.entries.map(({ key }) => key) : [outcomeOf(answer)];
}

const list = (prefix: string) =>
  ({ kind: 'list', prefix, after: '', limit: 100, keysOnly: true, consistent: true }) as const;
const watch = (key: string) => ({ kind: 'watch', key, prefix: true, cursor: '' }) as const;

beforeAll(async () => {
  secure = await SecureRegion.start(['a'], { partitions: 2 });
  admin = await secure.connect(bootstrapToken);
  const isSet = async () => outcomeOf(await admin.ask(setOf(recordOf('shop/'), '{}'))) === 'key';
  await until('the cluster is finalized', isSet, 20_000);
  await admin.ask(setOf(recordOf('bank/loans/'), '{}'));
  await admin.ask(setOf('shop/a', ''));
});
afterAll(() => secure.region.stop());

it('a record needs the right on all of its prefix', async () => {
  const outcomes = async (client: TokenClient) => [
    outcomeOf(await client.ask({ kind: 'get', key: recordOf('shop/'), consistent: true })),
    outcomeOf(await client.ask(setOf(recordOf('shop/'), '{}'))),
    outcomeOf(
      await client.ask({
        kind: 'txn',
        compares: [],
        then: [{ kind: 'set', key: recordOf('shop/'), value: utf8Encode('{}') }],
        otherwise: [],
      }),
    ),
  ];
  expect(await outcomes(await clientWith('reader', 'sh', ['read']))).toEqual(['key', 'FORBIDDEN', 'FORBIDDEN']);
  expect(await outcomes(await clientWith('writer', 'shop/', ['read', 'write']))).toEqual(['key', 'key', 'txn']);
  for (const [name, prefix] of Object.entries({ part: 'shop/prod/', system: '\0', records: deliveryPrefix }))
    expect(await outcomes(await clientWith(name, prefix, ['read', 'write']))).toEqual(Array(3).fill('FORBIDDEN'));
});

it('a listing or watch of records shows those about the prefixes of the caller', async () => {
  const client = await clientWith('bank', 'bank/', ['read', 'watch']);
  for (const operation of [list(deliveryPrefix), watch(recordsUnder('apply', ''))]) {
    expect(keysIn(await client.ask(operation))).toEqual([recordOf('bank/loans/')]);
  }
  expect(keysIn(await admin.ask(list(deliveryPrefix)))).toEqual([recordOf('bank/loans/'), recordOf('shop/')]);
});

it('no other call sees a record', async () => {
  for (const prefix of ['', '\0', '\0skerry/']) {
    for (const operation of [list(prefix), watch(prefix)])
      expect(keysIn(await admin.ask(operation)).filter((key) => key !== 'shop/a')).toEqual([]);
  }
  const key = recordOf('shop/');
  expect(outcomeOf(await admin.ask({ kind: 'history', key, prefix: false, limit: 1, consistent: true }))).toBe(
    'FORBIDDEN',
  );
  expect(outcomeOf(await admin.ask({ kind: 'swap', key, newValue: null, oldValue: null }))).toBe('FORBIDDEN');
  expect((await secure.http(`GET /v1/kv/${encodeURIComponent(key)}`)).status).toBe(403);
  expect((await secure.http(`GET /v1/kv?prefix=${encodeURIComponent(deliveryPrefix)}`)).status).toBe(403);
});

it('a record that contains or lies in another one is refused, without naming the other', async () => {
  for (const prefix of ['shop/prod/eu/', 'bank/']) {
    const answer = await admin.ask(setOf(recordOf(prefix), '{}'));
    expect(answer).toMatchObject({ code: 'BAD_REQUEST', detail: expect.stringContaining('another prefix') });
    expect(JSON.stringify(answer)).not.toMatch(/loans|"shop\/\\"/);
  }
  expect(outcomeOf(await admin.ask(setOf(recordOf('shop'), '{}')))).toBe('BAD_REQUEST');
  expect(outcomeOf(await admin.ask(setOf(recordOf('shopping/'), '{}')))).toBe('key');
  await admin.ask({ kind: 'delete', key: recordOf('bank/loans/'), consistent: true });
  expect(outcomeOf(await admin.ask(setOf(recordOf('bank/'), '{}')))).toBe('key');
});
