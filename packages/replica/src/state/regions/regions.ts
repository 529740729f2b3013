import { type RegionId, type ReplicaId } from '@skerry/base';
import { CausalContext, compareStamps, stampAfter, stampMax, stampZero, type Dot, type Stamp } from '@skerry/crdt';
import { Arrivals } from './arrivals.ts';
import { isGone, wholeLogs } from './ended-logs.ts';
import { requestComparisons } from './uncompared.ts';
import { isFinalized } from '../cluster-version.ts';
import { abroadFeature, goesByNames, namesFeature, noteFeature } from '../features.ts';
import type { StateHeader } from '../header.ts';
import type { MachineParts } from '../machine-parts.ts';
import type { AdoptedState, LogPiece, NextLog, RegionChange, Reports } from './region-changes.ts';
import { encodeEntryList } from './region-entry.ts';
import { originState, type OriginPosition, type OriginState } from './region-log.ts';
import {
  unknownOrigin,
  withoutPositions,
  type Positions,
  type RegionOut,
  type RegionRecord,
  type RegionReport,
} from './region-record.ts';
import { laterPositions } from '../values/tombstones.ts';
import type { Values } from '../values/values.ts';

/** Records of a log that one command drops at most. */
const trimCountMax = 4_096;
/** No log gets as far: all that there will ever be. It still fits into a storage key, with one more. */
const positionMax = 2 ** 47;

/** What one partition knows of other regions: their logs, how far this region has applied them, and what they told. */
export class Regions {
  readonly arrivals: Arrivals;
  readonly own: RegionId;
  readonly #header: StateHeader;
  readonly #values: Values;

  constructor(parts: MachineParts & { readonly values: Values }) {
    const { header, values, region } = parts;
    this.#header = header;
    this.#values = values;
    this.own = region;
    const isEnded = (origin: ReplicaId): boolean => {
      const log = header.origins.get(origin);
      return log !== undefined && this.isEnded(origin, log.region);
    };
    this.arrivals = new Arrivals({ ...parts, isEnded });
  }

  /** Entries of all origins' logs that this region has applied. */
  positions(): Map<ReplicaId, number> {
    return new Map(Array.from(this.#header.origins.keys(), (origin) => [origin, this.applied(origin)] as const));
  }

  /** The same with the region of each. */
  list(): OriginPosition[] {
    return Array.from(this.#header.origins, ([origin, { region, offered }]) => ({
      origin,
      region,
      applied: this.applied(origin),
      offered,
    }));
  }

  /** All entries up to here took effect; of those behind, some may have (see {@link Arrivals}). */
  applied(origin: ReplicaId): number {
    return this.arrivals.wholeUpTo(origin, this.received(origin));
  }

  /** Entries up to here are in this region's state. */
  received(origin: ReplicaId): number {
    return this.#header.origins.get(origin)?.applied ?? 0;
  }

  /** Entries of an ended log that are not wanted any more: applied, or taken as an offer. */
  taken(origin: ReplicaId): number {
    const state = this.#header.origins.get(origin);
    return state === undefined ? 0 : Math.max(state.applied, state.offered);
  }

  /** Those of `positions` that this region has not reached. */
  unreached(positions: Positions): Map<ReplicaId, number> {
    return new Map([...positions].filter(([origin, sequence]) => this.taken(origin) < sequence));
  }

  /** How far some values are ahead of {@link positions}: they came by anti-entropy, or passed an entry that is held back. */
  beyondPositions(): Positions {
    const received = Array.from(this.#header.origins, ([origin, { applied }]) => [origin, applied] as const);
    const all = laterPositions(new Map(received), this.#header.ahead?.positions ?? new Map());
    return new Map([...all].filter(([origin, sequence]) => this.applied(origin) < sequence));
  }

  /** A value was merged from a state that had these positions. */
  mergedFrom(positions: Positions): void {
    const header = this.#header;
    if (!isFinalized(header.clusterVersion) || this.unreached(positions).size === 0) return;
    const all = laterPositions(header.ahead?.positions ?? new Map(), positions);
    header.ahead = { positions: this.unreached(all), index: header.applied };
  }

  /** Regions whose reports count: what they lack is kept. */
  active(): RegionRecord[] {
    return [...this.#header.regions.values()].filter(
      ({ region, outSince }) => outSince === null || this.isSeeding(region),
    );
  }

  /** Regions that were evicted and do not count again yet. */
  out(): RegionOut[] {
    return Array.from(this.#header.regions.values()).flatMap(({ region, outSince }) =>
      outSince === null ? [] : [{ region, outSince }],
    );
  }

  /** True for a region that is out and takes its state from here, or has taken it from another one. */
  isSeeding(region: RegionId): boolean {
    const record = this.#header.regions.get(region);
    return record !== undefined && record.outSince !== null && (record.report?.positions.size ?? 0) > 0;
  }

  /** True if these positions are no lower than those of the region's report. */
  isCovered(region: RegionId, positions: Positions): boolean {
    const wanted = this.#header.regions.get(region)?.report?.positions ?? new Map<ReplicaId, number>();
    return Array.from(wanted).every(([origin, sequence]) => (positions.get(origin) ?? 0) >= sequence);
  }

  /** Re-seeded after an eviction: nothing of the own state stays but what was offered. */
  isReplacing(): boolean {
    const { reseeding, reseededFor } = this.#header;
    return reseeding !== null && compareStamps(reseeding.outSince, reseededFor) > 0;
  }

  /** Its state is not whole, or not for long: it takes no offers and gives nothing, or what it took would be replaced. */
  isSilent(): boolean {
    return this.isReplacing() && this.#header.reseeding?.stage !== 'yields';
  }

  /** The log that others know this region by: until it is re-seeded, the one that was ended. */
  knownAs(): ReplicaId {
    return this.#header.reseeding?.ended ?? this.#header.origin;
  }

  /** True for a region that was evicted and not re-seeded since. */
  isOut(region: RegionId): boolean {
    return (this.#header.regions.get(region)?.outSince ?? null) !== null;
  }

  /** Each entry from the position that the state has, and no other (I7, I10). Answers the dots that it settled. */
  applyRemote({ region, origin, first, entries }: LogPiece): readonly { dot: Dot; key: string }[] {
    const header = this.#header;
    // Values that were replaced must not take on the context that is to be replaced: it names what they lack, as if it had been
    // removed. Positions start over with the new state, so the entry comes again.
    if (header.reseeding !== null) return [];
    // An ended log too: what one region took of it before the end, all take.
    if (origin === header.origin || (region !== this.own && !header.regions.has(region))) return [];
    const state = header.origins.get(origin) ?? originState(region);
    const known = state.applied - first + 1;
    if (known < 0 || known >= entries.length || state.region !== region) return [];
    header.origins.set(origin, state);
    header.replicaRegions.set(origin, region);
    const fresh = entries.slice(known);
    const isEnded = this.isEnded(origin, region);
    fresh.forEach((bytes, index) =>
      this.arrivals.take({ origin, sequence: state.applied + 1 + index }, bytes, isEnded),
    );
    if (!this.arrivals.isEmpty) noteFeature(abroadFeature, header);
    this.#values.log.append(origin, state, { count: fresh.length, record: encodeEntryList(fresh) });
    state.applied += fresh.length;
    return this.arrivals.takeSettled();
  }

  /** True if anything changed. */
  set({ region, urls, nodes, evicted, changedAt }: RegionChange): boolean {
    if (region === this.own) return false;
    const header = this.#header;
    const known = header.regions.get(region);
    const isNewer = known === undefined || changedAt === null || compareStamps(changedAt, known.changedAt) > 0;
    if (known !== undefined && !isNewer) {
      if (nodes === null || JSON.stringify(nodes) === JSON.stringify(known.nodes)) return false;
      header.regions.set(region, { ...known, nodes });
      return true;
    }
    // Later than that it came back, too, by which the clock has not gone on.
    const at = changedAt ?? stampAfter(stampMax(header.clock, known?.changedAt ?? stampZero), 0, header.origin);
    header.clock = stampMax(header.clock, at);
    header.regions.set(region, {
      region,
      urls: urls.length > 0 ? urls : (known?.urls ?? []),
      nodes: nodes ?? known?.nodes ?? [],
      evicted,
      changedAt: at,
      outSince: evicted ? at : goesByNames(header) ? null : (known?.outSince ?? null),
      report: evicted ? withoutPositions(known?.report ?? null) : (known?.report ?? null),
    });
    this.#letInEnded();
    this.#trim([]);
    return true;
  }

  retain({ reports, cuts }: Reports): void {
    const { ahead } = this.#header;
    if (ahead !== undefined && this.unreached(ahead.positions).size === 0) this.#header.ahead = undefined;
    for (const { region, report } of reports) {
      const known = this.#header.regions.get(region);
      if (known === undefined || known.outSince !== null || this.#wasOffered(report.origin)) continue;
      if (known.report !== null && known.report.origin === report.origin && known.report.head > report.head) continue;
      this.#header.regions.set(region, { ...known, report: laterOf(known.report, report) });
      if (!goesByNames(this.#header)) this.#endOthers(region, report);
      else if (known.report?.origin !== report.origin) {
        this.#endOthers(region, report);
        const before = known.report?.origin ?? unknownOrigin;
        const state = this.#header.origins.get(before) ?? originState(region);
        if (before !== unknownOrigin) this.#header.origins.set(before, { ...state, ended: true });
      }
    }
    this.#letInEnded();
    this.#trim(cuts);
  }

  /** All that another region had applied at some time is merged here: so are the logs that led to it. */
  adopt({ origins, context, takenAway, collected, legacyFloor }: AdoptedState): void {
    const header = this.#header;
    if (this.isReplacing()) return;
    this.noteForgotten(collected, legacyFloor);
    for (const { origin, region, applied } of origins) {
      const state = header.origins.get(origin) ?? originState(region);
      if (origin === header.origin || applied <= state.applied) continue;
      this.#values.log.clear(origin);
      // What was taken of it stays taken: this region has reported that, and others take no state from it that has less.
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

  /** Deletes up to these stamps are forgotten where a state came from. */
  noteForgotten(collected: Stamp, legacyFloor: Stamp): void {
    const header = this.#header;
    header.collected = stampMax(header.collected, collected);
    header.clock = stampMax(header.clock, collected);
    header.legacyTombstones.floor = stampMax(header.legacyTombstones.floor, legacyFloor);
  }

  /** Switches to causal-context merge. A re-seeding that 0.1 began stops at its current stage, and a join completes it. */
  goByNames(): void {
    const header = this.#header;
    if (goesByNames(header)) return;
    noteFeature(namesFeature, header);
    const { reseeding } = header;
    if (reseeding !== null && !this.isReplacing()) this.#forget(reseeding.ended);
    else if (reseeding?.stage === 'replaces') this.#forgetOthers();
    header.reseeding = null;
    for (const known of [...header.regions.values()]) {
      if (known.outSince === null) continue;
      const outSince = known.evicted ? known.outSince : null;
      header.regions.set(known.region, { ...known, outSince, report: withoutPositions(known.report) });
    }
    // What was offered is known by its names.
    for (const state of header.origins.values()) {
      state.ended ||= state.offered > 0;
      state.offered = 0;
    }
  }

  /** The region was put back to a backup, and may have used numbers and names of its log a second time. */
  beginLog({ ended, at, keptDots }: NextLog): void {
    const header = this.#header;
    const state = header.origins.get(ended);
    if (ended !== header.origin || state === undefined) return;
    this.#values.own.end();
    this.#values.log.clear(ended);
    header.origins.set(ended, originState(this.own, state.applied));
    this.#forget(ended, keptDots);
    this.#values.renameOrigin(at);
    this.#values.own.begin(header.origin);
  }

  /** Others may have other writes under the names of this writer above `kept`: that they were seen here says nothing any more. */
  #forget(writer: ReplicaId, kept = 0): void {
    const all = CausalContext.empty();
    all.addRange(writer, kept + 1, positionMax);
    this.#header.context = this.#header.context.minus(all);
  }

  /** Values of other regions were dropped for a state that lacked them, and not by a delete: they come again. */
  #forgetOthers(): void {
    const { origins, replicaRegions } = this.#header;
    this.arrivals.clear();
    for (const [writer, region] of replicaRegions) if (region !== this.own) this.#forget(writer);
    for (const [origin, { region }] of [...origins]) {
      if (region === this.own) continue;
      this.#values.log.clear(origin);
      origins.delete(origin);
    }
  }

  /** What every region has applied, and had applied before it wrote anything that this region lacks. */
  stable(): Positions {
    const { origins } = this.#header;
    const regions = this.active();
    const stable = new Map(
      Array.from(
        this.positions(),
        ([origin, applied]) =>
          [origin, Math.min(applied, ...regions.map(({ report }) => report?.positions.get(origin) ?? 0))] as const,
      ),
    );
    if (goesByNames(this.#header)) {
      const known = { header: this.#header, region: this.own };
      // Nobody waits for the rest of a log that may never come, nor for one of which nothing came.
      for (const origin of this.#values.tombstones.awaited()) if (!stable.has(origin)) stable.set(origin, positionMax);
      for (const [origin, sequence] of stable)
        if (sequence === this.applied(origin) && isGone(origin, known)) stable.set(origin, positionMax);
      return stable;
    }
    // Any region that is out may still have entries of them, and offer these.
    if (this.out().length > 0) return stable;
    for (const origin of wholeLogs(origins, stable)) stable.set(origin, positionMax);
    return stable;
  }

  collectTombstones(keepMs: number, limit: number): void {
    this.#header.takenAway = this.#header.takenAway.without(this.#header.context);
    const stable = this.stable();
    for (const [origin, state] of this.#header.origins)
      if (state.endedAt !== null && stable.get(origin) === positionMax) state.endedAt = new Map();
    const { legacyTombstones } = this.#values;
    const isAnyOut = this.#keepsForOut();
    if (!isAnyOut && legacyTombstones.isAny) legacyTombstones.drop(limit);
    const highest = this.#values.tombstones.collect(
      stable,
      { untilMs: this.#header.clusterMs - keepMs, limit },
      (key, record) => {
        this.#values.history.collected(key, record);
        if (isAnyOut) legacyTombstones.add(key, record.value);
      },
    );
    if (highest !== null) this.#header.collected = stampMax(this.#header.collected, highest);
  }

  /** True if there is something for {@link collectTombstones} to do. */
  canCollect(untilMs: number): boolean {
    const { tombstones, legacyTombstones } = this.#values;
    return tombstones.isAnyDue(this.stable(), untilMs) || (legacyTombstones.isAny && !this.#keepsForOut());
  }

  /** True if {@link retain} would drop entries that every region has. */
  canTrim(): boolean {
    return Array.from(this.#header.origins).some(
      ([origin, state]) => state.bytes > 0 && this.#acknowledged(origin, state) > state.first,
    );
  }

  /** The legacy rule keeps logs and legacy tombstones while a region is evicted. */
  #keepsForOut(): boolean {
    return !goesByNames(this.#header) && this.out().length > 0;
  }

  /** The region has begun another log since, or is out: tombstones do not wait for what is still under way of this one. */
  isEnded(origin: ReplicaId, region: RegionId): boolean {
    if (region === this.own || this.isOut(region) || this.#wasOffered(origin)) return true;
    const report = this.#header.regions.get(region)?.report ?? null;
    return report !== null && report.origin !== origin;
  }

  /**
   * The region reports of the log that it writes now: it had the state of another one before it began that, with all that was
   * offered of those before.
   */
  #endOthers(region: RegionId, report: RegionReport): void {
    for (const [origin, state] of this.#header.origins) {
      if (state.region !== region) continue;
      if (origin === report.origin) state.endedAt = null;
      else state.endedAt ??= report.positions;
    }
  }

  /** What is to replace the state has it, too. */
  #letInEnded(): void {
    if (!this.arrivals.isEmpty && this.#header.reseeding === null) this.arrivals.letInEnded();
  }

  /** Its region begins another log before it counts again: what this one's late frames tell is of before. */
  #wasOffered(origin: ReplicaId): boolean {
    const state = this.#header.origins.get(origin);
    return state !== undefined && (state.ended || state.offered > 0);
  }

  #trim(cuts: readonly { readonly origin: ReplicaId; readonly until: number }[]): void {
    for (const [origin, state] of this.#header.origins) {
      const cut = cuts.find((one) => one.origin === origin)?.until ?? 0;
      const until = Math.max(cut, this.#acknowledged(origin, state));
      if (until > state.first) this.#values.log.trim(origin, state, until, trimCountMax);
    }
  }

  /** The first entry that some region has not applied. */
  #acknowledged(origin: ReplicaId, { applied, first }: OriginState): number {
    // A region that is out may have evicted this one and all others, too: then this one has to offer what they wrote since.
    if (this.#keepsForOut()) return first;
    return Math.min(applied, ...this.active().map(({ report }) => report?.positions.get(origin) ?? 0)) + 1;
  }
}

/** Positions never fall, whatever order reports come in. */
function laterOf(known: RegionReport | null, report: RegionReport): RegionReport {
  if (known === null || known.origin !== report.origin) return report;
  return { ...report, positions: laterPositions(known.positions, report.positions) };
}
