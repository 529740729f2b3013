import { encodeSchemaRecord, schemaKeys, type PrefixSchema } from '@skerry/delivery-records';
import type { Client } from '@skerry/client';
import { expect, test } from 'vitest';
import { apply, type ApplyOptions } from './apply.ts';
import { plan } from './plan.ts';
import { applyRecordKey, type Commit } from './record.ts';
import { connectToNewNode, interrupted, recordingWrites, textsUnder } from './testing/clients.ts';
import { filesOf } from './testing/files.ts';

const prefix = 'shop/';
const [recordKey, schemaKey] = [applyRecordKey(prefix), schemaKeys(prefix).current];
const syntaxOnly: PrefixSchema = { pattern: '*', format: 'json', schema: null, secret: false };

function commitOf(digit: string, modified = false): Commit {
  return { hash: digit.repeat(40), subject: digit, timeMs: 0, parents: [], modified };
}

/** Applies the texts as the files 0, 1 and so on, and returns the keys that it wrote. */
async function sync(
  db: Client,
  texts: readonly string[],
  { schemas, ...options }: ApplyOptions & { schemas?: readonly PrefixSchema[] } = {},
): Promise<string[]> {
  const files = filesOf(texts.map((text, at) => [String(at), text]));
  const writes: string[] = [];
  await apply(recordingWrites(db, writes), await plan(db, files, { prefix, ...(schemas && { schemas }) }), options);
  return writes;
}

async function recordOf(db: Client) {
  return (await plan(db, new Map(), { prefix })).record;
}

test('applying a newer commit with unchanged files records that commit once, and keeps the message of the last real change', async () => {
  const db = await connectToNewNode();
  await sync(db, ['a'], { commit: commitOf('1'), message: 'first' });
  expect(await sync(db, ['a'], { commit: commitOf('2'), message: 'second' })).toEqual([recordKey]);
  expect(await sync(db, ['a'], { commit: commitOf('2') })).toEqual([]);
  expect(await recordOf(db)).toMatchObject({ message: 'first', commit: commitOf('2') });
});

test('an apply that changes files without a commit marks the recorded commit as modified, until a clean checkout is applied', async () => {
  const db = await connectToNewNode();
  await sync(db, ['a'], { commit: commitOf('1') });
  expect(await sync(db, ['a'])).toEqual([]);
  expect(await sync(db, ['a'], { commit: commitOf('1', true) })).toEqual([]);
  await sync(db, ['b']);
  expect((await recordOf(db))?.commit).toEqual(commitOf('1', true));
  await sync(db, ['b'], { commit: commitOf('1') });
  expect((await recordOf(db))?.commit).toEqual(commitOf('1'));
});

test('the schema record is written only when it changes, and an apply without schemas leaves it', async () => {
  const db = await connectToNewNode();
  expect(await sync(db, ['1'], { schemas: [] })).toEqual(['shop/0', recordKey]);
  expect(await sync(db, ['1'], { schemas: [syntaxOnly] })).toEqual([schemaKey, recordKey]);
  expect(await sync(db, ['2'], { schemas: [syntaxOnly] })).toEqual(['shop/0', recordKey]);
  expect(await sync(db, ['3'])).toEqual(['shop/0', recordKey]);
  await sync(db, ['3'], { schemas: [] });
  expect((await textsUnder(db, schemaKey)).size).toBe(0);
});

test('neither the files nor the schemas change if the schemas have changed since the plan', async () => {
  const db = await connectToNewNode();
  const planned = await plan(db, filesOf([['a', '1']]), { prefix, schemas: [syntaxOnly] });
  const value = encodeSchemaRecord({ schemas: [{ ...syntaxOnly, format: 'yaml' }] });
  await db.txn({ then: [{ set: schemaKey, value }] });
  expect((await apply(db, planned)).outcome).toBe('refused');
  const stored = await Promise.all([schemaKey, recordKey, 'shop/a'].map((key) => db.get(key, { as: 'bytes' })));
  expect(stored).toMatchObject([{ value }, { value: null }, { value: null }]);
});

test('if a non-atomic apply is interrupted, the new schemas are stored and the commit is recorded as modified', async () => {
  const db = await connectToNewNode({ txnOperationsMax: 11 });
  const failing = interrupted(db, { after: 1, isApplied: false });
  const options = { schemas: [syntaxOnly], commit: commitOf('1'), atomic: false };
  const texts = ['0', '1', '2', '3', '4'];
  expect(await sync(failing, texts, options)).toEqual(['shop/0', 'shop/1', 'shop/2', schemaKey, recordKey]);
  expect((await recordOf(db))?.commit).toEqual(commitOf('1', true));
  expect(await sync(db, texts, options)).toEqual(['shop/3', 'shop/4', recordKey]);
  expect((await recordOf(db))?.commit).toEqual(commitOf('1'));
});
