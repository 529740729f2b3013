import type { NodeId } from '@skerry/base';
import type { Message } from '@skerry/raft';
import type { ReplicaContext } from './replica-context.ts';

/**
 * Tracks the time since this replica's last contact with the partition's leader. A leader counts from its last contact
 * with a majority, because another node may have been elected since. The monotonic clock measures the time, so it
 * includes pauses of this process.
 */
export class Staleness {
  readonly #replica: ReplicaContext;
  /** When each peer last responded to this replica as the leader. */
  readonly #respondedMs: Map<NodeId, number> = new Map();
  #lastContactMs = Number.NEGATIVE_INFINITY;
  /** The last contact while the replica was in service. Later ones do not make its state any fresher. */
  #lastFollowedMs = Number.NEGATIVE_INFINITY;

  constructor(replica: ReplicaContext) {
    this.#replica = replica;
  }

  /** The staleness in milliseconds, or undefined if there has been no contact with a leader since the start. */
  get ms(): number | undefined {
    return this.#msSince(this.#lastFollowedMs);
  }

  /** Like {@link ms}, but also counts the contacts of a replica that is out of service, whose node reads from the leader. */
  get contactMs(): number | undefined {
    return this.#msSince(this.#lastContactMs);
  }

  #msSince(atMs: number): number | undefined {
    const { isLeader, config, nodeContext } = this.#replica;
    if (isLeader && config.voters.length === 1 && config.votersOutgoing.length === 0) return 0;
    return atMs === Number.NEGATIVE_INFINITY ? undefined : Math.ceil(nodeContext.now.monoMs - atMs);
  }

  onMessage(from: NodeId, { kind, term }: Message): void {
    const { isLeader, currentTerm, config, nodeContext } = this.#replica;
    const { monoMs } = nodeContext.now;
    if (kind === 'append' || kind === 'heartbeat' || kind === 'commit') {
      if (term >= currentTerm) this.#lastContactMs = monoMs;
    } else if (isLeader && term === currentTerm && (kind === 'appendResponse' || kind === 'heartbeatResponse')) {
      this.#respondedMs.set(from, monoMs);
      const majorityMs = Math.min(this.#majorityMs(config.voters), this.#majorityMs(config.votersOutgoing));
      this.#lastContactMs = Math.max(this.#lastContactMs, majorityMs);
    }
    if (this.#replica.outOfService === null) this.#lastFollowedMs = this.#lastContactMs;
  }

  /** The latest time since which a majority of `voters` has responded. It runs for every response, so it does not sort a copy. */
  #majorityMs(voters: readonly NodeId[]): number {
    let latestMs = voters.length === 0 ? Number.POSITIVE_INFINITY : Number.NEGATIVE_INFINITY;
    for (const voter of voters) {
      const atMs = this.#lastResponseMs(voter);
      let count = 0;
      for (const other of voters) if (this.#lastResponseMs(other) >= atMs) count++;
      if (2 * count > voters.length && atMs > latestMs) latestMs = atMs;
    }
    return latestMs;
  }

  #lastResponseMs(voter: NodeId): number {
    const { options, now } = this.#replica.nodeContext;
    return voter === options.node ? now.monoMs : (this.#respondedMs.get(voter) ?? Number.NEGATIVE_INFINITY);
  }
}
