/* A save writes the differences from the version that its caller read, or refuses if that version cannot be known. */
import type { Client, DocumentOf } from '@skerry/client';
import { beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { startVirtualCluster } from './virtual-cluster.ts';

type Json = Record<string, unknown>;

const flat = { title: 'a', state: 'open' };
const refused = { code: 'PRECONDITION_FAILED', definite: true };
let db: Client;
let other: Client;
let key = '';
let mine: DocumentOf<Json>;

beforeAll(async () => {
  const cluster = await startVirtualCluster();
  [db, other] = [await cluster.connect(), await cluster.connect()];
  return () => cluster.close();
});

beforeEach(async ({ task }) => {
  key = task.id;
  mine = db.document(key);
  await other.document(key).save(flat);
});

const read = async (): Promise<Json> => (await db.document<Json>(key).get()).value!;
const stored = async (): Promise<unknown> => (await other.document(key).get()).value;
const edit = (fields: Json): Promise<unknown> => other.document(key).change((draft) => Object.assign(draft, fields));

const copies: Record<string, (value: Json) => Json> = {
  'the object itself': (value) => value,
  'a spread': (value) => ({ ...value }),
  'a structured clone': (value) => structuredClone(value),
  'a JSON round trip': (value) => JSON.parse(JSON.stringify(value)) as Json,
};

describe.each(Object.entries(copies))('a save of %s', (_, copy) => {
  test("keeps another client's edit, also after a compaction", async () => {
    const value = Object.assign(copy(await read()), { title: 'b' });
    await edit({ state: 'paid', added: 1 });
    await other.document(key).compact();
    const expected = { title: 'b', state: 'paid', added: 1 };
    expect([(await mine.save(value)).value, await stored()]).toEqual([expected, expected]);
    await mine.save(Object.assign(value, { title: 'a' }));
    expect(await stored()).toEqual({ ...expected, title: 'a' });
  });

  test('keeps the edits of two concurrent callers in one process', async () => {
    const [first, second] = [copy(await read()), copy(await read())];
    await Promise.all([
      mine.save(Object.assign(first, { title: 'b' })),
      mine.save(Object.assign(second, { state: 'paid' })),
    ]);
    expect(await stored()).toEqual({ title: 'b', state: 'paid' });
  });

  test('can set a field back to an earlier value', async () => {
    for (const _ of [1, 2]) {
      await edit({ state: 'paid' });
      await mine.save(Object.assign(copy(await read()), { state: 'open' }));
      expect(await stored()).toEqual(flat);
    }
  });

  test("does not undo another client's delete", async () => {
    const value = copy(await read());
    await other.delete(key);
    await expect(mine.save(value)).rejects.toMatchObject({ code: 'NOT_FOUND' });
    expect(await stored()).toBeNull();
  });
});

test('after a later read, an object and a spread with one of its members still have their own base', async () => {
  await edit({ tags: ['x'] });
  const [itself, spread] = [await read(), { ...(await read()) }];
  await edit({ state: 'paid' });
  await read();
  await mine.save(Object.assign(itself, { title: 'b' }));
  await mine.save({ ...spread, more: 1 });
  expect(await stored()).toEqual({ title: 'b', state: 'paid', tags: ['x'], more: 1 });
});

test('a copy that may come from either of many reads is refused, unless the call names its base', async () => {
  const base = await read();
  for (let n = 0; n < 40; n++) await edit({ state: n }).then(read);
  await expect(mine.save({ ...base, title: 'b' })).rejects.toMatchObject(refused);
  await mine.save({ ...(await read()), more: 1 });
  await mine.save({ ...base, title: 'b' }, { base });
  expect(await stored()).toEqual({ title: 'b', state: 39, more: 1 });
});

test('without a read, a save replaces the content, unless it names a base', async () => {
  const edited = other.document<Json>(`${key}/2`);
  await edited.save({ more: 1 });
  await edited.save({ more: 2 });
  expect((await db.document(`${key}/2`).save(flat)).value).toEqual(flat);
  await edit({ state: 'paid' });
  expect((await mine.save({ ...flat, title: 'b' }, { base: flat })).value).toEqual({ title: 'b', state: 'paid' });
  await edit({ more: 1 });
  expect((await mine.save(flat, { overwrite: true })).value).toEqual(flat);
});

test('saves of constants take effect in their order, and after an own delete', async () => {
  const [on, off] = [{ on: true }, { on: false }];
  await mine.save(off);
  await read();
  await Promise.all([mine.save(on), mine.save(off)]);
  expect(await stored()).toEqual(off);
  expect((await mine.save(on)).value).toEqual(on);
  const value = await read();
  await db.delete(key);
  expect((await mine.save(value)).value).toEqual(on);
});

test('edits of one list, item and text merge, and repeating the save changes nothing', async () => {
  const text = 'The first sentence. The second sentence. The third one.';
  await edit({ text, list: ['a', 'b', 'c'], items: [{ name: 'tea', done: false }] });
  const base = await read();
  await edit({ text: text.replace('third', 'last'), list: ['a', 'c', 'd'], items: [{ name: 'tea', done: true }] });
  const content = {
    ...flat,
    text: text.replace('first', 'initial'),
    list: ['0', 'a', 'b', 'c', 'e'],
    items: [{ name: 'milk', done: false }],
  };
  for (const _ of [1, 2])
    expect((await mine.save(content, { base })).value).toEqual({
      ...flat,
      text: 'The initial sentence. The second sentence. The last one.',
      list: ['0', 'a', 'c', 'd', 'e'],
      items: [{ name: 'milk', done: true }],
    });
});

test.for<[string, () => Promise<unknown>]>([
  ['a listing', async () => (await db.list(key)).entries[0]?.view],
  ['a transaction', async () => (await db.txn({ then: [{ read: key, type: 'document' }] })).results[0]?.value],
])("a save of a document from %s keeps another client's edit", async ([, viewOf]) => {
  const value = await ((await viewOf()) as { read(): Promise<Json> }).read();
  await edit({ state: 'closed' });
  await mine.save(Object.assign(value, { title: 'b' }));
  expect(await stored()).toEqual({ title: 'b', state: 'closed' });
});
