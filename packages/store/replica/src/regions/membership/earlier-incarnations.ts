import type { ReplicaId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import { isJoining } from '../../group/membership.ts';
import type { OriginPosition } from '../../state/regions/region-log.ts';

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
    if (nodeContext.now.monoMs - this.#proposedMs < nodeContext.options.timing.linkRetryMs) return;
    if (proposals.proposeTogether([{ kind: 'historyRestored', origin }])) this.#proposedMs = nodeContext.now.monoMs;
  }
}
