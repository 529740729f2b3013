import { utf8Encode } from '@skerry/base';
import { expect, test } from 'vitest';
import { apply, prepare, type ApplyOptions } from './apply.ts';
import { findApplied } from './find-applied.ts';
import { plan } from './plan.ts';
import type { Files } from './plan-types.ts';
import { applyRecordKey, hashOf } from './record.ts';
import { filesOf, MemoryStore } from './testing/memory-store.ts';

const prefix = 'shop/';

function numbered(count: number, { text = 'x', pathLength = 0 } = {}): Files {
  return filesOf(Array.from({ length: count }, (_, i) => [String(i).padStart(pathLength, '0'), text]));
}

/** The outcome of an apply, or the code of its refusal. */
async function sync({ db }: MemoryStore, files: Files, options: ApplyOptions = {}): Promise<string> {
  try {
    return (await apply(db, await plan(db, files, { prefix, prune: true }), options)).outcome;
  } catch (error) {
    return (error as { code: string }).code;
  }
}

test('the number of requests for a plan grows linearly with the files, and each request covers hundreds of files', async () => {
  const requestsFor = async (count: number): Promise<number> => {
    const store = new MemoryStore();
    await sync(store, numbered(count), { atomic: false });
    store.requests = 0;
    await plan(store.db, numbered(count, { text: 'y' }), { prefix });
    return store.requests;
  };
  expect([await requestsFor(500), await requestsFor(5_000)]).toEqual([5, 27]);
});

test('the apply record holds 5,000 paths of 75 bytes, and a directory with more files is refused before any request is sent', async () => {
  const store = new MemoryStore();
  expect(await sync(store, numbered(5_200, { pathLength: 75 }), { atomic: false })).toBe('TOO_MANY_FILES');
  expect(store.requests).toBe(0);
  const planned = await plan(store.db, numbered(5_000, { pathLength: 75 }), { prefix });
  expect(prepare(store.db, planned, { atomic: false })).toHaveLength(20);
});

test.each([
  [250, 1, 'applied'],
  [251, 1, 'NOT_ATOMIC'],
  [7, 2 ** 19, 'applied'],
  [8, 2 ** 19, 'NOT_ATOMIC'],
  [1, 2 ** 19 + 1, 'INVALID'],
])('an atomic apply of %i files of %i bytes is %s', async (count, bytes, outcome) => {
  expect(await sync(new MemoryStore(), numbered(count, { text: 'x'.repeat(bytes) }))).toBe(outcome);
});

test.each([
  [8, 4, 'applied'],
  [8, 3, 'MASS_DELETE'],
  [4, 1, 'applied'],
  [1, 0, 'MASS_DELETE'],
])('pruning %i keys down to %i is %s', async (before, after, outcome) => {
  const store = new MemoryStore();
  await sync(store, numbered(before));
  expect(await sync(store, numbered(after))).toBe(outcome);
  expect(store.texts(prefix).size).toBe(outcome === 'applied' ? after : before);
});

test('a hotfix between the plan and the apply refuses all changes', async () => {
  const store = new MemoryStore();
  const planned = await plan(store.db, numbered(2), { prefix });
  store.write('shop/1', 'hotfix');
  expect(await apply(store.db, planned)).toMatchObject({ valid: false, outcome: 'refused', written: 0 });
  expect([...store.texts(prefix)]).toEqual([['1', 'hotfix']]);
});

test('an apply that commits while a plan reads is not reported as drift', async () => {
  const store = new MemoryStore();
  store.beforeList = () => sync(store, numbered(1, { text: 'other' }));
  expect((await plan(store.db, numbered(1), { prefix })).entries).toMatchObject([{ action: 'update' }]);
});

test('an apply record in a newer format is refused, and is not treated as missing', async () => {
  const store = new MemoryStore();
  store.write(applyRecordKey(prefix), '{"version":2,"timeMs":1,"hashes":{}}');
  expect(await sync(store, numbered(1))).toBe('BAD_RECORD');
});

test('a file cannot replace a lock', async () => {
  const { problems } = await plan(new MemoryStore().db, filesOf([['lock/a', 'x']]), { prefix: 'skerry/' });
  expect(problems).toMatchObject([{ key: 'skerry/lock/a' }]);
});

test('the content hash in an apply record is a truncated SHA-256 in base64', () => {
  expect(hashOf(utf8Encode('abc'))).toBe('ungWv48Bz+pBQUDeXa4iIw');
});

test('findApplied names the last apply of a managed key only', async () => {
  const store = new MemoryStore();
  await sync(store, filesOf([['prod/a', 'x']]), { author: 'ci', message: 'first' });
  expect(await findApplied(store.db, 'shop/prod/a')).toMatchObject({ prefix, author: 'ci', message: 'first' });
  expect(await findApplied(store.db, 'shop/prod/b')).toBeNull();
});

test('pruning leaves the keys of excluded files', async () => {
  const store = new MemoryStore();
  await sync(store, numbered(3));
  const { entries } = await plan(store.db, numbered(1), { prefix, prune: true, isExcluded: (path) => path === '2' });
  expect(entries.map(({ key, action }) => [key, action])).toEqual([
    ['shop/1', 'delete'],
    ['shop/2', 'orphan'],
  ]);
});

test.each(['shop/', 'shop/a/b/'])('a plan of %s is refused while shop/a/ is applied', async (nested) => {
  const { db } = new MemoryStore();
  await apply(db, await plan(db, numbered(1), { prefix: 'shop/a/' }));
  await expect(plan(db, numbered(1), { prefix: nested })).rejects.toMatchObject({ code: 'BAD_PREFIX' });
  await expect(plan(db, numbered(1), { prefix: 'shop/ab/' })).resolves.toMatchObject({ record: null });
});

test('the apply record forgets its oldest pruned names before it exceeds its size limit', async () => {
  const store = new MemoryStore({ valueBytesMax: 300 });
  const planOf = (name: string) => plan(store.db, filesOf([[name, 'v']]), { prefix: 'p/', prune: true });
  const names = Array.from({ length: 30 }, (_, index) => `generated-${index}`);
  for (const name of names) await apply(store.db, await planOf(name));
  for (const name of ['generated-0', 'generated-28']) store.write(`p/${name}`, 'v');
  expect(await planOf('generated-29')).toMatchObject({
    entries: [{ key: 'p/generated-28', action: 'drift' }],
    unmanagedKeys: ['p/generated-0'],
  });
});
