import { describe, expect, it } from 'vitest';
import { describeStorage, type StorageHarness } from '@skerry/replica/testing';
import { storageKeyBytesMax } from '@skerry/replica';
import { survivesFullDisk } from './environment.ts';
import { openStorage, type OpenStorageOptions } from './open-storage.ts';
import { RecordedEvents, temporaryFolder } from './testing/folders.ts';
import { openTree } from './testing/trees.ts';

/** The implementations under test. The journal files are so small that a new one starts every few batches. */
const ways = [
  { name: 'LmdbStorage', opener: openTree, inTree: 1 },
  {
    name: 'JournalStorage',
    opener: (options: OpenStorageOptions) => openStorage({ ...options, journalFileBytes: 32 * 1_024 }),
    inTree: 0,
  },
];

async function lmdbHarness(folder: string, opener: typeof openStorage): Promise<StorageHarness> {
  const storage = await opener({ folder, events: new RecordedEvents() });
  return {
    storage,
    reopen: async () => {
      await storage.close();
      return lmdbHarness(folder, opener);
    },
    close: () => storage.close(),
  };
}

for (const { name, opener } of ways) describeStorage(name, () => lmdbHarness(temporaryFolder(), opener));

describe('an LMDB write that failed on a full disk', () => {
  const errorOf = (text: string, code = 28): Error =>
    Object.assign(new Error(`No space left on device${text}`), { code });
  const page = ': Attempting to write page at position';

  it('is retried if LMDB is still usable', () => {
    expect(survivesFullDisk(errorOf(`${page} 8192, size 4096, blocks 1, buffer sizes 4096 0 0`))).toBe(true);
    expect(survivesFullDisk(errorOf('', 5))).toBe(true);
  });

  it('is fatal if the failed page was not a data page, because LMDB would reject all further transactions', () => {
    expect(survivesFullDisk(errorOf(''))).toBe(false);
  });
});

describe.each(ways)('$name', ({ opener, inTree }) => {
  const open = (folder: string): ReturnType<typeof openStorage> => opener({ folder, events: new RecordedEvents() });

  it('can be closed while a view is open, and can be closed twice', async () => {
    const storage = await open(temporaryFolder());
    const view = storage.view();
    await Promise.all([storage.close(), storage.close()]);
    view.close();
    await expect(storage.submit([])).rejects.toMatchObject({ name: 'StorageFailedError' });
  });

  it('commits the batches that were submitted before close', async () => {
    const folder = temporaryFolder();
    const storage = await open(folder);
    const submits = [1, 2, 3].map((i) => storage.submit([{ key: `k${i}`, value: new Uint8Array([i]) }]));
    await Promise.all([...submits, storage.close()]);
    const again = await open(folder);
    expect([...again.scan({ from: 'k', to: 'l' })].map((record) => record.value[0])).toEqual([1, 2, 3]);
    await again.close();
  });

  it('returns copies that later reads and writes do not change', async () => {
    const storage = await open(temporaryFolder());
    await storage.submit([
      { key: 'a', value: new Uint8Array([1]) },
      { key: 'b', value: new Uint8Array([2]) },
    ]);
    const [a, scanned] = [storage.get('a'), [...storage.scan({ from: '', to: 'z' })]];
    storage.get('b');
    await storage.submit([{ key: 'a', value: new Uint8Array([3]) }]);
    expect(storage.get('a')).toEqual(new Uint8Array([3]));
    expect(a).toEqual(new Uint8Array([1]));
    expect(scanned.map((record) => [...record.value])).toEqual([[1], [2]]);
    await storage.close();
  });

  it('copies a value on submit, so that the caller may reuse its buffer', async () => {
    const storage = await open(temporaryFolder());
    const value = new Uint8Array([1]);
    const submit = storage.submit([{ key: 'a', value }]);
    value[0] = 9;
    await submit;
    expect(storage.get('a')).toEqual(new Uint8Array([1]));
    await storage.close();
  });

  it('counts records, syncs, bytes and time', async () => {
    const storage = await open(temporaryFolder());
    const before = await storage.stats();
    await storage.submit([
      { key: 'a', value: new Uint8Array(100) },
      { key: 'b', value: new Uint8Array(100) },
    ]);
    await storage.submit([{ key: 'a', value: null }]);
    const after = await storage.stats();
    expect(before.recordCount).toBe(0);
    expect(after.recordCount).toBe(inTree);
    expect(after.syncCount).toBe(2);
    expect(after.lastSyncMs).toBeGreaterThan(0);
    expect(after.bytesWritten).toBeGreaterThan(200);
    expect(after.fileBytes).toBeGreaterThanOrEqual(after.bytesUsed);
    expect(after.batchesWaiting).toBe(0);
    await storage.close();
  });

  it('rejects a whole batch if one key is too long or is not well-formed Unicode', async () => {
    const storage = await open(temporaryFolder());
    const value = new Uint8Array([1]);
    for (const key of ['x'.repeat(storageKeyBytesMax + 1), '\ud800']) {
      expect(() =>
        storage.submit([
          { key: 'a', value },
          { key, value },
        ]),
      ).toThrow('storage key');
      expect(() => storage.get(key)).toThrow('storage key');
    }
    await storage.submit([]);
    expect(storage.get('a')).toBeUndefined();
    await storage.close();
  });
});

describe('LmdbStorage', () => {
  it('reuses the pages that views held once they are closed, even if the views share a snapshot', async () => {
    const storage = await openTree({ folder: temporaryFolder(), events: new RecordedEvents() });
    const overwrite = async (times: number): Promise<number> => {
      for (let i = 0; i < times; i++) await storage.submit([{ key: 'a', value: new Uint8Array(30_000).fill(i) }]);
      return (await storage.stats()).fileBytes;
    };
    const views = [storage.view(), storage.view(), storage.view()];
    const heldBytes = await overwrite(20);
    expect(heldBytes).toBeGreaterThan(20 * 30_000);
    for (const view of views) view.close();
    for (const view of views) view.close();
    expect(await overwrite(40)).toBeLessThan(heldBytes + 10 * 30_000);
    await storage.close();
  });
});
