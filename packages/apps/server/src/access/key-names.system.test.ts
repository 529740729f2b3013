import type { Answer } from '@skerry/protocol';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { bootstrapToken, SecureRegion, setOf, type TokenClient } from '../testing/secure-region.ts';
import { until } from '../testing/until.ts';
import { accessPrefix } from '../../../node/src/callers/records.ts';

/* I17: a query gives the same response whether or not keys exist that its caller may not see. */

let secure: SecureRegion;
let token: string;
let shop: TokenClient;
let admin: TokenClient;
/** Issued to the token for `shop/` before any of the keys were written. */
const cursors: Map<string, string> = new Map();

function shapeOf(answer: Answer): object {
  if (answer.kind !== 'watch') return answer;
  return { keys: answer.events.map(({ key }) => key), reset: answer.reset };
}

beforeAll(async () => {
  secure = await SecureRegion.start(['a'], {});
  token = await secure.token('shop', [{ prefix: 'shop/', allow: ['read', 'watch'] }]);
  [shop, admin] = [await secure.connect(token), await secure.connect(bootstrapToken)];
  for (const key of ['bank/a', 'bank/b', 'bank/c']) {
    const answer = await shop.ask({ kind: 'watch', key, prefix: true, cursor: null });
    cursors.set(key, answer.kind === 'watch' ? answer.cursor : '');
  }
  for (const key of ['bank/a1', 'shop/1', 'bank/a2']) await admin.ask(setOf(key, 'x'.repeat(300_000)));
  await admin.ask(setOf('bank/b1', 'small'));
}, 30_000);

afterAll(async () => {
  await secure.region.stop();
});

test('the history of a forbidden prefix has no next page', async () => {
  const { body } = await secure.http('GET /v1/history?prefix=bank/a&limit=1', { token });
  expect(body).toMatchObject({ entries: [], next: null });
});

test('the history of a prefix that a token may read only in part pages through the allowed keys only', async () => {
  const { body } = await secure.http('GET /v1/history?prefix=&limit=1', { token });
  expect(body).toMatchObject({ entries: [{ key: 'shop/1' }], next: null });
});

test.each(['the state', 'a cursor'])(
  'a watch from %s does not reveal which forbidden prefix has keys',
  async (from) => {
    const shapes: object[] = [];
    for (const [key, cursor] of cursors)
      shapes.push(
        shapeOf(await shop.ask({ kind: 'watch', key, prefix: true, cursor: from === 'a cursor' ? cursor : '' })),
      );
    expect(shapes).toEqual(shapes.map(() => shapes.at(-1)));
  },
);

test('a listing does not reveal the names of system keys', async () => {
  const list = { kind: 'list', prefix: '', limit: 1, consistent: true, keysOnly: true } as const;
  const [low, high] = [`${accessPrefix}a`, `${accessPrefix}z`];
  expect(await admin.ask({ ...list, after: low })).toEqual(await admin.ask({ ...list, after: high }));
});

test('a watch that access rules restrict receives the additional keys when a changed rule allows them', async () => {
  const client = await secure.connect(await secure.token('grows', [{ prefix: 'shop/', allow: ['watch'] }]));
  await client.ask({ kind: 'watch', key: '', prefix: true, cursor: null });
  await secure.http('PUT /v1/access/roles/grows', { body: { rules: [{ prefix: '', allow: ['watch'] }] } });
  const pages = () => client.socket.of('answer').flatMap(({ answer }) => (answer.kind === 'watch' ? [answer] : []));
  await until('the state is complete', () => pages().some(({ reset }) => reset === 'last'));
  expect(pages().flatMap(({ events }) => events.map(({ key }) => key))).toEqual([
    'bank/a1',
    'bank/a2',
    'bank/b1',
    'shop/1',
  ]);
});
