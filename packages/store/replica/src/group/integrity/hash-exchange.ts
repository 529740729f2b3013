import type { NodeId } from '@skerry/base';
import type { HashReport } from '../../messages/hash-report.ts';
import type { ScrubBudget } from '../../state/integrity/value-sums.ts';
import type { NodeContext } from '../../node/node-context.ts';
import type { Divergence, ComparedReplica } from './divergence.ts';

export interface HashedReplica extends ComparedReplica {
  readonly hasState: boolean;
  readonly divergence: Divergence;
}

/** One step of the scrub takes about 2 ms, and covers all partitions of the node. */
const stepLimits: Readonly<ScrubBudget> = { records: 512, bytes: 256 * 1_024 };
const stepPauseMs = 40;

/** Scrubs a node's replicas, and passes their hashes to and from the peers. The reports travel with `times`. */
export class HashExchange {
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly HashedReplica[];
  /** False while no replica has a pass to make, so that an idle node does not visit its partitions. */
  #hasWork = true;
  #nextStepMs = Number.NEGATIVE_INFINITY;

  /** `partitions` is the node's own list, which changes as they are opened, split and replaced. */
  constructor(nodeContext: NodeContext, replicas: readonly HashedReplica[]) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
  }

  /** A partition has opened a state, whose values must be scrubbed before their hashes are known. */
  onStateOpened(): void {
    this.#nextStepMs = Number.NEGATIVE_INFINITY;
    this.#hasWork = true;
  }

  /** Starts another pass over the stored records, which finds those that have changed without a write. */
  restartScrub(): void {
    for (const { state } of this.#replicas) {
      state.values.records.sums.restartScrub();
      state.recordScrub.restart();
    }
    this.#hasWork = true;
  }

  get isScrubbing(): boolean {
    return this.#hasWork;
  }

  tick(): void {
    const { now, slices } = this.#nodeContext;
    if (!this.#hasWork || now.monoMs < this.#nextStepMs) return;
    const budget = { ...stepLimits };
    const states = this.#replicas.filter(({ id }) => slices.has(id)).map(({ state }) => state);
    const hasBudget = (): boolean => budget.records > 0 && budget.bytes > 0;
    for (const { values } of states) if (hasBudget()) values.records.sums.scrub(budget, values.digests.root);
    for (const { recordScrub } of states) if (hasBudget()) recordScrub.step(budget, now.monoMs);
    this.#hasWork = states.some(({ values, recordScrub }) => values.records.sums.isScrubbing || recordScrub.isWanted);
    this.#nextStepMs = now.monoMs + stepPauseMs;
  }

  /** Each peer gets the reports of the partitions that it hosts too. */
  reportsByPeer(): Map<NodeId, HashReport[]> {
    const byPeer = new Map<NodeId, HashReport[]>();
    for (const { divergence } of this.#replicas.filter(isComparable)) {
      const report = divergence.report();
      if (report === null) continue;
      for (const peer of divergence.replicas) {
        const reports = byPeer.get(peer);
        if (reports === undefined) byPeer.set(peer, [report]);
        else reports.push(report);
      }
    }
    return byPeer;
  }

  /** Replaces what a peer has reported. Returns true if the peers should get this node's reports soon. */
  receive(from: NodeId, reports: readonly HashReport[]): boolean {
    const byPartition = new Map(reports.map((report) => [report.partition, report] as const));
    let hasNews = false;
    for (const replica of this.#replicas) {
      const report = isComparable(replica) ? byPartition.get(replica.id) : undefined;
      if (replica.divergence.receive(from, report ?? null)) hasNews = true;
      if (report !== undefined) this.#scrubIfPeerDid(replica, report);
    }
    return hasNews;
  }

  /** A hash of the records is of use only if the other replicas compute theirs at the same index. */
  #scrubIfPeerDid({ state: { recordScrub } }: HashedReplica, { hashes }: HashReport): void {
    for (const { covers, index } of hashes) if (covers === 'records') recordScrub.match(index);
    this.#hasWork ||= recordScrub.isWanted;
  }
}

/** A replica with a conflicting history has applied other entries, which is a different fault with its own remedy. */
function isComparable({ hasState, outOfService }: HashedReplica): boolean {
  return hasState && outOfService?.kind !== 'conflicting';
}
