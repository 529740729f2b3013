import { assertPresent, partitionId } from '@skerry/base';
import { openStorage } from '@skerry/storage-lmdb';
import type { StateHeader } from '../../../packages/store/replica/src/state/header.ts';
import { readHeader } from '../../../packages/store/replica/src/state/stored-header.ts';
import { stateKeys } from '../../../packages/store/replica/src/store/keys.ts';

/** Reads the state header of a partition that has never installed a snapshot, from the data directory of a stopped node. */
export async function storedHeader(folder: string, partition: number): Promise<StateHeader> {
  const storage = await openStorage({
    folder,
    create: false,
    events: {
      onFull: () => {},
      onCorrupt: (problem) => {
        throw problem;
      },
    },
  });
  try {
    return assertPresent(readHeader(storage, stateKeys(partitionId(partition), 0)), 'the partition has no header');
  } finally {
    await storage.close();
  }
}
