import type { Partition } from '../partition.ts';
import type { MemberRecord } from '../state/cluster/member-record.ts';
import type { Turn } from '../turn/turn.ts';

const notifyEveryMs = 500;

/**
 * Detects whether this node was removed from its region. A removed node receives no more log entries, so its peers also
 * notify it directly.
 */
export class RemovalDetector {
  readonly #turn: Turn;
  readonly #partitions: readonly Partition[];
  /** The highest index of partition 0 at which a peer's member list lacked this node. */
  #absentAtIndex = 0;
  #lastNotifyMs = Number.NEGATIVE_INFINITY;

  constructor(turn: Turn, partitions: readonly Partition[]) {
    this.#turn = turn;
    this.#partitions = partitions;
  }

  /**
   * The newer member list decides, so a lagging peer cannot shut out a new member, and a node that is added again
   * resumes serving.
   */
  isRemoved(members: readonly MemberRecord[]): boolean {
    const [first] = this.#partitions as [Partition];
    if (!first.hasState) return false;
    if (this.#absentAtIndex > first.state.applied) return true;
    // A bootstrap member has no member list until it has applied the region's first entries.
    return members.length > 0 && !members.some(({ node }) => node === this.#turn.options.node);
  }

  /**
   * Records a peer's report that this node was not a member at `index`. Returns true if the report is new information.
   */
  receiveReport(index: number): boolean {
    const { applied } = (this.#partitions[0] as Partition).state;
    const isNew = this.#absentAtIndex <= applied && index > applied;
    this.#absentAtIndex = Math.max(this.#absentAtIndex, index);
    return isNew;
  }

  tick(members: readonly MemberRecord[]): void {
    const { now, connected } = this.#turn;
    if (now.monoMs - this.#lastNotifyMs < notifyEveryMs || members.length === 0) return;
    this.#lastNotifyMs = now.monoMs;
    const { applied } = (this.#partitions[0] as Partition).state;
    for (const peer of connected)
      if (!members.some(({ node }) => node === peer)) this.#turn.send(peer, { kind: 'removed', index: applied });
  }
}
