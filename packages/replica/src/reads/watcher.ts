import type { PartitionId } from '@skerry/base';
import { shareList, type Answer, type ChangesAnswer } from '@skerry/api';
import type { Partition } from '../partition.ts';
import type { RequestHandle, WatchPage } from '../turn/replica-api.ts';
import type { Turn } from '../turn/turn.ts';
import type { ReadCache } from './read-cache.ts';
import type { PageRoom } from './watch-state.ts';

/** One log entry's changes to a key, prefix or interval. All of its watchers share this object, and there can be thousands. */
export interface News<Event> {
  readonly events: Event[];
  bytes: number;
  /** The events of the last pages that ended with these news; null: they have only one watcher. */
  readonly pages: (readonly unknown[])[] | null;
}

/** Watchers of the same keys have different pages only if their rights, options or backlogs differ. */
const sharedPagesMax = 4;

/** The array that another watcher's page has for exactly these events, or else `events`. `news` are those that they come from. */
export function sharedEvents<Event>(events: readonly Event[], news: readonly News<unknown>[]): readonly Event[] {
  const pages = news.at(-1)?.pages ?? null;
  if (pages === null) return events;
  for (const page of pages) if (areIdentical(page, events)) return page as Event[];
  shareList(events);
  if (pages.push(events) > sharedPagesMax) pages.shift();
  return events;
}

function areIdentical(a: readonly unknown[], b: readonly unknown[]): boolean {
  if (a.length !== b.length) return false;
  for (let at = 0; at < a.length; at++) if (a[at] !== b[at]) return false;
  return true;
}

/** The log entry that some news come from. */
export interface NewsOrigin {
  readonly partition: PartitionId;
  readonly index: number;
  /** The partition's revision before the entry. Only watchers of revisions use it. */
  readonly revisionBefore: number;
}

export type Page = WatchPage | ChangesAnswer;

/** The engine, as its watchers see it. */
export interface WatchHost {
  readonly turn: Turn;
  readonly partitions: readonly Partition[];
  readonly cache: ReadCache;
  /** The watchers that are in the middle of a page of their replay. They keep this set themselves. */
  readonly replaying: Set<Watcher<unknown>>;
  /** The watcher has something to send. */
  wake(watcher: Watcher<unknown>): void;
  /** Ends the watch with a last response. */
  end(watcher: Watcher<unknown>, answer: Answer): void;
}

/**
 * One open watch. A live watcher gets the news of each log entry from the engine, and any other one catches up from its own source.
 * Subclasses supply that source and the form of a page; the engine decides when a page is sent.
 */
export abstract class Watcher<Event> {
  readonly handle: RequestHandle;
  news: News<Event>[] = [];
  newsBytes = 0;
  /** The source has changes after the watcher's position that are not in `news`; new ones join them there. */
  isReplaying = true;
  /** The next page is sent even without events. The first one is, because it carries the position. */
  isReportDue = true;
  /** The next page waits until the client has room for it. */
  isWaiting = false;
  sentMs = 0;
  isOpen = true;

  constructor(handle: RequestHandle) {
    this.handle = handle;
  }

  get hasWork(): boolean {
    return this.isReportDue || this.isReplaying || this.news.length > 0;
  }

  /** Gives up the news, which the source still has. */
  fallBack(): void {
    this.takeNews();
    this.isReplaying = true;
  }

  /** Removes the oldest news, until they reach `bytesMax`. */
  protected takeNews(bytesMax: number = Number.POSITIVE_INFINITY): News<Event>[] {
    let count = 0;
    let bytes = 0;
    while (count < this.news.length && bytes < bytesMax) bytes += (this.news[count++] as News<Event>).bytes;
    this.newsBytes -= bytes;
    return this.news.splice(0, count);
  }

  /** The partition can hold a watched key. */
  abstract isSource(partition: Partition): boolean;

  /** True if the watcher takes the news of this entry. */
  abstract accepts(origin: NewsOrigin): boolean;

  /** null: there is nothing to send yet, or the watch has ended. */
  abstract nextPage(room: PageRoom): Page | null;
}

/** True if the page after this one waits for the client, so that a backlog never piles up in a connection. */
export function awaitsReady(page: Page): boolean {
  return page.kind === 'changes' ? page.events.length > 0 : page.reset === 'more' || page.more === true;
}
