import { randomFloat, type RegionId } from '@skerry/base';
import { isPartitionFull } from '../group/space.ts';
import { randomWriter } from '../node/records/restored.ts';
import type { Replica } from '../replica.ts';
import { commandBytes } from '../state/command.ts';
import { commitCommand, messageCommand, type EntryCommand } from '../state/global/commands.ts';
import { coversMark, openProposalOf, type GlobalState, type Mark } from '../state/global/global-state.ts';
import {
  compareBallots,
  compareRanks,
  type Ballot,
  type Era,
  type EvaluatedCall,
  type GlobalRequest,
  type Proposal,
} from '../state/global/messages.ts';
import { countsAsVoter } from '../regions/voters/agreement.ts';
import type { VotingRegions } from '../regions/voters/voting-regions.ts';
import { Batch } from './batch.ts';
import { hearsMajority, majorityTimeMaxMs } from './majority.ts';
import { RequestQueue } from './request-queue.ts';
import { Retention } from './retention.ts';
import { Task, type Steps } from './task.ts';
import { turnRetriesMax, Turns } from './turns.ts';
import { Learner, type DecidedBatch } from './learner.ts';
import { LockExpiry } from './lock-expiry.ts';
import { Orphans } from './orphans.ts';

/** A proposal that no request waits for is finished after this long, because its holder may be lost. */
const openProposalMs = 10_000;
/** A request that the holder has not decided for this long may not reach it, although the holder's own do. */
const starvedMs = 10_000;
/** Each ballot that a leader takes doubles its wait for the next one, up to this many times. Each decided batch halves it. */
const doublingsMax = 5;

/** A leader takes the ballot if its region made this many of the last requests, and the ballot has lasted for the given time. */
const traffic = { ownCountMin: 14, count: 16, ballotMsMin: 10_000 } as const;

/** The state that this leader has seen last, and since when work has waited on it. */
interface Stall {
  readonly mark: Mark;
  readonly sinceMs: number;
  /** Between 1 and 1.5, so that leaders do not take over together. */
  readonly jitter: number;
}

/**
 * Runs on a partition's leader, and decides global writes while it holds the ballot (docs/internals/global-calls.md). It lasts for one
 * term and one hash range, so a new leader and both halves of a split take new ballots.
 */
export class Proposer {
  readonly queue: RequestQueue;
  readonly retention: Retention;
  readonly locks: LockExpiry;
  readonly orphans: Orphans;
  readonly learner: Learner;
  readonly #replica: Replica;
  readonly #voters: VotingRegions;
  readonly #global: GlobalState;
  readonly #turns: Turns;
  /** Runs while this leader holds a ballot. */
  #tenure: Task | null = null;
  #stall: Stall | null = null;
  #lastMark: Mark | null = null;
  /** When this leader last saw a new ballot. */
  #ballotMs = Number.NEGATIVE_INFINITY;
  #doublings = 0;
  /** Since when a call without a request of its own has waited for the open proposal. */
  #awaitedMs: number | null = null;
  /** For each of the last writes, whether this region requested it. */
  readonly #recentlyOwn: boolean[] = [];
  #isStopped = false;
  /** Counts the calls of {@link step}. */
  #stepCount = 0;

  constructor(replica: Replica, voters: VotingRegions) {
    this.#replica = replica;
    this.#voters = voters;
    this.#global = replica.state.values.global;
    this.queue = new RequestQueue(replica);
    this.retention = new Retention(replica);
    this.locks = new LockExpiry(replica);
    this.orphans = new Orphans(replica, voters);
    this.learner = new Learner(this.#global);
    this.#turns = new Turns(replica.nodeContext);
  }

  /** False once the replica has resigned, split or replaced its state. */
  get isCurrent(): boolean {
    return !this.#isStopped && this.#replica.state.values.global === this.#global;
  }

  stop(): void {
    this.#isStopped = true;
  }

  onRequests(requests: readonly GlobalRequest[]): void {
    const { now, options } = this.#replica.nodeContext;
    if (requests.length === 0) this.#awaitedMs ??= now.monoMs;
    for (const request of requests) {
      if (!this.queue.add(request) || request.kind !== 'write') continue;
      if (this.#recentlyOwn.push(request.region === options.region) > traffic.count) this.#recentlyOwn.shift();
    }
  }

  /** Call it after the partition has applied global messages, and in every tick. */
  step(): void {
    const { era } = this.#voters.view.set;
    this.#stepCount++;
    if (era !== undefined) this.#observe(this.#global.markOf(era));
    // The sweep's requests have no caller that would ask for an era.
    else if (this.queue.oldestMs() !== null) this.#voters.requestEra();
    this.#tenure?.advance();
    if (era !== undefined) this.#commitLearned(era);
    if (era === undefined || this.#tenure?.isRunning === true || !this.#isTakeoverDue(this.#global.markOf(era))) return;
    const { options } = this.#replica.nodeContext;
    const round = (this.#global.markOf(era).promised?.round ?? 0) + 1;
    const ballot = { round, id: randomWriter(options.random), region: options.region };
    const tenure = new Task(this.#replica, this.#voters, () => this.#holds(era, ballot));
    this.#recentlyOwn.length = 0;
    this.#stall = null;
    this.#doublings = Math.min(doublingsMax, this.#doublings + 1);
    this.#tenure = tenure;
    tenure.start(this.#lead(tenure, era, ballot));
  }

  *#lead(task: Task, era: Era, ballot: Ballot): Steps {
    const mark = (): Mark => this.#global.markOf(era);
    const { heartbeats } = this.#replica.links;
    if (!this.#log(messageCommand({ kind: 'promise', era, ballot }))) return;
    yield () => compareBallots(mark().promised, ballot) === 0;
    // A region decides conditions by itself until it learns of another, and no log carries those writes (I38).
    yield () => this.#unreadFounders().every((region) => !heartbeats.isUp(region));
    yield* task.exchange(this.#unreadFounders().length > 0 ? 'globalRead' : 'exchange');
    for (;;) {
      const { prefix } = mark();
      const open = openProposalOf(mark());
      const first = open?.first ?? prefix + 1;
      const calls = open === null ? this.#evaluate(era, ballot, first) : this.#global.callsOf(era);
      if (calls.length === 0) {
        // Requests that wait for a turn are evaluated again in the next step.
        const stepCount = this.#stepCount;
        yield () => this.#stepCount > stepCount && (this.queue.oldestMs() !== null || openProposalOf(mark()) !== null);
        continue;
      }
      const proposal: Proposal = { ballot, first, last: first + calls.length - 1 };
      if (!this.#log(messageCommand({ kind: 'proposal', era, proposal, calls }))) return;
      yield () => compareRanks(mark().proposal, proposal) === 0;
      // The task continues only if the record still promises this ballot, which decides the proposal.
      yield* task.exchange();
      if (!this.#commit(era, { first, calls })) return;
      yield () => mark().prefix >= proposal.last;
    }
  }

  #commitLearned(era: Era): void {
    const decided = this.learner.takeDecided(era, this.#voters.view.set);
    if (decided !== null && this.#mayLead) this.#commit(era, decided);
  }

  #commit(era: Era, { first, calls }: DecidedBatch): boolean {
    return calls.every((call, at) => this.#log(commitCommand(call, { replica: era, sequence: first + at })));
  }

  /** The first voters of whose writes this partition has none, although they may have some. Later voters have caught up. */
  #unreadFounders(): RegionId[] {
    const { state, nodeContext, links } = this.#replica;
    const logs = [...state.header.origins.values()];
    return this.#voters.view.set.voters.flatMap(({ region, since }) => {
      const beat = links.heartbeats.of(region);
      const isEmpty = beat !== null && (beat.positions.get(beat.heartbeat.origin) ?? 0) === 0;
      const isRead = logs.some((log) => log.region === region && log.applied > 0);
      return since > 0 || region === nodeContext.options.region || isEmpty || isRead ? [] : [region];
    });
  }

  #evaluate(era: Era, ballot: Ballot, first: number): readonly EvaluatedCall[] {
    const { view } = this.#voters;
    const decisionMs = this.queue.isEmpty ? Number.POSITIVE_INFINITY : majorityTimeMaxMs(this.#replica, view);
    if (!Number.isFinite(decisionMs)) return [];
    const batch = new Batch(this.#replica, { era, ballot, first, decisionMs, turns: this.#turns });
    for (const { request } of this.queue.open()) {
      batch.add(request);
      if (batch.isFull) break;
    }
    return batch.calls;
  }

  /** Returns false if the leader's queue is full. The ballot then ends, and the next one finishes its proposal. */
  #log(command: EntryCommand): boolean {
    this.#replica.links.antiEntropy.onGlobalMessage(command.entry.fields?.global);
    return this.#replica.proposals.add(commandBytes(command), null);
  }

  #holds(era: Era, ballot: Ballot): boolean {
    if (this.#voters.view.set.era !== era || !this.#mayLead) return false;
    return compareBallots(this.#global.markOf(era).promised, ballot) <= 0;
  }

  /** A leader that cannot decide anything leaves the ballot to others. */
  get #mayLead(): boolean {
    const replica = this.#replica;
    const { view } = this.#voters;
    const { header } = replica.state;
    if (!this.isCurrent || header.term !== replica.currentTerm || replica.links.awaitsFloor) return false;
    if (replica.proposals.isLogRestored || isPartitionFull(replica)) return false;
    return countsAsVoter(replica.nodeContext.options.region, view.own) && hearsMajority(replica, view);
  }

  /** The doublings fall slowly, so that a link on which every batch takes long does not cause a duel for each. */
  #observe(mark: Mark): void {
    const last = this.#lastMark ?? mark;
    this.#lastMark = mark;
    if (compareBallots(mark.promised, last.promised) > 0) this.#ballotMs = this.#replica.nodeContext.now.monoMs;
    if (mark.prefix > last.prefix || openProposalOf(mark) === null) this.#awaitedMs = null;
    if (mark.prefix > last.prefix) this.#doublings = Math.max(0, this.#doublings - 1);
  }

  #isTakeoverDue(mark: Mark): boolean {
    const { now, options, liveness } = this.#replica.nodeContext;
    const oldestMs = this.queue.oldestMs() ?? this.#awaitedMs;
    if ((oldestMs === null && openProposalOf(mark) === null) || !this.#mayLead) {
      this.#stall = null;
      return false;
    }
    // A large batch may be on its way from the holder (I29).
    const isArriving = mark.promised !== null && liveness.isCongested(mark.promised.region);
    if (this.#stall === null || isArriving || !coversMark(this.#stall.mark, mark))
      this.#stall = { mark, sinceMs: now.monoMs, jitter: 1 + randomFloat(options.random) / 2 };
    const { sinceMs, jitter } = this.#stall;
    if (oldestMs === null) return now.monoMs - sinceMs >= openProposalMs * jitter;
    // Safety does not depend on the holder, but its region saves a round trip for each write.
    const hasTraffic = this.#recentlyOwn.filter(Boolean).length >= traffic.ownCountMin;
    if (hasTraffic && !isArriving && now.monoMs - this.#ballotMs >= traffic.ballotMsMin) return true;
    const patienceMs = this.#patienceMs(mark.promised);
    const isStarved = now.monoMs - Math.max(oldestMs, this.#ballotMs) >= starvedMs + 2 * patienceMs;
    return isStarved || now.monoMs - sinceMs >= patienceMs * jitter;
  }

  /** How long the sequence may be stalled under this ballot while requests wait. */
  #patienceMs(promised: Ballot | null): number {
    const { links, nodeContext } = this.#replica;
    const { options, liveness } = nodeContext;
    if (promised === null) return 0;
    const { region } = promised;
    // The ballot is that of an earlier leader, or this leader has given it up because its queue was full.
    if (region === options.region) return this.#tenure === null ? 0 : options.timing.linkHeartbeatMs;
    if (!this.#voters.view.electorate.voters.includes(region)) return 0;
    const retryMs = liveness.retryMs(region);
    const isHeard = liveness.isAlive(region, links.heartbeats.lastReceivedMs(region), retryMs);
    return (isHeard ? turnRetriesMax * retryMs : options.timing.linkHeartbeatMs) * 2 ** this.#doublings;
  }
}
