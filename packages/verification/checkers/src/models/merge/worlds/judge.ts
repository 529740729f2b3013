import { amountOf, deedsOf, slotOf, type Call } from '../records.ts';
import type { Region } from '../region.ts';
import type { Stamp } from '../stamps.ts';
import type { Deed, Place, World } from './world.ts';

/** A violated guarantee. `kind` identifies the guarantee, so that shrinking can preserve the same kind of failure. */
export class Broken extends Error {
  override readonly name = 'Broken';
  readonly kind: 'lost' | 'twice' | 'back' | 'apart' | 'stamps' | 'count' | 'names';

  constructor(kind: Broken['kind'], message: string) {
    super(`${kind}: ${message}`);
    this.kind = kind;
  }
}

/** An operation, as one region or node knows it. */
export interface Fact extends Pick<Deed, 'id' | 'key' | 'asked' | 'saw' | 'after' | 'documents' | 'stamp'> {
  /** True if the write is still pending, in which case it cannot be in a conflict ledger yet. */
  readonly isWaiting?: boolean;
}

export interface Shown {
  /** The operations whose records are present. */
  readonly alive: ReadonlySet<Call>;
  /** The timestamp of the last delete that was ever known at that location. */
  readonly lastDelete: Stamp;
  readonly where: string;
}

/**
 * Checks that every write that took effect at a location is either still present, or was removed by an operation that
 * had seen it and also took effect there. Where timestamps decide, the write may instead have lost to a later write
 * that its writer had not seen; it must then be in a conflict ledger.
 */
export function explain(world: World, facts: readonly Fact[], { alive, lastDelete, where }: Shown): void {
  const taken = takenBy(facts);
  for (const fact of facts) {
    const { id, key, asked, documents } = fact;
    if (!leavesSomething(fact) || alive.has(id) || taken.has(id)) continue;
    const isKept = fact.isWaiting === true || isInLedger(world, id);
    if (asked.type === 'register' && isKept) {
      const beats = (one: Fact): boolean => one.stamp > fact.stamp && !fact.after.has(one.id);
      if (facts.some((one) => one.asked.type === 'register' && beats(one))) continue;
      // Some deletes are known here only by their timestamp.
      const deletes = world.deeds.filter((one) => one.key === key && one.asked.action === 'delete');
      if (deletes.some((one) => one.stamp <= lastDelete && beats(one))) continue;
    }
    if (asked.type === 'document' && isKept) {
      const ended = endedDocuments(world, key);
      if ([...documents].some((one) => ended.has(one))) continue;
    }
    throw new Broken('lost', `#${id} is missing at ${where}, although no operation known there had observed it`);
  }
}

/** Returns true if the operation stores a record. Counters are excluded, because they are checked by their value. */
function leavesSomething({ asked: { type, action } }: Fact): boolean {
  return type !== 'counter' && ['set', 'add', 'enable', 'change', 'compact'].includes(action);
}

/** Returns the documents that were deleted, and all documents that a change has merged with one of them. */
function endedDocuments(world: World, key: number): Set<Call> {
  const deeds = world.deeds.filter((one) => one.key === key);
  const ended = new Set<Call>();
  for (const { asked, saw } of deeds)
    if (asked.action === 'delete' || asked.action === 'copy')
      for (const one of saw) for (const document of world.deed(one).documents) ended.add(document);
  for (let before = -1; before < ended.size;) {
    before = ended.size;
    for (const { documents } of deeds)
      if ([...documents].some((one) => ended.has(one))) for (const one of documents) ended.add(one);
  }
  return ended;
}

function takenBy(facts: readonly Fact[]): Set<Call> {
  const taken = new Set<Call>();
  for (const { saw } of facts) for (const one of saw) taken.add(one);
  return taken;
}

function isInLedger(world: World, deed: Call): boolean {
  if (world.oldLedgers.has(deed)) return true;
  return world.places.some(({ region }) =>
    [...region.ledger.values()].some((record) => deedsOf(record).includes(deed)),
  );
}

/** Checks the invariants that must hold after every step, on the keys that have changed. */
export function judgeNow(world: World, areAllLevel = false): void {
  // Skip the checks if a restored region continues its old log unnoticed, because other regions may lack writes until a
  // state transfer.
  if (!world.options.isTold && world.mayBeLost.size > 0 && !areAllLevel) return;
  for (const place of world.places) {
    if (place.region.witness.hasLostTwice)
      throw new Broken('twice', `a write was recorded twice in the conflict ledger of ${place.name}`);
    for (const key of place.region.witness.touched) judgeKey(world, place, key);
  }
}

function judgeKey(world: World, place: Place, key: number): void {
  const { region, name } = place;
  const { deeds, lastDelete, readAt } = region.witness.key(key);
  const facts = factsAt(world, region, key);
  const records = [...region.key(key).living.values()];
  explain(world, facts, { alive: new Set(records.flatMap(deedsOf)), lastDelete, where: name });
  const items = new Set(records.flatMap((record) => (record.kind === 'item' ? [record.deed] : [])));
  const gone = place.gone[key] as Set<Call>;
  for (const one of items) if (gone.has(one)) throw new Broken('back', `#${one} reappeared at ${name}`);
  for (const one of place.shown[key] as Set<Call>) if (!items.has(one)) gone.add(one);
  place.shown[key] = items;
  // A page reflected log entries that have not arrived yet. The records that those entries remove may remain until
  // then.
  if ([...readAt].some(([log, n]) => region.position(log) < n)) return;
  region.witness.touched.delete(key);
  if (deeds.size > 0) judgeGone(world, { facts, items, where: name });
}

function judgeGone(
  world: World,
  { facts, items, where }: { facts: readonly Fact[]; items: ReadonlySet<Call>; where: string },
): void {
  const taken = takenForGood(world, facts);
  for (const one of items)
    if (taken.has(one))
      throw new Broken('back', `#${one} is present at ${where}, although an operation that had observed it removed it`);
}

function factsAt(world: World, region: Region, key: number): Deed[] {
  return [...region.witness.key(key).deeds].map((id) => world.deed(id));
}

/**
 * Returns the writes that are definitely removed. A removal may have been lost if its region was later restored from a
 * backup.
 */
function takenForGood(world: World, facts: readonly Fact[]): Set<Call> {
  return takenBy(facts.filter(({ id }) => !world.mayBeLost.has(id)));
}

/** Checks the invariants that must hold once the regions have exchanged everything. */
export function judgeLevel(world: World): void {
  judgeNow(world, true);
  const { region } = world.places[0] as Place;
  judgeArrival(world);
  judgeNames(world);
  for (let key = 0; key < world.options.keys; key++) {
    const facts = factsAt(world, region, key);
    const records = [...region.key(key).living.values()];
    const items = new Set(records.flatMap((record) => (record.kind === 'item' ? [record.deed] : [])));
    judgeGone(world, { facts, items, where: 'every region' });
    const registers = records.filter((record) => slotOf(record) === 'register');
    if (registers.length > 1 || registers.some(({ stamp }) => stamp < region.key(key).deleted))
      throw new Broken('stamps', `k${key} holds a register that is not the latest write`);
    judgeCounter(world, region, key);
  }
}

/**
 * Checks that every operation has reached a region, unless it was overwritten first or may have been lost with a disk.
 */
function judgeArrival(world: World): void {
  // If a restored region may have reused log sequence numbers, a write that lost immediately may be known in only one
  // region.
  const places = world.options.isTold ? world.places.slice(0, 1) : world.places;
  const known = new Set<Call>();
  for (const { region } of places)
    for (const { deeds } of region.witness.keys)
      for (const id of deeds) for (const one of [id, ...world.deed(id).saw]) known.add(one);
  for (const { id } of world.deeds)
    if (!known.has(id) && !world.mayBeLost.has(id)) throw new Broken('lost', `#${id} has reached no region`);
}

/**
 * Checks that each region's set of seen dots stays small: one range per writer, plus one for each write that got a new
 * dot.
 */
function judgeNames(world: World): void {
  // Writes that existed only on a lost disk also leave gaps between the ranges.
  if (world.mayBeLost.size > 0) return;
  const sizeMax = world.writers + world.deeds.filter(({ hasNewName }) => hasNewName).length;
  for (const { name, region } of world.places)
    if (region.seen.size > sizeMax)
      throw new Broken('names', `${name} needs ${region.seen.size} numbers to store its causal context`);
}

function judgeCounter(world: World, region: Region, key: number): void {
  const isReset = ({ asked: { action } }: Deed): boolean => action === 'reset' || action === 'delete';
  // A reset that was lost in a restore may have taken effect in part, so the counter's value cannot be predicted.
  if (world.deeds.some((one) => one.key === key && isReset(one) && world.mayBeLost.has(one.id))) return;
  const facts = factsAt(world, region, key);
  const taken = takenForGood(world, facts);
  let shown = 0;
  const counted = new Set<Call>();
  for (const record of region.key(key).living.values()) {
    if (record.kind !== 'total') continue;
    shown += amountOf(record);
    for (const deed of record.deeds) counted.add(deed);
  }
  let expected = 0;
  for (const { id, asked } of facts) {
    if (asked.type !== 'counter' || asked.action !== 'add' || taken.has(id)) continue;
    if (counted.has(id) || !(world.options.forgetsNotes && isInLedger(world, id))) expected += asked.value;
  }
  if (shown !== expected)
    throw new Broken(
      'count',
      `k${key} has the value ${shown}, but its increments that were not reset total ${expected}`,
    );
}
