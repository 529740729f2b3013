import type { ReplicaId } from '@skerry/base';
import type { Operation } from '@skerry/crdt';
import { decodeRegionEntry } from '@skerry/replica';
import type { Machine } from '@skerry/testing/internal';

type State = NonNullable<Machine['core']>['replicasForTests'][number]['state'];

/** A write that originated in a region, and its position in that region's log. */
export interface OwnWrite {
  readonly key: string;
  readonly op: Operation;
  readonly partition: number;
  readonly origin: ReplicaId;
  readonly number: number;
  /** False if the write may be lost: its region was restored to an earlier point, and no other region was known to have it. */
  isSure: boolean;
}

/**
 * Collects every write in a region's own logs before the logs are trimmed. A region that knows no other region logs
 * nothing.
 */
export class OwnWrites {
  readonly all: OwnWrite[] = [];
  /** The number of entries read so far, by partition and log. */
  readonly #read: Map<string, number> = new Map();
  readonly #watched: WeakSet<State> = new WeakSet();

  /** Reads the node's new log entries. Call it after each event-loop turn. */
  collect({ core }: Machine): void {
    for (const { id, state } of core?.replicasForTests ?? []) {
      this.#readBeforeTrims(id, state);
      this.#readLog(id, state);
    }
  }

  /**
   * Hooks into log trimming, because a region that has evicted all others can append an entry and trim it in one turn.
   */
  #readBeforeTrims(partition: number, state: State): void {
    if (this.#watched.has(state)) return;
    this.#watched.add(state);
    const { log } = state.values;
    const trim = log.trim.bind(log);
    log.trim = (...parameters) => {
      this.#readLog(partition, state);
      return trim(...parameters);
    };
  }

  #readLog(partition: number, state: State): void {
    const { origin } = state.header;
    const log = `${partition}/${origin}`;
    const last = state.regions.received(origin);
    for (let number = (this.#read.get(log) ?? 0) + 1; number <= last; number++) {
      const [entry] = state.values.log.read(origin, number, 0);
      // This node skipped the entry by installing a snapshot. Another node has the entry itself.
      if (entry === undefined) continue;
      this.#read.set(log, number);
      for (const { key, op } of decodeRegionEntry(entry.slice()).effects)
        this.all.push({ key, op, partition, origin, number, isSure: true });
    }
  }

  /**
   * Records that the region restarts at an earlier position of its logs. `keptOf` returns how many entries of a write's
   * log survive in the backup or in other regions.
   */
  putBack(keptOf: (write: OwnWrite) => number): void {
    for (const write of this.all) write.isSure &&= write.number <= keptOf(write);
    this.#read.clear();
  }
}
