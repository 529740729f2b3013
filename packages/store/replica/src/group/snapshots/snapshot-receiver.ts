import type { NodeId, PartitionId } from '@skerry/base';
import { term, type SnapshotMessage } from '@skerry/raft';
import { stateKeys } from '../../store/keys.ts';
import type { PeerMessage } from '../../messages/peer-message.ts';
import type { NodeContext } from '../../node/node-context.ts';

type Chunk = Extract<PeerMessage, { kind: 'chunk' }>;

interface Transfer {
  readonly from: NodeId;
  readonly transfer: number;
  next: number;
}

/** The records of a snapshot chunk are durable. */
export interface ChunkStaged {
  readonly kind: 'chunkStaged';
  readonly of: Transfer;
  readonly chunk: Chunk;
}

/** The maximum number of records deleted per tick while an old generation is cleared. */
const clearCountMax = 2_000;

/**
 * Stages an incoming snapshot in the inactive storage generation: a partition has two key ranges for its state,
 * numbered 0 and 1. The snapshot becomes visible only when Raft accepts it and the generations are switched. A restart
 * before then discards it.
 */
export class SnapshotReceiver {
  readonly #nodeContext: NodeContext;
  readonly #partition: PartitionId;
  readonly #onComplete: (message: SnapshotMessage) => boolean;
  readonly #afterDisk: (effect: ChunkStaged) => void;
  #current: Transfer | null = null;
  /** A generation whose records are to be deleted. */
  #generationToClear: number | null;
  /**
   * All records before this key have been deleted. Clearing resumes here, because skipping deleted records again would
   * get slower each time.
   */
  #clearedUpToKey = '';
  #activeGeneration: number;
  /** True if the inactive generation may contain snapshot records. */
  #mayHaveStagedRecords = true;

  constructor(options: {
    nodeContext: NodeContext;
    partition: PartitionId;
    activeGeneration: number;
    afterDisk: (effect: ChunkStaged) => void;
    /** Returns true if Raft accepted the snapshot and {@link switchGenerations} was called. */
    onComplete: (message: SnapshotMessage) => boolean;
  }) {
    this.#nodeContext = options.nodeContext;
    this.#partition = options.partition;
    this.#activeGeneration = options.activeGeneration;
    this.#onComplete = options.onComplete;
    this.#afterDisk = options.afterDisk;
    this.#generationToClear = 1 - options.activeGeneration;
  }

  get stagedGeneration(): number {
    return 1 - this.#activeGeneration;
  }

  receive(from: NodeId, chunk: Chunk): void {
    if (chunk.number === 0) {
      // An interrupted transfer may have left records that the new snapshot does not contain.
      if (this.#current !== null) this.#generationToClear = this.stagedGeneration;
      this.#current = null;
      if (this.#generationToClear !== null) {
        // The staging area still has records of an older snapshot.
        this.#acknowledge(from, chunk.transfer, -1);
        return;
      }
      this.#current = { from, transfer: chunk.transfer, next: 0 };
      this.#mayHaveStagedRecords = true;
    }
    const current = this.#current;
    if (
      current === null ||
      current.from !== from ||
      current.transfer !== chunk.transfer ||
      current.next !== chunk.number
    ) {
      this.#acknowledge(from, chunk.transfer, -1);
      return;
    }
    current.next++;
    const base = stateKeys(this.#partition, this.stagedGeneration).from;
    for (const { key, value } of chunk.records) this.#nodeContext.store.put(base + key, value.slice());
    this.#afterDisk({ kind: 'chunkStaged', of: current, chunk });
  }

  onChunkStaged({ of, chunk }: ChunkStaged): void {
    if (this.#current !== of) return;
    const { from } = of;
    this.#acknowledge(from, chunk.transfer, chunk.number);
    if (!chunk.last) return;
    this.#current = null;
    const { node } = this.#nodeContext.options;
    const message: SnapshotMessage = { kind: 'snapshot', from, to: node, term: term(chunk.term), meta: chunk.meta };
    // If Raft ignores the snapshot, its records must be deleted before another one can be staged.
    if (!this.#onComplete(message)) this.#generationToClear = this.stagedGeneration;
  }

  /** Called when Raft has accepted the snapshot. The staged generation becomes active, and the old one is deleted. */
  switchGenerations(): void {
    this.#generationToClear = this.#activeGeneration;
    this.#activeGeneration = 1 - this.#activeGeneration;
  }

  /** True while the inactive generation is being deleted, one step per tick. */
  get isClearing(): boolean {
    return this.#generationToClear !== null;
  }

  /** Returns true if the inactive generation is empty. Otherwise starts clearing it. */
  clearStaging(): boolean {
    if (this.#mayHaveStagedRecords && this.#generationToClear === null) {
      this.#current = null;
      this.#generationToClear = this.stagedGeneration;
    }
    return !this.#mayHaveStagedRecords;
  }

  tick(): void {
    if (this.#generationToClear === null) return;
    const { from, to } = stateKeys(this.#partition, this.#generationToClear);
    const range = {
      from: this.#clearedUpToKey.startsWith(from) ? this.#clearedUpToKey : from,
      to,
      limit: clearCountMax,
    };
    const keys = Array.from(this.#nodeContext.store.scan(range), ({ key }) => key);
    for (const key of keys) this.#nodeContext.store.delete(key);
    this.#clearedUpToKey = keys.length === clearCountMax ? (keys.at(-1) as string) : '';
    if (keys.length === clearCountMax) return;
    this.#generationToClear = null;
    this.#mayHaveStagedRecords = false;
  }

  /** Acknowledges the chunk with this `number`, or aborts the transfer with -1. */
  #acknowledge(to: NodeId, transfer: number, number: number): void {
    this.#nodeContext.send(to, { kind: 'chunked', partition: this.#partition, transfer, number });
  }
}
