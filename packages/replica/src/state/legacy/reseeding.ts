import type { RegionId, ReplicaId } from '@skerry/base';
import { compareStamps, stampAfter, stampMax, type Dot, type Stamp } from '@skerry/crdt';
import type { Machine } from '../machine.ts';
import type { AdoptedState, LogPiece } from '../regions/region-changes.ts';
import { decodeRegionEntry, type Effect } from '../regions/region-entry.ts';
import { originState } from '../regions/region-log.ts';
import { unknownOrigin, withoutPositions } from '../regions/region-record.ts';
import { applyOffer, discardIfDeleted } from './offers.ts';

/* The steps of a re-seeding. `commands.ts` explains why this directory exists. */

/** This region was evicted by `from`: it writes no more until it has that region's state. */
export interface OwnEviction {
  readonly from: RegionId;
  readonly ended: ReplicaId;
  /** It goes first among regions that wait for each other (see `ReseedingStage`). */
  readonly yields: boolean;
  readonly outSince: Stamp;
}

/**
 * A region that was evicted at `outSince` takes its state from here, or has taken it elsewhere: what is applied from now on
 * waits for it again. `ended`: the log that it was known by here, where nobody was told that it was out; null: it is out.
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

/** The other region's state is all that there is now. */
export function finishReseeding(
  machine: Machine,
  { origins, context, takenAway, collected, legacyFloor, out }: AdoptedState,
): void {
  const { header, regions, values } = machine;
  regions.noteForgotten(collected, legacyFloor);
  if (header.reseeding === null) return;
  regions.arrivals.clear();
  header.reseededFor = header.reseeding.outSince;
  header.reseeding = null;
  for (const origin of [...header.origins.keys()]) {
    if (origin === header.origin) continue;
    values.log.clear(origin);
    header.origins.delete(origin);
  }
  // What had been seen here, and had not reached that region, is in no value any more: it comes again. A context that
  // still held its dots would make removals of them, in all regions.
  header.context = context.clone();
  header.takenAway = takenAway.clone();
  // What the others told counted on this region having applied all that they had written.
  for (const known of [...header.regions.values()])
    header.regions.set(known.region, { ...known, report: withoutPositions(known.report) });
  // What was kept here for these is gone with the state: they may have to take it from here.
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
  again(machine, origins.find(({ origin }) => origin === header.origin)?.applied ?? 0);
}

/**
 * An evicted region asks for the state. What it is told of is as of now or later, so whatever is applied from now on stays
 * until it has that too: else a tombstone that is made and collected while it copies reaches it neither way (I11).
 */
export function seeding({ header, regions }: Machine, { region, outSince, ended }: SeedingRegion): void {
  const known = header.regions.get(region);
  if (known === undefined) return;
  const { report } = known;
  const isMeant =
    ended === null
      ? known.outSince !== null && compareStamps(outSince, known.outSince) === 0
      : known.outSince === null && report?.origin === ended;
  // The first time counts: it may still take what it was told then.
  if (!isMeant || regions.isSeeding(region)) return;
  const origin = report?.origin ?? unknownOrigin;
  header.regions.set(region, { ...known, outSince, report: { origin, head: 0, positions: regions.positions() } });
}

/** The region has the state of this one or of another that evicted it at `outSince`: it counts again. */
export function reseeded({ header, partition }: Machine, { region, outSince, origin }: ReseededRegion): boolean {
  const known = header.regions.get(region);
  if (known?.outSince === undefined || known.outSince === null || compareStamps(outSince, known.outSince) < 0)
    return false;
  const latest = [known.changedAt, outSince].reduce(stampMax, header.clock);
  const changedAt = stampAfter(latest, 0, header.origin);
  const ended = known.report === null ? undefined : header.origins.get(known.report.origin);
  // Late frames may still bring its entries, and reports from before.
  if (ended !== undefined && known.report?.origin !== origin) ended.ended = true;
  // Others may have offered what it has written under its new name; all of that has been applied since.
  const current = header.origins.get(origin);
  if (current !== undefined) current.offered = 0;
  // Partition 0 tells the others and the other regions; it alone has the last word.
  header.regions.set(region, {
    ...known,
    outSince: null,
    evicted: false,
    // Which log it has begun is known when it reports; until then no other one of its logs is taken for it.
    report: { origin: unknownOrigin, head: 0, positions: new Map() },
    ...(partition === 0 ? { changedAt } : {}),
  });
  return true;
}

/** This region's log was ended by `from`: a new one begins, and nothing enters it before the state is that region's. */
export function reseed({ header, regions, values }: Machine, { from, ended, outSince, yields }: OwnEviction): void {
  if (header.reseeding?.ended === ended) {
    // The one that was to give its state is silent, or waits for this one.
    const stage = yields ? 'yields' : header.reseeding.stage;
    header.reseeding = { ...header.reseeding, stage, from, outSince };
    return;
  }
  if (header.origin !== ended || header.reseeding !== null || yields) return;
  header.reseeding = { stage: 'waits', from, ended, outSince, until: regions.applied(ended) };
  values.renameOrigin(outSince);
}

/**
 * Late writes from an ended log, each once, in order. They are merged like promotions, so that they bring back nothing
 * that was deleted and forgotten, and enter this region's own log.
 */
export function takeOffer(machine: Machine, { region, origin, first, entries }: LogPiece): { dot: Dot; key: string }[] {
  const { header, regions, values, owns } = machine;
  const state = header.origins.get(origin) ?? originState(region);
  if (regions.isSilent() || state.region !== region || !regions.isOut(region)) return [];
  header.origins.set(origin, state);
  const settled: { dot: Dot; key: string }[] = [];
  entries.forEach((bytes, index) => {
    // It offers from where it was told on. If that lies further on, its log had been cut off for its length.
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

/** Offers that were taken while this region yielded: others may have them from its new log. */
function again(machine: Machine, from: number): void {
  const { header, regions, values } = machine;
  const { origin } = header;
  const first = Math.max(from + 1, header.origins.get(origin)?.first ?? 1);
  values.log.read(origin, first, Number.POSITIVE_INFINITY).forEach((bytes, index) => {
    const at = { origin, sequence: first + index };
    const { effects, settled } = decodeRegionEntry(bytes);
    const left = effects.flatMap((effect) => lacking(machine, effect));
    values.applyRemote({ effects: left, settled }, at, { region: regions.own, isEnded: false });
  });
}

/** What the state that was adopted had seen by another way is in it, or was deleted there, and perhaps forgotten (I11). */
function lacking(machine: Machine, { key, op }: Effect): Effect[] {
  const { header, values, owns } = machine;
  const { context } = header;
  if (context.has(op.dot)) return [];
  const left = owns(key) ? values.notTaken(op, { key, current: values.read(key) }) : null;
  if (left === null) context.add(op.dot);
  return left === null || discardIfDeleted(machine, key, left) ? [] : [{ key, op: left }];
}
