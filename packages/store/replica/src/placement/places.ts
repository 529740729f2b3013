import type { NodeId, PartitionId } from '@skerry/base';
import { isVoter } from '@skerry/raft';
import type { Dot } from '@skerry/crdt';

import type { MemberRecord } from '../state/members/member-record.ts';
import type { PlacementTable } from '../state/placement/placement.ts';
import type { PeerMessage } from '../messages/peer-message.ts';
import type { GroupMembership } from '../messages/placement-message.ts';
import type { NodeContext } from '../node/node-context.ts';
import { eligibleMembers, placeMembers } from './traits.ts';
import { sliceNumberOf, sliceOf, type Slice } from '../state/splits/slice.ts';
import { ringOrders, type PlaceMember } from './place.ts';
import type { OfflineContext } from '../offline/offline-context.ts';
import type { Membership } from '../group/membership.ts';
import type { ReplicaRemoval } from '../group/replica-removal.ts';

/** A Raft group's membership, as its last known leader reported it. */
export interface KnownGroup extends GroupMembership {
  readonly leader: NodeId;
}

interface PlacesEvents {
  /** This node has stopped serving the partition. Its open requests must be routed to another node. */
  onRemote(partition: PartitionId): void;
  /** A leader has reported a group with this hash range, which may reveal a split. */
  onSliceReported(slice: Slice): void;
  /** The groups that this node leads, or their terms or members, have changed. */
  onLedGroupsChanged(groups: readonly GroupMembership[]): void;
  /** See `ReplicaHost`. */
  saveState(): void;
}

/** How often the node checks which partitions it serves. */
const checkEveryMs = 50;
/**
 * A leader reports its groups when they change, and repeats the report at this interval, because messages can be lost.
 */
const reportEveryMs = 1_000;
/** A node that has not reported a group for this long is no longer considered its leader. */
const silentMsMax = 3 * reportEveryMs;
const dotsAskedMax = 4_096;
const noNodes: ReadonlySet<NodeId> = new Set();

/** The members of a replica with which a node joins and leaves its group. */
export interface PlacedReplica extends OfflineContext {
  readonly membership: Membership;
  readonly removal: ReplicaRemoval;
  readonly isConfigDurable: boolean;
  readonly hasWork: boolean;
  leave(leader: NodeId | null): void;
}

/**
 * Tracks which partitions this node serves, and which nodes host the others. The region's placement table gives the
 * desired placement, and the leader of each Raft group reports the actual one. Without a table, every node hosts every
 * partition or is about to receive it.
 */
export class Places<Replica extends PlacedReplica = PlacedReplica> {
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly Replica[];
  readonly #events: PlacesEvents;
  /** The members that can act as hint nodes. */
  #members: readonly PlaceMember[] = [];
  /** Their order on the ring, by partition. It is computed on first use after a change. */
  #ringOrders: readonly (readonly NodeId[])[] = [];
  #table: PlacementTable | null = null;
  /** The latest report from the leader of each partition, which arrived at `toldMs`. */
  readonly #reports: Map<PartitionId, KnownGroup & { readonly toldMs: number }> = new Map();
  /**
   * By partition, the supposed replicas that responded that they do not host it. This happens if the group changed and
   * its leader failed before reporting the change.
   */
  readonly #notHostedBy: Map<PartitionId, Set<NodeId>> = new Map();
  /** The partitions of which this node has no usable replica, so that it forwards their requests to other nodes. */
  readonly #remote: Set<PartitionId> = new Set();
  /** The partitions that this node hosts, but forwards because its replica is out of service. */
  readonly #bypassed: Set<PartitionId> = new Set();
  #checkedMs = Number.NEGATIVE_INFINITY;
  #reportedMs = Number.NEGATIVE_INFINITY;
  /** This node's latest report of the groups that it leads, as JSON. */
  #lastReport = '';

  constructor(nodeContext: NodeContext, replicas: readonly Replica[], events: PlacesEvents) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
    this.#events = events;
  }

  /** The placement table, or null if every member hosts every partition. */
  get table(): PlacementTable | null {
    return this.#table;
  }

  setTable(table: PlacementTable | null, members: readonly MemberRecord[]): void {
    this.#table = table;
    const placed = placeMembers(eligibleMembers(table, members), table);
    if (JSON.stringify(placed) !== JSON.stringify(this.#members)) this.#ringOrders = [];
    this.#members = placed;
    this.#checkedMs = Number.NEGATIVE_INFINITY;
  }

  /** True if this node does not serve the partition, or the partition does not exist. */
  isRemote(partition: PartitionId): boolean {
    return !this.isHosted(partition) || this.#bypassed.has(partition);
  }

  /** True if this node is in the partition's group, even if its replica is out of service. */
  isHosted(partition: PartitionId): boolean {
    return !this.#remote.has(partition) && this.#nodeContext.slices.has(partition);
  }

  isMajorityHalted(partition: PartitionId): boolean {
    return this.#nodeContext.outOfService.isMajorityHalted(partition, this.replicasOf(partition));
  }

  /**
   * Decides which replicas that are out of service to bypass. A halted one has an old but correct state, so it serves what it
   * can while no other replica can do better.
   */
  reviewBypasses(): void {
    if (this.#nodeContext.outOfService.isEmpty && this.#bypassed.size === 0) return;
    for (const { id, outOfService } of this.#replicas) {
      const isBypassed =
        outOfService?.kind === 'halted'
          ? !this.isMajorityHalted(id) && this.reachableReplicaOf(id) !== null
          : outOfService !== null;
      if (!isBypassed) this.#bypassed.delete(id);
      else if (!this.#bypassed.has(id)) {
        this.#bypassed.add(id);
        // A replica leaves service during a flush, where no request may start.
        this.#nodeContext.at(this.#nodeContext.now.monoMs, () => this.#events.onRemote(id));
      }
    }
  }

  /**
   * Returns false if this node should ignore the peer message: a replica that is draining takes no new pending writes
   * and no reads.
   */
  acceptsMessage(partition: PartitionId, { kind }: PeerMessage): boolean {
    const isRemote = !this.isHosted(partition);
    const { outOfService = null } = this.#replicas[partition] ?? {};
    if (kind === 'viewAsk' && outOfService !== null && outOfService.kind !== 'halted') return false;
    // `push` carries pending writes, and `viewAsk` is a read with `r` above 1.
    if (kind === 'push' || kind === 'viewAsk') return !isRemote || !this.#canFinishLeaving(partition);
    return true;
  }

  /**
   * True if this node still has a replica of a partition that it no longer serves, and can reach a leader to finish
   * leaving the group. Without a leader it cannot finish, so it acts as a hint node like any other.
   */
  #canFinishLeaving(partition: PartitionId): boolean {
    const { connected, now } = this.#nodeContext;
    const group = this.#reports.get(partition);
    const hasLiveLeader = group !== undefined && connected.has(group.leader) && now.monoMs - group.toldMs < silentMsMax;
    return hasLiveLeader && this.#replicas[partition]?.hasState === true;
  }

  /** True if the replica needs no ticks, because this node has no data of the partition and is not assigned to it. */
  isPlaceholder(replica: PlacedReplica): boolean {
    const { slices, options } = this.#nodeContext;
    if (!slices.has(replica.id)) return true;
    if (this.isHosted(replica.id) || replica.hasState) return false;
    return replica.membership.desiredRoleOf(options.node) === null && !replica.hasWork;
  }

  /** The partitions whose groups this node is in, or is about to join. */
  get hosted(): readonly Replica[] {
    return this.#replicas.filter(({ id }) => this.isHosted(id));
  }

  /** The number of partitions whose requests this node forwards. */
  get remoteCount(): number {
    return this.#bypassed.size === 0 ? this.#remote.size : new Set([...this.#remote, ...this.#bypassed]).size;
  }

  /** The partition's Raft group, or null if no leader has reported it. */
  groupOf(partition: PartitionId): KnownGroup | null {
    const here = this.#replicas[partition];
    return here?.isLeader === true ? this.#factsOf(here) : (this.#reports.get(partition) ?? null);
  }

  /** The partition's leader, as far as this node knows. */
  leaderOf(partition: PartitionId): NodeId | null {
    const leader = this.#replicas[partition]?.leader ?? null;
    return leader === null || !this.isHosted(partition) ? (this.groupOf(partition)?.leader ?? leader) : leader;
  }

  /** The voters of the partition's group, the outgoing ones included. */
  replicasOf(partition: PartitionId): readonly NodeId[] {
    const config = this.isHosted(partition) ? this.#replicas[partition]?.config : undefined;
    if (config !== undefined) return [...new Set([...config.voters, ...config.votersOutgoing])];
    return this.groupOf(partition)?.voters ?? this.#table?.holders.get(partition) ?? [];
  }

  /** The replicas according to the leader's report or else the placement table, without the nodes in `#notHostedBy`. */
  #knownReplicasOf(partition: PartitionId): readonly NodeId[] {
    if (this.#bypassed.has(partition)) return this.replicasOf(partition);
    const replicaNodes = this.groupOf(partition)?.voters ?? this.#table?.holders.get(partition) ?? [];
    const notHostedBy = this.#notHostedBy.get(partition);
    return notHostedBy === undefined ? replicaNodes : replicaNodes.filter((node) => !notHostedBy.has(node));
  }

  /**
   * The peers that store the partition's quorum-less writes: the reachable replicas, followed by the next members on
   * the ring as hint nodes, until there are `nodeCountMin` nodes including this one.
   */
  pushTargetsOf(partition: PartitionId, nodeCountMin: number): Iterable<NodeId> {
    const { options, slices, connected } = this.#nodeContext;
    if (this.#table === null || partition === 0) return connected;
    const isPeer = (node: NodeId): boolean => node !== options.node && this.#nodeContext.canReach(node);
    const replicas = this.#knownReplicasOf(partition).filter(isPeer);
    if (replicas.length + 1 >= nodeCountMin) return replicas;
    if (this.#ringOrders.length !== slices.count) this.#ringOrders = ringOrders(this.#members, slices.count);
    return [...new Set([...replicas, ...(this.#ringOrders[partition] ?? []).filter(isPeer)])].slice(
      0,
      nodeCountMin - 1,
    );
  }

  /** Records that `node` has responded that it does not host the partition. The leader's next report clears this. */
  markNotHosted(partition: PartitionId, node: NodeId): void {
    const notHostedBy = this.#notHostedBy.get(partition);
    if (notHostedBy === undefined) this.#notHostedBy.set(partition, new Set([node]));
    else notHostedBy.add(node);
  }

  /** A peer that can serve the partition, preferably its leader. Returns null if none is reachable. */
  reachableReplicaOf(partition: PartitionId): NodeId | null {
    const { options, outOfService } = this.#nodeContext;
    const own = this.isHosted(partition) ? this.#replicas[partition] : undefined;
    const group = own?.outOfService ? { leader: own.leader, voters: own.config.voters } : this.groupOf(partition);
    if (group === null) return null;
    const notHostedBy = (own?.outOfService ? null : this.#notHostedBy.get(partition)) ?? noNodes;
    const find = (kind: 'halted' | null): NodeId | undefined => {
      const canServe = (node: NodeId): boolean =>
        node !== options.node &&
        this.#nodeContext.canReach(node) &&
        !notHostedBy.has(node) &&
        outOfService.kindOf(node, partition) === kind;
      return group.leader !== null && canServe(group.leader) ? group.leader : group.voters.find(canServe);
    };
    // A halted replica still serves local reads, but no better than this node's own.
    return find(null) ?? (own?.outOfService?.kind === 'halted' ? null : (find('halted') ?? null));
  }

  /**
   * True if the group no longer depends on the node: it is not a voter, and it is either unreachable or no longer a
   * learner.
   */
  isDrained(partition: PartitionId, node: NodeId): boolean {
    const group = this.groupOf(partition);
    if (group === null || group.isChanging || group.voters.includes(node)) return false;
    const { connected, options } = this.#nodeContext;
    return !group.learners.includes(node) || (node !== options.node && !connected.has(node));
  }

  /** True if the group's leader reports that the node is not a member. */
  isRemovedFrom(partition: PartitionId, node: NodeId): boolean {
    const group = this.groupOf(partition);
    return group !== null && !group.isChanging && ![...group.voters, ...group.learners].includes(node);
  }

  /** Records the groups that `from` reports that it leads. Returns true if any partition's known leader has changed. */
  receiveReports(from: NodeId, groups: readonly GroupMembership[]): boolean {
    let hasLeaderChanged = false;
    for (const reported of groups) {
      const slice = sliceOf(reported.partition, this.#nodeContext.slices.roots);
      const group = { ...reported, partition: slice.id };
      this.#events.onSliceReported(slice);
      const known = this.#reports.get(group.partition);
      if (known !== undefined && group.term < known.term) continue;
      this.#reports.set(group.partition, { ...group, leader: from, toldMs: this.#nodeContext.now.monoMs });
      this.#notHostedBy.delete(group.partition);
      hasLeaderChanged ||= known?.leader !== from;
    }
    return hasLeaderChanged;
  }

  /** Makes the next check repeat this node's report, because the peer that connected may have missed it. */
  peerUp(): void {
    this.#lastReport = '';
  }

  tick(): void {
    const { now, slices } = this.#nodeContext;
    this.reviewBypasses();
    const isPlaced = this.#table !== null || slices.isSplit;
    if ((!isPlaced && this.#bypassed.size === 0) || now.monoMs - this.#checkedMs < checkEveryMs) return;
    this.#checkedMs = now.monoMs;
    for (const id of this.#bypassed) this.#queryPromoted(this.#replicas[id] as Replica);
    if (!isPlaced) return;
    for (const replica of this.#replicas) if (replica.id !== 0 && slices.has(replica.id)) this.#checkPartition(replica);
    this.#reportLedGroups();
  }

  /** Initializes `half`, which has split off `parent`. It has its parent's members until its own leader reports. */
  inherit(half: PlacedReplica, parent: PartitionId): void {
    const group = this.groupOf(parent);
    if (group !== null && !this.#reports.has(half.id))
      this.#reports.set(half.id, { ...group, partition: half.id, term: 0, toldMs: this.#nodeContext.now.monoMs });
    if (!half.hasState || this.#remote.has(parent) || this.#bypassed.has(parent)) this.#remote.add(half.id);
  }

  /**
   * Decides whether this node serves the partition or forwards its requests, and advances the removal of an unwanted
   * replica.
   */
  #checkPartition(replica: PlacedReplica): void {
    const { id, config, hasState, membership, removal } = replica;
    const { node } = this.#nodeContext.options;
    // A node that is being removed from the region keeps its replicas, because it will be shut down.
    const isMember = this.#replicas[0]?.membership.desiredRoleOf(node) !== null;
    const isLeaving = isMember && hasState && membership.desiredRoleOf(node) === null && !isVoter(config, node);
    // The leader counts this node as a voter, although the local log may not show that yet. The group needs the node,
    // and a snapshot can take long.
    const isNeeded = this.#reports.get(id)?.voters.includes(node) === true;
    if (!isLeaving || isNeeded) removal.cancel();
    // A replica that missed writes while requests were forwarded must catch up first. It has done so once it is a
    // voter.
    const isCatchingUp = this.#remote.has(id) && membership.desiredRoleOf(node) === 'voter' && !isVoter(config, node);
    // The local state predates a split, so it has keys whose requests go to the other half.
    const predatesSplit = replica.slice.modulus < this.#nodeContext.slices.of(id).modulus;
    if (hasState && !isLeaving && !isCatchingUp && !predatesSplit) {
      this.#remote.delete(id);
      return;
    }
    if (!this.#remote.has(id)) {
      // This must survive a restart, because other nodes serve the writes from here on and the local replica becomes
      // stale.
      if (isLeaving) this.#events.saveState();
      this.#remote.add(id);
      this.#events.onRemote(id);
    }
    this.#queryPromoted(replica);
    if (isLeaving && !isNeeded) replica.leave(this.leaderOf(id));
  }

  /**
   * Queries a replica for which of this node's pending writes, including hints, have been promoted and can be dropped.
   * This node does not follow the partition's log, so it cannot see the promotions itself.
   */
  #queryPromoted({ id, pending }: PlacedReplica): void {
    const replica = pending.count === 0 ? null : this.reachableReplicaOf(id);
    if (replica === null) return;
    const replicaNodes = this.#knownReplicasOf(id);
    const dots: Dot[] = [];
    for (const held of pending.all()) {
      if (!replicaNodes.some((node) => held.isHeldBy(node))) continue;
      if (dots.push(held.write.op.dot) === dotsAskedMax) break;
    }
    if (dots.length > 0) this.#nodeContext.send(replica, { kind: 'settledAsk', partition: id, dots });
  }

  /** Reports the groups that this node leads to all connected peers. */
  #reportLedGroups(): void {
    const { now, connected, slices } = this.#nodeContext;
    const led = this.#replicas.filter(({ id, isLeader }) => id !== 0 && isLeader);
    const groups = led.map((one) => ({ ...this.#factsOf(one), partition: sliceNumberOf(one.slice, slices.roots) }));
    const text = JSON.stringify(groups);
    if (groups.length === 0 || (text === this.#lastReport && now.monoMs - this.#reportedMs < reportEveryMs)) return;
    if (text !== this.#lastReport) this.#events.onLedGroupsChanged(groups);
    this.#lastReport = text;
    this.#reportedMs = now.monoMs;
    for (const peer of connected) this.#nodeContext.send(peer, { kind: 'groups', groups });
  }

  #factsOf({ id, config, currentTerm }: PlacedReplica): KnownGroup {
    const { voters, learners, votersOutgoing } = config;
    const leader = this.#nodeContext.options.node;
    return { partition: id, term: currentTerm, voters, learners, isChanging: votersOutgoing.length > 0, leader };
  }
}
