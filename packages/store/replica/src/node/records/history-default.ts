import { partitionId } from '@skerry/base';
import { historyDefaultKey, raftKeys } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import type { CoreOptions } from '../core-api.ts';

/** Remembers that this node founded its region with history, until the region has enabled it. An upgraded region has no such node. */
export class HistoryDefault {
  readonly wantsHistory: boolean;

  constructor({ history, bootstrap }: CoreOptions, store: StagedStore) {
    const isFounding =
      history === true && bootstrap !== null && store.get(raftKeys(partitionId(0)).hardState) === undefined;
    if (isFounding) store.put(historyDefaultKey, Uint8Array.of(1));
    this.wantsHistory = store.get(historyDefaultKey) !== undefined;
  }
}
