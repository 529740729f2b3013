import type { Name } from './names.ts';
import { isSpent, newer, slotOf, type Living, type Stored } from './records.ts';
import type { Region } from './region.ts';
import type { Stamp } from './stamps.ts';

/** One side's knowledge of a key in a merge. */
export interface View {
  readonly living: Living;
  /** Whether this side has seen the dot. A dot that was seen and has no record in `living` has been removed. */
  readonly saw: (name: Name) => boolean;
}

/**
 * The merge rule: dots record which writes each side has seen, and timestamps break ties.
 *
 * - A record that both sides have is kept.
 * - A record that only one side has is kept if the other side has never seen its dot. Otherwise the other side has seen
 *   it removed, and it is removed here too.
 * - Timestamps then select among the remaining registers, and the last remembered delete competes with them.
 *
 * A write, a log entry, a late promotion and a page of state are all applied as a join. Returns the dots that this
 * region rejected because of a delete or an ended document. Other regions may not know of the rejection and must be
 * notified.
 */
export function join(region: Region, key: number, theirs: View & { readonly deleted: Stamp }): Name[] {
  const state = region.key(key);
  const mine: View = { living: new Map(state.living), saw: (name) => region.hasSeen(key, name) };
  for (const [name, record] of mine.living) {
    if (theirs.living.has(name)) continue;
    if (theirs.saw(name)) {
      if (countsOn(record, theirs)) lose(region, key, [name, record]);
      else drop(region, key, name);
    } else if (isOrphan(record, theirs)) lose(region, key, [name, record]);
  }
  const refused: Name[] = [];
  for (const [name, record] of theirs.living) {
    const known = mine.living.get(name);
    if (known !== undefined) state.living.set(name, newer(known, record));
    else if (mine.saw(name)) {
      if (countsOn(record, mine)) region.ledger.set(name, record);
    } else if (isOrphan(record, mine)) {
      lose(region, key, [name, record]);
      refused.push(name);
    } else state.living.set(name, record);
  }
  state.deleted = Math.max(state.deleted, theirs.deleted);
  region.clock = Math.max(region.clock, theirs.deleted);
  for (const { stamp } of state.living.values()) region.clock = Math.max(region.clock, stamp);
  region.witness.noteDelete(key, theirs.deleted);
  region.witness.touched.add(key);
  return [...refused, ...choose(region, key)];
}

/**
 * Keeps the latest record of each slot, unless it is older than the delete. Returns the dots that the delete rejected.
 */
function choose(region: Region, key: number): Name[] {
  const { living, deleted } = region.key(key);
  const latest = new Map<string, Stamp>();
  for (const record of living.values()) {
    const slot = slotOf(record);
    if (slot !== null) latest.set(slot, Math.max(record.stamp, latest.get(slot) ?? 0));
  }
  const refused: Name[] = [];
  for (const [name, record] of living) {
    const slot = slotOf(record);
    if (slot === null) continue;
    const isDeleted = record.stamp < deleted;
    if (isDeleted) refused.push(name);
    if (isDeleted || record.stamp < (latest.get(slot) ?? 0)) lose(region, key, [name, record]);
  }
  return refused;
}

/** Removes a record. Its dot stays in `seen`, so the record cannot reappear. */
export function drop(region: Region, key: number, name: Name): void {
  region.key(key).living.delete(name);
  region.seen.add(name);
}

/** Discards a record that lost a conflict in this region, and adds it to the region's conflict ledger. */
function lose(region: Region, key: number, [name, record]: readonly [Name, Stored]): void {
  if (record.kind === 'item' && region.ledger.has(name)) region.witness.hasLostTwice = true;
  region.ledger.set(name, record);
  drop(region, key, name);
}

/** Returns true if the record is a change to a document whose initial change the other side has seen removed. */
function isOrphan(record: Stored, { living, saw }: View): boolean {
  if (record.kind === 'total' || record.begun.length === 0) return false;
  const lives = (first: Name): boolean =>
    [...living.values()].some((other) => other.kind === 'item' && other.begun.includes(first));
  return record.begun.some((first) => saw(first) && !lives(first));
}

/**
 * Returns true if the record is a counter total with an increment that the other side has not seen. If that side has
 * already removed the total, the increment is lost.
 */
function countsOn(record: Stored, { saw }: View): boolean {
  return record.kind === 'total' && !isSpent(record) && !saw(record.last);
}
