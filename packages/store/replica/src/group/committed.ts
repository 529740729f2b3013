import { Fifo } from '@skerry/base';
import type { ConfigState, Entry, Output } from '@skerry/raft';
import type { NodeContext } from '../node/node-context.ts';

/** Entries that are committed and not yet applied, in order. */
export class CommittedEntries {
  /** The index of the last entry that has left the queue. The applied state is further on after a `SnapshotRepair`. */
  takenIndex: number;
  readonly #nodeContext: NodeContext;
  /** `config` is the configuration that takes effect with the entry. */
  readonly #entries: Fifo<{ readonly entry: Entry; readonly config: ConfigState | null }> = new Fifo();

  constructor(nodeContext: NodeContext, applied: number) {
    this.takenIndex = applied;
    this.#nodeContext = nodeContext;
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  add({ committed, config }: Output): void {
    const last = committed.at(-1);
    for (const entry of committed) this.#entries.push({ entry, config: entry === last ? config : null });
  }

  /** Drops the entries, because Raft continues after a snapshot at `index`. */
  clear(index: number): void {
    this.takenIndex = index;
    this.#entries.clear();
  }

  /**
   * Applies entries while the turn has time and `apply` returns true. The turn's first entry is applied regardless of
   * time. Returns false if no entry was applied.
   */
  apply(apply: (entry: Entry, config: ConfigState | null) => boolean): boolean {
    const nodeContext = this.#nodeContext;
    if (this.isEmpty || (nodeContext.hasApplied && !nodeContext.hasTime())) return false;
    nodeContext.hasApplied = true;
    for (let next = this.#entries.peek(); next !== undefined; next = this.#entries.peek()) {
      this.#entries.shift();
      this.takenIndex = next.entry.index;
      if (!apply(next.entry, next.config) || this.isEmpty || !nodeContext.hasTime()) break;
    }
    return true;
  }
}
