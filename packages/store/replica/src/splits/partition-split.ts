import { logIndex, term, type SnapshotMessage } from '@skerry/raft';
import type { ReplicaContext } from '../group/replica-context.ts';
import { StoredLog } from '../group/stored-log.ts';
import { SplitCopy, splitGeneration, MovedKeySweep } from '../state/splits/split-copy.ts';
import { decodeHeader } from '../state/header.ts';
import { halvesOf } from '../state/splits/slice.ts';
import { raftKeys, stateKeys } from '../store/keys.ts';

/** The copy pauses while this many storage batches are in flight. */
const batchesInFlightMax = 2;

/**
 * Performs a partition split on one node.
 *
 * 1. `splitBegin` is applied. The node copies the departing half of the keys, one step per tick, including writes
 *    that arrive meanwhile.
 * 2. When the leader's copy is ready, it proposes `splitClose`. Once transactions have released their keys, the
 *    split is due, at the same entry on every replica.
 * 3. The node applies no more entries until its copy is complete. In one batch, the copy becomes the state of a new
 *    group with the same members, whose log begins at that entry.
 * 4. The node deletes the moved keys from this partition, one step per tick.
 */
export class PartitionSplit {
  readonly #replica: ReplicaContext;
  #copy: SplitCopy | null = null;
  #sweep: MovedKeySweep;

  constructor(replica: ReplicaContext) {
    this.#replica = replica;
    this.#sweep = new MovedKeySweep(replica.state);
  }

  /** True if the log has reached the entry at which the partition splits, so that no later entry may be applied yet. */
  get isDue(): boolean {
    return this.#replica.state.header.split.stage === 'due';
  }

  get hasWork(): boolean {
    return this.#replica.state.header.split.stage !== 'none' || !this.#sweep.isDone;
  }

  get isCopyReady(): boolean {
    return this.#copy?.isReady === true;
  }

  /** True if the disk has space for the next step, and is keeping up. */
  get canProceed(): boolean {
    const { storageFull, store } = this.#replica.nodeContext;
    return (!storageFull || this.#mayUseReserve) && store.inFlightCount < batchesInFlightMax;
  }

  /**
   * A copy may use half of a full disk's reserve if the deletes that would free the disk depend on it. A replica whose split
   * is due applies no entries, and a region gets nothing from regions that have already split. Deleting the moved keys frees space.
   */
  get #mayUseReserve(): boolean {
    const { state, nodeContext } = this.#replica;
    if (nodeContext.storageStalled) return false;
    if (state.header.split.stage === 'none') return true;
    return (this.isDue || state.header.regions.size > 0) && nodeContext.store.durableSource.isReserveLow !== true;
  }

  /** Runs one step of the copy during a split, and otherwise one step of deleting the moved keys. */
  step(): void {
    const { state, nodeContext, slice } = this.#replica;
    if (!this.hasWork || !this.canProceed) return;
    if (state.header.split.stage === 'none') return this.#sweep.step();
    const createsChild = !nodeContext.slices.has(halvesOf(slice)[1].id);
    if (createsChild || this.isDue) (this.#copy ??= new SplitCopy(state, createsChild)).step();
  }

  /** Performs step 3. The partition must reopen its state afterwards. */
  finish(): void {
    const { state, nodeContext, slice } = this.#replica;
    const [, { id }] = halvesOf(slice);
    this.#copy?.finish();
    if (nodeContext.slices.has(id)) return;
    const start = { index: logIndex(state.applied), term: term(state.header.term) };
    const log = new StoredLog(nodeContext.store, id, { initial: { index: 0, term: 0 }, newestSnapshot: () => null });
    log.reset({ ...start, config: state.header.config });
    log.putHardState({ term: start.term, vote: null, commit: start.index });
    nodeContext.store.put(raftKeys(id).generation, Uint8Array.of(splitGeneration));
  }

  /**
   * Returns the snapshot message to pass to Raft. A follower may have acknowledged the split entry and then receive a
   * later snapshot, which contains only one half. Its own state and log may be the last copy of the other half. In that
   * case the message is changed to show only that the split entry is committed, so that the follower continues with its
   * own log.
   */
  adjustSnapshot(
    message: SnapshotMessage,
    { log, generation }: { readonly log: StoredLog; readonly generation: number },
  ): SnapshotMessage {
    const { id, nodeContext, slice } = this.#replica;
    const staged = nodeContext.store.get(stateKeys(id, generation).header);
    const cut = staged && decodeHeader(staged).split.cuts.find(({ modulus }) => modulus === slice.modulus);
    if (cut === undefined || log.term(logIndex(cut.index)) !== cut.term) return message;
    return { ...message, meta: { ...message.meta, index: logIndex(cut.index), term: term(cut.term) } };
  }

  /**
   * Abandons the copy and restarts the deletion of moved keys. Call this when the state was replaced, or the new
   * partition was created without the copy.
   */
  restart(): void {
    this.#copy?.stop();
    this.#copy = null;
    this.#sweep = new MovedKeySweep(this.#replica.state);
    this.#replica.nodeContext.schedule.markBusy(this.#replica.id);
  }
}
