import { ByteReader, ByteWriter, replicaId, type ReplicaId } from '@skerry/base';
import { restoredKey } from '../store/keys.ts';
import type { StagedStore } from '../store/staged-store.ts';

/** A log of this region, and how many of its dots were given as far as a disk knows. */
export interface LogOnDisk {
  readonly origin: ReplicaId;
  readonly lastDot: number;
}

/**
 * What a node remembers of the last start at which it was told that its folder is a backup. It and its region had given more names than the
 * folder says, and other regions may have them: so the node writes under another name, and the logs of the backup go no further.
 */
export class Restored {
  /** Under which this node numbers its quorum-less writes. */
  writer: ReplicaId;
  readonly #store: StagedStore;
  readonly #lastDots: Map<ReplicaId, number> = new Map();

  constructor(replica: ReplicaId, store: StagedStore) {
    this.#store = store;
    const record = store.get(restoredKey);
    this.writer = replica;
    if (record === undefined) return;
    const reader = new ByteReader(record);
    this.writer = replicaId(reader.u48());
    while (reader.remaining > 0) this.#lastDots.set(replicaId(reader.u48()), reader.varint());
  }

  /** The node is told so now. */
  note(writer: ReplicaId, logs: readonly LogOnDisk[]): void {
    this.writer = writer;
    this.#lastDots.clear();
    // Both halves of a split go on with the log of the whole.
    for (const { origin, lastDot } of logs)
      if (origin !== 0) this.#lastDots.set(origin, Math.min(lastDot, this.#lastDots.get(origin) ?? lastDot));
    const record = new ByteWriter().u48(writer);
    for (const [origin, lastDot] of this.#lastDots) record.u48(origin).varint(lastDot);
    this.#store.put(restoredKey, record.finish());
  }

  /** True if the log is one of the backup. */
  has(origin: ReplicaId): boolean {
    return this.#lastDots.has(origin);
  }

  /** So many dots of the log name the same writes in all regions, for sure. */
  keptDots(origin: ReplicaId): number {
    return this.#lastDots.get(origin) ?? 0;
  }
}
