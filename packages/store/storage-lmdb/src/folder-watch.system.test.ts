import { cpSync, copyFileSync, existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { StorageLostError, type StorageFailedError } from '@skerry/replica';
import { expect, it, onTestFinished, vi } from 'vitest';
import { removeTestDirectory } from '../../../../test/support/directories.mjs';
import { openStorage, type FolderStorage } from './index.ts';
import { temporaryFolder } from './testing/folders.ts';

const batch = [{ key: 'k', value: new Uint8Array(3_000).fill(1) }];

async function opened(filePollMs: number): Promise<{ storage: FolderStorage; failed: Promise<StorageFailedError> }> {
  let onFailed: (failure: StorageFailedError) => void = () => {};
  const failed = new Promise<StorageFailedError>((resolve) => (onFailed = resolve));
  const events = { onFull: () => {}, onCorrupt: () => {}, onFailed };
  const storage = await openStorage({ folder: temporaryFolder(), events, filePollMs, journalFileBytes: 64 * 1_024 });
  onTestFinished(() => storage.close());
  return { storage, failed };
}

function replaceByCopy(path: string): void {
  renameSync(path, `${path}.old`);
  cpSync(`${path}.old`, path, { recursive: true, filter: (from) => !from.endsWith('.pipe') });
}

it.each<[string, string, (folder: string, olderJournal: Buffer) => void]>([
  ['the directory is deleted', 'is gone', (folder) => removeTestDirectory(folder)],
  ['the directory is renamed', 'is gone', (folder) => renameSync(folder, `${folder}.old`)],
  ['the directory is replaced by a copy', 'was replaced', (folder) => replaceByCopy(folder)],
  ['the database is replaced', 'data.mdb was replaced', (folder) => replaceByCopy(join(folder, 'data.mdb'))],
  ['the journal is replaced', 'journal-1 was replaced', (folder) => replaceByCopy(join(folder, 'journal-1'))],
  ['the journal is deleted', 'journal-1 is gone', (folder) => rmSync(join(folder, 'journal-1'))],
  ['the identity is deleted', 'SKERRY is gone', (folder) => rmSync(join(folder, 'SKERRY'))],
  ['another process takes the lock', 'LOCK', (folder) => writeFileSync(join(folder, 'LOCK'), '{"pid":1}')],
  [
    'the journal is overwritten in place with an older copy',
    'journal-1 was overwritten',
    (folder, older) => writeFileSync(join(folder, 'journal-1'), older),
  ],
])('the storage fails, and acknowledges no more writes, when %s', async (_, text, damage) => {
  // A check that ran between the steps of a replacement would rightly find the file gone, so the test starts it afterwards.
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const { storage, failed } = await opened(5);
  const olderJournal = readFileSync(join(storage.folder, 'journal-1'));
  await storage.submit(batch);
  damage(storage.folder, olderJournal);
  vi.advanceTimersByTime(5);
  expect(await failed).toBeInstanceOf(StorageLostError);
  expect((await failed).message).toContain(text);
  await expect(storage.submit(batch)).rejects.toThrow(text);
});

it('after a pause, the storage checks its files before it acknowledges a write', async () => {
  const { storage } = await opened(3_600_000);
  const now = vi.spyOn(performance, 'now');
  onTestFinished(() => now.mockRestore());
  now.mockReturnValue(1e9);
  await storage.submit(batch);
  replaceByCopy(storage.folder);
  now.mockReturnValue(2e9);
  await expect(storage.submit(batch)).rejects.toThrow('was replaced');
});

it('checkpoints, a backup and a deleted lock file do not fail the storage', async () => {
  const { storage } = await opened(1);
  rmSync(join(storage.folder, 'LOCK'));
  copyFileSync(join(storage.folder, 'data.mdb'), `${storage.folder}.backup`);
  for (let i = 0; i < 150; i++) await storage.submit(batch);
  expect(existsSync(join(storage.folder, 'journal-1'))).toBe(false);
});
