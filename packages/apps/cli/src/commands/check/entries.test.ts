import { isSameEntry } from '@skerry/protocol';
import { compareText } from '@skerry/base';
import fc from 'fast-check';
import type { Client } from '@skerry/client';
import { proxyOf } from '@skerry/testing/internal';
import { describe, expect, test } from 'vitest';
import { startCli } from '../../testing/test-cli.ts';
import { compareReaders, EntryReader, readEntry, type Entry } from './entries.ts';

const { signal } = new AbortController();
const text = (value: string): Uint8Array => Buffer.from(value);

function paged(db: Client, limit: number): Client {
  return proxyOf(db, { list: (prefix, options) => db.list(prefix, { ...options, limit }) });
}

/** Separate clusters give equal values different versions. */
function withoutVersions(db: Client): Client {
  return proxyOf(db, {
    list: async (prefix, options) => {
      const page = await db.list(prefix, options);
      return { ...page, entries: page.entries.map((entry) => ({ ...entry, version: '' })) };
    },
  });
}

describe('comparing nodes page by page', () => {
  const value = fc.constantFrom('x', 'y', 'z');
  const names = ['a', 'ab', 'b', '\u{1f600}', '\uffff', 'c'];
  const contents = fc.dictionary(fc.constantFrom(...names), value);
  const node = fc.record({ contents, pageMax: fc.integer({ min: 1, max: 3 }) });

  test('finds exactly the keys that are not the same on all nodes', async () => {
    // Nodes of separate clusters can hold any contents.
    const clusters = await Promise.all([1, 2, 3, 4].map(() => startCli()));
    await fc.assert(
      fc.asyncProperty(fc.array(node, { minLength: 1, maxLength: 4 }), async (nodes) => {
        const readers = await Promise.all(
          nodes.map(async ({ contents: entries, pageMax }, at) => {
            const { db } = clusters[at]!;
            await db.txn({
              then: names.map((key) =>
                entries[key] === undefined ? { delete: key } : { set: key, value: entries[key] },
              ),
            });
            return new EntryReader(paged(withoutVersions(db), pageMax), signal);
          }),
        );
        const differing: string[] = [];
        const keyCount = await compareReaders(
          readers,
          (key) => differing.push(key),
          () => {},
        );
        const keys = [...new Set(nodes.flatMap(({ contents: entries }) => Object.keys(entries)))].toSorted(compareText);
        expect(keyCount).toBe(keys.length);
        expect(differing).toEqual(
          keys.filter((key) => new Set(nodes.map(({ contents: entries }) => entries[key])).size > 1),
        );
      }),
    );
  });

  test('fetches at most one page ahead from each node', async () => {
    const cli = await startCli();
    for (let i = 0; i < 50; i++) await cli.db.set(`k${i}`, text('x'));
    const reader = new EntryReader(paged((await cli.invocation()).db, 5), signal);
    await reader.fill();
    await reader.fill();
    expect(cli.calls.argumentsOf('list')).toHaveLength(2);
  });

  test('rejects with the error of a failing node, and records which node failed', async () => {
    const { db } = await startCli();
    for (const key of ['a', 'b', 'c']) await db.set(key, 'x');
    const failing = proxyOf(db, {
      list: (prefix, options) => (options?.after === '' ? db.list(prefix, options) : Promise.reject(new Error('gone'))),
    });
    const readers = [db, paged(failing, 1)].map((each) => new EntryReader(each, signal));
    await expect(
      compareReaders(
        readers,
        () => {},
        () => {},
      ),
    ).rejects.toThrow('gone');
    expect(readers.map(({ failure }) => failure !== null)).toEqual([false, true]);
  });
});

test('readEntry returns the exact key, and not a longer key with that prefix', async () => {
  const cli = await startCli();
  await cli.db.set('ab', text('x'));
  expect(await readEntry(cli.db, 'a', signal)).toBeNull();
  await cli.db.set('a', text('y'));
  expect(await readEntry(cli.db, 'a', signal)).toMatchObject({ key: 'a', value: new Uint8Array(text('y')) });
});

describe('isSameEntry', () => {
  const read = (): Promise<unknown> => Promise.resolve({});
  const views: readonly NonNullable<Entry['view']>[] = [
    { type: 'counter', total: 1n },
    { type: 'counter', total: 2n },
    { type: 'flag', enabled: true },
    { type: 'flag', enabled: false },
    { type: 'set', elements: [text('a')] },
    { type: 'set', elements: [text('a'), text('b')] },
    { type: 'multiRegister', values: [text('a')], context: '1' },
    { type: 'multiRegister', values: [text('a')], context: '2' },
    { type: 'document', chunks: [text('a')], operations: 1, read },
    { type: 'document', chunks: [text('b')], operations: 1, read },
  ];
  const entries: (Entry | null)[] = [
    null,
    { key: 'k', value: text('a'), version: '1' },
    { key: 'k', value: text('b'), version: '1' },
    { key: 'k', value: text('a'), version: '2' },
    { key: 'k', view: { type: 'flag', enabled: true }, version: '1', expiresAtMs: 4e12 },
    ...views.map((view) => ({ key: 'k', view, version: '1' })),
  ];

  test('is true exactly if the versions and the values are equal, for values of several types', () => {
    for (const a of entries)
      for (const b of entries) expect([a, b, isSameEntry(a, structuredCopy(b))]).toEqual([a, b, a === b]);
  });
});

/** A deep copy that shares no objects with the original. */
function structuredCopy(entry: Entry | null): Entry | null {
  if (entry === null) return null;
  const copy = (value: unknown): unknown => {
    if (value instanceof Uint8Array) return Buffer.from(value);
    if (Array.isArray(value)) return value.map(copy);
    if (typeof value !== 'object' || value === null) return value;
    return Object.fromEntries(Object.entries(value).map(([key, child]) => [key, copy(child)]));
  };
  return copy(entry) as Entry;
}
