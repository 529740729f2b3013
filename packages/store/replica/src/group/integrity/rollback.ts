import { assert } from '@skerry/base';
import { logIndex, type ConfigState } from '@skerry/raft';
import { decodeBatch } from '../../state/batch.ts';
import type { StateMachine, StateOptions } from '../../state/state-machine.ts';
import type { StoredLog } from '../stored-log.ts';

interface Parts {
  readonly state: StateMachine;
  readonly log: StoredLog;
  readonly appliedDurable: number;
}

/**
 * Undoes a half-applied entry (I35). Apply keeps no undo log, so this does for one partition what a restart would do: it
 * drops the unsaved state, reopens the saved one, and replays the log up to the previous entry. The node has already
 * reported the effects of the replayed entries, so the replay notifies nothing.
 */
export class Rollback {
  readonly #replica: Parts;
  /** The header with which the state was opened. A new partition has saved none yet. */
  readonly #opened: StateOptions['initial'];
  /** The configurations that a replay may need, in order. The log has only the changes that led to them. */
  #configs: { readonly index: number; readonly config: ConfigState }[];

  /** Create a new one whenever the partition's state is opened. */
  constructor(replica: Parts) {
    const { config, applied, term } = replica.state.header;
    this.#replica = replica;
    this.#opened = { config, applied, term };
    this.#configs = [{ index: applied, config }];
  }

  onConfigApplied(index: number, config: ConfigState): void {
    const saved = this.#configs.findLastIndex((one) => one.index <= this.#replica.appliedDurable);
    this.#configs = [...this.#configs.slice(Math.max(0, saved)), { index, config }];
  }

  /** Returns a new state that has applied the entries before `index`. The partition's state must not be used afterwards. */
  stateBefore(index: number, open: (initial: StateOptions['initial']) => StateMachine): StateMachine {
    const { state: failed, log } = this.#replica;
    failed.store.discardDeferred(failed.keys);
    const state = open(this.#opened);
    assert(state.applied < index, 'a half-applied entry was not saved', { index, saved: state.applied });
    // A sole survivor has changed its configuration without an entry.
    state.header.config = this.#configAt(state.applied);
    while (state.applied < index - 1) {
      const entry = log.entry(logIndex(state.applied + 1));
      if (entry.kind === 'normal') state.apply(entry.index, entry.term, decodeBatch(entry.data), entry.data);
      else state.skip(entry.index, entry.term, this.#configAt(entry.index));
    }
    state.trimFeed(failed.header.feedFirst - 1);
    return state;
  }

  #configAt(index: number): ConfigState {
    return this.#configs.findLast((one) => one.index <= index)?.config ?? this.#opened.config;
  }
}
