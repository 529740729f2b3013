import { ByteReader, ByteWriter, nodeId, type NodeId } from '@skerry/base';
import type { StorageReader } from '../../ports/storage.ts';
import { outdatedKey } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import type { CoreOptions } from '../core-api.ts';

/** The peer that has shown this data directory to be an older copy, or null. */
export function storedOutdatedBy(storage: Pick<StorageReader, 'get'>): NodeId | null {
  const stored = storage.get(outdatedKey);
  return stored === undefined ? null : nodeId(new ByteReader(stored).text());
}

/**
 * Records that the data directory lacks entries that the region relies on (I28). Its votes and write IDs may be as old,
 * so the node leaves all partitions until it is rebuilt. The record is stored, because a later leader could not tell.
 */
export class Outdated {
  #by: NodeId | null;
  readonly #store: StagedStore;

  constructor({ isSoleVoter, restoredAs }: CoreOptions, store: StagedStore) {
    this.#store = store;
    this.#by = storedOutdatedBy(store);
    // With these options, the operator declares that no newer data is left.
    if (this.#by === null || (isSoleVoter !== true && restoredAs === undefined)) return;
    this.#by = null;
    store.delete(outdatedKey);
  }

  /** The peer that has shown it, or null. */
  get by(): NodeId | null {
    return this.#by;
  }

  record(by: NodeId): void {
    this.#by = by;
    this.#store.put(outdatedKey, new ByteWriter().text(by).finish());
  }
}
