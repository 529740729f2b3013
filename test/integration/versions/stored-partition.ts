import { assertPresent, partitionId } from '@skerry/base';
import { openStorage } from '@skerry/storage-lmdb';
import type { StateHeader } from '../../../packages/store/replica/src/state/header.ts';
import { readHeader } from '../../../packages/store/replica/src/state/stored-header.ts';
import { raftKeys, stateKeys } from '../../../packages/store/replica/src/store/keys.ts';

export interface StoredPartition {
  readonly header: StateHeader;
  /** The index of the last entry in the Raft log, or 0 if the log is empty. */
  readonly lastIndex: number;
  /** The keys in the applied state. */
  readonly userKeys: readonly string[];
}

/** Reads a partition that has never installed a snapshot, from the data directory of a stopped node. */
export async function storedPartition(folder: string, partition: number): Promise<StoredPartition> {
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
  const keysIn = (from: string, to: string): string[] =>
    Array.from(storage.scan({ from, to }), ({ key }) => key.slice(from.length));
  const [state, log] = [stateKeys(partitionId(partition), 0), raftKeys(partitionId(partition))];
  try {
    return {
      header: assertPresent(readHeader(storage, state), 'the partition has no header'),
      lastIndex: Number.parseInt(keysIn(log.entriesFrom, log.entriesTo).at(-1) ?? '0', 16),
      userKeys: keysIn(state.userFrom, state.userTo),
    };
  } finally {
    await storage.close();
  }
}
