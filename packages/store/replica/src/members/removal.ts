import type { MemberRecord } from '../state/members/member-record.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { ReplicaContext } from '../group/replica-context.ts';

const notifyEveryMs = 500;

/**
 * Detects whether this node was removed from its region. A removed node receives no more log entries, so its peers also
 * notify it directly.
 */
export class RemovalDetector {
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly ReplicaContext[];
  /** The highest index of partition 0 at which a peer's member list lacked this node. */
  #absentAtIndex = 0;
  #lastNotifyMs = Number.NEGATIVE_INFINITY;

  constructor(nodeContext: NodeContext, replicas: readonly ReplicaContext[]) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
  }

  /**
   * The newer member list decides, so a lagging peer cannot shut out a new member, and a node that is added again
   * resumes serving.
   */
  isRemoved(members: readonly MemberRecord[]): boolean {
    const [first] = this.#replicas as [ReplicaContext];
    if (!first.hasState) return false;
    if (this.#absentAtIndex > first.state.applied) return true;
    // A bootstrap member has no member list until it has applied the region's first entries.
    return members.length > 0 && !members.some(({ node }) => node === this.#nodeContext.options.node);
  }

  /**
   * Records a peer's report that this node was not a member at `index`. Returns true if the report is new information.
   */
  receiveReport(index: number): boolean {
    const { applied } = (this.#replicas[0] as ReplicaContext).state;
    const isNew = this.#absentAtIndex <= applied && index > applied;
    this.#absentAtIndex = Math.max(this.#absentAtIndex, index);
    return isNew;
  }

  tick(members: readonly MemberRecord[]): void {
    const { now, connected } = this.#nodeContext;
    if (now.monoMs - this.#lastNotifyMs < notifyEveryMs || members.length === 0) return;
    this.#lastNotifyMs = now.monoMs;
    const { applied } = (this.#replicas[0] as ReplicaContext).state;
    for (const peer of connected)
      if (!members.some(({ node }) => node === peer)) this.#nodeContext.send(peer, { kind: 'removed', index: applied });
  }
}
