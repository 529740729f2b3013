import type { NodeId, RegionId, ReplicaId } from '@skerry/base';
import { logStart } from './group/open-group.ts';
import type { StorageReader } from './ports/storage.ts';
import { isPlacedElsewhere } from './state/cluster/placement.ts';
import { storedRoots } from './turn/slices.ts';
import { storedHeaders } from './state/stored.ts';

/** What the records of a replica say of how it was set up. */
export interface StoredFacts {
  /** Those that its region began with; 0: there is no applied state yet. */
  readonly partitionCount: number;
  /** null: it was never taken into a group under a name, or wrote nothing of which the region is named. */
  readonly node: NodeId | null;
  readonly region: RegionId | null;
  /** It has some state of every partition; a node that joins a region gets it from the others. */
  readonly isWhole: boolean;
  /** Nothing was ever agreed on or accepted here, though the replica may have run. */
  readonly isEmpty: boolean;
}

export function storedFacts(storage: StorageReader, replica: ReplicaId): StoredFacts {
  const headers = storedHeaders(storage);
  const roots = storedRoots(storage) ?? headers.length;
  const [first] = headers;
  const [node = null] = [...(first?.admitted ?? [])].find(([, incarnation]) => incarnation === replica) ?? [];
  return {
    partitionCount: roots,
    node,
    region: first?.origins.get(first.origin)?.region ?? null,
    isWhole:
      headers.length > 0 &&
      headers.every(
        ({ applied }, partition) =>
          applied > 0 || partition >= roots || (node !== null && isPlacedElsewhere(storage, partition, node)),
      ),
    isEmpty:
      headers.every(({ applied }) => applied <= logStart.index) &&
      !hasRecords(storage, 'l') &&
      !hasRecords(storage, 'w'),
  };
}

/** Log entries are under `l`, pending writes under `w`. */
function hasRecords(storage: StorageReader, letter: 'l' | 'w'): boolean {
  return [...storage.scan({ from: `${letter}/`, to: `${letter}0`, limit: 1 })].length > 0;
}
