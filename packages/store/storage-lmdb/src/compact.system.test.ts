import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { compactFolder } from './compact.ts';
import { diskSpaceSync } from './disk-space.ts';
import { compactionFolderName, dataFileName } from './environment.ts';
import type { FolderStorage } from './lmdb-storage.ts';
import { openStorage } from './open-storage.ts';
import { RecordedEvents, temporaryFolder } from './testing/folders.ts';

const mebibyte = 1_024 * 1_024;
const open = (folder: string, options: { readonly mapBytesMax?: number } = {}): Promise<FolderStorage> =>
  openStorage({ folder, events: new RecordedEvents(), journalFileBytes: 256 * 1_024, ...options });
const contents = (storage: FolderStorage): string[] =>
  Array.from(storage.scan({ from: '', to: 'z' }), ({ key, value }) => `${key}=${Buffer.from(value).toString('hex')}`);

describe('compaction', () => {
  it('shrinks the database file after deletes, and keeps the records and the identity', async () => {
    const folder = temporaryFolder();
    const storage = await open(folder);
    const keys = Array.from({ length: 64 }, (_, i) => `k/${i}`);
    for (const key of keys) await storage.submit([{ key, value: randomBytes(64 * 1_024) }]);
    await storage.submit(keys.slice(2).map((key) => ({ key, value: null })));
    await storage.submit([{ key: 'last', value: Uint8Array.of(1) }]);
    const before = contents(storage);
    await storage.close();

    const { bytesBefore, bytesAfter } = await compactFolder(folder);
    expect(bytesBefore).toBeGreaterThan(2 * mebibyte);
    expect(bytesAfter).toBeLessThan(mebibyte / 4);
    expect(statSync(join(folder, dataFileName))).toMatchObject({ size: bytesAfter, mode: 0o100600 });

    const reopened = await open(folder);
    expect(reopened.identity).toEqual(storage.identity);
    expect(contents(reopened)).toEqual(before);
    for (const key of keys.slice(2, 20)) await reopened.submit([{ key, value: randomBytes(64 * 1_024) }]);
    const after = contents(reopened);
    await reopened.close();
    const again = await open(folder);
    expect(contents(again)).toEqual(after);
    await again.close();
  });

  it('rejects a directory that is in use or has no data', async () => {
    const folder = temporaryFolder();
    await expect(compactFolder(folder)).rejects.toMatchObject({ code: 'FOLDER_MISSING' });
    const storage = await open(folder);
    await expect(compactFolder(folder)).rejects.toMatchObject({ code: 'FOLDER_IN_USE' });
    await storage.close();
  });

  it('leaves no partial copy after an interruption and a restart', async () => {
    const folder = temporaryFolder();
    await (await open(folder)).close();
    mkdirSync(join(folder, compactionFolderName));
    writeFileSync(join(folder, compactionFolderName, dataFileName), 'partial');
    await (await open(folder)).close();
    expect(readdirSync(folder)).not.toContain(compactionFolderName);
  });
});

it('free space is limited by both the disk and the maximum size of the database', async () => {
  const folder = temporaryFolder();
  const small = await open(folder, { mapBytesMax: 32 * mebibyte });
  const { space } = await small.stats();
  await small.close();
  expect(space?.capacityBytes).toBe(32 * mebibyte);
  expect(space?.freeBytes).toBeGreaterThan(31 * mebibyte);
  expect(space?.freeBytes).toBeLessThan(32 * mebibyte);

  const large = await open(folder, { mapBytesMax: Number.MAX_SAFE_INTEGER });
  const capacityBytes = diskSpaceSync(folder)?.capacityBytes ?? 0;
  const stats = await large.stats();
  await large.close();
  expect(stats.space?.capacityBytes).toBe(capacityBytes);
  expect(stats.space?.freeBytes).toBeLessThan(capacityBytes);
});
