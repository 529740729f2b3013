import type { SnapshotMeta } from '@skerry/raft';
import type { PartitionCore } from './core.ts';
import type { StoredLog } from './stored-log.ts';

const askEveryMs = 5_000;

/**
 * Moves a halted replica past its entry with the state of a leader that has applied it. A halted replica keeps appending,
 * so Raft never sends it a snapshot, and its log cannot be compacted. It therefore asks for one when the entry is old
 * enough to be dropped. Until then it stays halted, so that the operator learns of the bug.
 */
export class SnapshotRepair {
  readonly #partition: PartitionCore & { readonly log: StoredLog };
  #askedMs: number = Number.NEGATIVE_INFINITY;

  constructor(partition: PartitionCore & { readonly log: StoredLog }) {
    this.#partition = partition;
  }

  tick(): void {
    const { id, outOfService, leader, log, turn } = this.#partition;
    if (outOfService?.kind !== 'halted' || leader === null || turn.now.monoMs - this.#askedMs < askEveryMs) return;
    if (log.compactionTarget(turn.options.limits) < outOfService.index) return;
    this.#askedMs = turn.now.monoMs;
    turn.send(leader, { kind: 'snapshotAsk', partition: id });
  }

  /** True if the snapshot, which Raft has ignored because the log contains it, includes the halted entry. */
  isRepairedBy({ index, term }: SnapshotMeta): boolean {
    const { outOfService, log } = this.#partition;
    return outOfService?.kind === 'halted' && index >= outOfService.index && log.term(index) === term;
  }
}
