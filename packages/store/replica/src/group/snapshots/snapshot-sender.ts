import type { NodeId, PartitionId } from '@skerry/base';
import { logIndex, term as termOf, type SnapshotMeta } from '@skerry/raft';
import type { StateKeys } from '../../store/keys.ts';
import type { StorageRecord, StorageSource, StorageView } from '../../ports/storage.ts';
import { decodeHeader } from '../../state/header.ts';
import { activeKeys } from '../../state/stored.ts';
import type { NodeContext } from '../../node/node-context.ts';

interface Transfer {
  readonly id: number;
  readonly term: number;
  readonly meta: SnapshotMeta;
  readonly view: StorageView;
  readonly records: Iterator<StorageRecord>;
  nextNumber: number;
  acknowledged: number;
  lastSent: boolean;
  /** In running time, so that a pause of this node does not discard the transfer. */
  lastProgressMs: number;
}

export interface TransferEvents {
  /** The transfer of the snapshot at `index` has started, or a chunk of it was acknowledged. */
  readonly onProgress: (to: NodeId, index: number) => void;
  readonly onEnd: (to: NodeId, ok: boolean) => void;
}

const chunksInFlightMax = 4;
const stallTimeoutMs = 10_000;

/**
 * Streams a point-in-time snapshot of a partition's state to followers that need compacted entries (Raft paper, section
 * 7).
 */
export class SnapshotSender {
  readonly #nodeContext: NodeContext;
  readonly #partition: PartitionId;
  readonly #events: TransferEvents;
  readonly #transfers: Map<NodeId, Transfer> = new Map();
  #nextId = 1;
  #prefix = '';

  constructor(nodeContext: NodeContext, partition: PartitionId, events: TransferEvents) {
    this.#nodeContext = nodeContext;
    this.#partition = partition;
    this.#events = events;
  }

  /** The metadata of the durable state that a new transfer would send. */
  newestMeta(): SnapshotMeta | null {
    return readMeta(this.#nodeContext.store.durableSource, this.#partition)?.meta ?? null;
  }

  start(to: NodeId, term: number): void {
    this.#drop(to);
    const view = this.#nodeContext.store.durableSource.view();
    const found = readMeta(view, this.#partition);
    if (found === null) {
      view.close();
      this.#events.onEnd(to, false);
      return;
    }
    const { keys, meta } = found;
    this.#prefix = keys.from;
    this.#events.onProgress(to, meta.index);
    this.#nodeContext.schedule.markBusy(this.#partition);
    this.#transfers.set(to, {
      id: this.#nextId++,
      term,
      meta,
      view,
      records: view.scan({ from: keys.from, to: keys.to })[Symbol.iterator](),
      nextNumber: 0,
      acknowledged: -1,
      lastSent: false,
      lastProgressMs: this.#nodeContext.runningTime.ms,
    });
  }

  /** Handles the acknowledgement of a chunk. A negative `number` means that the follower has aborted the transfer. */
  onAcknowledged(from: NodeId, transfer: number, number: number): void {
    const current = this.#transfers.get(from);
    if (current === undefined || current.id !== transfer) return;
    if (number < 0) {
      this.#end(from, false);
      return;
    }
    current.acknowledged = Math.max(current.acknowledged, number);
    current.lastProgressMs = this.#nodeContext.runningTime.ms;
    this.#events.onProgress(from, current.meta.index);
    if (current.lastSent && current.acknowledged === current.nextNumber - 1) this.#end(from, true);
  }

  tick(): void {
    const { runningTime, disks } = this.#nodeContext;
    for (const [to, transfer] of this.#transfers) {
      if (runningTime.ms - transfer.lastProgressMs > stallTimeoutMs + disks.allowanceMs(to)) this.#end(to, false);
    }
  }

  isSendingTo(to: NodeId): boolean {
    return this.#transfers.has(to);
  }

  peerDown(to: NodeId): void {
    if (this.#transfers.has(to)) this.#end(to, false);
  }

  abortAll(): void {
    for (const to of this.#transfers.keys()) this.#end(to, false);
  }

  get activeCount(): number {
    return this.#transfers.size;
  }

  /** True if more chunks could be sent than the last turn had time for. */
  get isBehind(): boolean {
    return this.#transfers.size > 0 && [...this.#transfers.values()].some(hasRoom);
  }

  /**
   * Sends chunks. A joining node needs all partitions concurrently, so only the turn's first chunk is sent
   * unconditionally, and the others while there is time.
   */
  flush(): void {
    for (const [to, transfer] of this.#transfers) this.#sendChunks(to, transfer);
  }

  #sendChunks(to: NodeId, transfer: Transfer): void {
    while (hasRoom(transfer) && (!this.#nodeContext.hasSentSnapshotChunk || this.#nodeContext.hasTime())) {
      this.#nodeContext.hasSentSnapshotChunk = true;
      const records: { key: string; value: Uint8Array }[] = [];
      let bytes = 0;
      while (bytes < this.#nodeContext.options.limits.snapshotChunkBytes) {
        const { done, value: record } = transfer.records.next();
        if (done) {
          transfer.lastSent = true;
          break;
        }
        const key = record.key.slice(this.#prefix.length);
        // The feed is local to this node. A node that starts from a snapshot has no older changes to report.
        if (key.startsWith('f/')) continue;
        records.push({ key, value: record.value.slice() });
        bytes += key.length + record.value.length;
      }
      this.#nodeContext.counters.snapshotBytesSent += bytes;
      this.#nodeContext.send(to, {
        kind: 'chunk',
        partition: this.#partition,
        term: transfer.term,
        meta: transfer.meta,
        transfer: transfer.id,
        number: transfer.nextNumber++,
        last: transfer.lastSent,
        records,
      });
    }
  }

  #end(to: NodeId, ok: boolean): void {
    this.#drop(to);
    this.#events.onEnd(to, ok);
  }

  #drop(to: NodeId): void {
    this.#transfers.get(to)?.view.close();
    this.#transfers.delete(to);
  }
}

function hasRoom({ lastSent, nextNumber, acknowledged }: Transfer): boolean {
  return !lastSent && nextNumber - acknowledged <= chunksInFlightMax;
}

function readMeta(
  storage: Pick<StorageSource, 'get'>,
  partition: PartitionId,
): { meta: SnapshotMeta; keys: StateKeys } | null {
  const keys = activeKeys(storage, partition);
  const record = storage.get(keys.header);
  if (record === undefined) return null;
  const header = decodeHeader(record);
  return { meta: { index: logIndex(header.applied), term: termOf(header.term), config: header.config }, keys };
}
