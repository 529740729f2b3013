import { logIndex, term, type SnapshotMessage } from '@skerry/raft';
import type { PartitionCore } from './core.ts';
import { StoredLog } from './stored-log.ts';
import { HalfCopy, halfGeneration, Sweep } from '../state/half-copy.ts';
import { decodeHeader } from '../state/header.ts';
import { halvesOf } from '../state/slice.ts';
import { raftKeys, stateKeys } from '../store/keys.ts';

/** With so many batches on their way to the disk, the copy waits. */
const underWayMax = 2;

/**
 * One node's share of the work when a partition splits.
 *
 * 1. `splitBegin` is applied. The node copies the half that is to go, a step in each tick, and what is written to it meanwhile.
 * 2. The leader has its copy, and says `splitClose`. Transactions that hold keys end; then the split is due, at the same entry everywhere.
 * 3. The node applies no more until its copy is whole. In one batch the copy becomes the state of a new group, with the members of this one and
 *    a log that begins at that entry.
 * 4. What has gone is deleted here, a step in each tick.
 */
export class Division {
  readonly #partition: PartitionCore;
  #copy: HalfCopy | null = null;
  #sweep: Sweep;

  constructor(partition: PartitionCore) {
    this.#partition = partition;
    this.#sweep = new Sweep(partition.state);
  }

  get isDue(): boolean {
    return this.#partition.state.header.split.stage === 'due';
  }

  get isAtWork(): boolean {
    return this.#partition.state.header.split.stage !== 'none' || !this.#sweep.isDone;
  }

  get isCopied(): boolean {
    return this.#copy?.isReady === true;
  }

  /** The disk keeps up. */
  get canGoOn(): boolean {
    const { storageFull, store } = this.#partition.turn;
    return !storageFull && store.underWayCount < underWayMax;
  }

  /** Of the copy, if there is to be one; else of the sweep. */
  step(): void {
    const { state, turn, slice } = this.#partition;
    if (!this.isAtWork || !this.canGoOn) return;
    if (state.header.split.stage === 'none') return this.#sweep.step();
    const isKept = !turn.slices.has(halvesOf(slice)[1].id);
    if (isKept || this.isDue) (this.#copy ??= new HalfCopy(state, isKept)).step();
  }

  /** Step 3. The partition has to open its state anew. */
  finish(): void {
    const { state, turn, slice } = this.#partition;
    const [, { id }] = halvesOf(slice);
    this.#copy?.finish();
    if (turn.slices.has(id)) return;
    const start = { index: logIndex(state.applied), term: term(state.header.term) };
    const log = new StoredLog(turn.store, id, { initial: { index: 0, term: 0 }, newestSnapshot: () => null });
    log.reset({ ...start, config: state.header.config });
    log.putHardState({ term: start.term, vote: null, commit: start.index });
    turn.store.put(raftKeys(id).generation, Uint8Array.of(halfGeneration));
  }

  /**
   * n2 has acknowledged the entry that splits, and gets a snapshot of after it, which has one half. Its own state and log may be the last
   * copy of the other half. So it learns from the snapshot that the entry is committed, and goes on with its log. Answers what raft is to hear.
   */
  inPlaceOf(
    message: SnapshotMessage,
    { log, generation }: { readonly log: StoredLog; readonly generation: number },
  ): SnapshotMessage {
    const { id, turn, slice } = this.#partition;
    const staged = turn.store.get(stateKeys(id, generation).header);
    const cut = staged && decodeHeader(staged).split.cuts.find(({ modulus }) => modulus === slice.modulus);
    if (cut === undefined || log.term(logIndex(cut.index)) !== cut.term) return message;
    return { ...message, meta: { ...message.meta, index: logIndex(cut.index), term: term(cut.term) } };
  }

  /** The state is another one, or the half has come about without the copy. */
  restart(): void {
    this.#copy?.stop();
    this.#copy = null;
    this.#sweep = new Sweep(this.#partition.state);
    this.#partition.turn.schedule.wake(this.#partition.id);
  }
}
