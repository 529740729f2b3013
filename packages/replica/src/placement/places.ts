import type { NodeId, PartitionId } from '@skerry/base';
import { isVoter } from '@skerry/raft';
import type { Dot } from '@skerry/crdt';
import type { Partition } from '../partition.ts';

import type { MemberRecord } from '../state/cluster/member-record.ts';
import type { PlacementTable } from '../state/cluster/placement.ts';
import type { PeerMessage } from '../turn/peer-message.ts';
import type { GroupFacts } from '../turn/placement-message.ts';
import type { Turn } from '../turn/turn.ts';
import { fullMembers, placeMembers } from './traits.ts';
import { numberOf, sliceOf, type Slice } from '../state/slice.ts';
import { ringOrders, type PlaceMember } from './place.ts';

/** A group as its last known leader told of it. */
export interface KnownGroup extends GroupFacts {
  readonly leader: NodeId;
}

interface PlacesEvents {
  /** Whoever waits for something of this partition is to go on waiting elsewhere. */
  onAway(partition: PartitionId): void;
  /** Somebody leads such a slice. */
  onHeardOf(slice: Slice): void;
  /** Something has changed of the groups that this node leads. */
  onLed(groups: readonly GroupFacts[]): void;
  /** See `PartitionHost`. */
  saveState(): void;
}

const lookEveryMs = 50;
/** Leaders tell at once when something changed, and again after so long, since messages may be lost. */
const tellAgainMs = 1_000;
/** Who has not told of a group for so long does not lead it any more. */
const silentMsMax = 3 * tellAgainMs;
const dotsAskedMax = 4_096;
const nobody: ReadonlySet<NodeId> = new Set();

/**
 * Which partitions are here, and who has the others. The region's table says where they are to be; what is so, the leaders of the
 * groups tell. Without a table, everything is here or on its way.
 */
export class Places {
  readonly #turn: Turn;
  readonly #partitions: readonly Partition[];
  readonly #events: PlacesEvents;
  /** The members that can act as hint nodes. */
  #members: readonly PlaceMember[] = [];
  /** Their order on the ring, by partition. It is computed on first use after a change. */
  #ringOrders: readonly (readonly NodeId[])[] = [];
  #table: PlacementTable | null = null;
  readonly #told: Map<PartitionId, KnownGroup & { readonly toldMs: number }> = new Map();
  /** Nodes that were asked as holders, and have not got it: the group changed, and its leader was lost before it told. */
  readonly #denied: Map<PartitionId, Set<NodeId>> = new Map();
  /** Those of which requests go to other nodes. */
  readonly #away: Set<PartitionId> = new Set();
  #lookedMs = Number.NEGATIVE_INFINITY;
  #toldMs = Number.NEGATIVE_INFINITY;
  #lastTold = '';

  constructor(turn: Turn, partitions: readonly Partition[], events: PlacesEvents) {
    this.#turn = turn;
    this.#partitions = partitions;
    this.#events = events;
  }

  /** null: every member holds everything. */
  get table(): PlacementTable | null {
    return this.#table;
  }

  setTable(table: PlacementTable | null, members: readonly MemberRecord[]): void {
    this.#table = table;
    const placed = placeMembers(fullMembers(table, members), table);
    if (JSON.stringify(placed) !== JSON.stringify(this.#members)) this.#ringOrders = [];
    this.#members = placed;
    this.#lookedMs = Number.NEGATIVE_INFINITY;
  }

  isAway(partition: PartitionId): boolean {
    return this.#away.has(partition) || !this.#turn.slices.has(partition);
  }

  /** False: the message has nothing to do with what this node is to the partition. */
  isFor(partition: PartitionId, { kind }: PeerMessage): boolean {
    const isAway = this.isAway(partition);
    if (kind === 'push' || kind === 'viewAsk') return !isAway || !this.#canGetDone(partition);
    return true;
  }

  /** This node is about to leave the group, and is to get done with it. Without a leader it can't, and is a keeper like others. */
  #canGetDone(partition: PartitionId): boolean {
    const { connected, now } = this.#turn;
    const group = this.#told.get(partition);
    const isLed = group !== undefined && connected.has(group.leader) && now.monoMs - group.toldMs < silentMsMax;
    return isLed && this.#partitions[partition]?.isHere === true;
  }

  /** There is nothing to do for it: the node has nothing of it, and is not to. */
  isAtRest(partition: Partition): boolean {
    const { slices, options } = this.#turn;
    if (!slices.has(partition.id)) return true;
    if (!this.isAway(partition.id) || partition.isHere) return false;
    return partition.membership.wantedAs(options.node) === null && !partition.isAtWork;
  }

  /** The partitions whose groups this node is in, or is about to join. */
  get hosted(): readonly Partition[] {
    return this.#partitions.filter(({ id }) => !this.isAway(id));
  }

  get awayCount(): number {
    return this.#away.size;
  }

  /** null: nobody has told of it. */
  groupOf(partition: PartitionId): KnownGroup | null {
    const here = this.#partitions[partition];
    return here?.isLeader === true ? this.#factsOf(here) : (this.#told.get(partition) ?? null);
  }

  /** Who leads it, as far as is known here. */
  leaderOf(partition: PartitionId): NodeId | null {
    const leader = this.#partitions[partition]?.leader ?? null;
    return leader === null || this.isAway(partition) ? (this.groupOf(partition)?.leader ?? leader) : leader;
  }

  /** The voters of the partition's group, the outgoing ones included. */
  replicasOf(partition: PartitionId): readonly NodeId[] {
    const config = this.isAway(partition) ? undefined : this.#partitions[partition]?.config;
    if (config !== undefined) return [...new Set([...config.voters, ...config.votersOutgoing])];
    return this.groupOf(partition)?.voters ?? this.#table?.holders.get(partition) ?? [];
  }

  /** As its leader says, or else as the region has written down. */
  #holdersOf(partition: PartitionId): readonly NodeId[] {
    const holders = this.groupOf(partition)?.voters ?? this.#table?.holders.get(partition) ?? [];
    const denied = this.#denied.get(partition);
    return denied === undefined ? holders : holders.filter((node) => !denied.has(node));
  }

  /**
   * The peers that keep copies of the partition's quorum-less writes: the reachable replicas, and the next members on the ring as hint
   * nodes until there are `least`, this node included.
   */
  keepersOf(partition: PartitionId, least: number): Iterable<NodeId> {
    const { options, slices, connected } = this.#turn;
    if (this.#table === null || partition === 0) return connected;
    const isPeer = (node: NodeId): boolean => node !== options.node && this.#turn.canReach(node);
    const replicas = this.#holdersOf(partition).filter(isPeer);
    if (replicas.length + 1 >= least) return replicas;
    if (this.#ringOrders.length !== slices.count) this.#ringOrders = ringOrders(this.#members, slices.count);
    return [...new Set([...replicas, ...(this.#ringOrders[partition] ?? []).filter(isPeer)])].slice(0, least - 1);
  }

  /** `node` says that it has not got the partition. That holds until a leader tells of it. */
  denied(partition: PartitionId, node: NodeId): void {
    const denied = this.#denied.get(partition);
    if (denied === undefined) this.#denied.set(partition, new Set([node]));
    else denied.add(node);
  }

  /** A node that can serve the partition now, the leader rather than another one; null: none can be reached. */
  holderOf(partition: PartitionId): NodeId | null {
    const group = this.groupOf(partition);
    if (group === null) return null;
    const { options } = this.#turn;
    const denied = this.#denied.get(partition) ?? nobody;
    const canServe = (node: NodeId): boolean => node !== options.node && this.#turn.canReach(node) && !denied.has(node);
    return canServe(group.leader) ? group.leader : (group.voters.find(canServe) ?? null);
  }

  /** True if the others do without the node: it has no vote, and if it can be reached, it has let go of the data, too. */
  isEmptied(partition: PartitionId, node: NodeId): boolean {
    const group = this.groupOf(partition);
    if (group === null || group.isChanging || group.voters.includes(node)) return false;
    const { connected, options } = this.#turn;
    return !group.learners.includes(node) || (node !== options.node && !connected.has(node));
  }

  /** True if the group's leader says that the node is none of its members. */
  isWithout(partition: PartitionId, node: NodeId): boolean {
    const group = this.groupOf(partition);
    return group !== null && !group.isChanging && ![...group.voters, ...group.learners].includes(node);
  }

  /** True if another one leads than was known. */
  hear(from: NodeId, groups: readonly GroupFacts[]): boolean {
    let isNews = false;
    for (const told of groups) {
      const slice = sliceOf(told.partition, this.#turn.slices.roots);
      const group = { ...told, partition: slice.id };
      this.#events.onHeardOf(slice);
      const known = this.#told.get(group.partition);
      if (known !== undefined && group.term < known.term) continue;
      this.#told.set(group.partition, { ...group, leader: from, toldMs: this.#turn.now.monoMs });
      this.#denied.delete(group.partition);
      isNews ||= known?.leader !== from;
    }
    return isNews;
  }

  /** What it is told from now on, it may have missed before. */
  peerUp(): void {
    this.#lastTold = '';
  }

  tick(): void {
    const { now, slices } = this.#turn;
    if ((this.#table === null && !slices.isSplit) || now.monoMs - this.#lookedMs < lookEveryMs) return;
    this.#lookedMs = now.monoMs;
    for (const partition of this.#partitions) if (partition.id !== 0 && slices.has(partition.id)) this.#look(partition);
    this.#tell();
  }

  /** `half` has come of `whole`. It is where that was, until its leader tells more. */
  inherit(half: Partition, whole: PartitionId): void {
    const group = this.groupOf(whole);
    if (group !== null && !this.#told.has(half.id))
      this.#told.set(half.id, { ...group, partition: half.id, term: 0, toldMs: this.#turn.now.monoMs });
    if (!half.isHere || this.#away.has(whole)) this.#away.add(half.id);
  }

  #look(partition: Partition): void {
    const { id, config, isHere, membership, departure } = partition;
    const { node } = this.#turn.options;
    // A node that the region lets go of altogether stays as it is: it will be switched off.
    const isMember = this.#partitions[0]?.membership.wantedAs(node) !== null;
    const isLeaving = isMember && isHere && membership.wantedAs(node) === null && !isVoter(config, node);
    // It was made a voter before it was to go, and its log has yet to say so: the others need it, and a snapshot may take long.
    const isNeeded = this.#told.get(id)?.voters.includes(node) === true;
    if (!isLeaving || isNeeded) departure.stay();
    // A copy that others wrote for has to be brought up to date first: whoever is to vote does so then.
    const isOld = this.#away.has(id) && membership.wantedAs(node) === 'voter' && !isVoter(config, node);
    // Its state has keys that requests go elsewhere for.
    const isWhole = partition.slice.modulus < this.#turn.slices.of(id).modulus;
    if (isHere && !isLeaving && !isOld && !isWhole) {
      this.#away.delete(id);
      return;
    }
    if (!this.#away.has(id)) {
      // After a restart the node has to know it: from now on others write for it, and its own copy gets old.
      if (isLeaving) this.#events.saveState();
      this.#away.add(id);
      this.#events.onAway(id);
    }
    this.#askSettled(partition);
    if (isLeaving && !isNeeded) partition.leave(this.leaderOf(id));
  }

  /** What was taken here without a quorum, or is kept for others, goes once it is promoted. The holders know: this node has no log. */
  #askSettled({ id, pending }: Partition): void {
    const holder = pending.count === 0 ? null : this.holderOf(id);
    if (holder === null) return;
    const holders = this.#holdersOf(id);
    const dots: Dot[] = [];
    for (const held of pending.all()) {
      if (!holders.some((node) => held.isHeldBy(node))) continue;
      if (dots.push(held.write.op.dot) === dotsAskedMax) break;
    }
    if (dots.length > 0) this.#turn.send(holder, { kind: 'settledAsk', partition: id, dots });
  }

  #tell(): void {
    const { now, connected, slices } = this.#turn;
    const led = this.#partitions.filter(({ id, isLeader }) => id !== 0 && isLeader);
    const groups = led.map((one) => ({ ...this.#factsOf(one), partition: numberOf(one.slice, slices.roots) }));
    const text = JSON.stringify(groups);
    if (groups.length === 0 || (text === this.#lastTold && now.monoMs - this.#toldMs < tellAgainMs)) return;
    if (text !== this.#lastTold) this.#events.onLed(groups);
    this.#lastTold = text;
    this.#toldMs = now.monoMs;
    for (const peer of connected) this.#turn.send(peer, { kind: 'groups', groups });
  }

  #factsOf({ id, config, currentTerm }: Partition): KnownGroup {
    const { voters, learners, votersOutgoing } = config;
    const leader = this.#turn.options.node;
    return { partition: id, term: currentTerm, voters, learners, isChanging: votersOutgoing.length > 0, leader };
  }
}
