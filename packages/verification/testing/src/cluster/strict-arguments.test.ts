import type { Page, TxnCompare } from '@skerry/client';
import { expect, onTestFinished, test } from 'vitest';
import { startVirtualCluster } from './virtual-cluster.ts';

const cluster = await startVirtualCluster();
const db = await cluster.connect('local');

const guarded = (condition: unknown) =>
  db.txn({ if: [condition as TxnCompare], then: [{ set: 'fenced', value: 'v' }] });

test.for<[unknown, string]>([
  [{ key: 'lock' }, 'the condition on "lock" has no value or version'],
  [{ key: 'lock', version: undefined }, 'has no value or version'],
  [{ key: 'lock', exists: true }, 'has no option "exists"'],
  [{ key: 'lock', relation: '>' }, "add relation: '>' for an existing one"],
  [{ key: 'lock', value: undefined }, 'value: expected a string, a Uint8Array or null'],
  [{ key: 'lock', value: null, relation: '>' }, 'has a relation but no version'],
  [{ key: 'lock', version: 0 }, 'version: expected a string, or null for a missing key, got a number (0)'],
  [{ key: 'lock', version: false }, 'version: expected a string'],
  [{ key: 'lock', version: null, relation: '!=' }, "relation: expected '<', '=' or '>'"],
  [undefined, 'a condition of a transaction: expected an object'],
  [false, 'a condition of a transaction: expected an object'],
])('the condition %j throws, and writes nothing', async ([condition, message]) => {
  const builder = db.txn().if(condition as TxnCompare);
  for (const call of [() => guarded(condition), () => builder.then({ set: 'fenced', value: 'v' }).commit()]) {
    await expect(call()).rejects.toThrow(TypeError);
    await expect(call()).rejects.toThrow(message);
  }
  expect((await db.get('fenced')).value).toBeNull();
});

test('a hole in the list of conditions throws', async () => {
  const conditions: TxnCompare[] = [];
  conditions.length = 1;
  await expect(db.txn({ if: conditions })).rejects.toThrow(TypeError);
});

test('a condition with a value and a version needs both to hold', async () => {
  const old = await db.set('both', 'v');
  const { version } = await db.set('both', 'v');
  const holds = async (condition: object) => (await db.txn({ if: [condition as TxnCompare] })).succeeded;
  expect(await holds({ key: 'both', value: 'v', version })).toBe(true);
  expect(await holds({ key: 'both', value: 'v', version: old.version })).toBe(false);
  expect(await holds({ key: 'both', value: 'w', version })).toBe(false);
  expect(await holds({ key: 'both', version: null, relation: '>' })).toBe(true);
});

test.for<[string, unknown, string]>([
  ['a Buffer', Buffer.from('ab'), 'base64'],
  ['a nested Buffer', { files: [Buffer.from('ab')] }, 'base64'],
  ['a Date', new Date(0), 'toISOString()'],
  ['an invalid Date', [new Date(Number.NaN)], 'toISOString()'],
  ['a URL', new URL('https://example.com/'), 'its toJSON()'],
  ['an object with toJSON', { cents: 5, toJSON: () => '0.05' }, 'its toJSON()'],
])('a map refuses %s, which JSON would alter', async ([, field, advice]) => {
  await expect(db.map<object>('map').update({ field })).rejects.toThrow(advice);
  await expect(db.txn({ then: [{ map: 'map', update: { field } }] })).rejects.toThrow(TypeError);
  expect((await db.map('map').get()).value).toBeNull();
});

test('a listing and a watch name the true type of each value', async () => {
  await db.boundedCounter('type/boundedCounter').add(1);
  await db.counter('type/counter').add(1);
  await db.flag('type/flag').enable();
  await db.map('type/map').update({ a: 1 });
  await db.set('type/register', new Uint8Array([0xff]));
  const { entries } = await db.list('type/');
  const watch = db.watch('type/', { prefix: true, cursor: '' });
  const { events } = (await watch.next()).value!;
  await watch.return();
  for (const items of [entries, events]) {
    const views = items.map(({ view }) => view!);
    expect(views).toEqual([
      { type: 'boundedCounter', total: 1n, regions: [{ region: 'local', left: 1n }] },
      { type: 'counter', total: 1n },
      { type: 'flag', enabled: true },
      { type: 'map', map: { a: 1 } },
      { type: 'register', bytes: { type: 'register', value: Uint8Array.of(0xff) } },
    ]);
    for (const view of views) expect(view.valueType).toBe(view.type);
    for (const item of items) expect(item).not.toHaveProperty('value');
    expect(() => views.map((view) => view.type === 'register' && view.value)).toThrow('notText(view)');
  }
});

test('only a missing key has the value null', async () => {
  await db.set('null/binary', Uint8Array.of(0xff));
  await db.set('null/expired', 'x', { expiresInMs: 1_000 });
  await cluster.advance(3_000);
  const listed = [await db.list('null/', { keysOnly: true }), await db.list('null/', { withExpired: true })];
  expect(listed.flatMap(({ entries }) => entries.map(({ value }) => value))).toEqual([undefined, undefined, undefined]);
  const { results } = await db.txn({ then: [{ get: 'null/binary' }, { get: 'null/missing' }] });
  expect(() => results[0]!.value).toThrow('notText(view)');
  expect(results[1]!.value).toBeNull();
  await db.delete('null/binary');
  expect((await db.history('null/binary')).entries.map(({ value }) => value)).toEqual([null, undefined]);
});

test('a position of null starts at the beginning, so that one loop reads all pages', async () => {
  for (const name of ['a', 'b', 'c']) await db.set(`page/${name}`, name);
  const keys: string[] = [];
  let after: string | null = null;
  do {
    const page: Page = await db.list('page/', { after, limit: 2 });
    keys.push(...page.entries.map(({ key }) => key));
    after = page.next;
  } while (after !== null);
  expect(keys).toEqual(['page/a', 'page/b', 'page/c']);
  expect((await db.conflicts('page/', { before: null })).entries).toEqual([]);
  expect((await db.history('page/a', { before: null })).entries).toHaveLength(1);
  await db.counter('page/count').add(1);
  const watch = db.counter('page/count').watch({ cursor: null });
  expect((await cluster.finish(watch.next())).value?.value).toBe(1n);
  await watch.return();
});

test('entries yields no more keys than its limit, across pages', async () => {
  const small = await startVirtualCluster({ limits: { listLimitMax: 2 } });
  onTestFinished(() => small.close());
  const client = await small.connect();
  for (const key of 'abcde') await client.set(key, key);
  const found: string[] = [];
  for (const limit of [1, 3, Infinity, undefined]) {
    let keys = '';
    for await (const { key } of client.entries('', { limit })) keys += key;
    found.push(keys);
  }
  expect(found).toEqual(['a', 'abc', 'abcde', 'abcde']);
  for (const limit of [-1, 1.5, Number.NaN])
    await expect(client.entries('', { limit }).next()).rejects.toThrow('limit');
});

test('the calls of the cluster refuse an unknown option', async () => {
  await expect(cluster.converged({ timeout: 5 } as object)).rejects.toThrow('converged() has no option "timeout"');
  await expect(cluster.connect('local', { endpoints: [] } as object)).rejects.toThrow('has no option "endpoints"');
});

test.for([{ dryRun: true }, { startMs: 1 }, { minBakeMs: 1 }])(
  'a freeze with %j throws, and freezes nothing',
  async (field) => {
    const freeze = { kind: 'freeze', name: 'f', keys: ['**'], untilMs: 4_000_000_000_000, ...field } as const;
    await expect(db.setChangeRule(freeze)).rejects.toThrow(/^A freeze has no option/);
    expect(await db.changeRules()).toEqual([]);
  },
);
