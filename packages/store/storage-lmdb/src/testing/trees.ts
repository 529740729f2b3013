import type { FolderStorage } from '../lmdb-storage.ts';
import { openFolder } from '../open-folder.ts';
import { treeOf, type OpenStorageOptions } from '../open-storage.ts';

/** Opens a directory that has no journal, without adding one. Batches go directly to `data.mdb`, as in format 7. */
export function openTree(options: OpenStorageOptions): Promise<FolderStorage> {
  return openFolder(options, async (opened) => treeOf(opened, options));
}
