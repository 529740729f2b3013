import { partitionId, type RegionId } from '@skerry/base';
import type { ControlOperation, VotersAnswer, ClientRequest } from '@skerry/api';
import type { Places } from '../../placement/places.ts';
import { isRemoved } from '../../state/regions/removals.ts';
import { noVoterRecord, type VoterSet } from '../../state/regions/voter-record.ts';
import type { Responder } from '../../node/responder.ts';
import type { NodeContext } from '../../node/node-context.ts';
import { changeTimedOut, errorAnswer } from '../../writes/answers.ts';
import { compareSets } from './agreement.ts';
import { FreshReports } from './fresh-reports.ts';
import { VoterMessenger, type Acceptance, type Delivery } from './messenger.ts';
import { PositionReports } from './position-reports.ts';
import { PositionRounds } from './rounds.ts';
import { VoterChanges } from './voter-changes.ts';
import { VoterView } from './voter-view.ts';
import type { Refusal } from '../../node/refusals.ts';
import type { LinkedReplica } from '../region-links.ts';
import { isAtLeast } from '../../state/upgrades/cluster-version.ts';

type VotersOperation = Extract<ControlOperation, { kind: 'voters' | 'forceVoters' }>;
type ForcedChange = Extract<VotersOperation, { kind: 'forceVoters' }>;

const imposeEveryMs = 100;

interface VotingRegionsParts {
  readonly replicas: readonly LinkedReplica[];
  readonly places: Places;
}

/** A node's entry point to the voting regions: the set itself, and the rounds in which its members report their positions. */
export class VotingRegions {
  readonly messenger: VoterMessenger;
  readonly view: VoterView;
  readonly rounds: PositionRounds;
  readonly freshReports: FreshReports;
  onAccepted: (delivery: Acceptance) => void = () => {};
  readonly #nodeContext: NodeContext;
  readonly #reports: PositionReports;
  readonly #changes: VoterChanges;
  #eraRequestedMs = Number.NEGATIVE_INFINITY;

  constructor(nodeContext: NodeContext, { replicas, places }: VotingRegionsParts) {
    const view = new VoterView(nodeContext, replicas);
    const messenger = new VoterMessenger(nodeContext, { replicas, places }, (delivery) => this.#deliver(delivery));
    const rounds = new PositionRounds(nodeContext, { replicas, places, view, messenger });
    this.#nodeContext = nodeContext;
    this.view = view;
    this.messenger = messenger;
    this.rounds = rounds;
    this.freshReports = new FreshReports(nodeContext, { view, messenger, rounds });
    this.#reports = new PositionReports(nodeContext, { replicas, view, messenger });
    this.#changes = new VoterChanges(nodeContext, { view, rounds, messenger });
  }

  get openCount(): number {
    return this.rounds.openCount + this.freshReports.openCount + this.#reports.waitingCount;
  }

  get isBehind(): boolean {
    return this.rounds.isBehind || this.#reports.isBehind;
  }

  metrics(): Readonly<Record<string, number>> {
    return { region_position_requests_total: this.rounds.requestCount };
  }

  localStatus(): VotersAnswer {
    return this.view.status();
  }

  /** True once the global locks of 0.8 get no more votes, so that they cannot be held beside the new ones (I20). */
  get refusesVotes(): boolean {
    return isAtLeast(this.view.firstPartition.state.header.clusterVersion, 9);
  }

  request(
    operation: VotersOperation,
    { timeoutMs, mayVoteForLock }: ClientRequest,
    responder: Responder,
  ): Refusal | null {
    const { isOpen, answer } = responder;
    if (operation.kind === 'voters')
      this.view.firstPartition.linearize({
        isOpen,
        serve: () => answer({ ...this.view.status(), ...(mayVoteForLock && this.refusesVotes && { mayVote: false }) }),
      });
    else {
      const refusal = this.#refusalOf(operation);
      if (refusal !== null) return refusal;
      this.#force(operation, responder);
    }
    if (timeoutMs !== null)
      this.#nodeContext.atDeadline(this.#nodeContext.now.monoMs + timeoutMs, isOpen, () =>
        answer(operation.kind === 'voters' ? errorAnswer('NO_LEADER', 'partition 0 has no quorum') : changeTimedOut),
      );
    return null;
  }

  /**
   * Handles a contact from a region that remembers an earlier incarnation of this one. Any node can be contacted, and
   * forwards the news to the leader of partition 0. If it is lost, the other region repeats the contact.
   */
  rememberedBy(region: RegionId): void {
    const { isLeader, leader } = this.view.firstPartition;
    if (isLeader) this.rejoin(region);
    else if (leader !== null && this.#nodeContext.connected.has(leader))
      this.#nodeContext.send(leader, { kind: 'rememberedBy', region });
  }

  rejoin(region: RegionId): void {
    if (!isRemoved(this.view.firstPartition.state.header, region)) this.#changes.rejoin(region);
  }

  /** Asks the voters to give their set an era. Call it for as long as a global call waits for one. */
  requestEra(): void {
    const { now, options, slices } = this.#nodeContext;
    if (now.monoMs - this.#eraRequestedMs < imposeEveryMs) return;
    this.#eraRequestedMs = now.monoMs;
    this.#foundIfAlone();
    const { voters } = this.view.electorate;
    for (const region of voters.length > 0 ? voters : [options.region])
      this.messenger.send(region, slices.numberOf(partitionId(0)), { kind: 'eraAsk' });
  }

  tick(): void {
    this.#changes.tick();
    this.rounds.tick();
    this.freshReports.tick();
    if (this.rounds.openCount > 0) this.#foundIfAlone();
  }

  /** A sole region records itself as the only voter only once a call depends on that. Until then, it can still join any cluster. */
  #foundIfAlone(): void {
    if (this.view.set.version > 0 || this.view.otherRegions.length > 0) return;
    const voters = this.view.founders();
    if (voters !== null) this.#impose({ version: 1, voters });
  }

  /** Runs before the partitions are flushed. */
  beginTurn(): void {
    this.rounds.flush();
    this.#reports.isBehind = false;
  }

  /** Runs after the partitions have applied the turn's entries. */
  onApplied(): void {
    this.#reports.flush();
    this.rounds.onApplied();
  }

  #deliver({ from, slice, message }: Delivery): void {
    if (message.kind === 'positionsAsk') this.#reports.receive({ from, slice, message });
    else if (message.kind === 'eraAsk') this.#changes.requestEra();
    else if (message.kind === 'accepted') this.onAccepted({ from, slice, message });
    else if (message.kind === 'positions') {
      this.rounds.receive({ from, slice, message });
      this.freshReports.receive({ from, slice, message });
    }
    // A record from this region is a node's request to adopt a set without a ballot.
    else if (from === this.#nodeContext.options.region) this.#changes.impose(message.record.set);
    else this.view.receive(from, message.record);
  }

  #impose(set: VoterSet): void {
    const record = { ...noVoterRecord, set };
    this.messenger.send(this.#nodeContext.options.region, partitionId(0), { kind: 'voters', record });
  }

  #refusalOf({ region, voting }: ForcedChange): Refusal | null {
    const { view } = this;
    const isOwn = region === this.#nodeContext.options.region;
    if (!isOwn && !view.otherRegions.includes(region))
      return { code: 'REGION_UNKNOWN', detail: `region ${region} is unknown` };
    if (isOwn && !voting && view.roles.shouldVote(region))
      return { code: 'BAD_REQUEST', detail: 'a region cannot remove itself from the voters' };
    if (voting && !view.roles.shouldVote(region))
      return {
        code: 'BAD_REQUEST',
        detail: `region ${region} is a non-voter; run skerry region set-voting ${region} true --force`,
      };
    if (voting && view.incarnationOf(region) === null)
      return { code: 'BAD_REQUEST', detail: `region ${region} is not connected; start it, then repeat the command` };
    return null;
  }

  #force({ region, voting }: ForcedChange, responder: Responder): void {
    const { view } = this;
    let set: VoterSet | null = null;
    const step = (): void => {
      if (!responder.isOpen()) return;
      if (set !== null && compareSets(view.set, set) === 0) return responder.answer({ kind: 'done' });
      if (set === null || view.set.version >= set.version) set = view.forcedSet(region, voting);
      this.#impose(set);
      this.#nodeContext.at(this.#nodeContext.now.monoMs + imposeEveryMs, step);
    };
    view.firstPartition.linearize({ isOpen: responder.isOpen, serve: step });
  }
}
