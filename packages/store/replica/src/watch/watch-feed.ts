import { logIndex } from '@skerry/raft';
import type { Replica } from '../replica.ts';
import { decodeChanges, resolveChange, type Change } from '../state/watch/feed.ts';
import { QuietSpans, quietSpansBytes } from '../state/watch/quiet-spans.ts';
import { parentOf } from '../state/splits/slice.ts';
import { FeedFilters, feedFiltersBytes, type EntryRange } from './feed-filters.ts';
import type { ReadCache } from '../reads/read-cache.ts';
import { belongsTo, isWatched, type WatchTarget } from './watch-events.ts';

/** The log entries `first` to `last`, whose changes are in the feed of `source`. */
export interface FeedRange extends EntryRange {
  readonly source: Replica;
}

/**
 * Locates the changes of `partition` from entry `first` on, oldest first. Returns null if this node no longer has them
 * all. A partition created by a split continues the indices of its parent, whose feed keeps the changes from before the
 * split.
 */
export function feedRanges(replicas: readonly Replica[], replica: Replica, first: number): FeedRange[] | null {
  const { roots } = replica.nodeContext.slices;
  const ranges: FeedRange[] = [];
  let source = replica;
  let last = replica.state.applied;
  while (first < source.state.header.feedFirst) {
    if (source.id < roots) return null;
    const { feedFirst, split } = source.state.header;
    const { id, modulus } = parentOf(source.id, roots);
    const cut = split.cuts.find((one) => one.modulus === modulus);
    const parent = replicas[id];
    if (cut?.index !== feedFirst - 1 || parent === undefined || parent.state.applied < cut.index) return null;
    ranges.unshift({ source, first: feedFirst, last });
    source = parent;
    last = cut.index;
  }
  return [{ source, first, last }, ...ranges];
}

/**
 * Yields the changes in `ranges` to the watched keys of `partition`, by log entry. The scan skips the entries in which
 * earlier scans found no such changes: watchers of one prefix share quiet spans, and all watchers of single keys share filters.
 */
export function* readFeed(
  replica: Replica,
  ranges: readonly FeedRange[],
  { target, cache }: { readonly target: WatchTarget; readonly cache: ReadCache },
): Iterable<{ readonly index: number; readonly changes: readonly Change[] }> {
  const isIncluded = ({ key }: { readonly key: string }): boolean => isWatched(key, target) && belongsTo(replica, key);
  const name = JSON.stringify(['feed', replica.id, target.key, target.within]);
  const quiet = target.prefix ? cache.getOrCreate(name, quietSpansBytes, () => new QuietSpans()) : new QuietSpans();
  for (const range of target.prefix ? ranges : rangesWithKey(target.key, ranges, cache)) {
    let quietAfter = range.first - 1;
    for (const { index, bytes } of recordsIn(range, quiet)) {
      const changes = decodeChanges(bytes).filter(isIncluded);
      if (changes.length === 0) continue;
      quiet.add(quietAfter, index - 1);
      quietAfter = index;
      let data: Uint8Array | null = null;
      const entry = (): Uint8Array => (data ??= range.source.log.entry(logIndex(index)).data);
      yield { index, changes: changes.map((change) => resolveChange(change, entry)) };
    }
    quiet.add(quietAfter, range.last);
  }
}

function* rangesWithKey(key: string, ranges: readonly FeedRange[], cache: ReadCache): Iterable<FeedRange> {
  for (const { source, ...range } of ranges) {
    const filters = cache.getOrCreate(`feed filters ${source.id}`, feedFiltersBytes, () => new FeedFilters());
    for (const part of filters.candidates(key, range, (block) => changedKeys({ source, ...block })))
      yield { source, ...part };
  }
}

function* changedKeys(range: FeedRange): Iterable<string> {
  for (const { bytes } of recordsIn(range, new QuietSpans())) for (const { key } of decodeChanges(bytes)) yield key;
}

function* recordsIn(
  { source, first, last }: FeedRange,
  quiet: QuietSpans,
): Iterable<{ readonly index: number; readonly bytes: Uint8Array }> {
  const { keys, store } = source.state;
  for (let after = quiet.quietUntil(first - 1); after < last;) {
    const records = store.scan({ from: keys.feed(after + 1), to: keys.feed(last + 1) });
    after = last;
    for (const { key, value } of records) {
      const index = Number.parseInt(key.slice(-12), 16);
      const quietUntil = quiet.quietUntil(index - 1);
      if (quietUntil < index) yield { index, bytes: value };
      else {
        after = quietUntil;
        break;
      }
    }
  }
}
