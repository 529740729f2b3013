import { nodeId, type NodeId } from '@skerry/base';
import { simpleConfig, type ConfigState, type MemberChange } from '@skerry/raft';
import type { ReplicaContext } from './replica-context.ts';
import type { NodeContext } from '../node/node-context.ts';
import { blankMember, type MemberRecord } from '../state/members/member-record.ts';

/**
 * The placeholder configuration of a joining node. It does not include the node, which therefore never campaigns. The
 * first snapshot brings the real configuration.
 */
export const joiningConfig: ConfigState = simpleConfig([nodeId('joining')]);

/** True if the node has not yet received the group's members and state. */
export function isJoining({ voters }: ConfigState): boolean {
  return voters.some((voter) => joiningConfig.voters.includes(voter));
}

/**
 * True if this node is connected to a majority. A connection reset shows a lost quorum sooner than missing heartbeat
 * responses do.
 */
export function isMajorityConnected(
  { options, connected }: NodeContext,
  { voters, votersOutgoing }: ConfigState,
): boolean {
  const reaches = (group: readonly NodeId[]): boolean =>
    group.filter((voter) => voter === options.node || connected.has(voter)).length * 2 > group.length;
  return reaches(voters) && (votersOutgoing.length === 0 || reaches(votersOutgoing));
}

/**
 * Returns the most up-to-date reachable voter as the target of a leadership transfer, or null if there is none. Voters
 * with a slow disk come last.
 */
export function successorOf({ id: partition, raft, nodeContext }: ReplicaContext): NodeId | null {
  const { connected, peersFull, disks, outOfService } = nodeContext;
  const { peers, config } = raft.status();
  const candidates = peers
    .filter(({ id, recentActive }) => config.voters.includes(id) && recentActive && connected.has(id))
    .filter(({ id }) => outOfService.kindOf(id, partition) === null)
    .sort((a, b) => Number(disks.isSlow(a.id)) - Number(disks.isSlow(b.id)) || b.match - a.match);
  return candidates.find(({ id }) => !peersFull.has(id))?.id ?? null;
}

const reconcileEveryMs = 100;
/**
 * How long members wait before they replace a removed leader. A leader that learns of its removal steps down sooner.
 */
const unlistedLeaderMsMax = 2_000;
/**
 * Each member waits this much longer than the previous one in the directory, so that they do not all campaign together.
 */
const campaignStaggerMs = 300;
/** A learner this close to the end of the log becomes a voter. */
const caughtUpLagMax = 64;

/**
 * Reconciles a partition's Raft group with the member directory, which holds the operator's desired members. Each
 * leader takes the next step toward it, so a change survives the loss of a leader midway.
 */
export class Membership {
  readonly #replica: ReplicaContext;
  /** The directory, owned by partition 0 and known to all partitions of the node. */
  #desiredMembers: readonly MemberRecord[] = [];
  /** The members that should vote in this group, or null for all members except learners. */
  #desiredVoters: readonly NodeId[] | null = null;
  #lastReconcileMs = 0;
  /** The time since which the group's leader has been missing from the directory. */
  #leaderUnlistedSinceMs: number | null = null;

  constructor(replica: ReplicaContext) {
    this.#replica = replica;
  }

  setDesired(wanted: readonly MemberRecord[], desiredVoters: readonly NodeId[] | null = null): void {
    this.#desiredMembers = wanted;
    this.#desiredVoters = desiredVoters;
    this.#replica.nodeContext.schedule.keepBusy(this.#replica.id);
  }

  /** True while {@link replaceRemovedLeader} waits for this member's turn. */
  get isReplacingLeader(): boolean {
    return this.#leaderUnlistedSinceMs !== null;
  }

  /** The node's desired role in this group, or null if it should not be a member. */
  desiredRoleOf(node: NodeId): 'voter' | 'learner' | null {
    const member = this.#desiredMembers.find((one) => one.node === node);
    return member === undefined ? null : this.#roleOf(member);
  }

  #roleOf({ node, learner }: MemberRecord): 'voter' | 'learner' | null {
    if (learner) return 'learner';
    return this.#desiredVoters === null || this.#desiredVoters.includes(node) ? 'voter' : null;
  }

  /**
   * Replaces a leader that is not in the directory. A leader that was removed while partitioned never learns of it,
   * because partition 0 sends it nothing more, and it would lead this group forever.
   *
   * Partition 0 is exempt, because its leader always knows the current members. If this node does not list that leader,
   * this node has missed its addition.
   */
  replaceRemovedLeader(): void {
    const { id, nodeContext, config, leader } = this.#replica;
    const position = this.#desiredMembers.findIndex(({ node }) => node === nodeContext.options.node);
    const isLeaderUnlisted =
      leader !== null && position >= 0 && this.#desiredMembers.every(({ node }) => node !== leader);
    if (id === 0 || !isLeaderUnlisted || !config.voters.includes(nodeContext.options.node)) {
      this.#leaderUnlistedSinceMs = null;
      return;
    }
    const { monoMs } = nodeContext.now;
    this.#leaderUnlistedSinceMs ??= monoMs;
    if (monoMs - this.#leaderUnlistedSinceMs < unlistedLeaderMsMax + position * campaignStaggerMs) return;
    this.#leaderUnlistedSinceMs = monoMs;
    this.#replica.driveRaft().takeOver();
  }

  reconcile(): void {
    const { nodeContext, config } = this.#replica;
    if (nodeContext.now.monoMs - this.#lastReconcileMs < reconcileEveryMs || config.votersOutgoing.length > 0) return;
    this.#lastReconcileMs = nodeContext.now.monoMs;
    if (this.#desiredMembers.length === 0) {
      this.#seed();
      return;
    }
    this.#recordIncarnations();
    const change = this.#nextChange(config);
    if (change.length > 0) this.#replica.driveRaft().proposeConfig(change);
  }

  /** Fills a new cluster's empty directory with the members of the Raft configuration. */
  #seed(): void {
    const { id, config, proposals } = this.#replica;
    if (id !== 0) return;
    // Use one entry, because any member that a non-empty directory lacks is removed.
    proposals.proposeTogether([
      ...config.voters.map((node) => ({ kind: 'memberSet' as const, member: blankMember(node, false) })),
      ...config.learners.map((node) => ({ kind: 'memberSet' as const, member: blankMember(node, true) })),
    ]);
  }

  /**
   * True if the group has admitted a different incarnation than the directory's. That member has lost its data, so it
   * must be removed before it is added again. The same applies if the operator named an incarnation and the member
   * never announced one, because a different incarnation has voted under that name so far.
   */
  #isReplaced(member: MemberRecord): boolean {
    if (member.replica === null) return false;
    const admitted = this.#replica.state.admittedAs(member.node);
    return admitted === null ? !member.announced : admitted !== member.replica;
  }

  #recordIncarnations(): void {
    const { config, state, proposals } = this.#replica;
    for (const member of this.#desiredMembers) {
      const { node, replica } = member;
      if (replica === null || state.admittedAs(node) === replica) continue;
      const isMember = config.voters.includes(node) || config.learners.includes(node);
      if (!isMember || !this.#isReplaced(member)) proposals.proposeOwn({ kind: 'admit', node, replica });
    }
  }

  #nextChange(config: ConfigState): MemberChange[] {
    const wanted = new Map(this.#desiredMembers.map((member) => [member.node, member]));
    const members = [...config.voters, ...config.learners];
    const toRemove = members.filter((id) => {
      const member = wanted.get(id);
      return member === undefined || this.#isReplaced(member);
    });
    if (toRemove.length > 0) return toRemove.map((id) => ({ kind: 'remove', id }));
    const change: MemberChange[] = [];
    for (const [id, member] of wanted) {
      const role = this.#roleOf(member);
      if (role === null || this.#isReplaced(member)) continue;
      if (!members.includes(id)) change.push({ kind: 'addLearner', id });
      else if (config.learners.includes(id) && role === 'voter' && this.#mayAddVoters && this.#isCaughtUp(id))
        change.push({ kind: 'addVoter', id });
      else if (config.voters.includes(id) && role === 'learner') change.push({ kind: 'addLearner', id });
    }
    return [...change, ...this.#demotions(config, change)];
  }

  /**
   * Demotes the voters that should no longer host the partition, as soon as all their replacements are voters or become
   * voters in the same change. They remain learners until they have finished their work in progress, and then request
   * removal (see `replica-removal.ts`).
   */
  #demotions({ voters }: ConfigState, change: readonly MemberChange[]): MemberChange[] {
    const willVote = (id: NodeId): boolean =>
      voters.includes(id) || change.some((one) => one.kind === 'addVoter' && one.id === id);
    const desiredVoters = this.#desiredMembers.filter((member) => this.#roleOf(member) === 'voter');
    if (desiredVoters.length === 0 || !desiredVoters.every(({ node }) => willVote(node))) return [];
    // The change needs a majority of the new voters as soon as it is appended. Until they are reachable, keep the old
    // voters and their quorum.
    const { raft, nodeContext } = this.#replica;
    const activePeers = raft
      .status()
      .peers.flatMap((one) => (one.recentActive && one.state === 'replicate' ? [one.id] : []));
    const reachable = desiredVoters.filter(
      ({ node }) => node === nodeContext.options.node || activePeers.includes(node),
    );
    if (2 * reachable.length <= desiredVoters.length) return [];
    return voters.filter((id) => this.desiredRoleOf(id) === null).map((id) => ({ kind: 'addLearner', id }));
  }

  /**
   * Only a sole survivor knows that its region log must end. If a rebuilt node became the leader before that, it would continue
   * the log, and other regions would take its new entries for duplicates.
   */
  get #mayAddVoters(): boolean {
    const { nodeContext, proposals } = this.#replica;
    return !(proposals.isLogRestored && nodeContext.restored.isSurvivor);
  }

  #isCaughtUp(id: NodeId): boolean {
    const { lastIndex, peers } = this.#replica.raft.status();
    const peer = peers.find((one) => one.id === id);
    return (
      peer !== undefined && peer.recentActive && peer.state === 'replicate' && lastIndex - peer.match <= caughtUpLagMax
    );
  }
}
