import { join } from './join.ts';
import { tell } from './log.ts';
import { writerOf, type Name } from './names.ts';
import { newer, slotOf, type Call, type Cut, type Item, type Stored, type Total } from './records.ts';
import type { Outcome, Region } from './region.ts';
import { latestAt, stampAfter, ticksAheadMax, type Stamp } from './stamps.ts';

/** A pending write that a later write replaces, as the later write's node saw it. */
export interface Overtaken {
  readonly call: Call;
  readonly begun: readonly Name[];
  /** The amount of an increment, or 0 for other writes. */
  readonly amount: number;
}

/**
 * A write that is submitted to its region. A consistent write is submitted immediately. A quorum-less write is
 * submitted at its promotion, which may be arbitrarily late.
 */
export interface Write {
  readonly call: Call;
  readonly key: number;
  /** Assigned together with the timestamp, by the node or region that accepted the write. */
  readonly name: Name;
  readonly stamp: Stamp;
  readonly makes: Omit<Item, 'stamp' | 'deed'> | null;
  /** The amount of an increment, or 0 for other writes. */
  readonly adds: number;
  /**
   * The committed records that the write removes. It also removes the pending writes in `overtakes`, and the observed
   * parts of counter totals in `resets`.
   */
  readonly takes: readonly Name[];
  readonly overtakes: readonly Overtaken[];
  readonly resets: ReadonlyMap<Name, Cut>;
  /**
   * `parts` for an explicit removal of some records, and `key` for a delete of the key. It is null if the write removes
   * records only by overwriting them.
   */
  readonly removes: 'parts' | 'key' | null;
  /** Maps the dots of the pending writes that this write builds on to their calls. */
  readonly copies: ReadonlyMap<Name, Call>;
  /** The ID of this write's operation. Only the checker reads it. */
  readonly deed: Call;
}

/** Applies the write at most once, and returns its final timestamp. */
export function apply(region: Region, write: Write, now: number): Stamp {
  if (region.knowsWrite(write.name)) return 0;
  region.handedIn.add(write.name);
  return region.outcomes.has(write.call) ? applyCopy(region, write) : applyFirst(region, write, now);
}

function applyFirst(region: Region, write: Write, now: number): Stamp {
  const { key, call, deed, makes, adds } = write;
  const { gone, living } = takenBy(region, write);
  const stamp = finalStamp(region, write, now);
  const name = needsNewName(write, stamp) ? region.drawName() : write.name;
  let outcome: Outcome = { name, stamp };
  if (adds !== 0) {
    const [first, total] = totalAt(region, key) ?? [name, noTotal];
    const count = total.count + 1;
    const counted = { count, sum: total.sum + adds, last: name, deeds: [...total.deeds, deed] };
    living.set(first, { ...total, ...counted, log: region.log, stamp });
    outcome = { name: first, stamp, number: count };
  } else if (makes !== null) {
    const begun = makes.type === 'document' ? beginningsOf(region, write, makes.begun) : [];
    living.set(name, { ...makes, begun, stamp, deed });
    outcome = { name, stamp, begun };
  }
  region.outcomes.set(call, outcome);
  carryOut(region, write, { living, gone: [name, ...gone], deleted: write.removes === 'key' ? stamp : 0 });
  return stamp;
}

/**
 * Applies a duplicate: either the client retried at another node after getting no response, or a write that saw this
 * one replaced it before it arrived. A duplicate writes no value. The records that it explicitly removes are still
 * removed, because clients of its node saw them disappear. Timestamps have already decided among registers, so only a
 * delete removes those.
 */
function applyCopy(region: Region, write: Write): Stamp {
  const { key, name, removes } = write;
  if (removes === null) {
    tell(region, key, { names: [name], deeds: [write.deed] });
    return 0;
  }
  const here = region.key(key).living;
  const slotAt = (one: Name): string | null => {
    const record = here.get(one);
    return record === undefined ? null : slotOf(record);
  };
  const taken = takenBy(region, write);
  const gone = taken.gone.filter((one) => slotAt(one) === null || (removes === 'key' && slotAt(one) === 'register'));
  // Use the registers' latest timestamp for the delete, so that the writes that lost to them cannot reappear.
  const won = gone.filter((one) => slotAt(one) !== null).map((one) => here.get(one)?.stamp ?? 0);
  const deleted = Math.max(0, ...won);
  carryOut(region, write, { living: taken.living, gone: [name, ...gone], deleted: removes === 'key' ? deleted : 0 });
  return deleted;
}

const noTotal: Omit<Total, 'log' | 'last' | 'stamp'> = {
  kind: 'total',
  type: 'counter',
  count: 0,
  sum: 0,
  cut: { count: 0, sum: 0 },
  singles: new Map(),
  isClosed: false,
  deeds: [],
};

/** Returns the counter total that this region owns at a key, if there is one. */
function totalAt(region: Region, key: number): [Name, Total] | null {
  for (const [name, record] of region.key(key).living)
    if (record.kind === 'total' && record.log === region.log) return [name, record];
  return null;
}

interface Effect {
  readonly living: ReadonlyMap<Name, Stored>;
  readonly gone: readonly Name[];
  readonly deleted: Stamp;
}

function carryOut(region: Region, { key, deed }: Write, { living, gone, deleted }: Effect): void {
  const refused = join(region, key, { living, saw: (name) => gone.includes(name), deleted });
  tell(region, key, { names: [...gone, ...living.keys(), ...refused], deeds: [deed] });
}

/**
 * Resolves a write's removals against the region's current state. Returns the removed dots, and the counter totals with
 * their resets applied.
 */
function takenBy(region: Region, write: Write): { gone: Name[]; living: Map<Name, Stored> } {
  const here = region.key(write.key).living;
  const living = new Map<Name, Stored>();
  const gone = [...write.takes];
  const noteReset = (name: Name, note: Partial<Total>): void => {
    const total = here.get(name);
    if (total?.kind === 'total') living.set(name, newer(living.get(name) ?? total, { ...total, ...note }));
  };
  for (const { call, begun, amount } of write.overtakes) {
    const before = region.outcomes.get(call);
    // The replaced write has not arrived yet. Record an outcome now, so that it later counts as a duplicate and writes
    // nothing.
    if (before === undefined) region.outcomes.set(call, { begun: begunBy(region, write, begun) });
    else if (before.name === undefined) continue;
    else if (before.number !== undefined && here.has(before.name))
      noteReset(before.name, { singles: new Map([[before.number, amount]]) });
    else gone.push(before.name);
  }
  for (const [name, cut] of write.resets) noteReset(name, { cut });
  return { gone, living };
}

/**
 * Returns the timestamp with which a write takes effect. It is later than the timestamps of all records that the write
 * replaces, regardless of the clocks. A future timestamp is clamped to the first one after every timestamp that the
 * region has ever held, because other regions may remember a delete that this region has forgotten.
 */
export function finalStamp(region: Region, { key, name, stamp, takes, overtakes }: Write, now: number): Stamp {
  const here = region.key(key).living;
  const replaced = [
    ...takes.map((one) => here.get(one)?.stamp ?? 0),
    ...overtakes.map(({ call }) => region.outcomes.get(call)?.stamp ?? 0),
  ];
  const floor = Math.max(0, ...replaced);
  if (stamp > Math.max(region.clock, latestAt(now)))
    return stampAfter(region.clock, now + ticksAheadMax, writerOf(name));
  return stamp > floor ? stamp : stampAfter(floor, 0, writerOf(name));
}

/**
 * Where timestamps decide, a dot must keep one timestamp forever, so a write whose final timestamp differs from the one
 * that its node assigned needs a new dot. Otherwise a region that is restored from a backup could promote the write
 * again and clamp it to a different timestamp. The write would then beat the value that replaced it elsewhere, and be
 * removed itself because its dot was seen removed.
 */
export function needsNewName({ makes, removes, stamp }: Write, final: Stamp): boolean {
  if (removes === 'key') return final !== stamp;
  return makes !== null && slotOf(makes) !== null && final !== stamp;
}

/**
 * Returns the dots of the initial changes that a document change builds on, as its region knows them. Duplicates of
 * this write, or of the writes that it replaces, may have arrived first. Changes that build on those duplicates belong
 * to the same document, although this write's node has not seen them.
 */
function beginningsOf(region: Region, write: Write, begun: readonly Name[]): readonly Name[] {
  const replaced = write.overtakes.flatMap(({ call }) => region.outcomes.get(call)?.begun ?? []);
  const own = region.beginnings.get(write.call) ?? [];
  return [...new Set([...begunBy(region, write, begun), ...replaced, ...own])];
}

/**
 * Translates the dots of initial changes. If a quorum-less write created a document and was retried, the region
 * identifies the document by the first of the duplicates that it learned of.
 */
function begunBy(region: Region, { copies }: Write, begun: readonly Name[]): readonly Name[] {
  return begun.flatMap((first) => {
    const call = copies.get(first);
    if (call === undefined) return [first];
    const known = region.outcomes.get(call)?.begun ?? region.beginnings.get(call);
    if (known === undefined) region.beginnings.set(call, [first]);
    return known ?? [first];
  });
}
