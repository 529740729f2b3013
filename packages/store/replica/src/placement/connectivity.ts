import type { NodeId } from '@skerry/base';
import type { MemberRecord } from '../state/members/member-record.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { ReplicaContext } from '../group/replica-context.ts';

const reportEveryMs = 500;
const reportTtlMs = 3_000;
/**
 * How long a peer must stay better connected before leadership moves. Nodes notice at different times that a member has
 * stopped or started, which briefly looks like a broken link.
 */
const confirmMs = 1_500;

interface Report {
  readonly unreached: readonly NodeId[];
  readonly atMs: number;
  /**
   * The time since which the peer's reports have shown it to be better connected than this node, or null if they do
   * not.
   */
  readonly betterSinceMs: number | null;
}

/**
 * Moves leaders around partial network partitions. A node that cannot reach a leader cannot serve that partition, yet
 * Raft keeps the leader as long as it has a majority. A leader therefore transfers leadership to a voter that reaches a
 * strict superset of the members that it reaches itself. No node loses its leader by such a move, so the moves
 * terminate. A region whose links all work sends no reports.
 */
export class Connectivity {
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly ReplicaContext[];
  readonly #reports: Map<NodeId, Report> = new Map();
  #unreached: readonly NodeId[] = [];
  #reportedMs = Number.NEGATIVE_INFINITY;

  constructor(nodeContext: NodeContext, replicas: readonly ReplicaContext[]) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
  }

  /** True if `peer` cannot reach a member that this node reaches. */
  isWorseConnected(peer: NodeId): boolean {
    return this.#reports.get(peer)?.unreached.some((member) => !this.#unreached.includes(member)) === true;
  }

  receive(from: NodeId, unreached: readonly NodeId[]): void {
    const { monoMs } = this.#nodeContext.now;
    const own = this.#unreached;
    const isBetter = unreached.length < own.length && unreached.every((member) => own.includes(member));
    const betterSinceMs = isBetter ? (this.#reports.get(from)?.betterSinceMs ?? monoMs) : null;
    this.#reports.set(from, { unreached, atMs: monoMs, betterSinceMs });
    // A node that reaches all members reports only in response.
    if (unreached.length > 0 && own.length === 0) this.#report(from);
  }

  tick(members: readonly MemberRecord[]): void {
    const { now, connected, options } = this.#nodeContext;
    if (now.monoMs - this.#reportedMs < reportEveryMs) return;
    this.#reportedMs = now.monoMs;
    const unreached = members.flatMap(({ node }) => (node === options.node || connected.has(node) ? [] : [node]));
    const isChanged = unreached.join() !== this.#unreached.join();
    this.#unreached = unreached;
    for (const [peer, report] of this.#reports) {
      if (!connected.has(peer) || now.monoMs - report.atMs > reportTtlMs) this.#reports.delete(peer);
      else if (isChanged) this.#reports.set(peer, { ...report, betterSinceMs: null });
    }
    if (unreached.length === 0) return;
    for (const peer of connected) this.#report(peer);
    this.#transferToBetterPeers();
  }

  #report(to: NodeId): void {
    this.#nodeContext.send(to, { kind: 'unreached', members: this.#unreached });
  }

  #transferToBetterPeers(): void {
    const { peersFull, disks, options } = this.#nodeContext;
    // A peer whose disk is the slower one would give the leadership back.
    const isUsable = (peer: NodeId): boolean =>
      !peersFull.has(peer) && (!disks.isSlow(peer) || disks.isSlow(options.node));
    const better = [...this.#reports]
      .filter(([, { atMs, betterSinceMs }]) => betterSinceMs !== null && atMs - betterSinceMs >= confirmMs)
      .sort(([, a], [, b]) => a.unreached.length - b.unreached.length)
      .map(([peer]) => peer)
      .filter(isUsable);
    if (better.length === 0) return;
    for (const replica of this.#replicas) {
      if (!replica.isLeader) continue;
      const { peers, config } = replica.raft.status();
      // Writes wait during a transfer, so it goes only to a voter that keeps up.
      const ready = peers.filter(({ state, recentActive }) => state === 'replicate' && recentActive);
      const to = better.find((peer) => config.voters.includes(peer) && ready.some(({ id }) => id === peer));
      if (to !== undefined) replica.transferLeadership(to);
    }
  }
}
