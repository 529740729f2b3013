import type { ControlOperation } from '@skerry/api';
import type { NodeId, PartitionId } from '@skerry/base';
import type { Places } from '../placement/places.ts';
import type { MemberRecord } from '../state/members/member-record.ts';
import type { Responder } from '../node/responder.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { ReplicaContext } from '../group/replica-context.ts';

export type MemberChange = Extract<ControlOperation, { kind: 'changeMembers' }>;

interface GuardParts {
  readonly replicas: readonly ReplicaContext[];
  readonly places: Places;
  readonly members: () => readonly MemberRecord[];
}

interface GuardedCall {
  readonly timeoutMs: number | null;
  readonly responder: Responder;
  /** Makes the change, within the time that the call has left. */
  readonly proceed: (leftMs: number | null) => void;
}

/** A voter that has not responded within this time counts as down. Slow links extend it. */
const respondMsMin = 1_000;
const probeEveryMs = 200;
const override = 'Nothing was changed; --force (force: true) skips this check';

/**
 * Refuses a removal, replacement or demotion that would leave a partition without a majority of live voters. A voter is
 * live if it responds during the call, because the connection to a stalled process stays open for many seconds. Added
 * nodes do not count, because they start as learners.
 */
export class QuorumGuard {
  readonly #nodeContext: NodeContext;
  readonly #parts: GuardParts;

  constructor(nodeContext: NodeContext, parts: GuardParts) {
    this.#nodeContext = nodeContext;
    this.#parts = parts;
  }

  /** Calls `proceed` as soon as enough voters have responded, or else refuses the call. */
  check(change: MemberChange, { timeoutMs, responder, proceed }: GuardedCall): void {
    if (change.force === true) return proceed(timeoutMs);
    const nodeContext = this.#nodeContext;
    const startMs = nodeContext.now.monoMs;
    const isLive = (node: NodeId): boolean =>
      node === nodeContext.options.node || nodeContext.roundTrips.hasResponded(node, startMs);
    let probedMs = Number.NEGATIVE_INFINITY;
    const step = (): void => {
      if (!responder.isOpen()) return;
      const { monoMs } = nodeContext.now;
      const leftMs = timeoutMs === null ? null : timeoutMs - (monoMs - startMs);
      const isOver = monoMs - startMs >= nodeContext.roundTrips.attemptTimeoutMs(respondMsMin);
      // A node that is down and gets a new data directory is being rebuilt. Its vote is already lost.
      const isRebuilt = (node: NodeId): boolean =>
        isOver && !isLive(node) && change.add.some((spec) => spec.node === node && !spec.learner);
      const leaving = this.#leavingIn(change).filter((node) => !isRebuilt(node));
      const problem = this.#problemOf(change, leaving, isLive);
      if (problem === null) return proceed(leftMs);
      if (isOver || (leftMs !== null && leftMs <= 0))
        return responder.answer({ kind: 'error', code: 'BAD_REQUEST', detail: problem });
      if (monoMs - probedMs >= probeEveryMs) {
        probedMs = monoMs;
        for (const peer of nodeContext.connected)
          nodeContext.send(peer, { kind: 'clockAsk', sentMs: Math.floor(monoMs) });
      }
      nodeContext.at(monoMs, step);
    };
    step();
  }

  /** The members that lose their votes. A member with a new data directory leaves its groups before it joins them again. */
  #leavingIn({ add, remove }: MemberChange): NodeId[] {
    const changed = add.filter(({ node, learner, replica }) => {
      const member = this.#parts.members().find((one) => one.node === node);
      return member !== undefined && (learner || (replica !== null && replica !== member.replica));
    });
    return [...remove, ...changed.map(({ node }) => node)];
  }

  /** Describes the first partition that the change would leave without a quorum, or returns null. */
  #problemOf(change: MemberChange, leaving: readonly NodeId[], isLive: (node: NodeId) => boolean): string | null {
    const { places, members } = this.#parts;
    const hasMajority = (nodes: readonly NodeId[]): boolean => 2 * nodes.filter(isLive).length > nodes.length;
    // An earlier change may have taken further votes, although the groups do not show that yet.
    const stays = (node: NodeId): boolean =>
      !leaving.includes(node) && members().some((member) => member.node === node && !member.learner);
    for (const id of this.#nodeContext.slices.all()) {
      const voters = this.#votersOf(id);
      if (!voters.some((node) => leaving.includes(node))) continue;
      const remaining = voters.filter(stays);
      // A removed node first moves its replicas to other nodes, so it may be a partition's only voter.
      const isDrained = id !== 0 && places.table !== null && voters.every((node) => change.remove.includes(node));
      if (hasMajority(voters) && (isDrained || hasMajority(remaining))) continue;
      if (!hasMajority(voters))
        return `partition ${id} has no quorum for the change: of its voters ${describe(voters, isLive)}. Start the nodes that are down, or see docs/lost-disks.md. ${override}`;
      if (remaining.length === 0)
        return `the change would leave partition ${id} without a voter. Add the new node first, and wait until it votes. ${override}`;
      return `the change would leave partition ${id} without a quorum: of its remaining voters ${describe(remaining, isLive)}. First start, rebuild or remove the nodes that are down. ${override}`;
    }
    return null;
  }

  #votersOf(id: PartitionId): readonly NodeId[] {
    const { places, replicas } = this.#parts;
    return !places.isHosted(id) ? places.replicasOf(id) : (replicas[id] as ReplicaContext).config.voters;
  }
}

function describe(voters: readonly NodeId[], isLive: (node: NodeId) => boolean): string {
  const down = voters.filter((node) => !isLive(node));
  return `(${voters.join(', ')}), ${down.join(', ')} ${down.length === 1 ? 'is' : 'are'} down`;
}
