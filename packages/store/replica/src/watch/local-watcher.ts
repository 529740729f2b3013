import { isSameEntry, noProgress, noVersion, resumedAfter, type WatchEvent } from '@skerry/api';
import type { Replica } from '../replica.ts';
import type { RequestHandle, WatchPage } from '../node/core-api.ts';
import { FeedWatcher, type FeedHost, type FeedStart, type WatchOperation } from './feed-watcher.ts';
import { committedEvent, mayBeHidden, type LocalEvents } from './local-events.ts';
import { eventOverheadBytes, isWatched } from './watch-events.ts';
import { hasRoom, type PageRoom, type WatchState } from './watch-state.ts';
import { eventBytes } from '../reads/merge.ts';

interface LocalStart extends FeedStart {
  readonly pendingKeys: readonly string[];
  readonly events: LocalEvents;
}

/** A key whose last event was pending. */
interface Shown {
  /** Null if the client got the event from another watch, or before the current state. */
  readonly event: WatchEvent | null;
  /** The wall-clock time at which the key must be checked again, even if nothing is written. */
  readonly dueMs: number;
}

const unknownEvent: Shown = { event: null, dueMs: Number.POSITIVE_INFINITY };

/**
 * A watch that follows what a local read returns; `local-watch.ts` in the API describes its events. It adds pending events to the
 * pages of a `FeedWatcher`, and never changes their cursors. A pending event always shows the latest view, so writes that come
 * faster than pages are combined.
 */
export class LocalWatcher extends FeedWatcher {
  readonly #host: FeedHost;
  readonly #events: LocalEvents;
  readonly #shown: Map<string, Shown> = new Map();
  /** The keys whose local view may have changed. */
  readonly #touched: Set<string> = new Set();
  /** Shown keys that are no longer pending. Their committed state is sent after all earlier changes, which must not follow it. */
  readonly #settled: Set<string> = new Set();
  /** True between the first and the last page of a state. Pending events precede the committed ones. */
  #hasBegunState = false;

  constructor(host: FeedHost, handle: RequestHandle, start: LocalStart) {
    super(host, handle, start);
    this.#host = host;
    this.#events = start.events;
    for (const key of start.pendingKeys) if (this.#covers(key)) this.#shown.set(key, unknownEvent);
    this.touchAll();
  }

  override get hasWork(): boolean {
    return super.hasWork || this.#touched.size > 0 || (this.#settled.size > 0 && this.#isCaughtUp);
  }

  override get resumption(): Pick<WatchOperation, 'cursor' | 'pendingKeys'> {
    return resumedAfter(this.cursor, this.#shown.keys());
  }

  protected override get isStatePartlySent(): boolean {
    return this.#hasBegunState || super.isStatePartlySent;
  }

  /** The key's local view may have changed. */
  touch(key: string): void {
    if (!this.#covers(key)) return;
    this.#touched.add(key);
    this.#host.schedule(this);
  }

  /** A committed change of the key was applied, which the watcher skips if its cursor is ahead of this node. */
  onCommitted(key: string): void {
    if (this.#shown.has(key) || this.#replicaOf(key).pending.ofKey(key).length > 0) this.touch(key);
  }

  touchAll(): void {
    for (const key of this.#shown.keys()) this.touch(key);
    for (const replica of this.#host.replicas) {
      if (!this.isSource(replica)) continue;
      if (!this.prefix) this.touch(this.key);
      else
        for (const source of [replica.pending, replica.newerRemoteValues])
          for (const key of source.keysWithPrefix(this.key)) this.touch(key);
    }
  }

  touchDue(): void {
    for (const [key, { dueMs }] of this.#shown)
      if (dueMs !== Number.POSITIVE_INFINITY && dueMs <= this.#replicaOf(key).views.timeMs) this.touch(key);
  }

  override beginReset(): WatchState {
    for (const key of this.#shown.keys()) this.#shown.set(key, unknownEvent);
    this.touchAll();
    return super.beginReset();
  }

  override nextPage(fullRoom: PageRoom): WatchPage | null {
    const room = { ...fullRoom };
    const added: WatchEvent[] = [];
    if (this.state !== null && !this.state.isBegun) {
      this.#addTouched(added, room);
      if (!hasRoom(room)) return this.#finish({ kind: 'watch', events: added, cursor: '', reset: 'more' });
    }
    const isIdle = !super.hasWork;
    const page = isIdle ? null : this.#committedPage(room, added);
    if (!this.isOpen) return null;
    if (page?.reset !== undefined) return this.#finish(page);
    const later: WatchEvent[] = [];
    this.#addTouched(later, room);
    if (this.#isCaughtUp) this.#addSettled(later, room);
    if (later.length === 0 && hasRoom(room)) return page;
    const full = this.#append(page ?? { kind: 'watch', events: [], cursor: this.cursor }, later);
    return hasRoom(room) ? full : { ...full, more: true };
  }

  get #isCaughtUp(): boolean {
    return this.isLive && this.queued.length === 0;
  }

  #finish(statePage: WatchPage): WatchPage {
    this.#hasBegunState = statePage.reset === 'more';
    return statePage;
  }

  /** The next page of committed events, after the pending events `first`, which only a state has. */
  #committedPage(room: PageRoom, first: WatchEvent[]): WatchPage | null {
    const { state } = this;
    const page = super.nextPage(room);
    if (page === null) return null;
    // A watcher that has just found a gap has begun its state without the pending events.
    if (page.reset !== undefined && state === null) this.#addTouched(first, { ...room });
    const events = this.whole === undefined ? page.events.flatMap((event) => this.#filter(event, page)) : page.events;
    // No check has touched the values of a state that expired before the watch began.
    if (this.whole !== undefined && page.reset !== undefined)
      for (const event of events) {
        const pending = this.#pendingOver(event);
        if (pending !== null) this.#addPending(pending, { events: first, room, dueMs: pending.expiresAtMs });
      }
    return { ...page, events: [...first, ...events] };
  }

  #pendingOver(committed: WatchEvent): WatchEvent | null {
    const replica = this.#replicaOf(committed.key);
    return mayBeHidden(replica, committed) ? this.#events.pending(replica, committed.key) : null;
  }

  /** Replaces a committed event that a local read would not return. */
  #filter(event: WatchEvent, { reset }: WatchPage): WatchEvent | [] {
    const { key } = event;
    const shown = this.#shown.get(key);
    if (shown !== undefined && (reset === undefined || shown.event !== null)) {
      this.#touched.add(key);
      return [];
    }
    const pending = this.#pendingOver(event);
    if (pending !== null) return this.#show(pending, pending.expiresAtMs);
    // A state shows a partition as of its first page, so the key's later changes follow as usual.
    this.#shown.delete(key);
    return event;
  }

  #addTouched(events: WatchEvent[], room: PageRoom): void {
    for (const key of this.#touched) {
      if (!hasRoom(room)) return;
      this.#touched.delete(key);
      room.events--;
      const pending = this.#events.pending(this.#replicaOf(key), key);
      if (pending !== null) this.#addPending(pending, { events, room, dueMs: pending.expiresAtMs });
      else if (this.#shown.has(key)) this.#settled.add(key);
    }
  }

  #addSettled(events: WatchEvent[], room: PageRoom): void {
    for (const key of this.#settled) {
      if (!hasRoom(room)) return;
      this.#settled.delete(key);
      if (!this.#shown.has(key)) continue;
      room.events--;
      const replica = this.#replicaOf(key);
      const event = this.whole ? { key, value: null, version: noVersion } : committedEvent(replica, key);
      // The watcher skips the changes up to its cursor, so the key stays pending until this node has applied them.
      if (this.whole === undefined && this.isAheadOf(replica))
        this.#addPending({ ...event, pending: true }, { events, room, dueMs: 0 });
      else {
        this.#shown.delete(key);
        add(event, events, room);
      }
    }
  }

  #addPending(
    event: WatchEvent,
    { events, room, dueMs }: { events: WatchEvent[]; room: PageRoom; dueMs: number | undefined },
  ): void {
    const last = this.#shown.get(event.key)?.event ?? null;
    if (last === null || !isSameEntry(last, event)) add(event, events, room);
    this.#show(event, dueMs);
  }

  #show(event: WatchEvent, dueMs: number = Number.POSITIVE_INFINITY): WatchEvent {
    this.#settled.delete(event.key);
    this.#shown.set(event.key, { event, dueMs });
    return event;
  }

  /** Each added event gets its own span, so that an incomplete transaction holds back only those of its keys. */
  #append(page: WatchPage, added: readonly WatchEvent[]): WatchPage {
    const events = [...page.events, ...added];
    if (!this.sendsSpans) return { ...page, events };
    const { whole = noProgress } = page;
    const spans = added.map(({ key }) => ({ count: 1, partition: this.#replicaOf(key).id, txns: [] }));
    return { ...page, events, whole: { ...whole, spans: [...whole.spans, ...spans] } };
  }

  #covers(key: string): boolean {
    return isWatched(key, this) && this.isSource(this.#replicaOf(key));
  }

  #replicaOf(key: string): Replica {
    const { replicas, nodeContext } = this.#host;
    return replicas[nodeContext.slices.partitionOf(key)] as Replica;
  }
}

function add(event: WatchEvent, events: WatchEvent[], room: PageRoom): void {
  events.push(event);
  room.bytes -= eventOverheadBytes + eventBytes(event);
}
