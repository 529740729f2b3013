import type { NodeId, ReplicaId } from '@skerry/base';
import { logIndex, membersOf, type Message } from '@skerry/raft';
import { decoded, encoded, count } from '../state/record.ts';
import { isJoining } from './membership.ts';
import { raftKeys } from '../store/keys.ts';
import type { PeerMessage } from '../turn/peer-message.ts';
import type { PartitionCore } from './core.ts';

type Leave = Extract<PeerMessage, { kind: 'leave' }>;
type Left = Extract<PeerMessage, { kind: 'left' }>;

/** The node has written that it begins this life, in which it asks `leader` to let it go. */
export interface LifeBegun {
  readonly kind: 'lifeBegun';
  readonly leader: NodeId;
  readonly life: number;
}

/** What a node's part in the group is at the moment. */
interface Part extends PartitionCore {
  afterDisk(effect: LifeBegun): void;
}

const askAgainMs = 100;
/** It may be a voter again by now, and the others may need it: then it follows on, and asks another time. */
const standStillMsMax = 1_000;

/**
 * How a node leaves a group and forgets what it held, so that nobody counts on it afterwards.
 *
 * 1. It is a learner, and what it acknowledges decides nothing. It begins a new life in the group: a number, which all that it says
 *    from then on carries. It stands still, which is to say that it acknowledges nothing, and asks the leader to leave.
 * 2. The leader takes it off the members, and then says so. From then on it hears nothing of the node's earlier lives: an
 *    acknowledgement that comes late would be taken for one of what the node gets when it comes again.
 * 3. The node empties its folder. Term and vote stay: it may come again, and votes once in a term.
 */
export class Departure {
  readonly #part: Part;
  /** How often this node began to leave. */
  #life: number;
  /** Since when it has stood still; null: it follows. */
  #stillSinceMs: number | null = null;
  #askedMs = Number.NEGATIVE_INFINITY;
  /** Leader: the first life of each node that is heard. One that comes with an empty disk has another incarnation, and begins anew. */
  readonly #heardFrom: Map<NodeId, { readonly life: number; readonly replica: ReplicaId | null }> = new Map();

  constructor(part: Part) {
    this.#part = part;
    this.#life = decoded(count, part.turn.store.get(raftKeys(part.id).life)) ?? 0;
  }

  get isStill(): boolean {
    return this.#stillSinceMs !== null;
  }

  /** What raft says to others, with the life in which it is said. */
  signed(message: Message): PeerMessage {
    const { id: partition } = this.#part;
    const life = this.#life;
    return life === 0 ? { kind: 'raft', partition, message } : { kind: 'raftOf', partition, life, message };
  }

  /** What raft is to hear of a message; null: nothing. */
  heard(from: NodeId, said: Extract<PeerMessage, { kind: 'raft' | 'raftOf' }>): Message | null {
    if (this.isStill || !this.#isHeard(from, said.kind === 'raft' ? 0 : said.life)) return null;
    const { message } = said;
    if (!isJoining(this.#part.config)) return message;
    // Whoever holds nothing yet may have lost its disk, and what it acknowledged: to it, an empty log is as good as any.
    if (message.kind === 'preVote' || message.kind === 'vote') return this.#isUnharmed ? message : null;
    // It may have been said before this node forgot what it had.
    return message.kind === 'heartbeat' ? { ...message, commit: logIndex(0) } : message;
  }

  /** It has been a member since a split made the group, and was never sent anything. The others may need its vote to send it that. */
  get #isUnharmed(): boolean {
    return this.#life === 0 && this.#part.turn.slices.isUnharmed(this.#part.id);
  }

  /** False: a node has forgotten since what it says here. */
  #isHeard(from: NodeId, life: number): boolean {
    const first = this.#heardFrom.get(from);
    return first === undefined || life >= first.life || first.replica !== this.#part.state.admittedAs(from);
  }

  /** Called again and again as long as the node wants to leave. `leader`: as far as is known. */
  ask(leader: NodeId | null): void {
    const { id, turn } = this.#part;
    const { monoMs } = turn.now;
    if (this.#stillSinceMs !== null && monoMs - this.#stillSinceMs > turn.roundTrips.patienceMs(standStillMsMax)) {
      this.#stillSinceMs = null;
      this.#askedMs = monoMs + standStillMsMax;
      return;
    }
    if (leader === null || leader === turn.options.node || monoMs - this.#askedMs < askAgainMs) return;
    this.#askedMs = monoMs;
    if (this.#stillSinceMs === null) {
      this.#stillSinceMs = monoMs;
      this.#life++;
      turn.store.put(raftKeys(id).life, encoded(count, this.#life));
    }
    this.#part.afterDisk({ kind: 'lifeBegun', leader, life: this.#life });
  }

  begun({ leader, life }: LifeBegun): void {
    const { id, turn } = this.#part;
    if (this.isStill && life === this.#life) turn.send(leader, { kind: 'leave', partition: id, life });
  }

  /** It is wanted again. */
  stay(): void {
    this.#stillSinceMs = null;
  }

  /** Leader: a node asks to leave. */
  asked(from: NodeId, { life }: Leave, isWanted: boolean): void {
    const { id, turn, raft, config, isLeader, state } = this.#part;
    if (!isLeader || !raft.quorumActive()) return;
    if (!membersOf(config).includes(from)) {
      if (this.#isHeard(from, life)) this.#heardFrom.set(from, { life, replica: state.admittedAs(from) });
      turn.send(from, { kind: 'left', partition: id, life, term: raft.status().term });
    } else if (!isWanted && config.learners.includes(from)) raft.proposeConfig([{ kind: 'remove', id: from }]);
  }

  /** True: it was let go, and acknowledged nothing since it asked. */
  isLetGo({ life, term }: Left): boolean {
    return this.isStill && life === this.#life && term >= this.#part.raft.status().term;
  }
}
