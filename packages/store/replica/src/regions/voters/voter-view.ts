import { compareText, replicaId, type RegionId, type ReplicaId } from '@skerry/base';
import type { RegionCount, VotersAnswer } from '@skerry/api';
import { randomWriter } from '../../node/records/restored.ts';
import { noVoterRecord, type Voter, type VoterRecord, type VoterSet } from '../../state/regions/voter-record.ts';
import { isRemoved } from '../../state/regions/removals.ts';
import type { NodeContext } from '../../node/node-context.ts';
import { compareSets, countsAsVoter, isUpgraded, majorityOf, mayVote, voterIn, withVoter } from './agreement.ts';
import { electorateOf, quorumOf, type Electorate, type Quorum } from './quorums.ts';
import { Roles } from './roles.ts';
import type { LinkedReplica } from '../region-links.ts';
import { previousRelease } from '../../state/upgrades/cluster-version.ts';

/** A region sends its record every `linkRetryMs`. After this many intervals without one, it counts as unreachable. */
const missedRecordsMax = 3;
const unknownIncarnation = replicaId(0);

export const noVoterText = 'no region votes; run skerry region set-voting NAME true';

/** What the view derives from the state of partition 0 at one index. */
interface Derived {
  readonly state: object;
  readonly applied: number;
  otherRegions?: readonly RegionId[];
  electorate?: Electorate;
}

interface ReceivedRecord {
  readonly record: VoterRecord;
  readonly atMs: number;
}

/**
 * The voting regions as one node sees them: the record that its region has committed, and what the other regions have
 * sent. An *incarnation* identifies a region's disks, and changes when the region is rebuilt or restored.
 */
export class VoterView {
  readonly roles: Roles;
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly LinkedReplica[];
  readonly #received: Map<RegionId, ReceivedRecord> = new Map();
  #announced: { readonly value: VoterView['announced']; readonly set: VoterSet; readonly isAlone: boolean } | null =
    null;
  #cache: Derived | null = null;
  /** What each region had reported at the last call of {@link takeHasNews}. */
  readonly #noticed: Map<RegionId, { readonly record: VoterRecord | undefined; readonly roles: object | undefined }> =
    new Map();

  constructor(nodeContext: NodeContext, replicas: readonly LinkedReplica[]) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
    this.roles = new Roles(replicas);
  }

  /** Partition 0, which every node hosts. */
  get firstPartition(): LinkedReplica {
    return this.#replicas[0] as LinkedReplica;
  }

  get stored(): VoterRecord {
    return this.firstPartition.state.header.voters ?? noVoterRecord;
  }

  /**
   * This region's current record: the stored record, or a blank record with the stored set if an earlier incarnation
   * wrote it.
   */
  get own(): VoterRecord {
    const { stored } = this;
    const current = this.firstPartition.state.header.origin;
    const origin = this.#nodeContext.restored.isRestoredLog(current) ? unknownIncarnation : current;
    return stored.origin === origin ? stored : { ...noVoterRecord, origin, incarnation: origin, set: stored.set };
  }

  get set(): VoterSet {
    return this.stored.set;
  }

  /** All other regions that are known or configured, evicted ones included. */
  get otherRegions(): readonly RegionId[] {
    const { regionState } = this.firstPartition;
    return (this.#derived.otherRegions ??= regionState.otherRegions({ withEvicted: true }).sort(compareText));
  }

  get electorate(): Electorate {
    return (this.#derived.electorate ??= electorateOf(this.set, this.#activeRegions()));
  }

  quorumOf(regions: RegionCount): Quorum {
    const { heartbeats } = this.firstPartition.links;
    const isUp = (region: RegionId): boolean => region === this.#nodeContext.options.region || heartbeats.isUp(region);
    return quorumOf(regions, this.electorate, isUp);
  }

  /** True if the first voters cannot be agreed, because every known region is a non-voter. */
  get isWithoutVoters(): boolean {
    return this.set.version === 0 && this.#intendedFounders().length === 0;
  }

  /**
   * The voters as reported to clients. Returns the same object until they change. A sole region is reported as the only
   * voter even before it has recorded a set.
   */
  get announced(): { readonly version: number; readonly regions: readonly RegionId[] } {
    const { set } = this;
    const isAlone = this.#isAlone;
    const known = this.#announced;
    if (known?.set === set && known.isAlone === isAlone) return known.value;
    const regions = isAlone ? [this.#nodeContext.options.region] : set.voters.map(({ region }) => region);
    const isSame = known?.value.version === set.version && known.value.regions.join() === regions.join();
    this.#announced = { value: isSame ? known.value : { version: set.version, regions }, set, isAlone };
    return this.#announced.value;
  }

  /**
   * True if a conditional write without a scope must be a global call (I38). The conditions of an upgraded cluster stay regional until it is
   * finalized. A new region cannot know yet whether it has joined such a cluster, so it decides none by itself.
   */
  get hasGlobalConditions(): boolean {
    return this.otherRegions.length > 0 && !this.awaitsFinalization;
  }

  /** True until an operator finalizes the upgrade from 0.8. */
  get awaitsFinalization(): boolean {
    return this.#nodeContext.versions.lineage === previousRelease;
  }

  /** False while a client of 0.8 may hold a global lock, which needs the votes of a majority (I20). */
  get hasEndedVotes(): boolean {
    const { own, set } = this;
    if (!isUpgraded(this.#nodeContext.versions.cluster)) return true;
    const records = this.recentRecords().set(this.#nodeContext.options.region, own);
    return set.voters.filter(({ region }) => records.get(region)?.hasEndedVotes === true).length >= majorityOf(set);
  }

  receive(from: RegionId, record: VoterRecord): void {
    if (this.firstPartition.state.header.regions.has(from))
      this.#received.set(from, { record, atMs: this.#nodeContext.now.monoMs });
  }

  /** The records that other regions have sent recently. */
  recentRecords(): Map<RegionId, VoterRecord> {
    const recent: Map<RegionId, VoterRecord> = new Map();
    for (const region of this.firstPartition.state.header.regions.keys()) {
      const record = this.#recentOf(region);
      if (record !== undefined) recent.set(region, record);
    }
    return recent;
  }

  /** True if a region's record or roles have arrived, changed or expired since the last call. */
  takeHasNews(): boolean {
    const { state, links } = this.firstPartition;
    let hasNews = false;
    for (const region of state.header.regions.keys()) {
      const record = this.#recentOf(region);
      const roles = links.beats.copies.of(region)?.items.roles;
      const noticed = this.#noticed.get(region);
      if (noticed?.record === record && noticed?.roles === roles) continue;
      this.#noticed.set(region, { record, roles });
      hasNews = true;
    }
    return hasNews;
  }

  #recentOf(region: RegionId): VoterRecord | undefined {
    const { liveness, options } = this.#nodeContext;
    const latest = this.#latestOf(region);
    const ageMsMax = liveness.silenceMs(region, missedRecordsMax * options.timing.linkRetryMs);
    return latest !== undefined && this.#nodeContext.now.monoMs - latest.atMs <= ageMsMax ? latest.record : undefined;
  }

  /** The record that arrived last from the region, in a message of its own or with a beat. */
  #latestOf(region: RegionId): ReceivedRecord | undefined {
    const sent = this.#received.get(region);
    const copy = this.firstPartition.links.beats.copies.of(region);
    const record = copy?.items.voters;
    if (copy === null || record === undefined || copy.atMs <= (sent?.atMs ?? -Infinity)) return sent;
    return this.#nodeContext.regionVersions.isLinked(region) ? { record, atMs: copy.atMs } : sent;
  }

  /** The incarnation of a reachable region, or null if it is unknown. */
  incarnationOf(region: RegionId): ReplicaId | null {
    const record = region === this.#nodeContext.options.region ? this.own : this.#recentOf(region);
    const incarnation = record?.incarnation ?? unknownIncarnation;
    return incarnation === unknownIncarnation ? null : incarnation;
  }

  /**
   * The founders (voters of the first set): all regions that should vote. Null if there are none, and while any region is
   * unreachable. Non-voters must agree too, so a region's setting is known before any set can include that region.
   */
  founders(): Voter[] | null {
    const isKnown = (region: RegionId): boolean => this.incarnationOf(region) !== null;
    if (this.roles.isOwnUnrecorded || !isKnown(this.#nodeContext.options.region) || !this.otherRegions.every(isKnown))
      return null;
    const founders = this.#asFounders(this.#intendedFounders(), []);
    return founders.length === 0 ? null : founders;
  }

  /**
   * Names the regions for which the agreement on the first voters waits, and the way out. Null if it waits for no region. A rebuilt region
   * that is cut off cannot tell that the voters exist, and must not force a second set.
   */
  get missingFounders(): string | null {
    const missing = this.set.version === 0 ? this.dissenters(null) : [];
    if (missing.length === 0) return null;
    const [has, it, name] = missing.length === 1 ? ['has', 'it', missing[0]] : ['have', 'each', 'NAME'];
    return (
      `the first voters are not agreed yet, because ${missing.join(', ')} ${has} not connected; ` +
      `start ${it}. If the cluster is new and the region will never run: skerry region evict ${name} --force`
    );
  }

  /** Names the voters that do not count, if the rest are no majority. That does not end by itself after a majority was rebuilt. */
  get missingVotes(): string | null {
    const { set } = this;
    const lagging = set.voters.filter((voter) => !this.#counts(voter)).map(({ region }) => region);
    if (lagging.length === 0 || set.voters.length - lagging.length >= majorityOf(set)) return null;
    return `the votes of ${lagging.join(', ')} do not count since a rebuild or a restore; run skerry status`;
  }

  /** The regions that have not agreed to these founders. */
  dissenters(founders: readonly Voter[] | null): RegionId[] {
    const others = this.recentRecords();
    return this.otherRegions.filter((region) => {
      if (founders === null) return this.incarnationOf(region) === null;
      const proposed = others.get(region)?.set;
      return proposed === undefined || compareSets(proposed, { version: 0, voters: founders }) !== 0;
    });
  }

  /**
   * The voters after the next change that brings them closer to the region list and the roles, or null if no change is possible now.
   */
  wantedVoters(): Voter[] | null {
    const { set } = this;
    const current = [...this.recentRecords()].filter(
      ([region, record]) => compareSets(record.set, set) === 0 && !this.#isEvicted(region),
    );
    const admit = (region: RegionId, { incarnation }: VoterRecord, isRebuilt: boolean): Voter[] =>
      withVoter(set.voters, region, { region, incarnation, since: set.version + 1, isRebuilt });
    for (const [region, record] of current) {
      const voter = voterIn(set, region);
      if (voter !== undefined && voter.incarnation !== record.incarnation) return admit(region, record, true);
    }
    for (const region of this.#leavingVoters()) {
      const voters = withVoter(set.voters, region, null);
      // A set that starts without a working majority could only be changed by force.
      if (this.#workingCount(voters) >= majorityOf({ ...set, voters })) return voters;
    }
    // Each voter that has not caught up raises the majority without contributing to it.
    if (!set.voters.every((voter) => this.#counts(voter))) return null;
    const added = current.find(
      ([region, record]) =>
        voterIn(set, region) === undefined &&
        this.roles.isCandidate(region, record) &&
        !this.#isEvictedElsewhere(region),
    );
    return added === undefined ? null : admit(...added, false);
  }

  /**
   * The set that an operator forces. Every voter counts in its current incarnation, without a ballot and without
   * catching up.
   */
  forcedSet(region: RegionId, isVoting: boolean): VoterSet {
    const { set } = this;
    const self = this.#nodeContext.options.region;
    const intended = this.#activeRegions().filter((one) => this.roles.shouldVote(one));
    const regions = new Set([...(set.version > 0 ? this.electorate.voters : intended), region]);
    if (!isVoting) regions.delete(region);
    if (intended.includes(self) || this.#asFounders([...regions], set.voters).length === 0) regions.add(self);
    const newest = Math.max(
      1,
      set.version,
      ...Array.from(this.recentRecords().values(), (record) => record.set.version),
    );
    const forced = { version: newest + 1, voters: this.#asFounders([...regions], set.voters) };
    // The new voters may lack decided calls, whose dots must not be used again.
    return set.era === undefined ? forced : { ...forced, era: randomWriter(this.#nodeContext.options.random) };
  }

  status(): VotersAnswer {
    const { own, set } = this;
    const { region: self, timing } = this.#nodeContext.options;
    const voters = set.voters.map((voter) => ({ region: voter.region, counts: this.#counts(voter) }));
    const isAlone = this.#isAlone;
    return {
      kind: 'voters',
      version: set.version,
      voters: isAlone ? [{ region: self, counts: true }] : voters,
      mayVote: mayVote(self, own),
      incarnation: own.incarnation,
      lockTtlMsMax: timing.globalLockTtlMsMax,
      ...(isAlone ? { pending: null } : this.#pending(voters)),
    };
  }

  #pending(voters: VotersAnswer['voters']): Pick<VotersAnswer, 'pending' | 'waitsForTurn'> {
    const { set } = this;
    if (this.isWithoutVoters) return { pending: noVoterText };
    if (set.version === 0) return { pending: this.missingFounders ?? 'the regions are agreeing on the first voters' };
    const reachable = this.#workingCount(set.voters);
    const noMajority =
      reachable < majorityOf(set)
        ? `this needs ${majorityOf(set)} of ${voters.length} voters, and ${reachable} can take part`
        : null;
    const interval = 'changes are at least timing.globalLockTtlMsMax apart';
    const lagging = voters.find(({ counts }) => !counts)?.region;
    const reasons = this.#leavingVoters().map((region) => {
      const rest = withVoter(set.voters, region, null);
      const isViable = this.#workingCount(rest) >= majorityOf({ ...set, voters: rest });
      const obstacle = noMajority ?? (isViable ? interval : 'the other voters would have no working majority');
      return { region, text: `is ${this.#isEvicted(region) ? 'evicted' : 'a non-voter'} but still votes: `, obstacle };
    });
    if (lagging !== undefined && !reasons.some(({ region }) => region === lagging))
      reasons.push({
        region: lagging,
        text: 'does not count until it has been admitted and has caught up',
        obstacle: '',
      });
    for (const region of this.#activeRegions()) {
      if (voterIn(set, region) !== undefined || !this.roles.shouldVote(region)) continue;
      const isConnected = region === this.#nodeContext.options.region || this.#recentOf(region) !== undefined;
      const obstacle = noMajority ?? (lagging === undefined ? interval : `${lagging} must catch up first`);
      reasons.push({ region, text: 'does not vote yet: ', obstacle: isConnected ? obstacle : 'it is not connected' });
    }
    const pending = reasons.map(({ region, text, obstacle }) => `${region} ${text}${obstacle}`).join('; ') || null;
    return reasons.some(({ obstacle }) => obstacle === interval) ? { pending, waitsForTurn: true } : { pending };
  }

  /** True if the voter is known to have caught up. It need not be reachable. */
  #counts({ region, since }: Voter): boolean {
    const record = region === this.#nodeContext.options.region ? this.own : this.#latestOf(region)?.record;
    return record === undefined ? since === 0 : countsAsVoter(region, record, this.set);
  }

  /** The voters that are evicted, and then those that should not vote. */
  #leavingVoters(): RegionId[] {
    const { voters } = this.electorate;
    const demoted = voters.filter((region) => !this.#isEvicted(region) && !this.roles.shouldVote(region));
    return [...voters.filter((region) => this.#isEvicted(region)), ...demoted];
  }

  /** How many of these voters are reachable and count. */
  #workingCount(voters: readonly Voter[]): number {
    const records = this.recentRecords().set(this.#nodeContext.options.region, this.own);
    return [...records].filter(([region, record]) => countsAsVoter(region, record, { ...this.set, voters })).length;
  }

  /** Omits a region whose incarnation is neither reported nor in `known`. */
  #asFounders(regions: readonly RegionId[], known: readonly Voter[]): Voter[] {
    return regions.toSorted(compareText).flatMap((region) => {
      const incarnation = this.incarnationOf(region) ?? known.find((one) => one.region === region)?.incarnation;
      return incarnation === undefined ? [] : [{ region, incarnation, since: 0, isRebuilt: false }];
    });
  }

  /** True for a sole region that has recorded no set yet, and will be its only voter. */
  get #isAlone(): boolean {
    return (
      this.set.version === 0 &&
      this.otherRegions.length === 0 &&
      this.roles.shouldVote(this.#nodeContext.options.region)
    );
  }

  #intendedFounders(): RegionId[] {
    return [this.#nodeContext.options.region, ...this.otherRegions].filter((region) => this.roles.shouldVote(region));
  }

  /** All regions that are not evicted, this one included. */
  #activeRegions(): RegionId[] {
    return [this.#nodeContext.options.region, ...this.otherRegions.filter((region) => !this.#isEvicted(region))];
  }

  get #derived(): Derived {
    const { state } = this.firstPartition;
    if (this.#cache?.state !== state || this.#cache.applied !== state.applied)
      this.#cache = { state, applied: state.applied };
    return this.#cache;
  }

  #isEvicted(region: RegionId): boolean {
    const { header } = this.firstPartition.state;
    return header.regions.get(region)?.evicted === true || isRemoved(header, region);
  }

  /** True if a voter has evicted the region. That voter would remove it again immediately. */
  #isEvictedElsewhere(region: RegionId): boolean {
    const { heartbeats: heard } = this.firstPartition.links;
    return this.set.voters.some(
      (voter) =>
        heard.isFresh(voter.region) &&
        heard.of(voter.region)?.heartbeat.regions.some((one) => one.region === region && one.evicted),
    );
  }
}
