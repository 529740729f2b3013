import type { NodeId, PartitionId } from '@skerry/base';
import { partition } from '../../messages/placement-message.ts';
import type { CoreOptions } from '../core-api.ts';
import { count, decoded, encoded, list, node, record } from '../../state/encoding/record.ts';
import { historyConflictKey } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';

/** In each of these partitions, the node has committed entries that conflict at `index` with the history of `leader`. */
export type HistoryConflict = readonly {
  readonly partition: PartitionId;
  readonly index: number;
  readonly leader: NodeId;
}[];

const layout = list(record<HistoryConflict[number]>({ partition, index: count, leader: node }));

/**
 * Records that the node *stands aside* (I36): it may have the only copy of acknowledged writes, so it takes no part in its
 * region, and keeps its data. The record is stored, because a later leader may have compacted the evidence.
 */
export class HistoryConflictRecord {
  #value: HistoryConflict | null;
  readonly #store: StagedStore;

  constructor({ isSoleVoter, restoredAs }: CoreOptions, store: StagedStore) {
    this.#store = store;
    this.#value = decoded(layout, store.get(historyConflictKey));
    // With these options, the operator continues the region from this data directory.
    if (this.#value === null || (isSoleVoter !== true && restoredAs === undefined)) return;
    this.#value = null;
    store.delete(historyConflictKey);
  }

  /** Null unless the node stands aside. */
  get value(): HistoryConflict | null {
    return this.#value;
  }

  record(conflict: HistoryConflict): void {
    this.#value = conflict;
    this.#store.put(historyConflictKey, encoded(layout, conflict));
  }
}
