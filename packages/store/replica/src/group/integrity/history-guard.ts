import type { NodeId, PartitionId } from '@skerry/base';
import type { HistoryDifference, HistoryNotice, PartitionMarks } from '../../messages/history-notices.ts';
import { isRaftGroupMessage, type PeerMessage } from '../../messages/peer-message.ts';
import type { NodeContext } from '../../node/node-context.ts';
import type { ReplicaContext } from '../replica-context.ts';
import type { OutOfService } from '../../node/out-of-service.ts';

type GuardedReplica = ReplicaContext & { setOutOfService(reason: OutOfService): void };

const repeatEveryMs = 200;
/** A leader that was deposed or paused stops claiming a majority within an election timeout. A claim must last this many. */
const claimTimeoutsMin = 3;
/** Reports that are further apart than this do not count as one claim. */
const gapMsMax = 2_000;

/** A conflict with one peer in one partition. */
interface Difference {
  readonly index: number;
  /** The peer's consecutive reports that `leader` leads its side, during which this node had no leader of its own. */
  claim: { readonly leader: NodeId; readonly firstMs: number; readonly lastMs: number } | null;
}

/**
 * Keeps conflicting histories apart (I36). They arise when a node with an older disk helps to elect a leader that lacks
 * committed entries, and a node that has those entries returns.
 *
 * 1. Two nodes that connect exchange a sample of their committed entries, ahead of any Raft message. Raft also reports the
 *    conflicts that its own messages prove.
 * 2. Nodes that differ ignore each other in all partitions, so neither can depose, elect, overwrite or accuse the other.
 * 3. The conflict does not show which side is right. A node stands aside once the other side has kept a working leader
 *    while its own has had none.
 */
export class HistoryGuard {
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly GuardedReplica[];
  readonly #differences: Map<NodeId, Map<PartitionId, Difference>> = new Map();
  /** The peers that are ignored in a partition while this node leads it in `term`; see {@link #doubt}. */
  #doubts: { readonly peer: NodeId; readonly replica: ReplicaContext; readonly term: number }[] = [];
  #reportedMs = 0;

  constructor(nodeContext: NodeContext, replicas: readonly GuardedReplica[]) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
  }

  /** The connected peers whose histories conflict with this node's. */
  get differingPeers(): NodeId[] {
    return [...this.#differences.keys()].sort();
  }

  /** Call it before anything else is sent on the connection. */
  peerUp(peer: NodeId): void {
    this.forget(peer);
    const partitions = this.#replicas
      .map(({ id, raft }) => ({ partition: id, marks: raft.historyMarks() }))
      .filter(({ marks }) => marks.length > 0);
    this.#nodeContext.send(peer, { kind: 'history', partitions });
  }

  /** The peer may return with another data directory. */
  forget(peer: NodeId): void {
    this.#differences.delete(peer);
    this.#doubts = this.#doubts.filter((doubt) => doubt.peer !== peer);
  }

  receive(from: NodeId, notice: Extract<HistoryNotice, { kind: 'history' | 'historyDiffers' }>): void {
    if (notice.kind === 'history') this.#receiveMarks(from, notice.partitions);
    else this.#receiveDifferences(from, notice.differences);
  }

  #receiveMarks(from: NodeId, partitions: readonly PartitionMarks[]): void {
    for (const { partition: id, marks } of partitions) {
      const replica = this.#replicas[id];
      if (replica === undefined) continue;
      const index = replica.raft.conflictWith(marks);
      if (index !== null) this.recordConflict(from, id, index);
      else if (replica.isLeader && (marks[0]?.index ?? 0) > replica.raft.lastPosition.index) this.#doubt(from, replica);
    }
  }

  /**
   * The peer has compacted its log beyond the end of this leader's, so they have no entry to compare. Either this node is
   * deposed, or the histories differ. A majority that still confirms its leadership proves the latter.
   */
  #doubt(peer: NodeId, replica: ReplicaContext): void {
    if (!replica.canPropose) return;
    const doubt = { peer, replica, term: replica.currentTerm };
    const index = replica.raft.lastPosition.index + 1;
    this.#doubts.push(doubt);
    const isOpen = (): boolean => this.#doubts.includes(doubt) && leadsIn(replica, doubt.term);
    const serve = (): void => {
      if (isOpen()) this.recordConflict(peer, replica.id, index);
    };
    replica.linearize({ serve, isOpen });
  }

  recordConflict(peer: NodeId, partition: PartitionId, index: number): void {
    const differences = this.#differences.get(peer) ?? new Map<PartitionId, Difference>();
    if (differences.has(partition) || !this.#nodeContext.connected.has(peer)) return;
    this.#differences.set(peer, differences.set(partition, { index, claim: null }));
    this.#report(peer, differences);
  }

  #receiveDifferences(from: NodeId, differences: readonly HistoryDifference[]): void {
    const known = differences.filter(({ partition }) => partition < this.#replicas.length);
    for (const { partition, index } of known) this.recordConflict(from, partition, index);
    for (const { partition, leader } of known) this.#recordClaim(from, partition, leader);
  }

  /** False if the node must ignore the message. */
  admits(from: NodeId, message: PeerMessage): boolean {
    if (message.kind === 'chunk' && !this.#admitsSnapshot(from, message)) return false;
    if (this.#differences.size === 0 && this.#doubts.length === 0) return true;
    if (message.kind === 'history' || message.kind === 'historyDiffers' || message.kind === 'copies') return true;
    if (this.#differences.has(from)) return false;
    if (!isRaftGroupMessage(message) || !('partition' in message)) return true;
    return !this.#doubts.some(
      ({ peer, replica, term }) => peer === from && replica.id === message.partition && leadsIn(replica, term),
    );
  }

  /** A leader that has compacted the conflict must not overwrite a replica in which another peer has seen it. */
  #admitsSnapshot(from: NodeId, { partition, meta }: Extract<PeerMessage, { kind: 'chunk' }>): boolean {
    const index = this.#replicas[partition]?.raft.conflictWith([{ ...meta, checksum: null }]) ?? null;
    if (index !== null) this.recordConflict(from, partition, index);
    return ![...this.#differences.values()].some((differences) => differences.has(partition));
  }

  tick(): void {
    if (this.#doubts.length > 0) this.#doubts = this.#doubts.filter(({ replica, term }) => leadsIn(replica, term));
    if (this.#differences.size === 0 || this.#nodeContext.now.monoMs - this.#reportedMs < repeatEveryMs) return;
    this.#reportedMs = this.#nodeContext.now.monoMs;
    for (const [peer, differences] of this.#differences) this.#report(peer, differences);
  }

  #report(peer: NodeId, known: ReadonlyMap<PartitionId, Difference>): void {
    const differences = Array.from(known, ([partition, { index }]) => ({
      partition,
      index,
      leader: this.#workingLeaderOf(partition),
    }));
    this.#nodeContext.send(peer, { kind: 'historyDiffers', differences });
  }

  /** The partition's leader, if it has a majority and this node shares its history. */
  #workingLeaderOf(id: PartitionId): NodeId | null {
    const { leader, canPropose, raft } = this.#replicas[id] as ReplicaContext;
    return leader !== null && canPropose && raft.isCurrent && !this.#differences.has(leader) ? leader : null;
  }

  #recordClaim(from: NodeId, partition: PartitionId, leader: NodeId | null): void {
    const difference = this.#differences.get(from)?.get(partition);
    if (difference === undefined) return;
    if (leader === null || this.#workingLeaderOf(partition) !== null) {
      difference.claim = null;
      return;
    }
    const { now, options, roundTrips } = this.#nodeContext;
    const { claim } = difference;
    const firstMs = claim !== null && now.monoMs - claim.lastMs <= gapMsMax ? claim.firstMs : now.monoMs;
    difference.claim = { leader, firstMs, lastMs: now.monoMs };
    const timeoutMs = roundTrips.attemptTimeoutMs(options.timing.electionTicksMax * options.timing.tickMs);
    if (now.monoMs - firstMs >= claimTimeoutsMin * timeoutMs) this.#standAside();
  }

  #standAside(): void {
    const conflicts = new Map<PartitionId, { readonly index: number; readonly leader: NodeId }>();
    for (const differences of this.#differences.values())
      for (const [partition, { index, claim }] of differences)
        if (claim !== null && index < (conflicts.get(partition)?.index ?? Number.POSITIVE_INFINITY))
          conflicts.set(partition, { index, leader: claim.leader });
    this.#differences.clear();
    this.#nodeContext.historyConflict.record(
      Array.from(conflicts, ([partition, conflict]) => ({ partition, ...conflict })),
    );
    // The stored commit index lags, and a later start with a recovery flag must know how far this history is committed.
    for (const replica of this.#replicas) replica.persistCommit();
    this.markConflictingReplicas();
  }

  /** Takes the replicas out of service for which the node stands aside, if it does. */
  markConflictingReplicas(): void {
    for (const { partition, index, leader } of this.#nodeContext.historyConflict.value ?? [])
      this.#replicas[partition]?.setOutOfService({ kind: 'conflicting', index, leader });
  }
}

function leadsIn({ isLeader, currentTerm }: ReplicaContext, term: number): boolean {
  return isLeader && currentTerm === term;
}
