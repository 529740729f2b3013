import { type RegionId, type ReplicaId } from '@skerry/base';
import { CausalContext, compareStamps, stampAfter, stampMax, stampZero, type Dot, type Stamp } from '@skerry/crdt';
import { Arrivals } from './arrivals.ts';
import { isGone } from './ended-logs.ts';
import { requestComparisons } from './uncompared.ts';
import { hasRule } from '../legacy/replay-rules.ts';
import { remoteTxnFeature, recordFeature } from '../upgrades/features.ts';
import type { StateHeader } from '../header.ts';
import { fullyReplicatedLogs, retainsForEvicted, usesLegacyMerge } from '../legacy/merge-rule.ts';
import type { MachineParts } from '../machine-parts.ts';
import type { AdoptedState, LogSegment, NextLog, RegionChange, Reports, StablePositions } from './region-changes.ts';
import { encodeEntryList } from './region-entry.ts';
import { originState, type OriginPosition, type OriginState } from './region-log.ts';
import {
  unknownOrigin,
  withoutPositions,
  withPositionIn,
  type Positions,
  type EvictedRegion,
  type RegionRecord,
  type RegionReport,
} from './region-record.ts';
import type { Removal } from './departure-records.ts';
import { isRemoved, nextRemoval, recordRemoval } from './removals.ts';
import { recordEarlierLives } from './removed-lives.ts';
import { areRelated } from './restart-record.ts';
import { lastWriterOf, requestMerges } from './restarts.ts';
import { isRetired, retireLogs, reviveLog, withoutRetired } from './retired-logs.ts';
import { laterPositions } from '../values/tombstones.ts';
import type { Values } from '../values/values.ts';

/** The maximum number of records that one command trims from a log. */
const trimCountMax = 4_096;
/** A position that no log reaches, which stands for "all entries". `positionMax + 1` still fits into a storage key. */
const positionMax = 2 ** 47;

/**
 * The replicated state that one partition keeps for cross-region replication: the other regions, how far this region
 * has applied each region log, and the positions that the others have reported. The reports decide when log entries and
 * tombstones can be dropped.
 *
 * A log's ID is its *origin*, and a region is *out* while it is evicted. *Re-seeding* and *offers* belong to the legacy
 * merge rule of 0.1, under which an evicted region offered its unreplicated writes to another region and then copied
 * that region's state (see `legacy/commands.ts`).
 */
export class Regions {
  readonly arrivals: Arrivals;
  readonly own: RegionId;
  readonly #header: StateHeader;
  readonly #values: Values;
  readonly #isFirstPartition: boolean;

  constructor(parts: MachineParts & { readonly values: Values }) {
    const { header, values, region } = parts;
    this.#header = header;
    this.#values = values;
    this.#isFirstPartition = parts.partition === 0;
    this.own = region;
    const isEnded = (origin: ReplicaId): boolean => {
      const log = header.origins.get(origin);
      return log !== undefined && this.isEnded(origin, log.region);
    };
    this.arrivals = new Arrivals({ ...parts, isEnded });
  }

  /** This region's applied position in each log. */
  positions(): Map<ReplicaId, number> {
    return new Map(Array.from(this.#header.origins.keys(), (origin) => [origin, this.applied(origin)] as const));
  }

  /** True if this region has applied each log exactly up to `positions`, which may omit the retired logs. */
  isAt(positions: Positions): boolean {
    for (const [origin, sequence] of positions) if (this.applied(origin) !== sequence) return false;
    for (const origin of this.#header.origins.keys())
      if (!positions.has(origin) && this.applied(origin) > 0 && !isRetired(this.#header, origin)) return false;
    return true;
  }

  /** Like {@link positions}, with the region that each log belongs to. */
  list(): OriginPosition[] {
    return Array.from(this.#header.origins, ([origin, { region, offered }]) => ({
      origin,
      region,
      applied: this.applied(origin),
      offered,
    }));
  }

  /**
   * The position up to which all entries of the log are applied. Some later entries may be applied too (see
   * {@link Arrivals}).
   */
  applied(origin: ReplicaId): number {
    return this.arrivals.appliedUpTo(origin, this.received(origin));
  }

  /** The position up to which all entries of the log are either applied or held back. */
  received(origin: ReplicaId): number {
    return this.#header.origins.get(origin)?.applied ?? 0;
  }

  /**
   * The position up to which this region needs no entries of the log, because it has received them or accepted them as
   * offers.
   */
  taken(origin: ReplicaId): number {
    const state = this.#header.origins.get(origin);
    return state === undefined ? 0 : Math.max(state.applied, state.offered);
  }

  /** The subset of `positions` that this region has not reached. */
  unreached(positions: Positions): Map<ReplicaId, number> {
    return new Map([...positions].filter(([origin, sequence]) => this.taken(origin) < sequence));
  }

  /** Like {@link unreached}, and also the positions up to which some entry is held back. */
  unapplied(positions: Positions): Map<ReplicaId, number> {
    return new Map([...positions].filter(([origin, sequence]) => !this.hasApplied({ origin, sequence })));
  }

  /** True if this region has reached the position, and holds back no entry up to it. */
  hasApplied({ origin, sequence }: { readonly origin: ReplicaId; readonly sequence: number }): boolean {
    return this.arrivals.appliedUpTo(origin, this.taken(origin)) >= sequence;
  }

  /** The highest position in a log at which this region can serve a session. It ends before the first discarded entry. */
  sessionLimit(origin: ReplicaId): number {
    return (this.#header.discardedFrom?.get(origin) ?? Infinity) - 1;
  }

  /** Moves the held-back entries of a lost log to the conflict ledger. */
  discardHeld(origin: ReplicaId): void {
    const header = this.#header;
    const first = Math.min(this.applied(origin), this.sessionLimit(origin)) + 1;
    if (hasRule(header.clusterVersion, 'recordsDiscardedFrom') && this.arrivals.countOf(origin) > 0)
      header.discardedFrom = new Map(header.discardedFrom).set(origin, first);
    this.arrivals.discard(origin);
  }

  /**
   * The positions that some values reflect although {@link positions} is lower. Such values came by anti-entropy, or
   * overtook a held-back entry.
   */
  positionsAhead(): Positions {
    const received = Array.from(this.#header.origins, ([origin, { applied }]) => [origin, applied] as const);
    const all = laterPositions(new Map(received), this.#header.ahead?.positions ?? new Map());
    return new Map([...all].filter(([origin, sequence]) => this.applied(origin) < sequence));
  }

  /** Records that anti-entropy has merged a value from a region that had applied `positions`. */
  recordMergeFrom(positions: Positions): void {
    const header = this.#header;
    if (!hasRule(header.clusterVersion, 'tracksStaleMerges') || this.unreached(positions).size === 0) return;
    const all = laterPositions(header.ahead?.positions ?? new Map(), positions);
    header.ahead = { positions: this.unreached(all), index: header.applied };
  }

  /**
   * The regions for which log entries and tombstones are retained: those that are not evicted, or are being re-seeded.
   */
  activeRegions(): RegionRecord[] {
    return [...this.#header.regions.values()].filter(
      ({ region, outSince }) => outSince === null || this.isSeeding(region),
    );
  }

  isActive(region: RegionId): boolean {
    return this.#header.regions.get(region)?.outSince === null || this.isSeeding(region);
  }

  /** The log under which each active region has last reported. */
  reportedLogs(): ReplicaId[] {
    return this.activeRegions().map(({ report }) => report?.origin ?? unknownOrigin);
  }

  /** True if this region has reached the positions of the values that it merged, so that their record can be dropped. */
  get hasReachedAhead(): boolean {
    const { ahead } = this.#header;
    return ahead !== undefined && this.unreached(ahead.positions).size === 0;
  }

  /** The regions that were evicted and have not been readmitted. */
  evictedRegions(): EvictedRegion[] {
    return Array.from(this.#header.regions.values()).flatMap(({ region, outSince }) =>
      outSince === null ? [] : [{ region, outSince }],
    );
  }

  /** True if an evicted region is being re-seeded from this region, or has been re-seeded from another one. */
  isSeeding(region: RegionId): boolean {
    const record = this.#header.regions.get(region);
    return record !== undefined && record.outSince !== null && (record.report?.positions.size ?? 0) > 0;
  }

  /**
   * True while a re-seeding after an eviction replaces this region's state. Only the writes that it has offered
   * survive.
   */
  isReplacing(): boolean {
    const { reseeding, reseededFor } = this.#header;
    return reseeding !== null && compareStamps(reseeding.outSince, reseededFor) > 0;
  }

  /** True if the region was evicted and has not been readmitted. It may also have been removed. */
  isEvicted(region: RegionId): boolean {
    return (this.#header.regions.get(region)?.outSince ?? null) !== null || isRemoved(this.#header, region);
  }

  /** True if entries of the region's logs are accepted. Those of a removed region are, because another region may have applied them (I9). */
  acceptsLogsOf(region: RegionId): boolean {
    return region === this.own || this.#header.regions.has(region) || isRemoved(this.#header, region);
  }

  /**
   * Applies the entries that directly follow this partition's position in the log, and ignores duplicates and entries
   * after a gap (I7, I10). Returns the dots that the entries settled.
   */
  applyRemote({ region, origin, first, entries }: LogSegment): readonly { dot: Dot; key: string }[] {
    const header = this.#header;
    // Ignore entries during a re-seeding. Values that are already replaced must not absorb the old causal context,
    // whose extra dots would look like removals. The positions are reset with the new state, so the entries will arrive
    // again.
    if (header.reseeding !== null) return [];
    // Entries of an ended log are accepted too: if one region has applied them, all regions must.
    if (origin === header.origin || !this.acceptsLogsOf(region)) return [];
    const state = header.origins.get(origin) ?? originState(region);
    const known = state.applied - first + 1;
    // `known` counts the entries of the segment that have already arrived. It is negative after a gap.
    if (known < 0 || known >= entries.length || state.region !== region) return [];
    reviveLog(header, origin);
    header.origins.set(origin, state);
    header.replicaRegions.set(origin, region);
    const newEntries = entries.slice(known);
    const isEnded = this.isEnded(origin, region);
    newEntries.forEach((bytes, index) =>
      this.arrivals.receive({ origin, sequence: state.applied + 1 + index }, bytes, isEnded),
    );
    if (!this.arrivals.isEmpty) recordFeature(remoteTxnFeature, header);
    this.#values.log.append(origin, state, { count: newEntries.length, record: encodeEntryList(newEntries) });
    state.applied += newEntries.length;
    return this.arrivals.takeSettled();
  }

  /** Adds, readmits or evicts a region, unless a later change is already recorded. Returns true if anything changed. */
  set({ region, urls, nodes, evicted, changedAt }: RegionChange): boolean {
    if (region === this.own) return false;
    const header = this.#header;
    if (isRemoved(header, region)) {
      // Only an operator's addition uses the name again.
      if (evicted || changedAt !== null) return false;
      this.#advanceRemoval(region);
    }
    const known = header.regions.get(region);
    const isNewer = known === undefined || changedAt === null || compareStamps(changedAt, known.changedAt) > 0;
    if (known !== undefined && !isNewer) {
      if (nodes === null || JSON.stringify(nodes) === JSON.stringify(known.nodes)) return false;
      header.regions.set(region, { ...known, nodes });
      return true;
    }
    // A new change must sort after the recorded one, or other partitions and regions ignore it. The clock alone does
    // not ensure that, because a readmission after re-seeding sets `changedAt` without advancing the clock.
    const at = changedAt ?? stampAfter(stampMax(header.clock, known?.changedAt ?? stampZero), 0, header.origin);
    header.clock = stampMax(header.clock, at);
    // The stable positions do not account for a region that is added or readmitted.
    if (!evicted && !this.isActive(region)) header.stable = undefined;
    header.regions.set(region, {
      region,
      urls: urls.length > 0 ? urls : (known?.urls ?? []),
      nodes: nodes ?? known?.nodes ?? [],
      evicted,
      changedAt: at,
      // Under the legacy rule, a region stays out until it has been re-seeded.
      outSince: evicted ? at : usesLegacyMerge(header) ? (known?.outSince ?? null) : null,
      report: evicted ? withoutPositions(known?.report ?? this.#impliedReport(region)) : (known?.report ?? null),
    });
    this.#releaseEndedLogs();
    this.#trim([]);
    return true;
  }

  /**
   * Stands in for the report of a region that is evicted before its first one. It names the region's log, so that
   * {@link recordReports} ends that log if the region returns with another. Null unless exactly one log is in question.
   */
  #impliedReport(region: RegionId): RegionReport | null {
    const header = this.#header;
    if (!hasRule(header.clusterVersion, 'regionLives') || usesLegacyMerge(header)) return null;
    const [log, ...others] = [...header.origins].filter(([, state]) => state.region === region && !state.ended);
    return log === undefined || others.length > 0 ? null : { origin: log[0], head: 0, positions: new Map() };
  }

  /** Records a removal from another region or partition. With null, it removes an evicted region. Returns true if anything changed. */
  remove(region: RegionId, removal: Removal | null): boolean {
    const header = this.#header;
    if (region === this.own) return false;
    if (removal !== null) return recordRemoval(header, region, removal);
    const isEvicted = header.regions.get(region)?.evicted === true;
    if (isEvicted) this.#advanceRemoval(region);
    return isEvicted;
  }

  /** Applies an operator's command that removes the name, or that uses it again. */
  #advanceRemoval(region: RegionId): void {
    const header = this.#header;
    recordRemoval(header, region, nextRemoval(header, region));
    if (this.#isFirstPartition && hasRule(header.clusterVersion, 'regionLives')) recordEarlierLives(header, region);
  }

  /** True if this partition has applied exactly this much of another log, and all active regions have reported as much. */
  mayRetire({ origin, applied }: OriginPosition): boolean {
    if (origin === this.#header.origin || isRetired(this.#header, origin)) return false;
    const isFinal = this.received(origin) === applied && this.applied(origin) === applied;
    return isFinal && this.#reachedByAll(origin, this.activeRegions()) >= applied;
  }

  retire(logs: readonly OriginPosition[]): void {
    const ready = logs.filter((log) => this.mayRetire(log));
    retireLogs(this.#header, this.#values, ready);
  }

  /**
   * Records the positions that other regions have reported, and trims the log entries that all regions have or that
   * `cuts` names.
   */
  recordReports({ reports, cuts }: Reports): void {
    if (this.hasReachedAhead) this.#header.ahead = undefined;
    for (const { region, report } of reports) {
      const known = this.#header.regions.get(region);
      if (known === undefined || known.outSince !== null || this.#isObsoleteLog(report.origin)) continue;
      if (known.report !== null && known.report.origin === report.origin && known.report.head > report.head) continue;
      this.#header.regions.set(region, { ...known, report: mergeReports(known.report, report) });
      if (usesLegacyMerge(this.#header)) this.#endEarlierLogs(region, report);
      else if (known.report?.origin !== report.origin) {
        // A region with a new log may have lost what it had reported.
        this.#header.stable = undefined;
        this.#endEarlierLogs(region, report);
        const before = known.report?.origin ?? unknownOrigin;
        const state = this.#header.origins.get(before) ?? originState(region);
        if (before !== unknownOrigin) this.#header.origins.set(before, { ...state, ended: true });
        if (areRelated(before, report.origin)) this.#recordFork(before, { isOwn: false });
      }
    }
    this.#releaseEndedLogs();
    this.#trim(cuts);
  }

  /** No region may pull the entries of a forked log from here, because it may have the other side of the fork. */
  #recordFork(log: ReplicaId, fork: { readonly isOwn: boolean }): void {
    const state = this.#header.origins.get(log);
    this.#values.log.clear(log);
    if (state !== undefined) this.#header.origins.set(log, { ...state, first: state.applied + 1, bytes: 0 });
    requestMerges(this.#header, fork);
  }

  /** Raises the stable positions and trims the logs, unless the regions or their logs have changed since they were computed. */
  raiseStable({ logs, positions }: StablePositions): void {
    const header = this.#header;
    if (logs.join() !== this.reportedLogs().join()) return;
    header.stable = withoutRetired(header, laterPositions(header.stable ?? new Map(), positions));
    // Shorten the reports that were recorded before the cluster version 0.5, or under an earlier log of this region.
    for (const { report, ...record } of this.activeRegions())
      if (report !== null && report.positions.size > 1)
        header.regions.set(record.region, { ...record, report: withPositionIn(report, header.origin) });
    this.#trim([]);
  }

  /**
   * Completes anti-entropy. All values of another region have been merged, so this partition adopts its log positions
   * and causal context.
   */
  adopt({ origins, context, takenAway, collected, legacyFloor }: AdoptedState): void {
    const header = this.#header;
    if (this.isReplacing()) return;
    this.raiseCollected(collected, legacyFloor);
    for (const { origin, region, applied } of origins) {
      const state = header.origins.get(origin) ?? originState(region);
      if (origin === header.origin || applied <= state.applied) continue;
      reviveLog(header, origin);
      this.#values.log.clear(origin);
      // Keep `offered`: this region has reported that position, and other regions refuse a state that is behind its
      // report.
      const { offered, ended, endedAt } = state;
      header.origins.set(origin, { ...originState(region, applied, offered), ended, endedAt });
      header.replicaRegions.set(origin, region);
    }
    header.context.merge(context);
    header.takenAway.merge(takenAway);
    for (const { origin, applied } of origins) this.arrivals.drop(origin, applied);
    // The skipped entries may include a delete whose tombstone the other region has collected.
    requestComparisons(header);
  }

  /**
   * Raises the highest collected timestamps to those of the region whose state was merged. That region may lack
   * tombstones up to them.
   */
  raiseCollected(collected: Stamp, legacyFloor: Stamp): void {
    const header = this.#header;
    header.collected = stampMax(header.collected, collected);
    header.clock = stampMax(header.clock, collected);
    header.legacyTombstones.floor = stampMax(header.legacyTombstones.floor, legacyFloor);
  }

  /**
   * Ends this region's log and starts a new one. The region was restored from a backup, and may have reused sequence
   * numbers of the old log, and its dots above `keptDots`. That is null if the log has forked at a recorded restart.
   */
  beginLog({ ended, at, keptDots }: Omit<NextLog, 'keptDots'> & { readonly keptDots: number | null }): void {
    const header = this.#header;
    const state = header.origins.get(ended);
    if (ended !== header.origin || state === undefined) return;
    this.#values.own.end();
    this.#values.log.clear(ended);
    header.origins.set(ended, originState(this.own, state.applied));
    if (keptDots !== null) this.forgetDots(lastWriterOf(header), keptDots);
    else {
      header.setBackAtMs = at.wallMs;
      this.#recordFork(ended, { isOwn: true });
    }
    this.#values.startNewLog(at, keptDots === null);
    this.#values.own.begin(header.origin);
  }

  /**
   * Removes the writer's dots above `kept` from the causal context, because other regions may have different writes
   * under the same dots.
   */
  forgetDots(writer: ReplicaId, kept = 0): void {
    const all = CausalContext.empty();
    all.addRange(writer, kept + 1, positionMax);
    const header = this.#header;
    header.context = header.context.minus(all);
    header.retired &&= { ...header.retired, dots: header.retired.dots.minus(all) };
  }

  /**
   * The causally stable position of each log, up to which tombstones can be collected. Every active region has applied
   * the log that far, and this region has everything that they wrote before then.
   */
  stablePositions(): Positions {
    const { origins } = this.#header;
    const regions = this.activeRegions();
    const stable = new Map(
      Array.from(
        this.positions(),
        ([origin, applied]) => [origin, Math.min(applied, this.#reachedByAll(origin, regions))] as const,
      ),
    );
    if (usesLegacyMerge(this.#header)) {
      if (retainsForEvicted(this.#header)) return stable;
      for (const origin of fullyReplicatedLogs(origins, stable)) stable.set(origin, positionMax);
      return stable;
    }
    const known = { header: this.#header, region: this.own };
    // Do not wait for a log from which nothing has arrived, or for the rest of a log that was replaced or whose
    // region is evicted.
    for (const origin of this.#values.tombstones.awaitedOrigins())
      if (!stable.has(origin)) stable.set(origin, positionMax);
    for (const [origin, sequence] of stable)
      if (sequence === this.applied(origin) && isGone(origin, known)) stable.set(origin, positionMax);
    return stable;
  }

  /** Drops the tombstones that are stable and older than `keepMs`, examining at most `limit` per log. */
  collectTombstones(keepMs: number, limit: number): void {
    this.#header.takenAway = this.#header.takenAway.without(this.#header.context);
    const stable = this.stablePositions();
    for (const [origin, state] of this.#header.origins)
      if (state.endedAt !== null && stable.get(origin) === positionMax) state.endedAt = new Map();
    const { legacyTombstones, retainedDeletes } = this.#values;
    retainedDeletes.followEvictions();
    retainedDeletes.drop(stable, { untilMs: this.#header.clusterMs - keepMs, limit });
    const isRetaining = retainsForEvicted(this.#header);
    if (!isRetaining && legacyTombstones.canDrop) legacyTombstones.drop(limit);
    const highest = this.#values.tombstones.collect(
      stable,
      { untilMs: this.#values.global.open.limitCollection(this.#header.clusterMs - keepMs), limit },
      (key, record) => {
        this.#values.history.onCollected(key, record);
        this.#values.global.onCollected(record.value);
        retainedDeletes.onCollected(key, record.value);
        if (isRetaining) legacyTombstones.add(key, record.value);
      },
    );
    if (highest !== null) this.#header.collected = stampMax(this.#header.collected, highest);
  }

  /** Identifies the next work of {@link collectTombstones}; null if it has none. */
  firstCollectable(untilMs: number): string | number | null {
    const { tombstones, legacyTombstones, retainedDeletes } = this.#values;
    if (legacyTombstones.canDrop && !retainsForEvicted(this.#header)) return this.#header.legacyTombstones.count;
    const stable = this.stablePositions();
    return (
      retainedDeletes.firstDroppable(stable, untilMs) ??
      tombstones.firstCollectable(stable, this.#values.global.open.limitCollection(untilMs))
    );
  }

  /** Identifies the first entries that every region has, and that {@link recordReports} would drop; null if there are none. */
  firstTrimmable(): string | null {
    const regions = this.activeRegions();
    for (const [origin, state] of this.#header.origins)
      if (state.bytes > 0 && this.#values.log.canTrim(origin, state, this.#firstUnacknowledged(origin, state, regions)))
        return `${origin}/${state.first}`;
    return null;
  }

  /**
   * True if the log's region has started another log or is evicted. Tombstone collection does not wait for in-flight
   * entries of such a log.
   */
  isEnded(origin: ReplicaId, region: RegionId): boolean {
    if (region === this.own || this.isEvicted(region) || this.#isObsoleteLog(origin)) return true;
    const report = this.#header.regions.get(region)?.report ?? null;
    return report !== null && report.origin !== origin;
  }

  /**
   * Records that the region's other logs have ended, since it reports under `report.origin`. It copied another region's
   * state before it started that log, so the report's positions cover all writes that were offered from the earlier
   * logs.
   */
  #endEarlierLogs(region: RegionId, report: RegionReport): void {
    for (const [origin, state] of this.#header.origins) {
      if (state.region !== region || isRetired(this.#header, origin)) continue;
      if (origin === report.origin) state.endedAt = null;
      else state.endedAt ??= report.positions;
    }
  }

  /**
   * Applies the held-back entries of ended logs. A re-seeding skips this, because the state that it copies includes
   * them.
   */
  #releaseEndedLogs(): void {
    if (!this.arrivals.isEmpty && this.#header.reseeding === null) this.arrivals.releaseEndedLogs();
  }

  /**
   * True if the log has ended or was offered. Its region starts a new log before it is readmitted, so late messages
   * about this log are outdated.
   */
  #isObsoleteLog(origin: ReplicaId): boolean {
    const state = this.#header.origins.get(origin);
    return state !== undefined && (state.ended || state.offered > 0);
  }

  #trim(cuts: readonly { readonly origin: ReplicaId; readonly until: number }[]): void {
    const regions = this.activeRegions();
    for (const [origin, state] of this.#header.origins) {
      const cut = cuts.find((one) => one.origin === origin)?.until ?? 0;
      const until = Math.max(cut, this.#firstUnacknowledged(origin, state, regions));
      if (until > state.first) this.#values.log.trim(origin, state, until, trimCountMax);
    }
  }

  /** The first entry that must be retained, because some region has not applied it. */
  #firstUnacknowledged(origin: ReplicaId, { applied, first }: OriginState, regions: readonly RegionRecord[]): number {
    if (retainsForEvicted(this.#header)) return first;
    return Math.min(applied, this.#reachedByAll(origin, regions)) + 1;
  }

  /** The position in a log that all active `regions` have reported, or infinity if there are none. */
  #reachedByAll(origin: ReplicaId, regions: readonly RegionRecord[]): number {
    if (isRetired(this.#header, origin)) return this.received(origin);
    const stable = this.#header.stable?.get(origin) ?? 0;
    let lowest = Number.POSITIVE_INFINITY;
    for (const { report } of regions) {
      lowest = Math.min(lowest, report?.positions.get(origin) ?? 0);
      if (lowest <= stable) return stable;
    }
    return lowest;
  }
}

/** Merges two reports of a region so that positions never decrease, in whatever order the reports arrive. */
function mergeReports(known: RegionReport | null, report: RegionReport): RegionReport {
  if (known === null || known.origin !== report.origin) return report;
  return { ...report, positions: laterPositions(known.positions, report.positions) };
}
