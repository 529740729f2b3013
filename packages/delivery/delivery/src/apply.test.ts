import { utf8Encode } from '@skerry/base';
import type { Client } from '@skerry/client';
import { proxyOf } from '@skerry/testing/internal';
import { expect, test } from 'vitest';
import { apply, prepare, type ApplyOptions } from './apply.ts';
import { findApplied } from './find-applied.ts';
import { plan } from './plan.ts';
import type { Files } from './plan-types.ts';
import { applyRecordKey, hashOf } from './record.ts';
import { connectToNewNode, countRequests, textsUnder } from './testing/clients.ts';
import { filesOf } from './testing/files.ts';

const prefix = 'shop/';

function numbered(count: number, { text = 'x', pathLength = 0 } = {}): Files {
  return filesOf(Array.from({ length: count }, (_, i) => [String(i).padStart(pathLength, '0'), text]));
}

/** The outcome of an apply, or the code of its refusal. */
async function sync(db: Client, files: Files, options: ApplyOptions = {}): Promise<string> {
  try {
    return (await apply(db, await plan(db, files, { prefix, prune: true }), options)).outcome;
  } catch (error) {
    return (error as { code: string }).code;
  }
}

test('the number of requests for a plan grows linearly with the files, and each request covers hundreds of files', async () => {
  const requestsFor = async (count: number): Promise<number> => {
    const db = await connectToNewNode();
    await sync(db, numbered(count), { atomic: false });
    const requests = countRequests(db);
    await plan(db, numbered(count, { text: 'y' }), { prefix });
    return requests();
  };
  expect([await requestsFor(500), await requestsFor(5_000)]).toEqual([6, 28]);
});

test('the apply record holds 5,000 paths of 75 bytes, and a directory with more files is refused before any request is sent', async () => {
  const db = await connectToNewNode();
  const requests = countRequests(db);
  expect(await sync(db, numbered(5_200, { pathLength: 75 }), { atomic: false })).toBe('TOO_MANY_FILES');
  expect(requests()).toBe(0);
  const planned = await plan(db, numbered(5_000, { pathLength: 75 }), { prefix });
  expect(prepare(db, planned, { atomic: false })).toHaveLength(20);
});

test.each([
  [250, 1, 'applied'],
  [251, 1, 'NOT_ATOMIC'],
  [7, 2 ** 19, 'applied'],
  [8, 2 ** 19, 'NOT_ATOMIC'],
  [1, 2 ** 19 + 1, 'INVALID'],
])('an atomic apply of %i files of %i bytes is %s', async (count, bytes, outcome) => {
  expect(await sync(await connectToNewNode(), numbered(count, { text: 'x'.repeat(bytes) }))).toBe(outcome);
});

test.each([
  [8, 4, 'applied'],
  [8, 3, 'MASS_DELETE'],
  [4, 1, 'applied'],
  [1, 0, 'MASS_DELETE'],
])('pruning %i keys down to %i is %s', async (before, after, outcome) => {
  const db = await connectToNewNode();
  await sync(db, numbered(before));
  expect(await sync(db, numbered(after))).toBe(outcome);
  expect((await textsUnder(db, prefix)).size).toBe(outcome === 'applied' ? after : before);
});

test('a hotfix between the plan and the apply refuses all changes', async () => {
  const db = await connectToNewNode();
  const planned = await plan(db, numbered(2), { prefix });
  await db.set('shop/1', 'hotfix');
  expect(await apply(db, planned)).toMatchObject({ valid: false, outcome: 'refused', written: 0 });
  expect([...(await textsUnder(db, prefix))]).toEqual([['1', 'hotfix']]);
});

test('an apply that commits while a plan reads is not reported as drift', async () => {
  const db = await connectToNewNode();
  let rival: Promise<string> | undefined;
  const overtaken = proxyOf(db, {
    list: async (...args) => {
      await (rival ??= sync(db, numbered(1, { text: 'other' })));
      return db.list(...args);
    },
  });
  expect((await plan(overtaken, numbered(1), { prefix })).entries).toMatchObject([{ action: 'update' }]);
});

test('an apply record in a newer format is refused, and is not treated as missing', async () => {
  const db = await connectToNewNode();
  await db.set(applyRecordKey(prefix), '{"version":2,"timeMs":1,"hashes":{}}');
  expect(await sync(db, numbered(1))).toBe('BAD_RECORD');
});

test('a file cannot replace a lock', async () => {
  const { problems } = await plan(await connectToNewNode(), filesOf([['lock/a', 'x']]), { prefix: 'skerry/' });
  expect(problems).toMatchObject([{ key: 'skerry/lock/a' }]);
});

test('the content hash in an apply record is a truncated SHA-256 in base64', () => {
  expect(hashOf(utf8Encode('abc'))).toBe('ungWv48Bz+pBQUDeXa4iIw');
});

test('findApplied names the last apply of a managed key only', async () => {
  const db = await connectToNewNode();
  await sync(db, filesOf([['prod/a', 'x']]), { author: 'ci', message: 'first' });
  expect(await findApplied(db, 'shop/prod/a')).toMatchObject({ prefix, author: 'ci', message: 'first' });
  expect(await findApplied(db, 'shop/prod/b')).toBeNull();
});

test('pruning leaves the keys of excluded files', async () => {
  const db = await connectToNewNode();
  await sync(db, numbered(3));
  const { entries } = await plan(db, numbered(1), { prefix, prune: true, isExcluded: (path) => path === '2' });
  expect(entries.map(({ key, action }) => [key, action])).toEqual([
    ['shop/1', 'delete'],
    ['shop/2', 'orphan'],
  ]);
});

test.each(['shop/', 'shop/a/b/'])('a plan of %s is refused while shop/a/ is applied', async (nested) => {
  const db = await connectToNewNode();
  await apply(db, await plan(db, numbered(1), { prefix: 'shop/a/' }));
  await expect(plan(db, numbered(1), { prefix: nested })).rejects.toMatchObject({ code: 'BAD_PREFIX' });
  await expect(plan(db, numbered(1), { prefix: 'shop/ab/' })).resolves.toMatchObject({ record: null });
});

test('the apply record forgets its oldest pruned names before it exceeds its size limit', async () => {
  const db = await connectToNewNode({ valueBytesMax: 300 });
  const planOf = (name: string) => plan(db, filesOf([[name, 'v']]), { prefix: 'p/', prune: true });
  const names = Array.from({ length: 30 }, (_, index) => `generated-${index}`);
  for (const name of names) await apply(db, await planOf(name));
  for (const name of ['generated-0', 'generated-28']) await db.set(`p/${name}`, 'v');
  expect(await planOf('generated-29')).toMatchObject({
    entries: [{ key: 'p/generated-28', action: 'drift' }],
    unmanagedKeys: ['p/generated-0'],
  });
});
