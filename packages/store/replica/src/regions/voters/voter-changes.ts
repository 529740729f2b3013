import { equalBytes, partitionId, type RegionId, type ReplicaId } from '@skerry/base';
import { stampZero } from '@skerry/crdt';
import { randomWriter } from '../../node/records/restored.ts';
import { noVoterRecord, voterRecordLayout, type VoterRecord, type VoterSet } from '../../state/regions/voter-record.ts';
import type { NodeContext } from '../../node/node-context.ts';
import {
  adopt,
  catchUpQuorum,
  compareSets,
  eraOfFounders,
  isUpgraded,
  majorityOf,
  nextRecord,
  voterIn,
} from './agreement.ts';
import type { VoterMessenger } from './messenger.ts';
import type { PositionRounds } from './rounds.ts';
import type { VoterView } from './voter-view.ts';
import type { Command } from '../../state/command.ts';
import { encoded } from '../../state/encoding/record.ts';

const stepEveryMs = 50;
/** Allows for a lock holder's clock that runs up to 10% slower than the leader's. */
const driftFactor = 1.1;

interface VoterChangesParts {
  readonly view: VoterView;
  readonly rounds: PositionRounds;
  readonly messenger: VoterMessenger;
}

/** State that a leader keeps in memory for one term. */
interface LeaderState {
  readonly term: number;
  /** The record that was proposed and is not applied yet, encoded. */
  proposed: Uint8Array | null;
  /** The record that was last sent to the other regions, and when. */
  sentRecord: string;
  sentMs: number;
  /** When this region last took a step in a ballot. */
  ballotMs: number;
  /** The voter set under which the region is catching up, and the time at which it finished. */
  catchUp: { readonly set: VoterSet; doneMs: number | null } | null;
  /** A voter set that a node of this region requests without a ballot: a forced set, or a set of only this region. */
  imposed: VoterSet | null;
  /** The era that this leader proposes, because a global call waits for the set to get one. */
  newEra: ReplicaId | undefined;
  /** When this leader first saw that an operator has finalized the upgrade from 0.8. */
  finalizedMs: number | null;
  /** An unknown region that remembers an earlier incarnation of this one. */
  rememberedBy: RegionId | null;
  /** The last step left nothing to do. The next one is due at `untilMs`, or once partition 0 has applied more than `applied`. */
  idle: { readonly applied: number; readonly untilMs: number } | null;
  /** When roles were last proposed, and the applied index at that time. */
  rolesProposed: { readonly applied: number; readonly atMs: number } | null;
}

/**
 * The leader of partition 0 advances its region's voter record, one Raft entry at a time, and sends it to the other
 * regions. The record is the region's Paxos state for the set of voting regions; see `agreement.ts`.
 */
export class VoterChanges {
  readonly #nodeContext: NodeContext;
  readonly #parts: VoterChangesParts;
  #leader: LeaderState | null = null;
  #steppedMs = Number.NEGATIVE_INFINITY;

  constructor(nodeContext: NodeContext, parts: VoterChangesParts) {
    this.#nodeContext = nodeContext;
    this.#parts = parts;
  }

  impose(set: VoterSet): void {
    if (this.#leader !== null) this.#leader.imposed = set;
  }

  requestEra(): void {
    const { view } = this.#parts;
    const leader = this.#leader;
    if (leader === null || view.set.era !== undefined) return;
    leader.newEra ??= randomWriter(this.#nodeContext.options.random);
    leader.idle = null;
  }

  rejoin(region: RegionId): void {
    if (this.#leader !== null) this.#leader.rememberedBy = region;
  }

  tick(): void {
    const { monoMs } = this.#nodeContext.now;
    if (monoMs - this.#steppedMs < stepEveryMs) return;
    this.#steppedMs = monoMs;
    const { view } = this.#parts;
    const leader = this.#leaderState();
    if (leader === null || this.#isIdle(leader) || view.own.origin === 0) return;
    leader.idle = null;
    if (this.#proposeRoles(leader)) return;
    if (leader.proposed !== null && !equalBytes(leader.proposed, encoded(voterRecordLayout, view.stored))) return;
    leader.proposed = null;
    if (this.#proposeRejoin(leader)) return;
    if (view.set.era !== undefined) leader.newEra = undefined;
    const next = this.#withEndedVotes(this.#nextRecord(view.own, leader), leader);
    // An incarnation must be durable before other regions learn of it. Until the first proposal, the log's origin
    // records it.
    const isBlank = next.set.version === 0 && next.accepted === null;
    if (next !== view.stored && !isBlank) return this.#propose(next, leader);
    this.#broadcast(next, leader);
    this.#idleIfSettled(next, leader);
  }

  #isIdle({ idle, imposed, rememberedBy }: LeaderState): boolean {
    const { view } = this.#parts;
    if (view.takeHasNews() || idle === null || imposed !== null || rememberedBy !== null) return false;
    return idle.applied === view.firstPartition.state.applied && this.#nodeContext.now.monoMs < idle.untilMs;
  }

  /** A step compares the records of all regions, which is too costly for an idle node. Only ballots and catching up need a timer. */
  #idleIfSettled(own: VoterRecord, leader: LeaderState): void {
    const { view } = this.#parts;
    const { now, options } = this.#nodeContext;
    const isVoter = voterIn(own.set, options.region) !== undefined;
    if (isVoter && (own.aged < own.set.version || this.#wantedVoters(leader) !== null)) return;
    const sinceMs = view.otherRegions.length === 0 ? now.monoMs : leader.sentMs;
    leader.idle = { applied: view.firstPartition.state.applied, untilMs: sinceMs + options.timing.linkRetryMs };
  }

  /** A finalized region confirms no votes for the global locks of 0.8, so the last confirmation ends one TTL later (I20). */
  #withEndedVotes(own: VoterRecord, leader: LeaderState): VoterRecord {
    const { now, options } = this.#nodeContext;
    if (own.hasEndedVotes === true || !isUpgraded(this.#parts.view.firstPartition.state.header.clusterVersion))
      return own;
    leader.finalizedMs ??= now.monoMs;
    const hasEnded = now.monoMs - leader.finalizedMs >= driftFactor * options.timing.globalLockTtlMsMax;
    return hasEnded && own.set.version > 0 ? { ...own, hasEndedVotes: true } : own;
  }

  /** A set gets its era by a ballot for the same voters. */
  #wantedVoters({ newEra }: LeaderState): VoterSet['voters'] | null {
    const { view } = this.#parts;
    return view.wantedVoters() ?? (newEra === undefined ? null : view.set.voters);
  }

  /** Returns true while roles wait for their commit. No step may act on the outdated ones. */
  #proposeRoles(leader: LeaderState): boolean {
    const { firstPartition, roles } = this.#parts.view;
    const { now, options } = this.#nodeContext;
    const uncommitted = roles.uncommitted();
    if (uncommitted.size === 0) return false;
    const { applied } = firstPartition.state;
    const last = leader.rolesProposed;
    if (last?.applied === applied && now.monoMs - last.atMs < options.timing.linkRetryMs) return true;
    leader.rolesProposed = { applied, atMs: now.monoMs };
    firstPartition.proposals.proposeOwn({ kind: 'regionRoles', roles: uncommitted });
    return true;
  }

  /**
   * Adds the region that remembers this one to the region list. If this region considered itself the only voter, the
   * same entry withdraws that set. The region then abstains, and adopts the cluster's set whatever its version.
   */
  #proposeRejoin(leader: LeaderState): boolean {
    const { view } = this.#parts;
    const { rememberedBy: region } = leader;
    leader.rememberedBy = null;
    const { own, otherRegions } = view;
    if (region === null || region === this.#nodeContext.options.region || otherRegions.includes(region)) return false;
    // With the zero timestamp, any entry for that region that arrives from another region wins over this one.
    const added = { kind: 'regionSet', region, urls: [], nodes: null, evicted: false, changedAt: stampZero } as const;
    const withdrawn = { ...noVoterRecord, origin: own.origin, incarnation: own.incarnation };
    this.#propose(otherRegions.length === 0 ? withdrawn : own, leader, [added]);
    return true;
  }

  #propose(next: VoterRecord, leader: LeaderState, others: readonly Command[] = []): void {
    const { view } = this.#parts;
    if (view.firstPartition.proposals.proposeTogether([{ kind: 'voterRecord', record: next }, ...others]))
      leader.proposed = encoded(voterRecordLayout, next);
  }

  /** Returns null unless this node is the leader and has applied everything that earlier leaders committed. */
  #leaderState(): LeaderState | null {
    const { isLeader, currentTerm: term, state, links } = this.#parts.view.firstPartition;
    if (!isLeader || state.header.term !== term || links.awaitsFloor) this.#leader = null;
    else if (this.#leader?.term !== term)
      this.#leader = {
        term,
        proposed: null,
        sentRecord: '',
        sentMs: 0,
        ballotMs: -Infinity,
        catchUp: null,
        imposed: null,
        newEra: undefined,
        finalizedMs: null,
        rememberedBy: null,
        idle: null,
        rolesProposed: null,
      };
    return this.#leader;
  }

  #nextRecord(own: VoterRecord, leader: LeaderState): VoterRecord {
    const { view } = this.#parts;
    const { now, options, liveness } = this.#nodeContext;
    const { region } = options;
    const imposedSet = this.#setWithoutBallot(own, leader);
    if (imposedSet !== null) return adopt(own, imposedSet);
    // Voters wait for different times, so that two proposers do not outbid each other forever.
    const retryMs = Math.max(options.timing.linkRetryMs, ...own.set.voters.map((one) => liveness.retryMs(one.region)));
    const ballotTimeoutMs = retryMs * (2 + own.set.voters.findIndex((one) => one.region === region));
    const mayBeginBallot = now.monoMs - leader.ballotMs >= ballotTimeoutMs;
    const [others, wanted] = [view.recentRecords(), this.#wantedVoters(leader)];
    if (wanted !== null && own.set.version > 0 && own.set.era === undefined)
      leader.newEra ??= randomWriter(options.random);
    const next = nextRecord(own, { region, others, wanted, newEra: leader.newEra, mayBeginBallot });
    if (next === own) return own.set.version === 0 ? this.#acceptFounders(own) : this.#catchUp(own, leader);
    leader.ballotMs = next.set === own.set ? now.monoMs : -Infinity;
    return next;
  }

  /**
   * Returns a set that needs no ballot, if one is due: the first set, a forced set, or the next set of a sole region
   * that has lost its data or needs an era.
   */
  #setWithoutBallot(own: VoterRecord, leader: LeaderState): VoterSet | null {
    const { view } = this.#parts;
    const { imposed } = leader;
    leader.imposed = null;
    const isSoleRegion = view.otherRegions.length === 0;
    if (imposed !== null && imposed.version > own.set.version && (imposed.version > 1 || isSoleRegion)) return imposed;
    const { version, voters } = own.set;
    if (version === 0) {
      // The other regions may have chosen these founders and then lost all record of it. Choosing new founders would
      // hide the loss of a majority.
      const agreed = this.#firstSet(own.accepted?.voters ?? []);
      const replaced = agreed.voters.filter(
        (one) => (view.incarnationOf(one.region) ?? one.incarnation) !== one.incarnation,
      );
      if (replaced.length >= majorityOf(agreed)) return agreed;
      const founders = isSoleRegion ? null : view.founders();
      return founders !== null && view.dissenters(founders).length === 0 ? this.#firstSet(founders) : null;
    }
    const self = voterIn(own.set, this.#nodeContext.options.region);
    if (!isSoleRegion || voters.length > 1 || self === undefined) return null;
    // The version stays, so that this set does not win over that of a cluster which the region joins later.
    if (self.incarnation === own.incarnation)
      return leader.newEra === undefined ? null : { ...own.set, era: leader.newEra };
    const successor = { ...self, incarnation: own.incarnation, since: version + 1, isRebuilt: true };
    return { version: version + 1, voters: [successor] };
  }

  /** A region of 0.8 would choose the same founders without an era. */
  #firstSet(voters: VoterSet['voters']): VoterSet {
    return { version: 1, voters, ...(!this.#parts.view.awaitsFinalization && { era: eraOfFounders(voters) }) };
  }

  /**
   * Accepts the proposed founders. Other regions can choose the first set based on this proposal, so the region commits
   * it before sending it.
   */
  #acceptFounders(own: VoterRecord): VoterRecord {
    const { view } = this.#parts;
    const voters = view.otherRegions.length === 0 ? null : view.founders();
    if (voters === null) return own;
    const isKnown = compareSets({ version: 0, voters }, { version: 0, voters: own.accepted?.voters ?? [] }) === 0;
    return isKnown ? own : { ...own, accepted: { ballot: 0, voters } };
  }

  /**
   * Under each new set, a voter first reads all partitions from a majority, and then waits for the longest lock TTL.
   */
  #catchUp(own: VoterRecord, leader: LeaderState): VoterRecord {
    const { now, options } = this.#nodeContext;
    const { set } = own;
    if (voterIn(set, options.region)?.incarnation !== own.incarnation || own.aged >= set.version) return own;
    if (leader.catchUp === null || compareSets(leader.catchUp.set, set) !== 0) {
      const catchUp = { set, doneMs: own.caughtUp >= set.version ? now.monoMs : null };
      leader.catchUp = catchUp;
      const regions = set.voters.map(({ region }) => region);
      const quorum = { regions, count: catchUpQuorum(options.region, own), voterCount: 0 };
      const isCurrent = (): boolean =>
        this.#leader?.catchUp === catchUp && compareSets(this.#parts.view.set, set) === 0;
      this.#parts.rounds.begin({
        kind: set.era === undefined ? 'read' : 'catchUp',
        keys: null,
        quorum: () => quorum,
        isOpen: () => catchUp.doneMs === null && isCurrent(),
        onDone: () => (catchUp.doneMs = this.#nodeContext.now.monoMs),
      });
    }
    const { doneMs } = leader.catchUp;
    if (doneMs === null) return own;
    if (own.caughtUp < set.version) return { ...own, caughtUp: set.version };
    return now.monoMs - doneMs < driftFactor * options.timing.globalLockTtlMsMax ? own : { ...own, aged: set.version };
  }

  #broadcast(own: VoterRecord, leader: LeaderState): void {
    const { view, messenger } = this.#parts;
    const { now, options } = this.#nodeContext;
    const recipients = view.otherRegions;
    if (recipients.length === 0) return;
    const record = own.set.version > 0 ? own : { ...own, set: { version: 0, voters: own.accepted?.voters ?? [] } };
    const text = JSON.stringify([record, recipients]);
    const isChanged = text !== leader.sentRecord;
    if (!isChanged && now.monoMs - leader.sentMs < options.timing.linkRetryMs) return;
    leader.sentRecord = text;
    leader.sentMs = now.monoMs;
    // Beats repeat the record, for the regions that receive them.
    const { beats } = view.firstPartition.links;
    beats.voterRecord = record;
    for (const region of recipients)
      if (isChanged || !beats.isAcknowledgedBy(region))
        messenger.send(region, partitionId(0), { kind: 'voters', record });
  }
}
