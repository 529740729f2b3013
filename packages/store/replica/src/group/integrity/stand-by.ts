import type { ReplicaContext } from '../replica-context.ts';
import { successorOf } from '../membership.ts';

/** A replica that is out of service campaigns only after this many election timeouts without a leader. */
const leaderlessTimeoutsMax = 3;

/**
 * Keeps a replica from leading while it is out of service, and every replica while a majority is halted. The partition then
 * has no leader, so it takes no proposals, and its cluster time is paused.
 *
 * A replica that is out of service may have the longest log, so that no other voter can win an election. It then campaigns
 * as a last resort, and leads in Raft only until it has passed its log and the leadership to a voter in service. The rest
 * of the node never sees it as the leader.
 */
export class StandBy {
  readonly #replica: ReplicaContext;
  #mayCampaign = true;
  /** Since when Raft has known no leader although a voter in service is reachable, or null. */
  #leaderlessSinceMs: number | null = null;

  constructor(replica: ReplicaContext) {
    this.#replica = replica;
  }

  /** Call it in every tick, and when a replica leaves service. */
  review(): void {
    const { id, nodeContext, config, outOfService } = this.#replica;
    if (nodeContext.outOfService.isEmpty && this.#mayCampaign) return;
    const raft = this.#replica.driveRaft();
    const { role, leader } = raft.status();
    const isMajorityHalted = nodeContext.outOfService.isMajorityHalted(id, config.voters);
    const canBeRelieved =
      !isMajorityHalted &&
      config.voters.some((voter) => nodeContext.canReach(voter) && nodeContext.outOfService.kindOf(voter, id) === null);
    if (outOfService === null || leader !== null || !canBeRelieved) this.#leaderlessSinceMs = null;
    else this.#leaderlessSinceMs ??= nodeContext.now.monoMs;
    this.#mayCampaign = outOfService === null ? !isMajorityHalted : this.#isLastResort();
    raft.setCandidacy(this.#mayCampaign);
    if (role !== 'leader') return;
    if (this.#mayCampaign) return this.#handOverWithoutRegionState();
    if (!canBeRelieved || outOfService?.kind === 'conflicting') return raft.stepDown('too few replicas are in service');
    const successor = successorOf(this.#replica);
    if (successor !== null) raft.transferLeadership(successor);
  }

  /** A leader copies the region's state from its own replica of partition 0, so it yields if that is out of service. */
  #handOverWithoutRegionState(): void {
    const { nodeContext } = this.#replica;
    if (!nodeContext.outOfService.lacksRegionState(nodeContext.options.node)) return;
    const successor = successorOf(this.#replica);
    if (successor !== null && !nodeContext.outOfService.lacksRegionState(successor))
      this.#replica.driveRaft().transferLeadership(successor);
  }

  #isLastResort(): boolean {
    const { nodeContext, outOfService } = this.#replica;
    // A conflicting log must never reach another replica.
    if (this.#leaderlessSinceMs === null || outOfService?.kind === 'conflicting') return false;
    const { tickMs, electionTicksMax } = nodeContext.options.timing;
    return nodeContext.now.monoMs - this.#leaderlessSinceMs >= leaderlessTimeoutsMax * electionTicksMax * tickMs;
  }
}
