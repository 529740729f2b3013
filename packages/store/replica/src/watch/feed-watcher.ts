import type { PartitionId } from '@skerry/base';
import {
  noProgress,
  type Answer,
  type ControlOperation,
  type WatchEvent,
  type WatchSpan,
  type WholeProgress,
  type WholeRequest,
} from '@skerry/api';
import type { Replica } from '../replica.ts';
import { parentOf } from '../state/splits/slice.ts';
import type { RequestHandle, WatchPage } from '../node/core-api.ts';
import { errorAnswer } from '../writes/answers.ts';
import type { CursorPositions, CursorFormatter } from './cursors.ts';
import { isWithin, type Narrowed } from '../reads/narrowed.ts';
import type { TxnMarks } from './txn-marks.ts';
import { EventBatch, isOutdatedRecord, PendingEvent, type WatchTarget } from './watch-events.ts';
import { feedRanges, readFeed } from './watch-feed.ts';
import { hasRoom, WatchState, type OverwrittenValues, type PageRoom } from './watch-state.ts';
import { sharedEvents, Watcher, type EntryChanges, type WatchHost } from './watcher.ts';
import { hasRetiredAny, mayBeLost, PartitionProgress } from './whole-progress.ts';
import { eventBytes } from '../reads/merge.ts';

export type WatchOperation = Extract<ControlOperation, { kind: 'watch' }> & Narrowed;

/** Ends a watch that has sent part of its initial state and would have to start over. */
export const stateBroken: Answer = errorAnswer(
  'NO_LEADER',
  'the state that the watch was sending is no longer available: start the watch again',
);

export interface FeedHost extends WatchHost {
  readonly cursors: CursorFormatter;
  /**
   * The last page built from the unfiltered changes of one entry, for reuse by other watchers. `Watches` clears it
   * whenever the state may have changed.
   */
  lastLivePage: { readonly news: EntryChanges<PendingEvent>; readonly page: WatchPage } | null;
  readonly overwritten: OverwrittenValues;
  /** The watchers that are sending the current state. They add and remove themselves. */
  readonly sendingState: Set<FeedWatcher>;
  readonly txnMarks: TxnMarks;
  /** Has the watcher send a page even without events. */
  report(watcher: FeedWatcher): void;
}

export interface FeedStart extends WatchTarget {
  readonly scope: ReadonlySet<PartitionId> | null;
  readonly positions: CursorPositions;
}

/**
 * A native watch. A cursor holds the applied index of each partition, so any node of the region can resume it. The
 * watcher replays the feed (the stored changes of recent log entries), which needs no history. If the feed no longer
 * has the changes since the cursor, or one of their values was purged, the watcher sends the current state, marked
 * `reset`.
 */
export class FeedWatcher extends Watcher<PendingEvent> implements WatchTarget {
  readonly key: string;
  readonly prefix: boolean;
  readonly within: Narrowed['within'];
  readonly whole: WholeRequest | undefined;
  /** Null unless this is a whole watch. */
  progress: PartitionProgress | null = null;
  /**
   * The partitions that the watcher covers as a source of a `JoinedWatch`, or null for a client's watch of all
   * partitions.
   */
  readonly scope: ReadonlySet<PartitionId> | null;
  /** The state that is being sent, or null while the watcher follows changes. */
  state: WatchState | null = null;
  /** True if the positions come from a cursor, and not from this node's own state. */
  isResumed = false;
  readonly #host: FeedHost;
  /** By partition, the log index up to which changes were sent or are in `queued`. */
  #positions: CursorPositions;
  /**
   * The cursor has positions in the halves of a split that this node has not applied yet. One index cannot represent
   * both, so the watcher waits.
   */
  #awaitsSplit = false;
  #hasSentPage = false;

  constructor(host: FeedHost, handle: RequestHandle, { key, prefix, within, whole, scope, positions }: FeedStart) {
    super(handle);
    this.#host = host;
    this.key = key;
    this.prefix = prefix;
    this.within = within;
    this.whole = whole;
    this.scope = scope;
    this.#positions = positions;
    // A watcher that is up to date queues live changes immediately, however long its first page has to wait.
    this.isReplaying = this.#sources().some(({ id, state }) => (positions[id] as number) < state.applied);
  }

  get isLive(): boolean {
    return this.state === null && !this.isReplaying;
  }

  override get hasWork(): boolean {
    return !this.#awaitsSplit && (this.state !== null || super.hasWork);
  }

  /** Empty while the state is being sent, because a partial state cannot be resumed. */
  get cursor(): string {
    return this.state === null ? this.#host.cursors.format(this.#positions, { hasEpoch: this.scope === null }) : '';
  }

  /** The fields of an operation that resumes the watch. */
  get resumption(): Pick<WatchOperation, 'cursor' | 'pendingKeys'> {
    return { cursor: this.cursor };
  }

  protected get isStatePartlySent(): boolean {
    return this.state?.isBegun === true;
  }

  /** True if the cursor comes from a node that has applied more of the partition. */
  protected isAheadOf({ id, state }: Replica): boolean {
    return (this.#positions[id] as number) > state.applied;
  }

  isSource(replica: Replica): boolean {
    return this.#isInScope(replica) && (this.prefix || replica.nodeContext.slices.partitionOf(this.key) === replica.id);
  }

  accepts({ origin: { partition, index }, events }: EntryChanges<PendingEvent>): boolean {
    if (events.length === 0 && !this.sendsSpans) return false;
    return this.scope?.has(partition) !== false && this.isLive && index > (this.#positions[partition] as number);
  }

  startProgress(): void {
    const { key, prefix, within, whole } = this;
    if (whole === undefined) return;
    const host = { isOpen: () => this.isOpen, onProgress: () => this.#host.report(this) };
    this.progress = new PartitionProgress({ key, prefix, within, whole }, this.#sources(), host);
  }

  nextPage(room: PageRoom): WatchPage | null {
    if (this.#awaitsSplit) return null;
    if (this.state !== null) return this.#statePage(this.state, room);
    return this.isReplaying ? this.#replayPage(room) : this.#livePage(room);
  }

  /**
   * A cursor ahead of this node normally comes from a node that has applied more. If it is still ahead once this node has caught up with the
   * leader, it comes from a history that was lost, as in a restore, and waiting for its index would skip changes.
   */
  verifyCursor(): void {
    this.isResumed = true;
    const { slices } = this.#host.nodeContext;
    const positions = this.#positions;
    const splitting: Set<number> = new Set();
    for (let id = slices.roots; id < positions.length; id++) {
      if (positions[id] == null || slices.has(id)) continue;
      let ancestor = id;
      while (!slices.has(ancestor)) ancestor = parentOf(ancestor, slices.roots).id;
      splitting.add(ancestor);
    }
    const isOpen = (): boolean => this.isOpen && this.#positions === positions && this.state === null;
    for (const replica of this.#sources()) {
      const { id } = replica;
      const isAhead = (): boolean => splitting.has(id) || this.isAheadOf(replica);
      if (!isAhead()) continue;
      this.#awaitsSplit ||= splitting.has(id);
      this.isReplaying ||= this.#awaitsSplit;
      const serve = (): void => {
        if (isOpen() && isAhead()) this.beginReset();
      };
      replica.linearize({ serve, isOpen });
    }
  }

  /**
   * Handles a snapshot that replaced the partition's state. This node has not seen the changes that the snapshot
   * skipped.
   */
  onSnapshotInstalled(replica: Replica): void {
    if (!this.isSource(replica) || this.state?.isReading(replica) === false) return;
    // A cursor from a node that is ahead can already cover the snapshot.
    if (this.state === null && (this.#positions[replica.id] as number) >= replica.state.applied) return;
    if (!this.endIfStateIsPartial()) this.beginReset();
  }

  /**
   * Ends the watch if part of a state was sent, and otherwise returns false. The client must restart the watch, because
   * it would take the next state for the rest of the first, and keep the keys that were deleted in between.
   */
  endIfStateIsPartial(): boolean {
    if (!this.isStatePartlySent) return false;
    this.#host.end(this, stateBroken);
    return true;
  }

  /** Discards the queued changes, and starts sending the current state. */
  beginReset(): WatchState {
    const { replicas, overwritten, sendingState } = this.#host;
    this.takeQueued();
    this.isReplaying = false;
    this.isWaiting = false;
    this.#awaitsSplit = false;
    this.isResumed = false;
    this.state?.close();
    this.state = new WatchState(
      this,
      replicas.filter((one) => this.#isInScope(one)),
      overwritten,
    );
    sendingState.add(this);
    this.#host.schedule(this);
    return this.state;
  }

  /** Advances the positions to the applied index of each partition. */
  advanceToApplied(): void {
    const positions = this.#positions;
    for (const one of this.#host.replicas)
      if (this.#isInScope(one)) positions[one.id] = Math.max(positions[one.id] as number, one.state.applied);
  }

  protected get sendsSpans(): boolean {
    return this.whole !== undefined && this.prefix && this.#host.nodeContext.slices.count > 1;
  }

  /** Adds the field `whole`, if this is a whole watch and there is something to report. */
  #withProgress(page: WatchPage, spans: readonly WatchSpan[] = []): WatchPage {
    if (this.progress === null) return page;
    const whole: WholeProgress = {
      ...noProgress,
      spans,
      ...(this.isLive && page.reset === undefined && this.progress.take()),
    };
    const isDue = !this.#hasSentPage || spans.length + whole.synced.length + whole.final.length > 0;
    this.#hasSentPage = true;
    if (page.reset !== 'last') return isDue ? { ...page, whole } : page;
    const seen = this.whole?.seen ?? [];
    const hasRetiredSeen = hasRetiredAny(this.#host.replicas, seen);
    const parts = this.#sources().map((one) => ({
      ...this.#host.txnMarks.statePart(one, this, this.#positions[one.id] as number),
      mayBeLost: mayBeLost(one, seen),
      hasRetiredSeen,
    }));
    return { ...page, whole: { ...whole, parts } };
  }

  #page(events: readonly WatchEvent[], reset?: 'more' | 'last'): WatchPage {
    if (reset === undefined && !this.isReplaying) this.advanceToApplied();
    const { cursor } = this;
    if (reset !== undefined) return { kind: 'watch', events, cursor, reset };
    return this.isReplaying ? { kind: 'watch', events, cursor, more: true } : { kind: 'watch', events, cursor };
  }

  #livePage(room: PageRoom): WatchPage | null {
    // Watchers whose only queued item is the same unfiltered entry share one page.
    const isShared =
      this.queued.length === 1 &&
      this.within === undefined &&
      !this.sendsSpans &&
      !(this.isReportDue && this.progress !== null);
    const liveChanges = isShared ? this.queued[0] : undefined;
    const last = this.#host.lastLivePage;
    if (last === null || last.news !== liveChanges) {
      const page = this.#buildLivePage(room);
      if (liveChanges?.pages != null && page !== null && page.reset === undefined && page.whole === undefined)
        this.#host.lastLivePage = { news: liveChanges, page };
      return page;
    }
    this.queued.pop();
    this.queuedBytes = 0;
    this.advanceToApplied();
    return this.cursor === last.page.cursor ? last.page : this.#page(last.page.events);
  }

  #buildLivePage(room: PageRoom): WatchPage | null {
    const batch = new EventBatch();
    const liveChanges = this.takeQueued();
    const { replicas, txnMarks } = this.#host;
    for (const { origin, events } of liveChanges) {
      for (const event of events) {
        if (!isWithin(event.change.key, this)) continue;
        if (event.isPurged) return this.#statePage(this.beginReset(), room);
        batch.add(event);
      }
      if (!this.sendsSpans) continue;
      const replica = replicas[origin.partition] as Replica;
      if (!txnMarks.covers(replica, origin.index)) return this.#statePage(this.beginReset(), room);
      batch.endSpan(replica.id, txnMarks.between(replica, this, [origin.index, origin.index]).get(origin.index));
    }
    const page = this.#withProgress(this.#page(sharedEvents(batch.events, liveChanges)), batch.spans);
    // An empty page would reveal that a hidden key has changed.
    const isEmpty = page.events.length === 0 && page.whole === undefined && !this.isReportDue;
    return (this.within !== undefined || this.sendsSpans) && isEmpty ? null : page;
  }

  #statePage(state: WatchState, room: PageRoom): WatchPage | null {
    const events = state.nextPage(room, this.#host.cache);
    if (events === null) {
      this.#host.end(this, stateBroken);
      return null;
    }
    if (!state.isDone) return this.#withProgress(this.#page(events, 'more'));
    this.#host.sendingState.delete(this);
    this.state = null;
    this.#positions = state.positions;
    this.isReplaying = this.#sources().some(({ id, state: { applied } }) => state.positions[id] !== applied);
    // Progress that came during the state needs a page of its own.
    this.isReplaying ||= this.progress?.isDue === true;
    return this.#withProgress(this.#page(events, 'last'));
  }

  /** The next page of the changes that the watcher missed, each in order. */
  #replayPage(fullRoom: PageRoom): WatchPage | null {
    const batch = new EventBatch();
    const room = { ...fullRoom };
    const { txnMarks, cache } = this.#host;
    for (const replica of this.#sources()) {
      const position = this.#positions[replica.id] as number;
      const ranges = feedRanges(this.#host.replicas, replica, position + 1);
      if (ranges === null) return this.#statePage(this.beginReset(), fullRoom);
      if (position >= replica.state.applied) continue;
      // The marks from before a split name the partitions of that time.
      if (this.sendsSpans && ranges.length > 1) return this.#statePage(this.beginReset(), fullRoom);
      const marks = this.sendsSpans ? txnMarks.between(replica, this, [position + 1, replica.state.applied]) : null;
      /** Adds the marks of the entries before `index`, which changed no watched key. */
      const addEmptySpans = (index: number): void => {
        for (const [at, txns] of marks ?? []) {
          if (at >= index) return;
          batch.endSpan(replica.id, txns);
          marks?.delete(at);
        }
      };
      for (const { index, changes } of readFeed(replica, ranges, { target: this, cache })) {
        if (!hasRoom(room)) return this.#withProgress(this.#page(batch.events), batch.spans);
        if (marks !== null && !txnMarks.covers(replica, index)) return this.#statePage(this.beginReset(), fullRoom);
        addEmptySpans(index);
        for (const change of changes) {
          // A purge from before a split is recorded in the partition that had the key then.
          if (
            ranges.some(({ source }) => source.state.values.history.isPurged(change)) ||
            isOutdatedRecord(replica, change)
          )
            return this.#statePage(this.beginReset(), fullRoom);
          const event = batch.add(new PendingEvent(replica, change));
          room.events--;
          room.bytes -= event === null ? 0 : eventBytes(event);
        }
        if (marks !== null) batch.endSpan(replica.id, marks.get(index));
        marks?.delete(index);
        this.#positions[replica.id] = index;
      }
      addEmptySpans(Number.POSITIVE_INFINITY);
      this.#positions[replica.id] = Math.max(position, replica.state.applied);
    }
    this.isReplaying = false;
    return this.#withProgress(this.#page(batch.events), batch.spans);
  }

  #sources(): readonly Replica[] {
    return this.#host.replicas.filter((one) => this.isSource(one));
  }

  #isInScope({ id, nodeContext }: Replica): boolean {
    return this.scope === null ? nodeContext.slices.has(id) : this.scope.has(id);
  }
}
