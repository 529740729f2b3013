import { randomBytes } from 'node:crypto';
import { closeSync, ftruncateSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { StorageFailedError, type StorageWrite } from '../../../packages/store/replica/src/index.ts';
import {
  compactFolder,
  openStorage,
  type FolderStorage,
  type OpenStorageOptions,
} from '../../../packages/store/storage-lmdb/src/index.ts';
import { FolderDisk } from '../../../packages/store/storage-lmdb/src/journal/disk.ts';
import { openTree } from '../../../packages/store/storage-lmdb/src/testing/trees.ts';
import { removeTestDirectory } from '../../support/directories.mjs';
import { Child, childPath, journalFileBytes, mountTmpfs } from './processes.ts';

const kibibyte = 1_024;
const disk = mountTmpfs(12 * 1_024 * kibibyte);

afterAll(() => disk?.unmount());
// Skipped where a tmpfs may not be mounted.
describe.skipIf(disk === null)('a storage on a full disk', () => {
  const folder = disk === null ? '' : join(disk.folder, 'node');
  const ballast = join(disk?.folder ?? '', 'ballast');
  let full: boolean[] = [];
  let isStalled = false;
  let storage: FolderStorage;
  const onFull = (now: boolean, stalled = now): void => {
    isStalled = stalled;
    if (now !== (full.at(-1) ?? false)) full.push(now);
  };

  const open = (options: Partial<OpenStorageOptions> = {}): Promise<FolderStorage> =>
    openStorage({
      folder,
      events: { onFull, onCorrupt: () => {} },
      reserveBytes: 0,
      spacePollMs: 20,
      journalFileBytes,
      ...options,
    });
  /** Leaves about this much of the disk. Threads of the storage write meanwhile, so it takes until nothing is left, and gives back. */
  const fill = (leaveBytes: number): void => {
    rmSync(ballast, { force: true });
    const file = openSync(ballast, 'w');
    const chunk = new Uint8Array(64 * kibibyte);
    let size = 0;
    try {
      for (;;) size += writeSync(file, chunk);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
      ftruncateSync(file, Math.max(0, size - leaveBytes));
    } finally {
      closeSync(file);
    }
  };
  const batch = (n: number): StorageWrite[] => [
    ...Array.from({ length: 20 }, (_, i) => ({
      key: `own/${String(n).padStart(3, '0')}/${i}`,
      value: new Uint8Array(1_000).fill(n),
    })),
    { key: 'last', value: new Uint8Array([n]) },
  ];
  const batchesIn = (source: FolderStorage): number[] => {
    const counts = new Map<number, number>();
    for (const { key, value } of source.scan({ from: 'own/', to: 'own0' })) {
      expect(value[0]).toBe(Number(key.split('/')[1]));
      counts.set(Number(key.split('/')[1]), (counts.get(Number(key.split('/')[1])) ?? 0) + 1);
    }
    expect([...counts.values()].every((count) => count === 20)).toBe(true);
    return [...counts.keys()];
  };
  const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

  beforeEach(() => {
    full = [];
    isStalled = false;
    // lmdb-js prints every failed commit.
    vi.spyOn(console, 'error').mockImplementation(() => {});
  });
  afterEach(async () => {
    vi.restoreAllMocks();
    await storage.close();
    removeTestDirectory(folder);
    rmSync(ballast, { force: true });
  });
  it('queues writes in order, serves reads, exposes no partial batch, and resumes when space is freed', async () => {
    storage = await open();
    await storage.submit(batch(0));
    fill(300 * kibibyte);
    const settled: number[] = [];
    const submits = upTo(40).map((n) =>
      n === 0 ? Promise.resolve() : storage.submit(batch(n)).then(() => void settled.push(n)),
    );
    await vi.waitFor(() => expect(full).toEqual([true]));
    await vi.waitFor(() => expect(storage.pendingForMs()).toBeGreaterThan(100));
    expect(isStalled).toBe(true);
    const durable = batchesIn(storage);
    expect(durable).toEqual(upTo(durable.length));
    expect(durable.length).toBeLessThan(40);
    expect(storage.get('last')).toEqual(new Uint8Array([durable.length - 1]));
    expect(settled).toEqual(durable.slice(1));
    rmSync(ballast);
    await Promise.all(submits);
    expect(settled).toEqual(upTo(40).slice(1));
    expect(batchesIn(storage)).toEqual(upTo(40));
    await vi.waitFor(() => expect(full.at(-1)).toBe(false));
    expect(storage.pendingForMs()).toBe(0);
    await storage.close();
    storage = await open();
    expect(batchesIn(storage)).toEqual(upTo(40));
  });

  it('loses and reorders no batch when the disk fills and empties repeatedly', { timeout: 60_000 }, async () => {
    storage = await open({ groupCommitLimits: { retryMsMin: 5, retryMsMax: 20 } });
    const settled: number[] = [];
    let next = 0;
    for (let round = 0; round < 5; round++) {
      fill((100 + 70 * round) * kibibyte);
      const submits = Array.from({ length: 45 }, () => {
        const n = next++;
        return storage.submit(batch(n)).then(() => void settled.push(n));
      });
      await vi.waitFor(() => expect(full.at(-1)).toBe(true), { timeout: 10_000 });
      rmSync(ballast);
      await Promise.all(submits);
      await vi.waitFor(() => expect(full.at(-1)).toBe(false));
    }
    expect(settled).toEqual(upTo(next));
    expect(batchesIn(storage)).toEqual(upTo(next));
  });

  it('reports low space while writes still succeed, and reports when space is freed', async () => {
    storage = await open({ reserveBytes: 4 * 1_024 * kibibyte });
    await storage.submit(batch(0));
    expect(full).toEqual([]);
    fill(3 * 1_024 * kibibyte);
    await vi.waitFor(() => expect(full).toEqual([true]));
    await storage.submit(batch(1));
    expect([batchesIn(storage), isStalled]).toEqual([[0, 1], false]);
    rmSync(ballast);
    await vi.waitFor(() => expect(full).toEqual([true, false]));
  });

  it('has space again after deletes on its reserve, and reuses the pages of a file that does not shrink', async () => {
    storage = await open({ reserveBytes: 4_096 * kibibyte });
    const fillUp = async (): Promise<string[]> => {
      const keys: string[] = [];
      while (full.at(-1) !== true) {
        keys.push(`random/${keys.length}`);
        await storage.submit([{ key: keys.at(-1) as string, value: randomBytes(200 * kibibyte) }]);
      }
      return keys;
    };
    for (let round = 0; round < 2; round++) {
      const keys = await fillUp();
      expect(keys.length * 200).toBeGreaterThan(4_096);
      await storage.submit(keys.map((key) => ({ key, value: null })));
      await vi.waitFor(async () => expect((await storage.stats()).bytesUsed).toBeLessThan(512 * kibibyte));
      await vi.waitFor(() => expect([full.at(-1), isStalled]).toEqual([false, false]));
    }
    await storage.close();
    storage = await open();
    expect([...storage.scan({ from: 'random/', to: 'random0' })]).toEqual([]);
  });

  it('keeps its reserve when the free pages are too scattered for large values, and reuses them once they are adjacent', async () => {
    storage = await open({ reserveBytes: 4_096 * kibibyte });
    const fillUp = async (prefix: string, bytes: number): Promise<StorageWrite[]> => {
      const deletes: StorageWrite[] = [];
      while (full.at(-1) !== true) {
        const key = `${prefix}/${String(deletes.length).padStart(5, '0')}`;
        deletes.push({ key, value: null });
        await storage.submit([{ key, value: randomBytes(bytes) }]);
      }
      return deletes;
    };
    const untilFree = async (deletes: readonly StorageWrite[]): Promise<void> => {
      await storage.submit(deletes);
      await vi.waitFor(() => expect([full.at(-1), isStalled]).toEqual([false, false]), { timeout: 10_000 });
    };
    const small = await fillUp('small', 7_000);
    await untilFree(small.filter((_, at) => at % 2 === 0));
    const large = await fillUp('large', 200 * kibibyte);
    await untilFree([...large, ...small]);
    const again = await fillUp('again', 200 * kibibyte);
    expect(again.length * 200).toBeGreaterThan(4_096);
    await untilFree(again);
  });

  it('reports low space as soon as it is opened, including when its own size limit is the cause', async () => {
    storage = await open();
    await storage.submit(batch(0));
    await storage.close();
    storage = await open({ reserveBytes: 1_024 * kibibyte, mapBytesMax: 900 * kibibyte });
    expect(full).toEqual([true]);
    await storage.submit(batch(1));
  });

  it('rejects the batches that wait for space when it is closed, and does not store them', async () => {
    storage = await open();
    await storage.submit(batch(0));
    fill(60 * kibibyte);
    const submits = Promise.allSettled(upTo(30).map((n) => storage.submit(batch(n + 1))));
    await vi.waitFor(() => expect(full).toEqual([true]));
    await storage.close();
    const results = await submits;
    const acknowledged = results.filter((result) => result.status === 'fulfilled').length;
    expect(acknowledged).toBeLessThan(30);
    for (const result of results.slice(acknowledged))
      expect(result).toMatchObject({ status: 'rejected', reason: expect.any(StorageFailedError) });
    rmSync(ballast);
    storage = await open();
    expect(batchesIn(storage)).toEqual(upTo(acknowledged + 1));
  });

  it('reports that a directory of format 7 has no space for a journal, and opens it intact once space is freed', async () => {
    const tree = await openTree({ folder, events: { onFull: () => {}, onCorrupt: () => {} } });
    await tree.submit(batch(0));
    await tree.close();
    fill(60 * kibibyte);
    await expect(open()).rejects.toMatchObject({
      name: 'StorageFailedError',
      message: expect.stringContaining('does not have enough disk space for a journal'),
    });
    expect(JSON.parse(readFileSync(join(folder, 'SKERRY'), 'utf8'))).toMatchObject({ formatVersion: 7 });
    rmSync(ballast);
    storage = await open();
    expect(batchesIn(storage)).toEqual([0]);
  });

  it('is compacted once its live data fits, and until then says so and loses nothing', async () => {
    storage = await open({ journalFileBytes: 1_024 * kibibyte });
    for (const n of upTo(150)) await storage.submit(batch(n));
    for (const n of upTo(150).slice(10)) await storage.submit(batch(n).map(({ key }) => ({ key, value: null })));
    await storage.close();

    for (const leaveBytes of [0, 40 * kibibyte, 400 * kibibyte]) {
      fill(leaveBytes);
      await expect(compactFolder(folder), `with ${leaveBytes} bytes`).rejects.toMatchObject({
        code: 'DISK_FULL',
        message: expect.stringMatching(/does not have enough disk space.*No data was lost/),
      });
    }
    fill(900 * kibibyte);
    expect((await compactFolder(folder)).bytesAfter).toBeLessThan(400 * kibibyte);
    storage = await open();
    expect(batchesIn(storage)).toEqual(upTo(10));
  });

  it('does not start writing a journal file that cannot fit', async () => {
    storage = await open();
    fill(40 * kibibyte);
    const written = (): number => Number(/^wchar: (\d+)$/m.exec(readFileSync('/proc/self/io', 'utf8'))?.[1]);
    const before = written();
    await expect(new FolderDisk(folder).create(9, new Uint8Array(4_096), journalFileBytes)).rejects.toThrow(
      'not enough disk space',
    );
    expect(written() - before).toBeLessThan(20 * kibibyte);
  });

  it('finishes closing before the process exits, even while it waits for space', async () => {
    storage = await open();
    const child = new Child(process.execPath, [childPath, 'full', join(disk?.folder ?? '', 'other')]);
    await child.end();
    for (const name of ['other', 'other.ballast']) removeTestDirectory(join(disk?.folder ?? '', name));
    expect([child.lines, child.process.exitCode]).toEqual([['no space', 'closed'], 0]);
  });
});
