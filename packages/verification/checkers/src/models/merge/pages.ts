import { join } from './join.ts';
import { answer } from './log.ts';
import type { Living } from './records.ts';
import type { Opening, Region } from './region.ts';
import type { Stamp } from './stamps.ts';
import type { KeyWitness } from './witness.ts';

/** One page of a state transfer: a region's records for one key, with its causal context at that moment. */
export interface Page extends Opening {
  readonly key: number;
  readonly digest: string;
  /** Null if the digests showed that the receiver had the same records when it requested the page. */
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

/** Returns a digest that is equal in two regions if they hold the same records for the key. */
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
 * Applies the next page of a state transfer, and ignores any other page. The region adopts the sender's dots and log
 * positions only after the last page. If it did so earlier, it would treat the records on later pages as removed.
 */
export function takePage(region: Region, id: number, page: Page): void {
  const { taking } = region;
  const { key, seen, positions } = page;
  if (taking === null || taking.id !== id || taking.next !== key) return;
  // The sender was restored from a backup meanwhile, and may lack records whose dots it had seen. The exchange must
  // restart.
  if (taking.life !== page.life) return;
  // The sender omitted the records because the digests matched, but this region's records have changed since.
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
