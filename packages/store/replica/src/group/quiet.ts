import type { NodeId } from '@skerry/base';
import { term } from '@skerry/raft';
import { allowsQuiet } from '../node/timing/quiet-timing.ts';
import type { ReplicaContext } from './replica-context.ts';

/** A partition falls quiet after this long without activity. */
const quietAfterMs = 1_000;
/** A partition is not quiet for this long before a lease or a key expires, so that a frozen leader is replaced in time. */
const expiryLeadMs = 2_000;

interface QuietHost extends ReplicaContext {
  readonly deadlineSweep: { readonly dueInMs: number };
  readonly links: { readonly isBeatOverdue: boolean; readonly ticksToBeat: number };
  readonly writes: { readonly oldestRenewalMs: number | null };
  /** True if this node forwards the partition's requests to other nodes. */
  readonly isRemote: boolean;
  replicas(): readonly NodeId[];
}

/**
 * Decides when a partition is *quiet*: its Raft group then exchanges slow heartbeats, and its nodes are idle between them.
 * Every request and all background work count as activity, except for renewals and watches. The leader does not see all
 * activity, such as local reads, so a follower that is still active declines the quiet by waking the group again.
 */
export class Quiet {
  readonly #replica: QuietHost;
  #activeMs: number;
  #wasQuiet = false;
  #wokeMs = Number.NEGATIVE_INFINITY;

  constructor(replica: QuietHost) {
    this.#replica = replica;
    this.#activeMs = replica.nodeContext.now.monoMs;
  }

  get isQuiet(): boolean {
    return this.#replica.raft.isQuiet;
  }

  /** The time since the replica was last quiet. Only a silence within this time says anything about the leader. */
  get msSinceQuiet(): number {
    return this.#wasQuiet || this.isQuiet ? 0 : this.#replica.nodeContext.now.monoMs - this.#wokeMs;
  }

  /** Records activity, and wakes the group if it is quiet. */
  wake(): void {
    const replica = this.#replica;
    const { monoMs } = replica.nodeContext.now;
    if (this.isQuiet) replica.driveRaft().wake();
    else if (monoMs - this.#activeMs > quietAfterMs / 2 && replica.isRemote) this.#wakeReplicas();
    this.#activeMs = monoMs;
  }

  /** This node cannot tell whether they are quiet, and forwards its request to only one of them, which may be frozen. */
  #wakeReplicas(): void {
    const { id: partition, nodeContext } = this.#replica;
    for (const to of this.#replica.replicas()) {
      const message = { kind: 'wake', from: nodeContext.options.node, to, term: term(0) } as const;
      if (nodeContext.connected.has(to)) nodeContext.send(to, { kind: 'raft', partition, message });
    }
  }

  /** Call it in every flush of the partition, before Raft's output is taken. */
  review(): void {
    const { isLeader, nodeContext } = this.#replica;
    if (this.isQuiet && (this.#isActive || this.#renewalOverdueInMs <= 0)) this.#replica.driveRaft().wake();
    if (this.#wasQuiet && !this.isQuiet) {
      this.#wokeMs = nodeContext.now.monoMs;
      // On a follower, this would make the members wake each other forever.
      if (isLeader) this.#activeMs = this.#wokeMs;
    }
    this.#wasQuiet = this.isQuiet;
  }

  /** The time until a renewal has waited for a whole election timeout, which wakes the group. */
  get #renewalOverdueInMs(): number {
    const { writes, nodeContext } = this.#replica;
    const { electionTicksMax, tickMs } = nodeContext.options.timing;
    return (writes.oldestRenewalMs ?? Infinity) + electionTicksMax * tickMs - nodeContext.now.monoMs;
  }

  /** The ticks until a quiet replica has a timer due that it would otherwise check with its ordinary heartbeats. */
  get ticksToTimer(): number {
    const { isLeader, links, nodeContext } = this.#replica;
    const renewalTicks = Math.max(1, Math.ceil(this.#renewalOverdueInMs / nodeContext.options.timing.tickMs));
    return isLeader ? Math.min(renewalTicks, links.ticksToBeat) : renewalTicks;
  }

  /** Runs in the leader's upkeep. */
  tick(): void {
    this.review();
    if (this.#isActive) return;
    if (this.#mayBeQuiet) this.#replica.driveRaft().beginQuiet();
    else this.wake();
  }

  get #isActive(): boolean {
    return this.#replica.nodeContext.now.monoMs - this.#activeMs < quietAfterMs;
  }

  get #mayBeQuiet(): boolean {
    const { state, nodeContext, links, proposals, deadlineSweep } = this.#replica;
    if (!allowsQuiet(nodeContext.options.timing)) return false;
    if (!nodeContext.outOfService.isEmpty || links.isBeatOverdue || deadlineSweep.dueInMs <= expiryLeadMs) return false;
    return !state.leases.hasShortLease && !state.leases.hasExpired(proposals.clusterMs() + expiryLeadMs);
  }
}
