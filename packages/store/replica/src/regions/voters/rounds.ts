import type { PartitionId, RegionId } from '@skerry/base';
import type { Places } from '../../placement/places.ts';
import type { RoundPurpose, VoterMessage } from '../frames/link-message.ts';
import type { VoterSet } from '../../state/regions/voter-record.ts';
import { firstRequestNumber } from '../../node/responder.ts';
import type { NodeContext } from '../../node/node-context.ts';
import { compareSets } from './agreement.ts';
import type { Delivery, VoterMessenger } from './messenger.ts';
import { hasApplied, hasReached, isExchange, isRead, positionsOf, type Progress } from './progress.ts';
import { isMet, type Quorum } from './quorums.ts';
import type { VoterView } from './voter-view.ts';
import type { LinkedReplica } from '../region-links.ts';

/** A wait for other regions. */
export interface RegionWait {
  readonly kind: RoundPurpose;
  /** The keys whose partitions are involved, or null for all partitions. An exchange names one partition that this node hosts. */
  readonly keys: readonly string[] | PartitionId | null;
  /** The regions that must confirm. The result changes with the voters and the region list. */
  readonly quorum: () => Quorum;
  readonly isOpen: () => boolean;
  readonly onDone: (regions: readonly RegionId[], reports: Reports) => void;
  /** The reports of the call's earlier read. A region whose report already has the target need not be asked again. */
  readonly earlier?: Reports | undefined;
}

/** What the other regions reported in the rounds of a read, for each of its partitions. */
export type Reports = readonly Pick<Round, 'partition' | 'reports'>[];

/** The waits of one partition and purpose that began in the same turn. */
interface Round {
  readonly partition: PartitionId;
  /** The number of the first position request that was sent after the waits began, or Infinity until it is sent. */
  number: number;
  readonly waits: Set<RegionWait>;
  /** For writes and exchanges: what other regions must reach. It is null until this region has reported it. */
  target: Progress | null;
  /** For reads and exchanges: what this region must reach because of each report, until it has. */
  readonly reported: Map<RegionId, Progress>;
  /** For reads: the reports themselves. */
  readonly reports: Map<RegionId, Progress>;
  readonly confirmed: Set<RegionId>;
  hasOwnReport: boolean;
}

/** The open rounds of one partition and purpose. One request serves all of them. */
interface RoundGroup {
  readonly partition: PartitionId;
  readonly slice: PartitionId;
  readonly purpose: RoundPurpose;
  /**
   * Reports for requests with lower numbers are ignored: they concern another voter set, or were meant for an earlier
   * process.
   */
  readonly firstNumber: number;
  rounds: Round[];
  /** True if a request must be sent to this region. */
  mustAskOwn: boolean;
  /** True if requests must be sent to the other regions. */
  mustAskOthers: boolean;
  retriedMs: number;
}

type Report = Extract<VoterMessage, { kind: 'positions' }>;

interface RoundsParts {
  readonly replicas: readonly LinkedReplica[];
  readonly places: Places;
  readonly view: VoterView;
  readonly messenger: VoterMessenger;
}

/**
 * Collects region-log positions from other regions for the calls of this node (docs/internals/replication.md). The
 * local region is queried like any other, through the partition's leader, so it does not matter which nodes host the
 * partition.
 */
export class PositionRounds {
  readonly #nodeContext: NodeContext;
  readonly #parts: RoundsParts;
  readonly #waits: Map<RegionWait, readonly Round[]> = new Map();
  readonly #groups: Map<string, RoundGroup> = new Map();
  /** The voter set and the number of partitions for which `#groups` was built. */
  #basis: { readonly set: VoterSet; readonly partitionCount: number } | null = null;
  /** Waits that are complete. Their callers continue at the start of a turn, not inside a partition's flush. */
  readonly #done: { readonly wait: RegionWait; readonly regions: readonly RegionId[]; readonly reports: Reports }[] =
    [];
  #nextNumber = 0;
  #requestCount = 0;
  /** True if `flush` has work to do. */
  isBehind = false;

  constructor(nodeContext: NodeContext, parts: RoundsParts) {
    this.#nodeContext = nodeContext;
    this.#parts = parts;
  }

  get openCount(): number {
    return this.#waits.size;
  }

  /** The number of requests sent to other regions since the node started. */
  get requestCount(): number {
    return this.#requestCount;
  }

  /** Starts a wait. `onDone` is called at most once, and never synchronously. */
  begin(wait: RegionWait): void {
    const { slices } = this.#nodeContext;
    if (this.#nextNumber === 0) this.#nextNumber = firstRequestNumber(this.#nodeContext);
    const { keys } = wait;
    const partitions =
      typeof keys === 'number'
        ? [keys]
        : keys === null
          ? slices.all()
          : new Set(keys.map((key) => slices.partitionOf(key)));
    const rounds = Array.from(partitions, (partition) => this.#nextRound(partition, wait.kind));
    for (const round of rounds) round.waits.add(wait);
    this.#waits.set(wait, rounds);
    this.isBehind = true;
  }

  /** Reserves a number for a position request that belongs to no round. */
  takeNumber(): number {
    if (this.#nextNumber === 0) this.#nextNumber = firstRequestNumber(this.#nodeContext);
    return this.#nextNumber++;
  }

  /** The regions that have confirmed all partitions of an open wait. */
  confirmedRegions(wait: RegionWait): RegionId[] {
    const rounds = this.#waits.get(wait);
    return wait.quorum().regions.filter((region) => rounds?.every(({ confirmed }) => confirmed.has(region)));
  }

  receive({ from, slice, message }: Delivery<Report>): void {
    this.#restartIfChanged();
    const group = this.#groups.get(`${slice} ${message.purpose}`);
    if (group === undefined || message.round < group.firstNumber || message.round >= this.#nextNumber) return;
    // A region with a newer voter set also sends its voter record, which restarts the waits.
    if (message.version !== this.#parts.view.set.version) return;
    // An exchange treats this region like any other.
    const isOwn = from === this.#nodeContext.options.region && !isExchange(group.purpose);
    // `counts` means that the sender is not a voter that must still catch up. It confirms a write by reaching `target`,
    // a read by reporting a state that this region then reaches, and an exchange by both.
    for (const round of group.rounds) {
      const isFresh = message.round >= round.number;
      if (isOwn) {
        if (isFresh) this.#onOwnReport(group, round, message);
      } else if (!message.counts || round.confirmed.has(from) || round.reported.has(from)) continue;
      else if (!isRead(group.purpose) && (round.target === null || !hasReached(message, round.target))) continue;
      else if (!isRead(group.purpose) && !isExchange(group.purpose)) this.#confirm(round, from);
      else if (isFresh) {
        const wanted = requiredBy(from, message);
        round.reported.set(from, wanted);
        round.reports.set(from, message);
        if (!this.#hurryHere(group, wanted)) group.mustAskOwn = this.isBehind = true;
      }
    }
    if (isOwn) this.#confirmApplied(group, (wanted) => hasReached(message, wanted));
    else this.#confirmAppliedHere(group);
  }

  /** Completes the reads whose positions this node has applied. */
  onApplied(): void {
    if (this.#groups.size === 0) return;
    this.#restartIfChanged();
    for (const group of this.#groups.values()) this.#confirmAppliedHere(group);
  }

  flush(): void {
    if (!this.isBehind) return;
    for (const { wait, regions, reports } of this.#done.splice(0)) if (wait.isOpen()) wait.onDone(regions, reports);
    this.#restartIfChanged();
    this.isBehind = false;
    for (const group of this.#groups.values()) if (group.mustAskOwn || group.mustAskOthers) this.#ask(group);
  }

  tick(): void {
    if (this.#groups.size === 0) return;
    this.#restartIfChanged();
    const { now, options } = this.#nodeContext;
    for (const [name, group] of this.#groups) {
      if (now.monoMs - group.retriedMs >= options.timing.linkHeartbeatMs) {
        group.retriedMs = now.monoMs;
        for (const { waits } of group.rounds) for (const wait of waits) if (!wait.isOpen()) this.#removeWait(wait);
        // An eviction may have ended the wait for a region.
        for (const round of group.rounds) if (round.confirmed.size > 0) this.#completeWaits(round);
        group.mustAskOwn = group.mustAskOthers = this.isBehind = true;
      }
      group.rounds = group.rounds.filter(({ waits }) => waits.size > 0);
      if (group.rounds.length === 0) this.#groups.delete(name);
    }
  }

  #nextRound(partition: PartitionId, purpose: RoundPurpose): Round {
    const slice = this.#nodeContext.slices.numberOf(partition);
    const name = `${slice} ${purpose}`;
    const group = this.#groups.get(name) ?? {
      partition,
      slice,
      purpose,
      firstNumber: this.#nextNumber,
      rounds: [],
      mustAskOwn: true,
      mustAskOthers: false,
      retriedMs: this.#nodeContext.now.monoMs,
    };
    this.#groups.set(name, group);
    group.mustAskOwn = true;
    group.mustAskOthers ||= isRead(purpose) || isExchange(purpose);
    const last = group.rounds.at(-1);
    if (last?.number === Infinity) return last;
    const round: Round = {
      partition,
      number: Infinity,
      waits: new Set(),
      target: null,
      reported: new Map(),
      reports: new Map(),
      confirmed: new Set(),
      hasOwnReport: false,
    };
    group.rounds.push(round);
    return round;
  }

  /** Confirmations count under one voter set only, and a split changes which partitions must confirm. */
  #restartIfChanged(): void {
    const { set } = this.#parts.view;
    const { slices } = this.#nodeContext;
    const partitionCount = slices.isSplit ? slices.all().length : slices.count;
    const before = this.#basis;
    if (before?.partitionCount === partitionCount && (before.set === set || compareSets(before.set, set) === 0)) return;
    this.#basis = { set, partitionCount };
    const waits = [...this.#waits.keys()];
    this.#waits.clear();
    this.#groups.clear();
    for (const wait of waits) this.begin(wait);
  }

  #ask(group: RoundGroup): void {
    const { view, messenger } = this.#parts;
    const { region: own, node } = this.#nodeContext.options;
    const { slice, purpose, mustAskOwn, mustAskOthers } = group;
    group.mustAskOwn = group.mustAskOthers = false;
    const { version } = view.set;
    const ask = { kind: 'positionsAsk', node, round: this.#nextNumber++, purpose, version } as const;
    const rounds = group.rounds.filter(({ waits }) => waits.size > 0);
    for (const round of rounds) round.number = Math.min(round.number, ask.round);
    const send = (to: RegionId, { positions, proof }: Progress): void =>
      messenger.send(to, slice, { ...ask, after: positions, proof });
    if (isExchange(purpose)) for (const round of rounds) round.target ??= this.#exchangeTarget(group);
    if (mustAskOwn) {
      if (!isExchange(purpose) && rounds.some(({ hasOwnReport }) => !hasOwnReport)) send(own, nothing);
      const reported = rounds.findLast((round) => round.reported.size > 0)?.reported.values() ?? [];
      for (const wanted of reported) send(own, wanted);
    }
    for (const region of mustAskOthers ? regionsToAsk(rounds) : []) {
      const round = rounds.findLast(
        ({ confirmed, reported, target }) =>
          !confirmed.has(region) && !reported.has(region) && (isRead(purpose) || target !== null),
      );
      if (round === undefined || (region === own && !isExchange(purpose))) continue;
      if (region !== own) this.#requestCount++;
      send(region, round.target ?? nothing);
    }
  }

  /** An exchange sends this node's own mark, so it needs no report of this region first. */
  #exchangeTarget({ partition }: RoundGroup): Progress | null {
    const replica = this.#parts.replicas[partition];
    const { era } = this.#parts.view.set;
    if (replica === undefined || era === undefined) return null;
    const source = { region: this.#nodeContext.options.region, positions: positionsOf(replica) };
    return { positions: [], proof: { mark: replica.state.values.global.markOf(era), source } };
  }

  #onOwnReport(group: RoundGroup, round: Round, report: Report): void {
    const { region } = this.#nodeContext.options;
    if (!isRead(group.purpose) && round.target === null) {
      const positions = report.positions.filter((one) => group.purpose === 'everything' || one.region === region);
      round.target = { positions, proof: report.proof && { ...report.proof, source: { region, positions } } };
      group.mustAskOthers = this.isBehind = true;
      confirmByEarlierReports(round, round.target);
    }
    round.hasOwnReport ||= report.counts;
    if (report.counts) round.confirmed.add(region);
    this.#completeWaits(round);
  }

  /** The leader must not hold awaited entries back for a batch. Returns false if it has to learn of them by a request. */
  #hurryHere({ partition }: RoundGroup, { positions }: Progress): boolean {
    const replica = this.#parts.replicas[partition];
    if (replica === undefined || this.#parts.places.isRemote(partition)) return false;
    if (replica.isLeader) replica.links.hurry(positions);
    return replica.isLeader || hasApplied(replica, { positions });
  }

  #confirmAppliedHere(group: RoundGroup): void {
    const replica = this.#parts.replicas[group.partition];
    if (replica === undefined || this.#parts.places.isRemote(group.partition)) return;
    this.#confirmApplied(group, (wanted) => hasApplied(replica, wanted));
  }

  /**
   * Checks each region's report separately, because a region may be permanently lost together with entries that it has
   * just reported.
   */
  #confirmApplied(group: RoundGroup, isApplied: (wanted: Progress) => boolean): void {
    for (const round of group.rounds) {
      for (const [region, wanted] of round.reported) {
        if (!isApplied(wanted)) continue;
        round.reported.delete(region);
        this.#confirm(round, region);
      }
    }
  }

  #confirm(round: Round, region: RegionId): void {
    round.confirmed.add(region);
    this.#completeWaits(round);
  }

  #completeWaits({ waits }: Round): void {
    for (const wait of waits) {
      const regions = this.confirmedRegions(wait);
      if (!isMet(wait.quorum(), regions, this.#parts.view.electorate)) continue;
      this.#done.push({ wait, regions, reports: this.#waits.get(wait) ?? [] });
      this.#removeWait(wait);
      this.isBehind = true;
    }
  }

  #removeWait(wait: RegionWait): void {
    for (const round of this.#waits.get(wait) ?? []) round.waits.delete(wait);
    this.#waits.delete(wait);
  }
}

const nothing: Progress = { positions: [] };

function confirmByEarlierReports({ partition, waits, confirmed }: Round, target: Progress): void {
  for (const { earlier } of waits)
    for (const [region, report] of earlier?.find((one) => one.partition === partition)?.reports ?? [])
      if (hasReached(report, target)) confirmed.add(region);
}

/**
 * A read needs only applied entries: a transaction that the other region still holds back has not been acknowledged. An exchange
 * needs only the mark.
 */
function requiredBy(region: RegionId, { purpose, positions, proof }: Report): Progress {
  return {
    positions: purpose === 'exchange' ? [] : positions.map((one) => ({ ...one, received: 0 })),
    proof: proof && { ...proof, source: { region, positions } },
  };
}

/** Non-voters get requests only while a wait includes them, so a majority call costs the same in a cluster of any size. */
function regionsToAsk(rounds: readonly Round[]): Set<RegionId> {
  const lists: Set<readonly RegionId[]> = new Set();
  for (const { waits } of rounds) for (const wait of waits) lists.add(wait.quorum().regions);
  return new Set([...lists].flat());
}
