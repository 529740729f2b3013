import type { RegionId, ReplicaId } from '@skerry/base';
import { compareStamps, stampAfter, stampMax, type Dot, type Stamp } from '@skerry/crdt';
import { causalMergeFeature, recordFeature } from '../upgrades/features.ts';
import type { Machine } from '../machine.ts';
import type { AdoptedState, LogSegment } from '../regions/region-changes.ts';
import { decodeRegionEntry, type Effect } from '../regions/region-entry.ts';
import { originState } from '../regions/region-log.ts';
import { unknownOrigin, withoutPositions } from '../regions/region-record.ts';
import { applyByLegacyRule, usesLegacyMerge } from './merge-rule.ts';
import { applyOffer, discardIfDeleted } from './offers.ts';

/* The steps of a re-seeding. `commands.ts` explains why this directory exists. */

/** The region `from` has evicted this region, which accepts no writes until it has that region's state. */
export interface OwnEviction {
  readonly from: RegionId;
  readonly ended: ReplicaId;
  /**
   * True if this region serves its state first, to break a cycle of regions that wait for each other (see
   * `ReseedingStage`).
   */
  readonly yields: boolean;
  readonly outSince: Stamp;
}

/**
 * A region that was evicted at `outSince` is copying its state from this region, or has copied it from another. Log
 * entries and tombstones are retained for it again from here on. If this region never learned of the eviction, `ended`
 * is the log by which it knew the evicted region. Otherwise it is null.
 */
export interface SeedingRegion {
  readonly region: RegionId;
  readonly outSince: Stamp;
  readonly ended: ReplicaId | null;
}

/** A region that was evicted at `outSince` has been re-seeded, and writes the log `origin`. */
export interface ReseededRegion {
  readonly region: RegionId;
  readonly outSince: Stamp;
  readonly origin: ReplicaId;
}

/** Leaves the legacy rule. A re-seeding stops at its current stage, and anti-entropy completes it. */
export function enableCausalMerge(machine: Machine): void {
  const { header, regions } = machine;
  if (!usesLegacyMerge(header)) return;
  recordFeature(causalMergeFeature, header);
  const { reseeding } = header;
  if (reseeding !== null && !regions.isReplacing()) regions.forgetDots(reseeding.ended);
  else if (reseeding?.stage === 'replaces') forgetOtherRegions(machine);
  header.reseeding = null;
  for (const known of [...header.regions.values()]) {
    if (known.outSince === null) continue;
    const outSince = known.evicted ? known.outSince : null;
    header.regions.set(known.region, { ...known, outSince, report: withoutPositions(known.report) });
  }
  // Offered writes are now tracked by their dots in the causal context, so `offered` is no longer needed.
  for (const state of header.origins.values()) {
    state.ended ||= state.offered > 0;
    state.offered = 0;
  }
}

/**
 * Removes the dots and logs of other regions, so that their writes arrive again. An interrupted re-seeding has
 * dropped some of their values, which must not count as deletes.
 */
function forgetOtherRegions({ header: { origins, replicaRegions }, regions, values }: Machine): void {
  regions.arrivals.clear();
  for (const [writer, region] of replicaRegions) if (region !== regions.own) regions.forgetDots(writer);
  for (const [origin, { region }] of [...origins]) {
    if (region === regions.own) continue;
    values.log.clear(origin);
    origins.delete(origin);
  }
}

/** Completes a re-seeding: the source region's causal context and log positions replace the local ones. */
export function finishReseeding(
  machine: Machine,
  { origins, context, takenAway, collected, legacyFloor, out }: AdoptedState,
): void {
  const { header, regions, values } = machine;
  regions.raiseCollected(collected, legacyFloor);
  if (header.reseeding === null) return;
  regions.arrivals.clear();
  header.reseededFor = header.reseeding.outSince;
  header.reseeding = null;
  for (const origin of [...header.origins.keys()]) {
    if (origin === header.origin) continue;
    values.log.clear(origin);
    header.origins.delete(origin);
  }
  // Writes that this region had seen and the source had not are no longer in any value, and will arrive again. If the
  // context kept their dots, all regions would treat those writes as removed.
  header.context = context.clone();
  header.takenAway = takenAway.clone();
  // The recorded reports assumed that this region had applied all of their regions' writes, which may no longer hold.
  for (const known of [...header.regions.values()])
    header.regions.set(known.region, { ...known, report: withoutPositions(known.report) });
  // The data retained for the regions that the source has evicted was lost with the old state, so they may need
  // re-seeding from here.
  for (const { region, outSince } of out) {
    const known = header.regions.get(region);
    if (known === undefined) continue;
    header.regions.set(region, {
      ...known,
      outSince: known.outSince === null ? outSince : stampMax(known.outSince, outSince),
    });
  }
  for (const { origin, region, applied, offered } of origins) {
    if (origin === header.origin) continue;
    header.origins.set(origin, originState(region, applied, offered));
    header.replicaRegions.set(origin, region);
  }
  reapplyOwnLog(machine, origins.find(({ origin }) => origin === header.origin)?.applied ?? 0);
}

/**
 * Records that an evicted region has requested this region's state. It receives the current state or a later one, so
 * everything applied from here on is retained until it has that too. Otherwise it would miss a tombstone that is
 * created and collected during the copy (I11).
 */
export function recordSeedingRequest({ header, regions }: Machine, { region, outSince, ended }: SeedingRegion): void {
  const known = header.regions.get(region);
  if (known === undefined) return;
  const { report } = known;
  const matchesEviction =
    ended === null
      ? known.outSince !== null && compareStamps(outSince, known.outSince) === 0
      : known.outSince === null && report?.origin === ended;
  // Only the first request counts, because the region may still adopt the state that it was sent then.
  if (!matchesEviction || regions.isSeeding(region)) return;
  const origin = report?.origin ?? unknownOrigin;
  header.regions.set(region, { ...known, outSince, report: { origin, head: 0, positions: regions.positions() } });
}

/**
 * Readmits a region that was evicted at `outSince` and has copied the state of a region that evicted it. Returns true
 * if the record changed.
 */
export function readmitReseeded({ header, partition }: Machine, { region, outSince, origin }: ReseededRegion): boolean {
  const known = header.regions.get(region);
  if (known?.outSince === undefined || known.outSince === null || compareStamps(outSince, known.outSince) < 0)
    return false;
  const latest = [known.changedAt, outSince].reduce(stampMax, header.clock);
  const changedAt = stampAfter(latest, 0, header.origin);
  const ended = known.report === null ? undefined : header.origins.get(known.report.origin);
  // Mark the old log as ended, because late frames may still deliver its entries and outdated reports.
  if (ended !== undefined && known.report?.origin !== origin) ended.ended = true;
  // Other regions may have offered entries of the new log. All of those have been applied since.
  const current = header.origins.get(origin);
  if (current !== undefined) current.offered = 0;
  // Only partition 0 sets `changedAt`, because the other partitions and regions follow its record.
  header.regions.set(region, {
    ...known,
    outSince: null,
    evicted: false,
    // The region's new log is known only once it reports. Until then, none of its other logs may be mistaken for the
    // current one.
    report: { origin: unknownOrigin, head: 0, positions: new Map() },
    ...(partition === 0 ? { changedAt } : {}),
  });
  return true;
}

/**
 * Begins a re-seeding, because `from` has ended this region's log. A new log starts, and stays empty until this region
 * has the state of `from`.
 */
export function reseed({ header, regions, values }: Machine, { from, ended, outSince, yields }: OwnEviction): void {
  if (header.reseeding?.ended === ended) {
    // The source region does not respond, or is itself waiting for this region.
    const stage = yields ? 'yields' : header.reseeding.stage;
    header.reseeding = { ...header.reseeding, stage, from, outSince };
    return;
  }
  if (header.origin !== ended || header.reseeding !== null || yields) return;
  header.reseeding = { stage: 'waits', from, ended, outSince, until: regions.applied(ended) };
  values.startNewLog(outSince);
}

/**
 * Applies late writes from an evicted region's ended log, once each and in order. They are merged like promotions, so
 * that they cannot restore a key whose tombstone was collected, and they enter this region's own log.
 */
export function acceptOffer(
  machine: Machine,
  { region, origin, first, entries }: LogSegment,
): { dot: Dot; key: string }[] {
  const { header, regions, values, owns } = machine;
  const state = header.origins.get(origin) ?? originState(region);
  // The state is incomplete, or about to be replaced.
  const refusesOffers = regions.isReplacing() && header.reseeding?.stage !== 'yields';
  if (refusesOffers || state.region !== region || !regions.isEvicted(region)) return [];
  header.origins.set(origin, state);
  const settled: { dot: Dot; key: string }[] = [];
  entries.forEach((bytes, index) => {
    // The region offers entries from the position that it was sent. A gap means that its log was truncated at the size
    // limit.
    if (first + index <= Math.max(state.applied, state.offered)) return;
    state.offered = first + index;
    const entry = decodeRegionEntry(bytes.slice());
    for (const { key, op } of entry.effects) {
      if (header.context.has(op.dot)) continue;
      header.replicaRegions.set(op.dot.replica, state.region);
      if (owns(key)) applyOffer(machine, { key, op }, state.ended);
      else values.settle(op.dot);
      settled.push({ dot: op.dot, key });
    }
    for (const dot of entry.settled) header.context.add(dot);
    values.endCommand();
  });
  return settled;
}

/**
 * Reapplies this region's new log after position `from`. It holds the offers that were accepted in the stage `yields`,
 * which other regions may already have pulled.
 */
function reapplyOwnLog(machine: Machine, from: number): void {
  const { header, regions, values } = machine;
  const { origin } = header;
  const first = Math.max(from + 1, header.origins.get(origin)?.first ?? 1);
  values.log.read(origin, first, Number.POSITIVE_INFINITY).forEach((bytes, index) => {
    const at = { origin, sequence: first + index };
    const { effects, settled } = decodeRegionEntry(bytes);
    const remaining = effects.flatMap((effect) => missingEffects(machine, effect));
    applyByLegacyRule(machine, { effects: remaining, settled }, { at, region: regions.own, isEnded: false });
  });
}

/**
 * The part of an effect that the adopted state lacks. A write that the state has already seen is either in it, or was
 * deleted, and its tombstone may have been collected (I11).
 */
function missingEffects(machine: Machine, { key, op }: Effect): Effect[] {
  const { header, values, owns } = machine;
  const { context } = header;
  if (context.has(op.dot)) return [];
  const remaining = owns(key) ? values.remainderOf(op, { key, current: values.read(key) }) : null;
  if (remaining === null) context.add(op.dot);
  return remaining === null || discardIfDeleted(machine, key, remaining) ? [] : [{ key, op: remaining }];
}
