import type { StorageReader } from '@skerry/replica';
import { decodeJournalBatch } from './journal/batch.ts';
import { FolderDisk } from './journal/disk.ts';
import { checkUnusedFiles, readJournal } from './journal/journal.ts';
import { Overlay } from './journal/overlay.ts';
import { readJournalState } from './journal/state.ts';
import { LmdbReader } from './lmdb-reader.ts';
import type { OpenFolder } from './open-folder.ts';

/**
 * Returns a reader that overlays the journal on the database. Opening the storage would return the same records, but
 * would rewrite the journal's tail.
 */
export async function readOnlyView({ folder, environment }: OpenFolder): Promise<StorageReader> {
  const overlay = new Overlay(0);
  const state = readJournalState(environment);
  const disk = new FolderDisk(folder);
  if (state === null) await checkUnusedFiles(disk);
  for (const { file, batches } of state === null ? [] : await readJournal(disk, state))
    for (const content of batches) overlay.add(decodeJournalBatch(content), file);
  return overlay.over(new LmdbReader(environment, () => {}, null));
}
