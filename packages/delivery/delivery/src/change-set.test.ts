import { schemaKeys, type PrefixSchema } from '@skerry/delivery-records';
import { expect, test } from 'vitest';
import { apply, type ApplyOptions } from './apply.ts';
import { plan } from './plan.ts';
import { applyRecordKey, type Commit } from './record.ts';
import { filesOf, MemoryStore } from './testing/memory-store.ts';

const prefix = 'shop/';
const [recordKey, schemaKey] = [applyRecordKey(prefix), schemaKeys(prefix).current];
const syntaxOnly: PrefixSchema = { pattern: '*', format: 'json', schema: null, secret: false };

function commitOf(digit: string, modified = false): Commit {
  return { hash: digit.repeat(40), subject: digit, timeMs: 0, parents: [], modified };
}

/** Applies the texts as the files 0, 1 and so on, and returns the keys that it wrote. */
async function sync(
  store: MemoryStore,
  texts: readonly string[],
  { schemas, ...options }: ApplyOptions & { schemas?: readonly PrefixSchema[] } = {},
): Promise<string[]> {
  const files = filesOf(texts.map((text, at) => [String(at), text]));
  await apply(store.db, await plan(store.db, files, { prefix, ...(schemas && { schemas }) }), options);
  return store.writes.splice(0);
}

async function recordOf(store: MemoryStore) {
  return (await plan(store.db, new Map(), { prefix })).record;
}

test('applying a newer commit with unchanged files records that commit once, and keeps the message of the last real change', async () => {
  const store = new MemoryStore();
  await sync(store, ['a'], { commit: commitOf('1'), message: 'first' });
  expect(await sync(store, ['a'], { commit: commitOf('2'), message: 'second' })).toEqual([recordKey]);
  expect(await sync(store, ['a'], { commit: commitOf('2') })).toEqual([]);
  expect(await recordOf(store)).toMatchObject({ message: 'first', commit: commitOf('2') });
});

test('an apply that changes files without a commit marks the recorded commit as modified, until a clean checkout is applied', async () => {
  const store = new MemoryStore();
  await sync(store, ['a'], { commit: commitOf('1') });
  expect(await sync(store, ['a'])).toEqual([]);
  expect(await sync(store, ['a'], { commit: commitOf('1', true) })).toEqual([]);
  await sync(store, ['b']);
  expect((await recordOf(store))?.commit).toEqual(commitOf('1', true));
  await sync(store, ['b'], { commit: commitOf('1') });
  expect((await recordOf(store))?.commit).toEqual(commitOf('1'));
});

test('the schema record is written only when it changes, and an apply without schemas leaves it', async () => {
  const store = new MemoryStore();
  expect(await sync(store, ['1'], { schemas: [] })).toEqual(['shop/0', recordKey]);
  expect(await sync(store, ['1'], { schemas: [syntaxOnly] })).toEqual([schemaKey, recordKey]);
  expect(await sync(store, ['2'], { schemas: [syntaxOnly] })).toEqual(['shop/0', recordKey]);
  expect(await sync(store, ['3'])).toEqual(['shop/0', recordKey]);
  await sync(store, ['3'], { schemas: [] });
  expect(store.texts(schemaKey).size).toBe(0);
});

test('neither the files nor the schemas change if the schemas have changed since the plan', async () => {
  const store = new MemoryStore();
  const planned = await plan(store.db, filesOf([['a', '1']]), { prefix, schemas: [syntaxOnly] });
  store.write(schemaKey, 'another');
  expect((await apply(store.db, planned)).outcome).toBe('refused');
  expect(store.writes).toEqual([schemaKey]);
});

test('if a non-atomic apply is interrupted, the new schemas are stored and the commit is recorded as modified', async () => {
  const store = new MemoryStore({ txnOperationsMax: 11 });
  store.interruption = { after: 1, isApplied: false };
  const options = { schemas: [syntaxOnly], commit: commitOf('1'), atomic: false };
  const texts = ['0', '1', '2', '3', '4'];
  expect(await sync(store, texts, options)).toEqual(['shop/0', 'shop/1', 'shop/2', schemaKey, recordKey]);
  expect((await recordOf(store))?.commit).toEqual(commitOf('1', true));
  expect(await sync(store, texts, options)).toEqual(['shop/3', 'shop/4', recordKey]);
  expect((await recordOf(store))?.commit).toEqual(commitOf('1'));
});
