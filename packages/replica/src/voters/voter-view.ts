import { compareText, replicaId, type RegionId, type ReplicaId } from '@skerry/base';
import type { VotersAnswer } from '@skerry/api';
import type { Partition } from '../partition.ts';
import { noVoterRecord, type Voter, type VoterRecord, type VoterSet } from '../state/regions/voter-record.ts';
import { isRemoved } from '../state/regions/removals.ts';
import type { Turn } from '../turn/turn.ts';
import { compareSets, countsAsVoter, majorityOf, mayVote, voterIn, withVoter } from './agreement.ts';
import { voterRecordInSlot } from '../state/legacy/voter-slot.ts';

/** A region sends its record every `linkRetryMs`. After this many intervals without one, it counts as unreachable. */
const missedRecordsMax = 3;
const unknownIncarnation = replicaId(0);

interface ReceivedRecord {
  readonly record: VoterRecord;
  readonly atMs: number;
}

/**
 * The voting regions as one node sees them: the record that its region has committed, and what the other regions have
 * sent. An *incarnation* identifies a region's disks, and changes when the region is rebuilt or restored.
 */
export class VoterView {
  readonly #turn: Turn;
  readonly #partitions: readonly Partition[];
  readonly #received: Map<RegionId, ReceivedRecord> = new Map();
  #announced: VoterView['announced'] | null = null;
  #cache: { readonly state: object; readonly applied: number; readonly record: VoterRecord } | null = null;

  constructor(turn: Turn, partitions: readonly Partition[]) {
    this.#turn = turn;
    this.#partitions = partitions;
  }

  /** Partition 0, which every node hosts. */
  get firstPartition(): Partition {
    return this.#partitions[0] as Partition;
  }

  get stored(): VoterRecord {
    const { state } = this.firstPartition;
    if (state.header.voters !== undefined) return state.header.voters;
    if (this.#cache?.state !== state || this.#cache.applied !== state.applied)
      this.#cache = { state, applied: state.applied, record: voterRecordInSlot(state.placement) ?? noVoterRecord };
    return this.#cache.record;
  }

  /**
   * This region's current record: the stored record, or a blank record with the stored set if an earlier incarnation
   * wrote it.
   */
  get own(): VoterRecord {
    const { stored } = this;
    const current = this.firstPartition.state.header.origin;
    const origin = this.#turn.restored.isRestoredLog(current) ? unknownIncarnation : current;
    return stored.origin === origin ? stored : { ...noVoterRecord, origin, incarnation: origin, set: stored.set };
  }

  get set(): VoterSet {
    return this.stored.set;
  }

  /** All other regions that are known or configured, evicted ones included. */
  get otherRegions(): RegionId[] {
    return this.firstPartition.regionState.otherRegions({ withEvicted: true }).sort(compareText);
  }

  /**
   * The voters as reported to clients. Returns the same object until they change. A sole region is reported as the only
   * voter even before it has recorded a set.
   */
  get announced(): { readonly version: number; readonly regions: readonly RegionId[] } {
    const { version, voters } = this.set;
    const isSoleRegion = version === 0 && this.otherRegions.length === 0;
    const regions = isSoleRegion ? [this.#turn.options.region] : voters.map(({ region }) => region);
    const known = this.#announced;
    if (known?.version === version && known.regions.join() === regions.join()) return known;
    return (this.#announced = { version, regions });
  }

  receive(from: RegionId, record: VoterRecord): void {
    if (this.firstPartition.state.header.regions.has(from))
      this.#received.set(from, { record, atMs: this.#turn.now.monoMs });
  }

  /** The records that other regions have sent recently. */
  recentRecords(): Map<RegionId, VoterRecord> {
    const { now, options } = this.#turn;
    const sinceMs = now.monoMs - missedRecordsMax * options.timing.linkRetryMs;
    const recent: Map<RegionId, VoterRecord> = new Map();
    for (const region of this.firstPartition.state.header.regions.keys()) {
      const latest = this.#latestOf(region);
      if (latest !== undefined && latest.atMs >= sinceMs) recent.set(region, latest.record);
    }
    return recent;
  }

  /** The record that arrived last from the region, in a message of its own or with a beat. */
  #latestOf(region: RegionId): ReceivedRecord | undefined {
    const sent = this.#received.get(region);
    const copy = this.firstPartition.links.beats.copies.of(region);
    const record = copy?.items.voters;
    if (copy === null || record === undefined || copy.atMs <= (sent?.atMs ?? -Infinity)) return sent;
    return this.#turn.regionVersions.isLinked(region) ? { record, atMs: copy.atMs } : sent;
  }

  /** The incarnation of a reachable region, or null if it is unknown. */
  incarnationOf(region: RegionId): ReplicaId | null {
    const record = region === this.#turn.options.region ? this.own : this.recentRecords().get(region);
    const incarnation = record?.incarnation ?? unknownIncarnation;
    return incarnation === unknownIncarnation ? null : incarnation;
  }

  /** All regions as founders (voters of the first set), or null while any of them is unreachable. */
  founders(): Voter[] | null {
    const regions = [this.#turn.options.region, ...this.otherRegions];
    const founders = this.#asFounders(regions, []);
    return founders.length === regions.length ? founders : null;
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
   * The voters after the next change that brings them closer to the region list, or null if no change is possible now.
   */
  wantedVoters(): Voter[] | null {
    const { set } = this;
    const evicted = set.voters.find(({ region }) => this.#isEvicted(region));
    const current = [...this.recentRecords()].filter(
      ([region, record]) => compareSets(record.set, set) === 0 && !this.#isEvicted(region),
    );
    const admit = (region: RegionId, { incarnation }: VoterRecord, isRebuilt: boolean): Voter[] =>
      withVoter(set.voters, region, { region, incarnation, since: set.version + 1, isRebuilt });
    for (const [region, record] of current) {
      const voter = voterIn(set, region);
      if (voter !== undefined && voter.incarnation !== record.incarnation) return admit(region, record, true);
    }
    if (evicted !== undefined) {
      const voters = withVoter(set.voters, evicted.region, null);
      // A set that starts without a working majority could only be changed by force.
      if (this.#workingCount(voters) >= majorityOf({ ...set, voters })) return voters;
    }
    const added = current.find(([region]) => voterIn(set, region) === undefined && !this.#isEvictedElsewhere(region));
    return added === undefined ? null : admit(...added, false);
  }

  /**
   * The set that an operator forces. Every voter counts in its current incarnation, without a ballot and without
   * catching up.
   */
  forcedSet(region: RegionId, isVoting: boolean): VoterSet {
    const { set } = this;
    const before =
      set.version > 0 ? set.voters.map((one) => one.region) : this.otherRegions.filter((one) => !this.#isEvicted(one));
    const regions = new Set([...before, this.#turn.options.region, region]);
    if (!isVoting) regions.delete(region);
    const newest = Math.max(
      1,
      set.version,
      ...Array.from(this.recentRecords().values(), (record) => record.set.version),
    );
    return { version: newest + 1, voters: this.#asFounders([...regions], set.voters) };
  }

  status(): VotersAnswer {
    const { own, set } = this;
    const { region: self, timing } = this.#turn.options;
    const counts = ({ region, since }: Voter): boolean => {
      const record = region === self ? own : this.#latestOf(region)?.record;
      return record === undefined ? since === 0 : countsAsVoter(region, record, set);
    };
    const voters = set.voters.map((voter) => ({ region: voter.region, counts: counts(voter) }));
    const isSoleRegion = set.version === 0 && this.otherRegions.length === 0;
    return {
      kind: 'voters',
      version: set.version,
      voters: isSoleRegion ? [{ region: self, counts: true }] : voters,
      mayVote: mayVote(self, own),
      incarnation: own.incarnation,
      lockTtlMsMax: timing.globalLockTtlMsMax,
      pending: isSoleRegion ? null : this.#pendingReason(voters),
    };
  }

  #pendingReason(voters: VotersAnswer['voters']): string | null {
    const { set } = this;
    if (set.version === 0)
      return `all regions must agree on the first voters; waiting for ${this.dissenters(this.founders()).join(', ') || 'a commit'}`;
    const self = this.#turn.options.region;
    const evicted = voters.find(({ region }) => this.#isEvicted(region))?.region;
    const added = [self, ...this.otherRegions].find((one) => !this.#isEvicted(one) && voterIn(set, one) === undefined);
    const lagging = voters.find(({ counts }) => !counts)?.region;
    const others = this.recentRecords();
    const reachable = this.#workingCount(set.voters);
    const obstacle =
      reachable < majorityOf(set)
        ? `this needs ${majorityOf(set)} of ${voters.length} voters, and ${reachable} can take part`
        : 'changes are at least timing.globalLockTtlMsMax apart';
    if (evicted !== undefined) return `${evicted} is evicted but still votes: ${obstacle}`;
    if (lagging !== undefined) return `${lagging} does not count until it has been admitted and has caught up`;
    if (added === undefined) return null;
    if (added === self || others.has(added)) return `${added} does not vote yet: ${obstacle}`;
    return `${added} does not vote yet: it is not connected`;
  }

  /** How many of these voters are reachable and count. */
  #workingCount(voters: readonly Voter[]): number {
    const records = this.recentRecords().set(this.#turn.options.region, this.own);
    return [...records].filter(([region, record]) => countsAsVoter(region, record, { ...this.set, voters })).length;
  }

  /** Omits a region whose incarnation is neither reported nor in `known`. */
  #asFounders(regions: readonly RegionId[], known: readonly Voter[]): Voter[] {
    return regions.toSorted(compareText).flatMap((region) => {
      const incarnation = this.incarnationOf(region) ?? known.find((one) => one.region === region)?.incarnation;
      return incarnation === undefined ? [] : [{ region, incarnation, since: 0, isRebuilt: false }];
    });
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
