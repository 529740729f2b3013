import type { Responder } from '../node/responder.ts';
import type { NodeId, ReplicaId } from '@skerry/base';
import { membersOf } from '@skerry/raft';
import { isJoining, joiningConfig } from '../group/membership.ts';
import type { Places, PlacedReplica } from '../placement/places.ts';
import { changedTraits } from '../placement/traits.ts';
import type { DirectoryEntry } from '../node/core-api.ts';
import type { ControlOperation, NodeStatus, MemberSpec } from '@skerry/api';
import { commandBytes, type Command } from '../state/command.ts';
import { blankMember, type MemberRecord } from '../state/members/member-record.ts';
import { usableAddresses, addressFields } from './addresses.ts';
import type { NodeContext } from '../node/node-context.ts';
import { changeTimedOut } from '../writes/answers.ts';
import { QuorumGuard } from './quorum-guard.ts';
import { RemovalDetector } from './removal.ts';
import { Replacements } from './replacements.ts';
import { parentOf } from '../state/splits/slice.ts';
import type { Refusal } from '../node/refusals.ts';

type AdminOperation = Extract<ControlOperation, { kind: 'transferLeadership' | 'changeMembers' }>;

interface RetryGoal {
  readonly isDone: () => boolean;
  readonly act: () => void;
  readonly timeoutMs: number | null;
  readonly responder: Responder;
  readonly pollMs?: number;
}

const retryEveryMs = 200;
const remoteStatusFields = { role: 'elsewhere', commit: 0, applied: 0, firstIndex: 0, lastIndex: 0 } as const;

/** Manages the member directory, membership changes and leadership transfers, and reports the node's status. */
export class Admin {
  readonly replacements: Replacements;
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly PlacedReplica[];
  readonly #places: Places;
  readonly #removal: RemovalDetector;
  readonly #guard: QuorumGuard;
  #isDirectoryChanged = false;
  #directory: readonly MemberRecord[] = [];
  /** The last known record of each member, kept for nodes that have since left the directory. */
  readonly #lastKnownMembers: Map<NodeId, MemberRecord> = new Map();
  #lastAnnounceMs = 0;

  constructor(nodeContext: NodeContext, replicas: readonly PlacedReplica[], places: Places) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
    this.#places = places;
    this.#removal = new RemovalDetector(nodeContext, replicas);
    this.#guard = new QuorumGuard(nodeContext, { replicas, places, members: () => this.#directory });
    this.replacements = new Replacements(nodeContext, replicas, places);
  }

  membersChanged(): void {
    for (const member of this.#directory) this.#lastKnownMembers.set(member.node, member);
    this.#directory = this.#replicas[0]?.state.members.all() ?? [];
    this.replacements.membersChanged(this.#directory);
    const table = this.#replicas[0]?.state.placement.table() ?? null;
    this.#places.setTable(table, this.#directory);
    // A partition that a split created keeps its current voters until the placement table lists it.
    for (const { id, membership, config } of this.#replicas)
      membership.setDesired(
        this.#directory,
        table === null || id === 0 ? null : (table.holders.get(id) ?? config.voters),
      );
    this.#isDirectoryChanged = true;
  }

  /** The members that the operator has configured. The Raft groups may not match them yet. */
  get members(): readonly MemberRecord[] {
    return this.#directory;
  }

  /** Changes only together with the directory; see {@link takeDirectory}. */
  get isRemoved(): boolean {
    return this.#removal.isRemoved(this.#directory);
  }

  receiveRemoved(index: number): void {
    if (this.#removal.receiveReport(index)) this.#isDirectoryChanged = true;
  }

  topologyChanged(): void {
    this.#isDirectoryChanged = true;
  }

  /** The directory if it, the roles or the leaders changed since the last call. */
  takeDirectory(): readonly DirectoryEntry[] | null {
    if (!this.#isDirectoryChanged) return null;
    this.#isDirectoryChanged = false;
    const config = this.#replicas[0]?.config;
    return [...this.#directory, ...this.#leavingMembers()].map((member) => {
      const { node, learner } = member;
      const isVoter = config?.voters.includes(node) ?? !learner;
      return {
        node,
        replica: this.replacements.acceptedAs(node) ?? this.#allowedIncarnation(member),
        ...usableAddresses(member),
        role: isVoter ? 'voter' : 'learner',
      };
    });
  }

  /**
   * Returns the incarnation that may connect under this member's name, or null if it is unknown. This is the
   * incarnation in the directory, unless a local group still has another one as a member. The new incarnation must wait
   * until the old one has left all groups, or a node with an empty disk would vote in place of a node that has state.
   */
  #allowedIncarnation({ node, replica, announced }: MemberRecord): ReplicaId | null {
    // This node does not know the members of a group that it is still joining.
    if (this.#places.hosted.some(({ config }) => isJoining(config))) return null;
    const groups = this.#places.hosted.filter(({ config }) => membersOf(config).includes(node));
    const admitted = groups.map(({ state }) => state.admittedAs(node));
    // One group may have admitted the new incarnation while another still relies on the old one's log. The directory
    // does not show which is newer, because the group may have applied the change first.
    const [one, another] = new Set(admitted.filter((found) => found !== null));
    if (another !== undefined) return null;
    if (one !== undefined && one !== replica) return one;
    return admitted.includes(null) && !announced ? null : replica;
  }

  /** Nodes that were removed from the directory but are still members of some Raft group. */
  #leavingMembers(): MemberRecord[] {
    if (this.#directory.length === 0) return [];
    const gone = new Set(this.#places.hosted.flatMap(({ config }) => membersOf(config)));
    for (const node of [...joiningConfig.voters, ...this.#directory.map((member) => member.node)]) gone.delete(node);
    return Array.from(gone, (node) => this.#lastKnownMembers.get(node) ?? blankMember(node, false));
  }

  /** Proposes this node's identity, addresses and traits until the directory has them. */
  tick(): void {
    const { now, options } = this.#nodeContext;
    if (now.monoMs - this.#lastAnnounceMs < retryEveryMs) return;
    this.#lastAnnounceMs = now.monoMs;
    this.#removal.tick(this.#directory);
    this.replacements.tick(this.#directory);
    const known = this.#directory.find(({ node }) => node === options.node);
    if (known === undefined || (known.replica !== null && known.replica !== options.replica)) return;
    const { table } = this.#places;
    const traits = table === null ? null : changedTraits(table, options);
    if (traits !== null) this.propose({ kind: 'memberTraits', traits });
    const { node, replica, urls } = options;
    if (known.replica !== null && addressFields.every((field) => known[field] === urls[field])) return;
    this.propose({ kind: 'announce', member: { ...known, ...urls, node, replica, announced: true } });
  }

  request(operation: AdminOperation, timeoutMs: number | null, responder: Responder): Refusal | null {
    if (operation.kind === 'transferLeadership') return this.#transfer(operation, timeoutMs, responder);
    const refusal = this.#changeMembers(operation, timeoutMs, responder);
    if (refusal === null) return null;
    // Confirm the refusal after a linearizable read. This node may be stale, and a client that retries a removal treats
    // `MEMBER_UNKNOWN` as success.
    const startMs = this.#nodeContext.now.monoMs;
    let isRechecked = false;
    const serve = (): void => {
      isRechecked = true;
      const leftMs = timeoutMs === null ? null : timeoutMs - (this.#nodeContext.now.monoMs - startMs);
      const confirmed = responder.isOpen() ? this.#changeMembers(operation, leftMs, responder) : null;
      if (confirmed !== null) responder.answer({ ...confirmed, kind: 'error' });
    };
    this.#replicas[0]?.linearize({ serve, isOpen: responder.isOpen });
    if (timeoutMs !== null)
      this.#nodeContext.atDeadline(startMs + timeoutMs, responder.isOpen, () => {
        if (!isRechecked)
          responder.answer({
            kind: 'error',
            code: 'NO_LEADER',
            detail: 'timed out while reading the current members from the leader; nothing was changed',
          });
      });
    return null;
  }

  status(): NodeStatus {
    return {
      node: this.#nodeContext.options.node,
      storageFull: this.#nodeContext.storageFull,
      peers: [...this.#nodeContext.connected].filter((node) => this.#nodeContext.canReach(node)).sort(),
      partitions: this.#replicas.map((replica) => this.#statusOf(replica)),
      timeMs: Math.max(0, Math.floor(this.#nodeContext.clocks.wallMs())),
      acceptsDeadlines: true,
    };
  }

  #statusOf(replica: PlacedReplica): NodeStatus['partitions'][number] {
    const { slices } = this.#nodeContext;
    if (!slices.has(replica.id)) {
      // This partition awaits a split, so its parent still serves its keys.
      const parentStatus = this.#statusOf(this.#replicas[parentOf(replica.id, slices.roots).id] as PlacedReplica);
      return { ...parentStatus, ...remoteStatusFields, partition: replica.id, pending: 0 };
    }
    // This only reads Raft. The flush is not needed for correctness, but the timing of the stored simulator plans includes it.
    const { role, term, commit, firstIndex, lastIndex, config } = replica.driveRaft().status();
    if (!this.#places.isHosted(replica.id)) return this.#remoteStatus(replica);
    return {
      partition: replica.id,
      role: replica.outOfService?.kind ?? role,
      term,
      leader: replica.leader,
      commit,
      applied: replica.state.applied,
      firstIndex,
      lastIndex,
      pending: replica.pending.count,
      voters: config.voters,
      learners: config.learners,
      quorum: replica.canPropose,
    };
  }

  /** The status of a partition that this node does not host, as its leader last reported it. */
  #remoteStatus({ id, pending }: PlacedReplica): NodeStatus['partitions'][number] {
    const group = this.#places.groupOf(id);
    const leader = group === null || this.#nodeContext.dead?.has(group.leader) === true ? null : group.leader;
    return {
      partition: id,
      ...remoteStatusFields,
      term: group?.term ?? 0,
      leader,
      pending: pending.count,
      voters: group?.voters ?? [],
      learners: group?.learners ?? [],
      quorum: leader !== null && this.#nodeContext.canReach(leader),
    };
  }

  /** Responds once the directory shows the requested change. The leaders then reconfigure their groups to match. */
  #changeMembers(
    change: Extract<AdminOperation, { kind: 'changeMembers' }>,
    timeoutMs: number | null,
    responder: Responder,
  ): Refusal | null {
    const { add, remove } = change;
    const unknown = remove.find((node) => !this.#directory.some((member) => member.node === node));
    if (unknown !== undefined) return { code: 'MEMBER_UNKNOWN', detail: `${unknown} is not a member` };
    const recordOf = ({ node, replica, learner }: MemberSpec): MemberRecord | undefined =>
      this.#directory.find(
        (one) => one.node === node && one.learner === learner && (replica === null || one.replica === replica),
      );
    const existing = add.find((spec) => (recordOf(spec)?.replica ?? null) !== null);
    if (existing !== undefined) return { code: 'MEMBER_EXISTS', detail: `${existing.node} is already a member` };
    const changed = new Set([...remove, ...add.map(({ node }) => node)]);
    const remainingVoters = this.#directory.filter(({ node, learner }) => !learner && !changed.has(node));
    if (remainingVoters.length + add.filter(({ learner }) => !learner).length === 0)
      return { code: 'BAD_REQUEST', detail: 'the change would remove the last voter' };
    const isDone = (): boolean =>
      add.every((spec) => recordOf(spec) !== undefined) && remove.every((node) => this.#hasLeft(node));
    const propose = (): void => {
      for (const member of add) this.propose({ kind: 'memberSet', member: { ...member, announced: false } });
      for (const node of remove) this.propose(this.#nextRemovalCommand(node));
    };
    const proceed = (leftMs: number | null): void =>
      this.retryUntil({ isDone, act: propose, timeoutMs: leftMs, responder });
    this.#guard.check(change, { timeoutMs, responder, proceed });
    return null;
  }

  /**
   * Returns the next command for removing `node`. With partition placement, the node is first drained of its replicas.
   */
  #nextRemovalCommand(node: NodeId): Command {
    const { table } = this.#places;
    const isMember = this.#directory.some((member) => member.node === node);
    if (table === null || !isMember || this.#replicas.every(({ id }) => id === 0 || this.#places.isDrained(id, node)))
      return { kind: 'memberRemove', node };
    return { kind: 'placementRules', rules: { copies: table.copies, drained: [...new Set([...table.drained, node])] } };
  }

  /**
   * True once `node` has left the directory and, durably, all groups that this node knows. The operator may shut it
   * down after that.
   */
  #hasLeft(node: NodeId): boolean {
    if (this.#directory.some((member) => member.node === node)) return false;
    return (
      node === this.#nodeContext.options.node ||
      (this.#places.hosted.every(
        ({ config, isConfigDurable }) => isConfigDurable && !membersOf(config).includes(node),
      ) &&
        this.#replicas.every(({ id }) => this.#places.isHosted(id) || this.#places.isRemovedFrom(id, node)))
    );
  }

  #transfer(
    { partition, to }: Extract<AdminOperation, { kind: 'transferLeadership' }>,
    timeoutMs: number | null,
    responder: Responder,
  ): Refusal | null {
    const named = this.#replicas.filter(({ id, leader, config }) => {
      if (partition !== null) return id === partition;
      if (to === null) return leader === this.#nodeContext.options.node;
      return this.#places.isHosted(id) && config.voters.includes(to);
    });
    if (partition !== null && named.length === 0)
      return { code: 'BAD_REQUEST', detail: `partition ${partition} does not exist` };
    const chosen = named.filter(({ config }) => to !== null || config.voters.length !== 1);
    if (named[0] !== undefined && chosen.length === 0)
      return {
        code: 'BAD_REQUEST',
        detail: `partition ${named[0].id} has only one voter, so no other node can lead it`,
      };
    if (to !== null && !chosen.some(({ config }) => config.voters.includes(to)))
      return { code: 'MEMBER_UNKNOWN', detail: `${to} is not a voter` };
    const before: Map<PlacedReplica, NodeId | null> = new Map(chosen.map((one) => [one, one.leader]));
    const isMoved = (one: PlacedReplica): boolean =>
      one.leader !== null && (to === null ? one.leader !== before.get(one) : one.leader === to);
    const act = (): void => {
      for (const one of chosen) {
        if (isMoved(one)) continue;
        if (one.isLeader) one.transferLeadership(to);
        else if (one.leader !== null) this.#nodeContext.send(one.leader, { kind: 'transfer', partition: one.id, to });
      }
    };
    this.retryUntil({ isDone: () => chosen.every(isMoved), act, timeoutMs, responder });
    return null;
  }

  /** Repeats `act` until `isDone`, which is checked every `pollMs` (by default, in every tick). Responds then, or at the deadline. */
  retryUntil({ isDone, act, timeoutMs, responder, pollMs = 0 }: RetryGoal): void {
    const startMs = this.#nodeContext.now.monoMs;
    let lastAttemptMs = Number.NEGATIVE_INFINITY;
    const step = (): void => {
      const { monoMs } = this.#nodeContext.now;
      if (!responder.isOpen()) return;
      if (isDone()) return responder.answer({ kind: 'done' });
      if (timeoutMs !== null && monoMs - startMs >= timeoutMs) return responder.answer(changeTimedOut);
      if (monoMs - lastAttemptMs >= retryEveryMs) {
        lastAttemptMs = monoMs;
        act();
      }
      this.#nodeContext.at(monoMs + pollMs, step);
    };
    step();
  }

  /** Proposes a command to partition 0 through its leader. */
  propose(command: Command): void {
    const replica = this.#replicas[0];
    if (replica === undefined || !replica.canPropose || replica.leader === null) return;
    if (replica.isLeader) replica.proposals.proposeOwn(command);
    else
      this.#nodeContext.send(replica.leader, {
        kind: 'forward',
        partition: replica.id,
        number: 0,
        commands: [commandBytes(command)],
      });
  }
}
