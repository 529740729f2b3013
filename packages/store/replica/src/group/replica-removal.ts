import type { NodeId, ReplicaId } from '@skerry/base';
import { logIndex, membersOf, type Message } from '@skerry/raft';
import { decoded, encoded, count } from '../state/encoding/record.ts';
import { isJoining } from './membership.ts';
import { raftKeys } from '../store/keys.ts';
import type { PeerMessage } from '../messages/peer-message.ts';
import type { ReplicaContext } from './replica-context.ts';

type Leave = Extract<PeerMessage, { kind: 'leave' }>;
type Left = Extract<PeerMessage, { kind: 'left' }>;

/** The node has durably started the membership generation `life`, and may now ask `leader` to remove it. */
export interface LifeBegun {
  readonly kind: 'lifeBegun';
  readonly leader: NodeId;
  readonly life: number;
}

/** The members of `Replica` that a removal uses. */
interface RemovalHost extends ReplicaContext {
  afterDisk(effect: LifeBegun): void;
}

const retryEveryMs = 100;
/**
 * How long a node stays paused without being removed. It may have become a voter again, which the group may need, so it
 * then resumes following and retries later.
 */
const pauseMsMax = 1_000;

/**
 * Removes this node's replica from a group, so that the group never relies on data that the node has discarded.
 *
 * 1. The node is a learner, so its acknowledgements decide nothing. It increments its *life*, a membership
 *    generation that all its later messages carry. It pauses (acknowledges nothing) and asks the leader to remove it.
 * 2. The leader removes the node and confirms that. It then ignores messages from the node's earlier generations,
 *    because a delayed acknowledgement could be mistaken for a new one if the node is added again.
 * 3. The node deletes its replica. It keeps its term and vote, so that it still votes only once per term if it
 *    is added again.
 */
export class ReplicaRemoval {
  readonly #replica: RemovalHost;
  /** The membership generation: the number of times that this node has started to leave. */
  #generation: number;
  /** The time at which the node paused, or null while it follows the leader. */
  #pausedSinceMs: number | null = null;
  #lastRequestMs = Number.NEGATIVE_INFINITY;
  /**
   * On the leader, the lowest generation accepted from each removed node. It does not apply to a new incarnation, which
   * has an empty disk and starts again at 0.
   */
  readonly #generationFloors: Map<NodeId, { readonly life: number; readonly replica: ReplicaId | null }> = new Map();

  constructor(part: RemovalHost) {
    this.#replica = part;
    this.#generation = decoded(count, part.nodeContext.store.get(raftKeys(part.id).leaveCount)) ?? 0;
  }

  get isPaused(): boolean {
    return this.#pausedSinceMs !== null;
  }

  /** Wraps an outgoing Raft message with the current membership generation. */
  wrapOutgoing(message: Message): PeerMessage {
    const { id: partition } = this.#replica;
    const life = this.#generation;
    return life === 0 ? { kind: 'raft', partition, message } : { kind: 'raftOf', partition, life, message };
  }

  /** Filters an incoming message. Returns the message to pass to Raft, or null to drop it. */
  filterIncoming(from: NodeId, envelope: Extract<PeerMessage, { kind: 'raft' | 'raftOf' }>): Message | null {
    if (this.isPaused || !this.#isCurrentGeneration(from, envelope.kind === 'raft' ? 0 : envelope.life)) return null;
    const { message } = envelope;
    if (!isJoining(this.#replica.config)) return message;
    // A node without state must not vote: it may have lost entries that it acknowledged, and would accept any
    // candidate's log.
    if (message.kind === 'preVote' || message.kind === 'vote') return this.#mayVoteWithoutState ? message : null;
    // Ignore the commit index, because the heartbeat may predate the deletion of this node's log.
    return message.kind === 'heartbeat' ? { ...message, commit: logIndex(0) } : message;
  }

  /**
   * True if the node has been a member since a split created the group, and has never received any of its data. It may
   * vote, because the group may need its vote to elect a leader that sends the data.
   */
  get #mayVoteWithoutState(): boolean {
    return this.#generation === 0 && this.#replica.nodeContext.slices.mayVoteWhileEmpty(this.#replica.id);
  }

  /** False if the sender has discarded its replica since it sent a message in generation `life`. */
  #isCurrentGeneration(from: NodeId, life: number): boolean {
    const floor = this.#generationFloors.get(from);
    return floor === undefined || life >= floor.life || floor.replica !== this.#replica.state.admittedAs(from);
  }

  /** Requests removal. Call this repeatedly while the node wants to leave. `leader` is the last known leader. */
  requestRemoval(leader: NodeId | null): void {
    const { id, nodeContext } = this.#replica;
    const { monoMs } = nodeContext.now;
    // The request waits for this node's disk, and the removal for the disks of the group.
    const diskMs =
      nodeContext.disks.allowanceMs(nodeContext.options.node) +
      (leader === null ? 0 : nodeContext.disks.allowanceMs(leader));
    if (
      this.#pausedSinceMs !== null &&
      monoMs - this.#pausedSinceMs > nodeContext.roundTrips.attemptTimeoutMs(pauseMsMax) + diskMs
    ) {
      this.#pausedSinceMs = null;
      this.#lastRequestMs = monoMs + pauseMsMax;
      return;
    }
    if (leader === null || leader === nodeContext.options.node || monoMs - this.#lastRequestMs < retryEveryMs) return;
    this.#lastRequestMs = monoMs;
    if (this.#pausedSinceMs === null) {
      this.#pausedSinceMs = monoMs;
      this.#generation++;
      nodeContext.store.put(raftKeys(id).leaveCount, encoded(count, this.#generation));
    }
    this.#replica.afterDisk({ kind: 'lifeBegun', leader, life: this.#generation });
  }

  onGenerationStored({ leader, life }: LifeBegun): void {
    const { id, nodeContext } = this.#replica;
    if (this.isPaused && life === this.#generation) nodeContext.send(leader, { kind: 'leave', partition: id, life });
  }

  /** Cancels the removal, because the replica is needed again. */
  cancel(): void {
    this.#pausedSinceMs = null;
  }

  /** Handles a node's removal request on the leader. */
  receiveLeaveRequest(from: NodeId, { life }: Leave, isWanted: boolean): void {
    const { id, nodeContext, raft, config, isLeader, state } = this.#replica;
    if (!isLeader || !raft.quorumActive()) return;
    if (!membersOf(config).includes(from)) {
      if (this.#isCurrentGeneration(from, life))
        this.#generationFloors.set(from, { life, replica: state.admittedAs(from) });
      nodeContext.send(from, { kind: 'left', partition: id, life, term: raft.status().term });
    } else if (!isWanted && config.learners.includes(from))
      this.#replica.driveRaft().proposeConfig([{ kind: 'remove', id: from }]);
  }

  /** True if the message confirms this node's removal, and the node has acknowledged nothing since its request. */
  isRemovalConfirmed({ life, term }: Left): boolean {
    return this.isPaused && life === this.#generation && term >= this.#replica.raft.status().term;
  }
}
