import { partitionId } from '@skerry/base';
import { revisionsFeature } from '../state/features.ts';
import { historyDefaultKey, raftKeys } from '../store/keys.ts';
import type { StagedStore } from '../store/staged-store.ts';
import type { ReplicaOptions } from './replica-api.ts';

/** Remembers that this node founded its region with history, until the region has enabled it. An upgraded region has no such node. */
export class HistoryDefault {
  readonly #store: StagedStore;
  #isWanted: boolean;

  constructor({ history, bootstrap }: ReplicaOptions, store: StagedStore) {
    this.#store = store;
    const isFounding = history === true && bootstrap !== null && store.get(raftKeys(partitionId(0)).hard) === undefined;
    if (isFounding) store.put(historyDefaultKey, Uint8Array.of(1));
    this.#isWanted = store.get(historyDefaultKey) !== undefined;
  }

  get isWanted(): boolean {
    return this.#isWanted;
  }

  /** A region with a node of an earlier version must stay able to downgrade, so only an operator enables its history. */
  peerUp(features: ReadonlySet<string>): void {
    if (!this.#isWanted || features.has(revisionsFeature)) return;
    this.#isWanted = false;
    this.#store.delete(historyDefaultKey);
  }
}
