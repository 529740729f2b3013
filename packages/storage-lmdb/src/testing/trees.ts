import type { FolderStorage } from '../lmdb-storage.ts';
import { openFolder } from '../open-folder.ts';
import { treeOf, type OpenStorageOptions } from '../open-storage.ts';

/** The tree of a folder that has no journal, and gets none: what is submitted is in `data.mdb`, as with builds of format 7. */
export function openTree(options: OpenStorageOptions): Promise<FolderStorage> {
  return openFolder(options, async (opened) => treeOf(opened, options));
}
