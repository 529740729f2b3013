import { drop, join } from './join.ts';
import type { Name, Writer } from './names.ts';
import { deedsOf, isSpent, type Call, type Stored, type Total } from './records.ts';
import type { Entry, KeptLog, Region } from './region.ts';

/**
 * Appends the current state of the dots in `names` to the region's log: each dot with its record, or as removed. The
 * entry also carries the key's registers and the documents that build on one of the dots, so that a region learns of a
 * removal and of its replacement in the same entry.
 */
export function tell(region: Region, key: number, said: { names: readonly Name[]; deeds?: readonly Call[] }): void {
  const { names, deeds = [] } = said;
  const ended = endTotals(region, key);
  const state = region.key(key);
  const goesWith = (record: Stored): boolean =>
    record.kind === 'item' && (record.type === 'register' || record.begun.some((first) => names.includes(first)));
  const living = new Map([...state.living].filter(([name, record]) => names.includes(name) || goesWith(record)));
  for (const [name, total] of ended) living.set(name, total);
  for (const name of names) region.seen.add(name);
  region.witness.hear(key, deeds);
  append(region, region.log, { key, living, names, deleted: state.deleted, deeds });
}

/** Applies the next entries of another region's log, which any region may relay. Returns whether any entry was new. */
export function hear(region: Region, log: Writer, { first, entries }: KeptLog): boolean {
  const known = region.position(log) + 1 - first;
  if (log === region.log || known < 0 || known >= entries.length) return false;
  for (const entry of entries.slice(known)) {
    const { key, living, names, deleted, deeds } = entry;
    const refused = join(region, key, { living, saw: (name) => names.includes(name), deleted });
    for (const name of names) region.seen.add(name);
    region.witness.hear(key, [...deeds, ...[...living.values()].flatMap(deedsOf)]);
    append(region, log, entry);
    answer(region, key, refused);
  }
  return true;
}

/**
 * Appends a log entry if a join has results that other regions need. They must learn of rejected writes, because they
 * may have forgotten the delete that rejected them. They also cannot drop a reset counter total until its owner closes
 * it.
 */
export function answer(region: Region, key: number, refused: readonly Name[]): void {
  if (refused.length > 0 || [...region.key(key).living.values()].some((record) => isEnding(region, record)))
    tell(region, key, { names: refused });
}

/**
 * Truncates a log so that `first` is its first entry. This is safe at any time, because a region that lacks entries
 * falls back to a state transfer.
 */
export function cutLog(region: Region, log: Writer, first: number): void {
  const kept = region.logs.get(log);
  if (kept === undefined || first <= kept.first) return;
  kept.entries = kept.entries.slice(first - kept.first);
  kept.first = Math.min(first, region.position(log) + 1);
}

function append(region: Region, log: Writer, entry: Entry): void {
  const position = region.position(log) + 1;
  const kept = region.logs.get(log);
  if (kept === undefined) region.logs.set(log, { first: position, entries: [entry] });
  else kept.entries = [...kept.entries, entry];
  region.positions.set(log, position);
}

/** Returns true if a counter total can be dropped: it is fully reset, and its owner is this region or has closed it. */
function isEnding(region: Region, record: Stored): record is Total {
  return record.kind === 'total' && isSpent(record) && (record.isClosed || record.log === region.log);
}

/** Drops the totals that are fully reset and finished, and returns those that this region owns and thereby closes. */
function endTotals(region: Region, key: number): Map<Name, Total> {
  const ended = new Map<Name, Total>();
  for (const [name, record] of region.key(key).living) {
    if (!isEnding(region, record)) continue;
    if (record.log === region.log) ended.set(name, { ...record, isClosed: true });
    drop(region, key, name);
  }
  return ended;
}

/**
 * Drops the fully reset counter totals of other regions. It models an eviction, after which those regions will never
 * confirm the reset.
 */
export function forgetNotes(region: Region): void {
  for (const [key, { living }] of region.keys.entries())
    for (const [name, record] of living)
      if (record.kind === 'total' && isSpent(record) && record.log !== region.log) drop(region, key, name);
}
