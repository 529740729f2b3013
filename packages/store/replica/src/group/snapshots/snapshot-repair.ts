import type { SnapshotMeta } from '@skerry/raft';
import type { ReplicaContext } from '../replica-context.ts';
import type { StoredLog } from '../stored-log.ts';

const askEveryMs = 5_000;

/**
 * Moves a halted replica past its entry with the state of a leader that has applied it. A halted replica keeps appending,
 * so Raft never sends it a snapshot, and its log cannot be compacted. It therefore asks for one when the entry is old
 * enough to be dropped. Until then it stays halted, so that the operator learns of the bug.
 */
export class SnapshotRepair {
  readonly #replica: ReplicaContext & { readonly log: StoredLog };
  #askedMs: number = Number.NEGATIVE_INFINITY;

  constructor(replica: ReplicaContext & { readonly log: StoredLog }) {
    this.#replica = replica;
  }

  tick(): void {
    const { id, outOfService, leader, log, nodeContext } = this.#replica;
    if (outOfService?.kind !== 'halted' || leader === null || nodeContext.now.monoMs - this.#askedMs < askEveryMs)
      return;
    if (log.compactionTarget(nodeContext.options.limits) < outOfService.index) return;
    this.#askedMs = nodeContext.now.monoMs;
    nodeContext.send(leader, { kind: 'snapshotAsk', partition: id });
  }

  /** True if the snapshot, which Raft has ignored because the log contains it, includes the halted entry. */
  isRepairedBy({ index, term }: SnapshotMeta): boolean {
    const { outOfService, log } = this.#replica;
    return outOfService?.kind === 'halted' && index >= outOfService.index && log.term(index) === term;
  }
}
