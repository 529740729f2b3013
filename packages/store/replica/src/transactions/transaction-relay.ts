import type { NodeId, PartitionId } from '@skerry/base';
import type { ReplicaContext } from '../group/replica-context.ts';
import type { Responder } from '../node/responder.ts';
import { commandBytes, type Command } from '../state/command.ts';
import { idAt, participantsOf } from '../state/transactions/cross-partition-txn.ts';
import type { AppliedBatch } from '../state/state-machine.ts';

/** Locates and reads the partitions that this node does not host. */
export interface PartitionLocator {
  /** True if other nodes serve the partition instead of this one. */
  isRemote(partition: PartitionId): boolean;
  /** The partition's leader, as far as this node knows. */
  leaderOf(partition: PartitionId): NodeId | null;
  replicasOf(partition: PartitionId): readonly NodeId[];
  /** Reads a key of such a partition consistently. Later reads through this node see at least that state. */
  readKey(key: string, responder: Responder): void;
}

/** The retransmission state of one partition's leader. */
interface RetransmitState {
  /** When each message was last sent, by its topic. */
  sentMs: Map<string, number>;
  /** The value of `CrossPartitionState.changeCount` at the last pass. */
  changes: number;
  /** When to check for retransmissions again. */
  nextCheckMs: number;
}

/**
 * Sends the two-phase commit messages between partitions. There is no separate coordinator: the leader of each prepared
 * partition forwards the transaction to the next participant, and retransmits until the transaction has ended in its
 * own partition. The messages derive from replicated state, so a new leader resumes them, and duplicates have no
 * effect.
 */
export class TransactionRelay {
  readonly #replicas: readonly ReplicaContext[];
  readonly #places: PartitionLocator;
  readonly #retransmits: RetransmitState[] = [];
  /** The partitions that this node leads and that have received a command since the last flush. */
  #withNewCommands: Set<ReplicaContext> = new Set();

  constructor(replicas: readonly ReplicaContext[], places: PartitionLocator) {
    this.#replicas = replicas;
    this.#places = places;
  }

  /**
   * Sends a command to the partition's leader. Without a connection to a leader, it goes to all connected peers, and
   * those that follow a leader relay it (see `Proposals.receive`). Returns false if it was not sent. A command that was
   * sent can still be lost.
   */
  send(to: PartitionId, command: Command): boolean {
    const replica = this.#replicas[to];
    if (replica === undefined) return false;
    const { isLeader, proposals, nodeContext } = replica;
    const bytes = commandBytes(command);
    if (isLeader) {
      this.#withNewCommands.add(replica);
      return proposals.add(bytes, null);
    }
    const leader = this.#connectedLeader(to);
    for (const peer of leader === null ? nodeContext.connected : [leader])
      nodeContext.send(peer, { kind: 'forward', partition: to, number: 0, commands: [bytes] });
    return leader !== null || nodeContext.connected.size > 0;
  }

  /** False if a command sent to the partition at this time is unlikely to reach its log. */
  canReach(to: PartitionId): boolean {
    const replica = this.#replicas[to];
    if (replica === undefined) return false;
    return this.#places.isRemote(to) ? this.#connectedLeader(to) !== null : replica.canPropose;
  }

  /** The leader, if it is this node or connected to it. */
  #connectedLeader(id: PartitionId): NodeId | null {
    const replica = this.#replicas[id];
    if (replica === undefined) return null;
    const leader = this.#places.isRemote(id) ? this.#places.leaderOf(id) : replica.leader;
    return replica.isLeader || (leader !== null && replica.nodeContext.connected.has(leader)) ? leader : null;
  }

  /**
   * Confirms each transaction that has ended in this partition to its home partition, which may then drop the decision.
   */
  onApplied({ id, isLeader }: ReplicaContext, { ended }: AppliedBatch): void {
    if (ended.length === 0 || !isLeader) return;
    for (const name of ended) this.send(name.home, { kind: 'txnEnded', id: idAt(name, id), name, partition: id });
  }

  /** Sends the messages that are due. Returns the local partitions that have new commands to propose as a result. */
  flush(): Iterable<ReplicaContext> {
    const { schedule } = (this.#replicas[0] as ReplicaContext).nodeContext;
    for (const id of schedule.active) if (schedule.isBusy(id)) this.#sendDue(this.#replicas[id] as ReplicaContext);
    const toFlush = this.#withNewCommands;
    if (toFlush.size > 0) this.#withNewCommands = new Set();
    return toFlush;
  }

  #sendDue(replica: ReplicaContext): void {
    const retransmit = (this.#retransmits[replica.id] ??= { sentMs: new Map(), changes: -1, nextCheckMs: 0 });
    const { crossPartition } = replica.state;
    if (!replica.isLeader || (crossPartition.prepared.size === 0 && crossPartition.decisions.size === 0)) {
      retransmit.changes = -1;
      if (retransmit.sentMs.size > 0) retransmit.sentMs = new Map();
      return;
    }
    const { now, options } = replica.nodeContext;
    if (retransmit.changes === crossPartition.changeCount && now.monoMs < retransmit.nextCheckMs) return;
    const before = retransmit.sentMs;
    const retryMs = options.timing.forwardRetryMs;
    const sentMs: RetransmitState['sentMs'] = new Map();
    const sendIfDue = (topic: string, to: PartitionId, run: (isRetry: boolean) => boolean): void => {
      // A message that was relayed during an election is lost, so a separate topic makes it due again as soon as there
      // is a leader.
      const sendKey = this.#connectedLeader(to) === null ? `${topic} relayed` : topic;
      const last = before.get(sendKey);
      const isDue = last === undefined || now.monoMs - last >= retryMs;
      if (!isDue || run(last !== undefined)) sentMs.set(sendKey, isDue ? now.monoMs : last);
    };
    for (const [text, { preparation }] of crossPartition.prepared) {
      const { txn, votes } = preparation;
      const participants = participantsOf(txn);
      const next = participants.find((one) => votes.every((vote) => vote.partition !== one));
      sendIfDue(`prepared ${text}`, next ?? txn.home, (isRetry) => {
        // On a retransmission, also query the home partition. The transaction may have been aborted, so that some
        // participant ignores it.
        if (isRetry && txn.plan === 0) this.send(txn.home, { kind: 'txnAsk', id: txn.id, holders: participants });
        else if (isRetry) this.send(txn.home, { kind: 'txnAskOf', name: txn, holders: participants });
        if (next === undefined) return this.send(txn.home, { kind: 'txnDecide', id: txn.id, txn, votes });
        return this.send(next, { kind: 'txnPrepare', id: idAt(txn, next), txn, votes });
      });
    }
    // Send each decision to the participants that have not confirmed it (`left`). `whole` is the write set for other
    // regions.
    for (const [text, { name, end, left, whole }] of crossPartition.decisions)
      for (const to of left)
        sendIfDue(`decided ${text} ${to}`, to, () => {
          const ended = { id: idAt(name, to), name, end };
          return this.send(
            to,
            whole === undefined ? { kind: 'txnEnd', ...ended } : { kind: 'txnEndWhole', ...ended, whole },
          );
        });
    retransmit.sentMs = sentMs;
    retransmit.changes = crossPartition.changeCount;
    retransmit.nextCheckMs = now.monoMs + Math.min(retryMs, 50);
  }
}
