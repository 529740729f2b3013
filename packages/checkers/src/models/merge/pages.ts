import { join } from './join.ts';
import { answer } from './log.ts';
import type { Living } from './records.ts';
import type { Opening, Region } from './region.ts';
import type { Stamp } from './stamps.ts';
import type { KeyWitness } from './witness.ts';

/** All that a region has at one key, and what it knows at that moment. */
export interface Page extends Opening {
  readonly key: number;
  readonly digest: string;
  /** null: the same as the receiver had when it asked, by its digest. */
  readonly living: Living | null;
  readonly deleted: Stamp;
  readonly witness: KeyWitness;
}

export function openingOf(region: Region): Opening {
  return { life: region.writer, seen: region.seen.copy(), positions: new Map(region.positions) };
}

export function pageOf(region: Region, key: number, isShort: boolean): Page {
  const { living, deleted } = region.key(key);
  const { deeds, lastDelete, readAt } = region.witness.key(key);
  return {
    ...openingOf(region),
    key,
    digest: digestOf(region, key),
    living: isShort ? null : new Map(living),
    deleted,
    witness: { deeds: new Set(deeds), lastDelete, readAt: new Map(readAt) },
  };
}

/** The same for two regions that have the same at a key. */
export function digestOf(region: Region, key: number): string {
  const lines = [...region.key(key).living].map(([name, record]) => {
    const rest = record.kind === 'total' ? [record.count, record.cut.count, ...record.singles.keys()] : [];
    return [name, record.stamp, ...rest].join(' ');
  });
  return lines.toSorted().join('\n');
}

/** Starts a page-by-page transfer of another region's state. The receiving region keeps operating meanwhile. */
export function beginTaking(region: Region, id: number, opening: Opening): void {
  region.taking = { ...opening, id, next: 0 };
}

/**
 * Takes the next page; anything else is left alone. After the last one the names and positions of the opening are the region's own: not
 * before, or records on pages that are still to come would count as gone.
 */
export function takePage(region: Region, id: number, page: Page): void {
  const { taking } = region;
  const { key, seen, positions } = page;
  if (taking === null || taking.id !== id || taking.next !== key) return;
  // The sender was restored from a backup meanwhile, and may lack records whose names it had seen. The exchange must
  // restart.
  if (taking.life !== page.life) return;
  // What was the same when the page was asked for has changed since.
  if (page.living === null && page.digest !== digestOf(region, key)) return;
  const living = page.living ?? new Map(region.key(key).living);
  const refused = join(region, key, { living, saw: (name) => seen.has(name), deleted: page.deleted });
  region.witness.takePage(key, page.witness, positions);
  taking.next++;
  answer(region, key, refused);
  if (taking.next < region.keys.length) return;
  region.taking = null;
  region.seen.addAll(taking.seen);
  for (const each of region.keys.keys()) region.witness.touched.add(each);
  for (const [log, n] of taking.positions) {
    if (log === region.log || n <= region.position(log)) continue;
    region.positions.set(log, n);
    region.logs.set(log, { first: n + 1, entries: [] });
  }
}
