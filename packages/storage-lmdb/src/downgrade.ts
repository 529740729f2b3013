import {
  currentRelease,
  downgradeObstacles,
  storedClusterVersion,
  storedFeatures,
  type StorageReader,
} from '@skerry/replica';
import { decodeJournalBatch } from './journal/batch.ts';
import { removeJournal } from './journal/carry-over.ts';
import { FolderDisk } from './journal/disk.ts';
import { readJournal } from './journal/journal.ts';
import { Overlay } from './journal/overlay.ts';
import { readJournalState } from './journal/state.ts';
import { LmdbReader } from './lmdb-reader.ts';
import { openFolder, type OpenFolder } from './open-folder.ts';
import { tellingOfRoom } from './open-storage.ts';

export type Downgrade =
  /** The upgrade to this release is finalized, so no earlier release can open the directory. Nothing was changed. */
  | { readonly kind: 'refused' }
  /** The cluster version is 0.4, so that release opens the directory as it is, and no earlier one can. */
  | { readonly kind: 'previousOnly' }
  /** Versions 0.4 and 0.3 open the directory as it is, and 0.1 cannot. Each obstacle names a feature that 0.2 cannot read. */
  | { readonly kind: 'unchanged'; readonly obstacles: readonly string[] }
  /** The directory has format 7, which every release opens. */
  | { readonly kind: 'converted' };

/**
 * Checks that the previous release can open a stopped node's directory. A directory that uses no feature at all is converted for 0.1 as well: that
 * is how a node returns to a 0.1 region that has rejected it. Throws as `openStorage` does.
 */
export async function downgradeFolder(folder: string): Promise<Downgrade> {
  const [{ environment, unlock }, outcome] = await openFolder(
    { folder, create: false },
    async (opened) => [opened, await downgrade(opened)] as const,
  );
  await environment.close();
  unlock();
  return outcome;
}

async function downgrade(opened: OpenFolder): Promise<Downgrade> {
  const view = await readOnlyView(opened);
  const version = storedClusterVersion(view);
  if (version >= currentRelease) return { kind: 'refused' };
  if (version >= 4) return { kind: 'previousOnly' };
  const used = storedFeatures(view);
  if (used.size > 0) return { kind: 'unchanged', obstacles: downgradeObstacles(used) };
  await removeJournal(opened).catch(
    tellingOfRoom(opened, 'for the contents of its journal and its uncompressed values'),
  );
  return { kind: 'converted' };
}

/**
 * Returns a reader that overlays the journal on the database. Opening the storage would return the same records, but
 * would rewrite the journal's tail.
 */
async function readOnlyView({ folder, environment }: OpenFolder): Promise<StorageReader> {
  const overlay = new Overlay(0);
  const state = readJournalState(environment);
  for (const { file, batches } of state === null ? [] : await readJournal(new FolderDisk(folder), state))
    for (const content of batches) overlay.add(decodeJournalBatch(content), file);
  return overlay.over(new LmdbReader(environment, () => {}, null));
}
