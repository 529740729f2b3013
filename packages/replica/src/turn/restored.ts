import { randomHex, replicaId, type PartitionId, type Random, type ReplicaId } from '@skerry/base';
import { decoded, encoded, count, record, list, replica } from '../state/record.ts';
import { restoredKey, survivorKey } from '../store/keys.ts';
import type { StagedStore } from '../store/staged-store.ts';

/** The log of this region in one partition, and how many of its dots were given as far as a disk knows. Origin 0: it has none. */
export interface LogOnDisk {
  readonly origin: ReplicaId;
  readonly lastDot: number;
}

const layout = record<{ readonly writer: ReplicaId; readonly logs: readonly LogOnDisk[] }>({
  writer: replica,
  logs: list(record<LogOnDisk>({ origin: replica, lastDot: count })),
});

export function randomWriter(random: Random): ReplicaId {
  return replicaId(Number.parseInt(randomHex(random, 6), 16));
}

/**
 * What a node remembers of its last start from a backup or as a sole survivor. The region may have used more dots and log numbers than the
 * data directory shows, and other regions may have them. The node therefore takes a new writer ID, and the stored region logs end.
 */
export class Restored {
  /** Under which this node numbers its quorum-less writes. */
  writer: ReplicaId;
  readonly #store: StagedStore;
  /** By partition, followed by the logs that {@link applied} has found. */
  #logs: readonly LogOnDisk[];
  /** By partition: the Raft term of the backup. Later leaders have higher ones. */
  #terms: readonly number[] = [];

  constructor(own: ReplicaId, store: StagedStore) {
    this.#store = store;
    const stored = decoded(layout, store.get(restoredKey));
    this.writer = stored?.writer ?? own;
    this.#logs = stored?.logs ?? [];
  }

  /** The node is told so now. */
  note(writer: ReplicaId, logs: readonly LogOnDisk[], terms: readonly number[]): void {
    this.writer = writer;
    this.#terms = terms;
    this.#save(logs);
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
  applied(partition: PartitionId, { term, origin }: { readonly term: number; readonly origin: ReplicaId }): void {
    if (term > (this.#terms[partition] ?? 0) || origin === 0 || this.has(origin)) return;
    this.#save([...this.#logs, { origin, lastDot: 0 }]);
  }

  #save(logs: readonly LogOnDisk[]): void {
    this.#logs = logs;
    this.#store.put(restoredKey, encoded(layout, { writer: this.writer, logs }));
  }

  /** True if the log is one of the backup. Both halves of a split go on with the log of the whole. */
  has(origin: ReplicaId): boolean {
    for (const log of this.#logs) if (log.origin === origin) return origin !== 0;
    return false;
  }

  /** So many dots of the partition's log name the same writes in all regions, for sure. */
  keptDots(partition: PartitionId, origin: ReplicaId): number {
    const log = this.#logs[partition];
    return log?.origin === origin ? log.lastDot : 0;
  }
}
