import type { NodeId, PartitionId } from '@skerry/base';
import { isVoter, logIndex, membersOf, term, type LogPosition } from '@skerry/raft';
import type { HistoryNotice, PartitionCopy } from '../messages/history-notices.ts';
import type { DiskDoubts } from '../group/integrity/disk-doubts.ts';
import type { Replica } from '../replica.ts';
import type { NodeContext } from '../node/node-context.ts';

const repeatEveryMs = 200;
/** A majority of copies waits this long for the other voters, which may be lost for good. */
const copiesWaitMs = 60_000;
const emptyLog: LogPosition = { index: logIndex(0), term: term(0) };

/**
 * Makes nodes that start with `--restored`, or whose data directory is a copy, elect the newest copy of each partition. Copies are
 * never of the same moment, so a majority of older ones could otherwise elect a leader that lacks committed entries.
 *
 * The nodes pass on which of them have been compared, and the newest copies among those. A node neither campaigns nor votes
 * until that includes every voter of the newest copy, whose member list is the latest one. It then supports only that log.
 * The restriction ends for a partition when the node has the whole log of a leader.
 */
export class RestoreWait {
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly Replica[];
  readonly #compared: Set<NodeId>;
  readonly #newest: Map<PartitionId, PartitionCopy> = new Map();
  /** The partitions that have got a leader, with the commit index at that time. */
  readonly #electedAt: Map<PartitionId, number> = new Map();
  #reportedMs = 0;
  /** When this node started from a copy without `--restored`. Null if it did not, or no longer waits. */
  #copySinceMs: number | null = null;

  constructor(nodeContext: NodeContext, replicas: readonly Replica[]) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
    this.#compared = new Set([nodeContext.options.node]);
  }

  /** Call it once the partitions have replayed their logs. */
  start(): void {
    const { restored, options, now } = this.#nodeContext;
    const isAlone = ({ config }: Replica): boolean =>
      [...config.voters, ...config.votersOutgoing].every((voter) => voter === options.node);
    if (options.isSoleVoter === true) restored.endWait();
    else if (options.restoredAs !== undefined && !this.#memberReplicas().every(isAlone)) restored.beginWait();
    if (this.#doubts.isCopy && !restored.isWaiting) this.#copySinceMs = now.monoMs;
    this.#review();
  }

  get #isWaiting(): boolean {
    return this.#nodeContext.restored.isWaiting || this.#copySinceMs !== null;
  }

  get #doubts(): DiskDoubts {
    return (this.#replicas[0] as Replica).regionState.doubts;
  }

  /** The nodes without which some partition elects no leader. */
  get awaitedNodes(): NodeId[] {
    if (!this.#isWaiting) return [];
    const awaited = this.#memberReplicas().flatMap((replica) => {
      if (this.#electedAt.has(replica.id) || replica.leader !== null) return [];
      const missing = this.#missingVoters(replica);
      const newest = this.#newest.get(replica.id)?.node ?? this.#nodeContext.options.node;
      return missing.length > 0 || newest === this.#nodeContext.options.node || this.#nodeContext.canReach(newest)
        ? missing
        : [newest];
    });
    return [...new Set(awaited)].sort();
  }

  peerUp(peer: NodeId): void {
    if (this.#isWaiting) this.#report(peer);
  }

  receive(from: NodeId, { isWaiting, compared, newest }: Extract<HistoryNotice, { kind: 'copies' }>): void {
    if (this.#isWaiting) {
      for (const node of compared) this.#compared.add(node);
      for (const copy of newest) this.#offer(copy);
      this.#review();
    } else if (isWaiting) {
      this.#offerOwnCopies();
      this.#report(from);
    }
  }

  /** Call it before the partitions tick, so that one that a split has opened is restricted before it can campaign. */
  tick(): void {
    const { now, connected } = this.#nodeContext;
    this.#review();
    if (!this.#isWaiting || now.monoMs - this.#reportedMs < repeatEveryMs) return;
    this.#reportedMs = now.monoMs;
    for (const peer of connected) this.#report(peer);
  }

  #review(): void {
    if (!this.#isWaiting) return;
    this.#offerOwnCopies();
    for (const { id, raft } of this.#replicas)
      if (!this.#electedAt.has(id) && raft.isCurrent) this.#electedAt.set(id, raft.status().commit);
    // Entries that are not applied yet may split a partition, and the new one must wait too.
    const isDone = ({ id, state, split }: Replica): boolean =>
      state.applied >= (this.#electedAt.get(id) ?? Number.POSITIVE_INFINITY) && !split.isDue;
    if (this.#memberReplicas().every(isDone)) {
      this.#nodeContext.restored.endWait();
      this.#copySinceMs = null;
    }
    for (const replica of this.#replicas) replica.driveRaft().setElectionFloor(this.#floorOf(replica));
  }

  #floorOf(replica: Replica): LogPosition | 'closed' | null {
    if (!this.#isWaiting || this.#electedAt.has(replica.id) || this.#hasGivenUp(replica)) return null;
    return this.#missingVoters(replica).length > 0 ? 'closed' : (this.#newest.get(replica.id) ?? emptyLog);
  }

  /** A minority of copies never gives up, because the missing voter may have the only copy of an acknowledged write. */
  #hasGivenUp({ config: { voters } }: Replica): boolean {
    if (this.#nodeContext.now.monoMs - (this.#copySinceMs ?? Infinity) < copiesWaitMs) return false;
    return 2 * voters.filter((voter) => this.#doubts.hasCopy(voter)).length > voters.length;
  }

  #missingVoters({ id, config, hasState }: Replica): NodeId[] {
    const voters = this.#newest.get(id)?.voters ?? (hasState ? config.voters : []);
    return voters.filter((voter) => !this.#compared.has(voter));
  }

  /** The partitions of which this node is a member. */
  #memberReplicas(): Replica[] {
    const { slices, options } = this.#nodeContext;
    return this.#replicas.filter(({ id, config }) => slices.has(id) && membersOf(config).includes(options.node));
  }

  /** A learner's copy does not count, because it cannot be elected. */
  #offerOwnCopies(): void {
    const { node } = this.#nodeContext.options;
    for (const { id, config, raft, state } of this.#memberReplicas()) {
      const voters = [...new Set([...config.voters, ...config.votersOutgoing])];
      if (isVoter(config, node))
        this.#offer({ partition: id, node, ...raft.lastPosition, voters, applied: state.applied });
    }
  }

  #offer(copy: PartitionCopy): void {
    const known = this.#newest.get(copy.partition);
    if (known === undefined || (copy.term - known.term || copy.index - known.index || copy.applied - known.applied) > 0)
      this.#newest.set(copy.partition, copy);
  }

  #report(peer: NodeId): void {
    this.#nodeContext.send(peer, {
      kind: 'copies',
      isWaiting: this.#isWaiting,
      compared: [...this.#compared],
      newest: [...this.#newest.values()],
    });
  }
}
