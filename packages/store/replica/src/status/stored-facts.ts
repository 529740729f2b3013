import type { NodeId, RegionId, ReplicaId } from '@skerry/base';
import { logStart } from '../group/open-group.ts';
import type { StorageReader } from '../ports/storage.ts';
import { isPlacedElsewhere } from '../state/placement/placement.ts';
import { memberLayout, type MemberRecord } from '../state/members/member-record.ts';
import { decoded } from '../state/encoding/record.ts';
import type { RegionRecord } from '../state/regions/region-record.ts';
import { storedInitialPartitionCount } from '../node/records/hash-ranges.ts';
import { activeKeys, storedHeaders } from '../state/stored.ts';

/** A node's setup, as derived from its stored records. */
export interface StoredFacts {
  /** The number of initial partitions, or 0 if there is no applied state yet. */
  readonly partitionCount: number;
  /**
   * The node's name, or null if no group has admitted it. Likewise, `region` is null if the state has no region log
   * yet.
   */
  readonly node: NodeId | null;
  readonly region: RegionId | null;
  /**
   * True if the node has state for every initial partition that it hosts. A joining node first has to receive it from
   * its peers.
   */
  readonly isWhole: boolean;
  /** True if nothing was ever committed or accepted here, although the node may have run. */
  readonly isEmpty: boolean;
}

export function storedFacts(storage: StorageReader, replica: ReplicaId): StoredFacts {
  const headers = storedHeaders(storage);
  const roots = storedInitialPartitionCount(storage) ?? headers.length;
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

/** The members and the other regions, as far as the saved state has them. */
export interface StoredDirectory {
  readonly members: readonly MemberRecord[];
  readonly regions: readonly RegionRecord[];
  /** The names that were ever removed. The settings no longer count for them. */
  readonly removed: readonly RegionId[];
}

export function storedDirectory(storage: StorageReader): StoredDirectory {
  const [first] = storedHeaders(storage);
  return {
    members: Array.from(storage.scan(activeKeys(storage, 0).range('n')), ({ value }) => decoded(memberLayout, value)),
    regions: [...(first?.regions.values() ?? [])],
    removed: [...(first?.removals?.keys() ?? [])],
  };
}

/** Log entries are under `l`, pending writes under `w`. */
function hasRecords(storage: StorageReader, letter: 'l' | 'w'): boolean {
  return [...storage.scan({ from: `${letter}/`, to: `${letter}0`, limit: 1 })].length > 0;
}
