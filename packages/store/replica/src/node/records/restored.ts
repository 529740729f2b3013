import { randomHex, replicaId, replicaIdMax, type PartitionId, type Random, type ReplicaId } from '@skerry/base';
import { decoded, encoded, count, record, list, replica } from '../../state/encoding/record.ts';
import { restoredKey, restoreWaitKey, survivorKey } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';

/**
 * This region's log in one partition, and the last dot (the ID of a write) that it had issued according to the stored
 * state. `origin` is the log's ID, or 0 if there is no log.
 */
export interface LogOnDisk {
  readonly origin: ReplicaId;
  readonly lastDot: number;
}

const layout = record<{ readonly writer: ReplicaId; readonly logs: readonly LogOnDisk[] }>({
  writer: replica,
  logs: list(record<LogOnDisk>({ origin: replica, lastDot: count })),
});

const termsLayout = list(count);

export function randomWriter(random: Random): ReplicaId {
  return replicaId(Number.parseInt(randomHex(random, 6), 16));
}

/**
 * Stores the facts of a node's last start from a backup or as a sole survivor. The region may have used more dots and
 * log numbers than the data directory shows, and other regions may have them. The node therefore takes a new writer ID,
 * and the stored region logs end.
 */
export class RecoveryRecord {
  /** The writer ID in the dots of this node's quorum-less writes. */
  writer: ReplicaId;
  readonly #store: StagedStore;
  /** The backup's logs, indexed by partition, followed by the logs that {@link onApplied} has found. */
  #logs: readonly LogOnDisk[];
  /** The backup's Raft term for each partition. Later leaders have higher terms. */
  #terms: readonly number[];
  #isWaiting: boolean;

  constructor(own: ReplicaId, store: StagedStore) {
    this.#store = store;
    const stored = decoded(layout, store.get(restoredKey));
    this.writer = stored?.writer ?? own;
    this.#logs = stored?.logs ?? [];
    const terms = decoded(termsLayout, store.get(restoreWaitKey));
    this.#terms = terms ?? [];
    this.#isWaiting = terms !== null;
  }

  /** Records a recovery, with the new writer ID and the logs and terms found on disk. */
  record(writer: ReplicaId, logs: readonly LogOnDisk[], terms: readonly number[]): void {
    this.writer = writer;
    this.#terms = terms;
    this.#save(logs);
  }

  /** The time is part of the new ID, because a snapshot of a virtual machine can repeat its random numbers. */
  renewWriter(random: Random, wallMs: number): void {
    this.writer = replicaId((randomWriter(random) + Math.abs(Math.floor(wallMs))) % replicaIdMax);
    this.#save(this.#logs);
  }

  /** True until the restored partitions have leaders; see `RestoreWait`. */
  get isWaiting(): boolean {
    return this.#isWaiting;
  }

  /** Stored with the backup's terms, because the node may restart without its flag during the wait. */
  beginWait(): void {
    this.#isWaiting = true;
    this.#store.put(restoreWaitKey, encoded(termsLayout, this.#terms));
  }

  endWait(): void {
    if (this.#isWaiting) this.#store.delete(restoreWaitKey);
    this.#isWaiting = false;
  }

  /** Stored, because the node may restart without its flag before the new log begins. */
  get isSurvivor(): boolean {
    return this.#store.get(survivorKey) !== undefined;
  }

  set isSurvivor(isSurvivor: boolean) {
    if (isSurvivor) this.#store.put(survivorKey, new Uint8Array());
    else this.#store.delete(survivorKey);
  }

  /** The backup's Raft log can be ahead of its saved state. A region log that those entries begin belongs to the backup too. */
  onApplied(partition: PartitionId, { term, origin }: { readonly term: number; readonly origin: ReplicaId }): void {
    if (term > (this.#terms[partition] ?? 0) || origin === 0 || this.isRestoredLog(origin)) return;
    this.#save([...this.#logs, { origin, lastDot: 0 }]);
  }

  #save(logs: readonly LogOnDisk[]): void {
    this.#logs = logs;
    this.#store.put(restoredKey, encoded(layout, { writer: this.writer, logs }));
  }

  /**
   * True if the log belongs to the backup. This checks all partitions, because both halves of a split continue their
   * parent's log.
   */
  isRestoredLog(origin: ReplicaId): boolean {
    for (const log of this.#logs) if (log.origin === origin) return origin !== 0;
    return false;
  }

  /** The last dot of the partition's log that certainly identifies the same write in all regions, or 0. */
  lastSafeDot(partition: PartitionId, origin: ReplicaId): number {
    const log = this.#logs[partition];
    return log?.origin === origin ? log.lastDot : 0;
  }
}
