import type { PartitionId } from '@skerry/base';
import type { Replica } from '../replica.ts';
import { outcomeName } from '../state/global/outcomes.ts';
import type { AppliedBatch } from '../state/state-machine.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { Responder } from '../node/responder.ts';
import { linkNumberOf } from '../regions/frames/link-number.ts';
import type { Acceptance } from '../regions/voters/messenger.ts';
import type { VotingRegions } from '../regions/voters/voting-regions.ts';
import { GlobalCall, type ServedRequest, type UndecidedWrites } from './call.ts';
import { Proposer } from './proposer.ts';
import { hearsMajority, missingMajority } from './majority.ts';
import { isPartitionFull } from '../group/space.ts';

/** Commits and exchanges continue a call at once. Its timers and its other conditions are checked at this interval. */
const checkEveryMs = 50;
const expireEveryMs = 1_000;

/** A node's entry point to global calls (I37): those of its clients, and the proposers of the partitions that it leads. */
export class GlobalCalls {
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly Replica[];
  readonly #voters: VotingRegions;
  /** The open calls, by their `subject`. */
  readonly #calls: Map<string, Set<GlobalCall>> = new Map();
  readonly #undecided: Map<PartitionId, UndecidedWrites> = new Map();
  readonly #proposers: Map<PartitionId, Proposer> = new Map();
  /** What applied entries have concerned. It continues in the next turn, because nothing may start inside a partition's flush. */
  readonly #woken: { readonly subjects: Set<string>; readonly proposers: Set<Proposer> } = {
    subjects: new Set(),
    proposers: new Set(),
  };
  #checkedMs = Number.NEGATIVE_INFINITY;
  /** The applied index of each partition when it last proposed a removal of outcomes. */
  readonly #expiring: Map<PartitionId, number> = new Map();
  #expiredMs = Number.NEGATIVE_INFINITY;

  constructor(nodeContext: NodeContext, replicas: readonly Replica[], voters: VotingRegions) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
    this.#voters = voters;
    voters.onAccepted = (acceptance) => this.#onAccepted(acceptance);
  }

  get isBehind(): boolean {
    return this.#woken.subjects.size + this.#woken.proposers.size > 0;
  }

  /** True while a timer may be due soon. Open calls are in the router's table, which keeps the node awake for them. */
  get hasWork(): boolean {
    for (const { queue } of this.#proposers.values()) if (!queue.isEmpty) return true;
    return this.#expiring.size > 0;
  }

  /** The request must be a valid global call of a key in this replica. */
  serve(replica: Replica, request: ServedRequest, responder: Responder): void {
    const undecided = this.#undecided.get(replica.id) ?? { bytes: 0 };
    this.#undecided.set(replica.id, undecided);
    const call = new GlobalCall(replica, this.#voters, { request, responder, undecided, replicas: this.#replicas });
    if (!call.advance()) return;
    const calls = this.#calls.get(call.subject) ?? new Set();
    this.#calls.set(call.subject, calls.add(call));
  }

  onApplied(replica: Replica, batch: AppliedBatch): void {
    const { globalMessages } = batch;
    if (this.#proposers.size > 0) this.#proposers.get(replica.id)?.locks.onApplied(batch);
    if (globalMessages.length === 0) return;
    const proposer = replica.isLeader ? this.#proposerOf(replica) : null;
    for (const message of globalMessages) {
      if (message.kind === 'requests') proposer?.onRequests(message.requests);
      else if (message.kind === 'commit')
        for (const name of ['', message.outcome?.name ?? '']) this.#wake(outcomeName(message.key, name));
    }
    if (proposer === null) return;
    this.#woken.proposers.add(proposer);
    replica.links.hurry();
  }

  /** A ballot ends with its leadership, also if the node leads again in the same term. */
  onTopology({ id, isLeader }: Replica): void {
    if (isLeader) return;
    this.#proposers.get(id)?.stop();
    this.#proposers.delete(id);
  }

  /** Runs before the rounds and the partitions are flushed. */
  beginTurn(): void {
    if (!this.isBehind) return;
    const { subjects, proposers } = this.#woken;
    for (const subject of subjects) this.#advanceCalls(subject);
    for (const proposer of proposers) proposer.step();
    subjects.clear();
    proposers.clear();
  }

  tick(): void {
    const { monoMs } = this.#nodeContext.now;
    if (monoMs - this.#checkedMs < checkEveryMs) return;
    this.#checkedMs = monoMs;
    for (const subject of this.#calls.keys()) this.#advanceCalls(subject);
    const { view } = this.#voters;
    const isExpiryDue = monoMs - this.#expiredMs >= expireEveryMs;
    if (isExpiryDue) {
      this.#expiredMs = monoMs;
      this.#expiring.clear();
    }
    for (const replica of this.#replicas) {
      const { id, isLeader, state } = replica;
      if (replica.writes.hasBlocked) replica.writes.reviewBlocked(missingMajority(replica, view));
      if (!isLeader || !(state.values.global.isUsed || this.#proposers.has(id))) continue;
      const proposer = this.#proposerOf(replica);
      proposer.step();
      const hasWork = monoMs >= proposer.locks.dueMs || (isExpiryDue && !state.values.global.open.isEmpty);
      if (hasWork && hearsMajority(replica, view) && !isPartitionFull(replica)) {
        proposer.locks.requestDeletions();
        if (isExpiryDue) proposer.orphans.review(() => proposer.isCurrent);
      }
      if (!isExpiryDue && (this.#expiring.get(id) ?? state.applied) === state.applied) continue;
      if (proposer.retention.expireOutcomes(view, this.#replicas)) this.#expiring.set(id, state.applied);
      else this.#expiring.delete(id);
    }
  }

  #onAccepted(acceptance: Acceptance): void {
    const replica = this.#replicas[this.#nodeContext.slices.idOf(acceptance.slice) ?? -1];
    if (replica?.isLeader !== true || linkNumberOf(replica) !== acceptance.slice) return;
    if (replica.state.values.global.open.isEmpty) return;
    const proposer = this.#proposerOf(replica);
    proposer.learner.onAccepted(acceptance);
    this.#woken.proposers.add(proposer);
  }

  #proposerOf(replica: Replica): Proposer {
    const known = this.#proposers.get(replica.id);
    if (known?.isCurrent === true) return known;
    const proposer = new Proposer(replica, this.#voters);
    this.#proposers.set(replica.id, proposer);
    return proposer;
  }

  #wake(subject: string): void {
    const calls = this.#calls.get(subject);
    if (calls === undefined || this.#woken.subjects.has(subject)) return;
    for (const call of calls) call.wake();
    this.#woken.subjects.add(subject);
  }

  #advanceCalls(subject: string): void {
    const calls = this.#calls.get(subject) ?? new Set();
    for (const call of calls) if (!call.advance()) calls.delete(call);
    if (calls.size === 0) this.#calls.delete(subject);
  }
}
