import { previousRelease, storedClusterVersion, type StorageReader } from '@skerry/replica';
import { decodeJournalBatch } from './journal/batch.ts';
import { FolderDisk } from './journal/disk.ts';
import { checkUnusedFiles, readJournal } from './journal/journal.ts';
import { Overlay } from './journal/overlay.ts';
import { readJournalState } from './journal/state.ts';
import { LmdbReader } from './lmdb-reader.ts';
import { openFolder, type OpenFolder } from './open-folder.ts';

/**
 * True if the previous release can open a stopped node's directory, which is the case until the node has received the
 * finalization. It changes no data, and throws as `openStorage` does.
 */
export async function canDowngrade(folder: string): Promise<boolean> {
  const [{ environment, unlock }, version] = await openFolder(
    { folder, create: false },
    async (opened) => [opened, storedClusterVersion(await readOnlyView(opened))] as const,
  );
  await environment.close();
  unlock();
  return version <= previousRelease;
}

/**
 * Returns a reader that overlays the journal on the database. Opening the storage would return the same records, but
 * would rewrite the journal's tail.
 */
async function readOnlyView({ folder, environment }: OpenFolder): Promise<StorageReader> {
  const overlay = new Overlay(0);
  const state = readJournalState(environment);
  const disk = new FolderDisk(folder);
  if (state === null) await checkUnusedFiles(disk);
  for (const { file, batches } of state === null ? [] : await readJournal(disk, state))
    for (const content of batches) overlay.add(decodeJournalBatch(content), file);
  return overlay.over(new LmdbReader(environment, () => {}, null));
}
