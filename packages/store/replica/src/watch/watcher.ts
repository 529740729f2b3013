import type { PartitionId } from '@skerry/base';
import { shareList, type Answer, type ChangesAnswer } from '@skerry/api';
import type { Replica } from '../replica.ts';
import type { RequestHandle, WatchPage } from '../node/core-api.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { ReadCache } from '../reads/read-cache.ts';
import type { PageRoom } from './watch-state.ts';

/** One log entry's changes to a key, prefix or interval. All of its watchers share this object, and there can be thousands. */
export interface EntryChanges<Event> {
  readonly origin: ChangesOrigin;
  readonly events: Event[];
  bytes: number;
  /**
   * The event arrays of the latest pages that ended with these changes, or null if the changes have only one watcher.
   */
  readonly pages: (readonly unknown[])[] | null;
}

/** Watchers of the same keys have different pages only if their rights, options or backlogs differ. */
const sharedPagesMax = 4;

/**
 * Returns the array that another watcher's page has for exactly these events, or else `events`. The second argument is
 * the source of the events.
 */
export function sharedEvents<Event>(
  events: readonly Event[],
  liveChanges: readonly EntryChanges<unknown>[],
): readonly Event[] {
  const pages = liveChanges.at(-1)?.pages ?? null;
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

/** The log entry that produced an `EntryChanges`. */
export interface ChangesOrigin {
  readonly partition: PartitionId;
  readonly index: number;
  /** The partition's revision before the entry. Only watchers of revisions use it. */
  readonly revisionBefore: number;
}

export type Page = WatchPage | ChangesAnswer;

/** The interface that `Watches` offers to its watchers. */
export interface WatchHost {
  readonly nodeContext: NodeContext;
  readonly replicas: readonly Replica[];
  readonly cache: ReadCache;
  /** The watchers that are partway through building a replayed page. They add and remove themselves. */
  readonly replaying: Set<Watcher<unknown>>;
  /** The watcher has something to send. */
  schedule(watcher: Watcher<unknown>): void;
  /** Ends the watch with a last response. */
  end(watcher: Watcher<unknown>, answer: Answer): void;
}

/**
 * One open watch. A live watcher gets the changes of each log entry from `Watches`, and any other watcher catches up by
 * replaying its own source. Subclasses supply that source and the page format, and `Watches` decides when a page is
 * sent.
 */
export abstract class Watcher<Event> {
  readonly handle: RequestHandle;
  /** The live changes that are queued for sending, oldest first. */
  queued: EntryChanges<Event>[] = [];
  queuedBytes = 0;
  /**
   * The source has changes after the watcher's position that are not in `queued`. New changes are then read from the
   * source too.
   */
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
    return this.isReportDue || this.isReplaying || this.queued.length > 0;
  }

  /** Drops the queued changes and switches to replay, because the source still has them. */
  fallBackToReplay(): void {
    this.takeQueued();
    this.isReplaying = true;
  }

  /** Removes and returns the oldest queued changes, until their size reaches `bytesMax`. */
  protected takeQueued(bytesMax: number = Number.POSITIVE_INFINITY): EntryChanges<Event>[] {
    let count = 0;
    let bytes = 0;
    while (count < this.queued.length && bytes < bytesMax) bytes += (this.queued[count++] as EntryChanges<Event>).bytes;
    this.queuedBytes -= bytes;
    return this.queued.splice(0, count);
  }

  /** The partition can hold a watched key. */
  abstract isSource(replica: Replica): boolean;

  /** True if the watcher queues the changes of this entry. */
  abstract accepts(changes: EntryChanges<Event>): boolean;

  /** null: there is nothing to send yet, or the watch has ended. */
  abstract nextPage(room: PageRoom): Page | null;
}

/** True if the page after this one waits for the client, so that a backlog never piles up in a connection. */
export function awaitsReady(page: Page): boolean {
  return page.kind === 'changes' ? page.events.length > 0 : page.reset === 'more' || page.more === true;
}
