import { nodeId, type NodeId } from '@skerry/base';
import { simpleConfig, type ConfigState, type MemberChange, type Raft } from '@skerry/raft';
import type { PartitionCore } from './core.ts';
import type { Turn } from '../turn/turn.ts';
import { blankMember, type MemberRecord } from '../state/cluster/member-record.ts';

/**
 * The configuration of a node that has none yet: a group of somebody else, so it neither votes for itself nor
 * campaigns. The snapshot that it is sent brings the true one.
 */
export const joiningConfig: ConfigState = simpleConfig([nodeId('joining')]);

/** The node is yet to be told who the members are, and to be given their state. */
export function isJoining({ voters }: ConfigState): boolean {
  return voters.some((voter) => joiningConfig.voters.includes(voter));
}

/** Sooner known than that nothing was heard from them: a reset connection tells at once. */
export function isMajorityConnected({ options, connected }: Turn, { voters, votersOutgoing }: ConfigState): boolean {
  const reaches = (group: readonly NodeId[]): boolean =>
    group.filter((voter) => voter === options.node || connected.has(voter)).length * 2 > group.length;
  return reaches(voters) && (votersOutgoing.length === 0 || reaches(votersOutgoing));
}

/** The voter that is furthest along, for a leader to hand over to; null: there is none. */
export function successorOf(raft: Raft, { connected, peersFull }: Turn): NodeId | null {
  const { peers, config } = raft.status();
  const candidates = peers
    .filter(({ id, recentActive }) => config.voters.includes(id) && recentActive && connected.has(id))
    .sort((a, b) => b.match - a.match);
  return candidates.find(({ id }) => !peersFull.has(id))?.id ?? null;
}

const reconcileEveryMs = 100;
/** A leader that was removed and hears of it hands on sooner. */
const strangerMsMax = 2_000;
/** So that members do not all take over at once, each waits longer than the one before it in the directory. */
const takeOverStepMs = 300;
/** A learner this close to the end of the log becomes a voter. */
const caughtUpEntries = 64;

/**
 * Brings a partition's raft group in line with the member directory. The directory says what the operator wants; each
 * leader takes the next step towards it, so a change survives the loss of any leader half-way.
 */
export class Membership {
  readonly #partition: PartitionCore;
  /** The directory, owned by partition 0 and known to all partitions of the node. */
  #wanted: readonly MemberRecord[] = [];
  /** Who is to vote of them; null: all but learners. */
  #holders: readonly NodeId[] | null = null;
  #lastMs = 0;
  /** Since when the group's leader has not been in the directory. */
  #strangerSinceMs: number | null = null;

  constructor(partition: PartitionCore) {
    this.#partition = partition;
  }

  setWanted(wanted: readonly MemberRecord[], holders: readonly NodeId[] | null = null): void {
    this.#wanted = wanted;
    this.#holders = holders;
    this.#partition.turn.schedule.alert(this.#partition.id);
  }

  /** True while {@link takeOver} waits for this member's turn. */
  get isTakingOver(): boolean {
    return this.#strangerSinceMs !== null;
  }

  /** What the node is to be in this group; null: nothing. */
  wantedAs(node: NodeId): 'voter' | 'learner' | null {
    const member = this.#wanted.find((one) => one.node === node);
    return member === undefined ? null : this.#roleOf(member);
  }

  #roleOf({ node, learner }: MemberRecord): 'voter' | 'learner' | null {
    if (learner) return 'learner';
    return this.#holders === null || this.#holders.includes(node) ? 'voter' : null;
  }

  /**
   * A leader that was removed does not learn of it if it was cut off at that moment: from then on partition 0 sends it nothing,
   * and it would lead this group for ever. So a member takes over.
   *
   * The leader of partition 0 always knows the current members. If this node does not list it, this node has missed its addition.
   */
  takeOver(): void {
    const { id, turn, config, raft, leader } = this.#partition;
    const place = this.#wanted.findIndex(({ node }) => node === turn.options.node);
    const isStranger = leader !== null && place >= 0 && this.#wanted.every(({ node }) => node !== leader);
    if (id === 0 || !isStranger || !config.voters.includes(turn.options.node)) {
      this.#strangerSinceMs = null;
      return;
    }
    const { monoMs } = turn.now;
    this.#strangerSinceMs ??= monoMs;
    if (monoMs - this.#strangerSinceMs < strangerMsMax + place * takeOverStepMs) return;
    this.#strangerSinceMs = monoMs;
    raft.takeOver();
  }

  reconcile(): void {
    const { turn, config, raft } = this.#partition;
    if (turn.now.monoMs - this.#lastMs < reconcileEveryMs || config.votersOutgoing.length > 0) return;
    this.#lastMs = turn.now.monoMs;
    if (this.#wanted.length === 0) {
      this.#seed();
      return;
    }
    this.#recordIncarnations();
    const change = this.#nextChange(config);
    if (change.length > 0) raft.proposeConfig(change);
  }

  /** A new cluster's directory has nobody: its first members are those of the configuration. */
  #seed(): void {
    const { id, config, proposals } = this.#partition;
    if (id !== 0) return;
    // In one entry: whoever is not in a directory that has somebody is removed.
    proposals.proposeTogether([
      ...config.voters.map((node) => ({ kind: 'memberSet' as const, member: blankMember(node, false) })),
      ...config.learners.map((node) => ({ kind: 'memberSet' as const, member: blankMember(node, true) })),
    ]);
  }

  /**
   * The member whose incarnation is not the wanted one has lost its data: it leaves before it comes again. So does one
   * that never told its incarnation, if the operator named one: whoever voted under the name until now was another.
   */
  #isReplaced(member: MemberRecord): boolean {
    if (member.replica === null) return false;
    const admitted = this.#partition.state.admittedAs(member.node);
    return admitted === null ? !member.announced : admitted !== member.replica;
  }

  #recordIncarnations(): void {
    const { config, state, proposals } = this.#partition;
    for (const member of this.#wanted) {
      const { node, replica } = member;
      if (replica === null || state.admittedAs(node) === replica) continue;
      const isMember = config.voters.includes(node) || config.learners.includes(node);
      if (!isMember || !this.#isReplaced(member)) proposals.proposeOwn({ kind: 'admit', node, replica });
    }
  }

  #nextChange(config: ConfigState): MemberChange[] {
    const wanted = new Map(this.#wanted.map((member) => [member.node, member]));
    const members = [...config.voters, ...config.learners];
    const gone = members.filter((id) => {
      const member = wanted.get(id);
      return member === undefined || this.#isReplaced(member);
    });
    if (gone.length > 0) return gone.map((id) => ({ kind: 'remove', id }));
    const change: MemberChange[] = [];
    for (const [id, member] of wanted) {
      const role = this.#roleOf(member);
      if (role === null || this.#isReplaced(member)) continue;
      if (!members.includes(id)) change.push({ kind: 'addLearner', id });
      else if (config.learners.includes(id) && role === 'voter' && this.#isCaughtUp(id))
        change.push({ kind: 'addVoter', id });
      else if (config.voters.includes(id) && role === 'learner') change.push({ kind: 'addLearner', id });
    }
    return [...change, ...this.#relieved(config, change)];
  }

  /**
   * Voters that are to hold the partition no more, as soon as all vote who take their place, in the same change. They follow as
   * learners until they have handed on what is under way there, and ask to leave (see `departure.ts`).
   */
  #relieved({ voters }: ConfigState, change: readonly MemberChange[]): MemberChange[] {
    const votes = (id: NodeId): boolean =>
      voters.includes(id) || change.some((one) => one.kind === 'addVoter' && one.id === id);
    const holders = this.#wanted.filter((member) => this.#roleOf(member) === 'voter');
    if (holders.length === 0 || !holders.every(({ node }) => votes(node))) return [];
    // The change needs a majority of them from the moment it is in the log: with those that go, the group still has one.
    const { raft, turn } = this.#partition;
    const heard = raft.status().peers.flatMap((one) => (one.recentActive && one.state === 'replicate' ? [one.id] : []));
    const there = holders.filter(({ node }) => node === turn.options.node || heard.includes(node));
    if (2 * there.length <= holders.length) return [];
    return voters.filter((id) => this.wantedAs(id) === null).map((id) => ({ kind: 'addLearner', id }));
  }

  #isCaughtUp(id: NodeId): boolean {
    const { lastIndex, peers } = this.#partition.raft.status();
    const peer = peers.find((one) => one.id === id);
    return (
      peer !== undefined && peer.recentActive && peer.state === 'replicate' && lastIndex - peer.match <= caughtUpEntries
    );
  }
}
