import type { ReplicaId } from '@skerry/base';
import type { ReplicaContext } from '../group/replica-context.ts';
import { isJoining } from '../group/membership.ts';
import { isAtLeast } from '../state/cluster-version.ts';
import type { OriginPosition } from '../state/regions/region-log.ts';

/** A region that starts empty normally learns its cluster version within a second. */
const finalizeWaitMsMax = 3_000;

/**
 * True while a skip of revisions should wait for cluster version 0.4. Only a partition of that version skips past an earlier
 * incarnation that had itself skipped revisions.
 */
export function awaitsFinalization({ state, nodeContext }: ReplicaContext, sinceMs: number): boolean {
  const isExpected = nodeContext.versions.mayReach(4);
  return (
    isExpected && !isAtLeast(state.header.clusterVersion, 4) && nodeContext.now.monoMs - sinceMs < finalizeWaitMsMax
  );
}

/**
 * A rebuilt region counts its revisions from 1 again, while etcd and Consul clients resume their watches from revisions
 * of its earlier incarnation. This class skips those revisions once another region reports that incarnation's log, so
 * these watches end as compacted (I16).
 */
export class EarlierIncarnations {
  readonly #replica: ReplicaContext;
  /**
   * Logs of this region that other regions reported before this replica knew them. Followers track them too, because
   * the leader can change.
   */
  readonly #reported: Set<ReplicaId> = new Set();
  #neededSinceMs: number | null = null;
  #proposedMs = Number.NEGATIVE_INFINITY;

  constructor(replica: ReplicaContext) {
    this.#replica = replica;
  }

  /** Records the positions in another region's heartbeat. */
  onPositions(positions: readonly OriginPosition[]): void {
    const { state, nodeContext, config } = this.#replica;
    if (isJoining(config)) return;
    for (const { region, origin } of positions)
      if (region === nodeContext.options.region && !state.header.origins.has(origin)) this.#reported.add(origin);
  }

  /** Only the leader calls this. */
  proposeSkipIfNeeded(): void {
    const { state, nodeContext, proposals } = this.#replica;
    const { history, origin } = state.header;
    // Generation 0 means that history was never enabled, so no client knows a revision.
    if (this.#reported.size === 0 || history.generation === 0) return;
    this.#reported.delete(origin);
    if (history.restoredRevision > 0) this.#reported.clear();
    if (this.#reported.size === 0) return;
    this.#neededSinceMs ??= nodeContext.now.monoMs;
    if (awaitsFinalization(this.#replica, this.#neededSinceMs)) return;
    if (nodeContext.now.monoMs - this.#proposedMs < nodeContext.options.timing.linkRetryMs) return;
    if (proposals.proposeTogether([{ kind: 'historyRestored', origin }])) this.#proposedMs = nodeContext.now.monoMs;
  }
}
