import type { PartitionId } from '@skerry/base';
import type { Answer, ChangesOperation } from '@skerry/api';
import type { Replica } from '../replica.ts';
import { eventSize, latestEvents, type RevisionEvent } from '../state/history/replay.ts';
import type { AppliedBatch } from '../state/state-machine.ts';
import { writesOf } from '../state/transactions/cross-partition-txn.ts';
import type { RequestHandle } from '../node/core-api.ts';
import type { NodeContext } from '../node/node-context.ts';
import { errorAnswer } from '../writes/answers.ts';
import { CursorFormatter, isFromOtherEpoch, parseCursor, type CursorPositions } from './cursors.ts';
import { FeedWatcher, type FeedHost, type WatchOperation } from './feed-watcher.ts';
import { LeaderContact } from './leader-contact.ts';
import { LocalWatcher } from './local-watcher.ts';
import { LocalWatches } from './local-watches.ts';
import { narrowedTo } from '../reads/narrowed.ts';
import type { ReadCache } from '../reads/read-cache.ts';
import { RevisionWatcher } from './revision-watcher.ts';
import { singlePartitionRequired } from '../history/revisions.ts';
import { TxnMarks } from './txn-marks.ts';
import { belongsTo, eventOverheadBytes, PendingEvent } from './watch-events.ts';
import { WatchIndex } from '../reads/watch-index.ts';
import { OverwrittenValues } from './watch-state.ts';
import { awaitsReady, type EntryChanges, type ChangesOrigin, type Page, type Watcher } from './watcher.ts';

/** Limits for a page of the current state, or of the changes that a watcher missed. */
const pageEventsMax = 500;
const pageBytesMax = 256 * 1_024;
/** A watcher with a larger backlog drops it and replays the changes instead. One turn produces less than this. */
const queuedBytesMax = 8 * 1_024 * 1_024;
/**
 * A watcher whose client has had no room for this long also falls back to replay. All stalled watchers together thus
 * hold only the latest writes.
 */
const stalledAfterMs = 1_000;
/** An idle watch that serves another node reports its position after so many entries, while the feed can still resume it from there. */
const progressEveryEntries = 1_000;

const checkEveryMs = 250;

const stateTooSlow: Answer = errorAnswer(
  'OVERLOADED',
  'too much data changed while the watch was sending its state: start the watch again and read faster, or raise limits.logKeepBytes',
);

const replicaGone: Answer = errorAnswer(
  'NO_LEADER',
  'the node no longer serves the partition itself: start the watch again',
);

/** The changes of one log entry, by the set of watchers that gets them. */
type ChangesByGroup<Event> = Map<ReadonlySet<Watcher<Event>>, EntryChanges<Event>>;

/** The point in the history up to which changes were offered to the watchers of revisions. */
interface HistoryMark {
  readonly revision: number;
  /** Changes when history is switched on or off, the region is restored, or a value is purged. */
  readonly discontinuities: number;
}

/**
 * The engine of all watches of this node's partitions: it finds the watchers of each change, queues the change for
 * them, sends pages while the turn has time, and holds back the pages of slow clients. `FeedWatcher` serves `watch`,
 * and `RevisionWatcher` serves `changes`.
 */
export class Watches {
  readonly local: LocalWatches;
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly Replica[];
  readonly #host: FeedHost;
  readonly #byHandle: Map<RequestHandle, FeedWatcher | RevisionWatcher> = new Map();
  readonly #feedWatchers: WatchIndex<FeedWatcher> = new WatchIndex();
  readonly #revisionWatchers: WatchIndex<RevisionWatcher> = new WatchIndex();
  /** The watchers that have a page to send. */
  readonly #sendQueue: Set<Watcher<unknown>> = new Set();
  /** Watchers that queued changes while they waited for their client. */
  readonly #backedUp: Set<Watcher<unknown>> = new Set();
  readonly #periodic: Set<RevisionWatcher> = new Set();
  /** Whole watchers whose client has seen positions that this node may lack. */
  readonly #awaitingFinal: Set<FeedWatcher> = new Set();
  readonly #contact: LeaderContact = new LeaderContact((replica) => {
    for (const watcher of this.#byHandle.values()) if (watcher.isSource(replica)) this.#forcePage(watcher);
  });
  #checkedMs = 0;
  /** The epoch in which the open watches got their positions. */
  #epoch: number;
  /** Valid while there are watchers of revisions. */
  #mark: HistoryMark = { revision: 0, discontinuities: 0 };

  constructor(nodeContext: NodeContext, replicas: readonly Replica[], cache: ReadCache) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
    this.#epoch = nodeContext.epoch.value;
    this.local = new LocalWatches(nodeContext, replicas);
    this.#host = {
      nodeContext,
      replicas,
      cache,
      cursors: new CursorFormatter(nodeContext),
      lastLivePage: null,
      txnMarks: new TxnMarks(),
      report: (watcher) => this.#forcePage(watcher),
      overwritten: new OverwrittenValues(),
      sendingState: new Set(),
      replaying: new Set(),
      schedule: (watcher) => this.#schedule(watcher),
      end: (watcher, answer) => this.#end(watcher, answer),
    };
  }

  get count(): number {
    return this.#byHandle.size;
  }

  /** The last turn had no time for some watchers. */
  get isBehind(): boolean {
    return this.#sendQueue.size > 0;
  }

  /** Returns false if the cursor is invalid. */
  start(
    handle: RequestHandle,
    operation: Omit<WatchOperation, 'kind'>,
    scope: ReadonlySet<PartitionId> | null = null,
  ): boolean {
    const { options, slices } = this.#nodeContext;
    const { key, prefix, whole, cursor, pendingKeys } = operation;
    const within = narrowedTo(whole?.prefixes ?? [], operation);
    const positions =
      cursor === null || cursor === '' ? this.#appliedPositions() : parseCursor(cursor, options.region, slices);
    if (positions === null) return false;
    const start = { key, prefix, within, whole, scope, positions };
    const watcher =
      pendingKeys === undefined
        ? new FeedWatcher(this.#host, handle, start)
        : new LocalWatcher(this.#host, handle, { ...start, pendingKeys, events: this.local.events });
    if (watcher instanceof LocalWatcher) this.local.add(watcher);
    if (cursor === '' || (scope === null && isFromOtherEpoch(cursor, this.#nodeContext))) watcher.beginReset();
    else if (cursor !== null) watcher.verifyCursor();
    this.#byHandle.set(handle, watcher);
    this.#feedWatchers.add(watcher, watcher);
    if (whole !== undefined && whole.seen.length > 0) this.#awaitingFinal.add(watcher);
    watcher.startProgress();
    this.#schedule(watcher);
    return true;
  }

  /** The region must have one partition, with history. */
  startChanges(handle: RequestHandle, operation: ChangesOperation): void {
    this.#mark = markOf(this.#replicas[0] as Replica);
    const watcher = new RevisionWatcher(this.#host, handle, operation);
    this.#byHandle.set(handle, watcher);
    this.#revisionWatchers.add(operation, watcher);
    if (operation.progressEveryMs !== undefined) this.#periodic.add(watcher);
    this.#schedule(watcher);
  }

  stop(handle: RequestHandle): void {
    const watcher = this.#byHandle.get(handle);
    if (watcher === undefined) return;
    watcher.isOpen = false;
    this.#byHandle.delete(handle);
    this.#sendQueue.delete(watcher);
    this.#backedUp.delete(watcher);
    if (watcher instanceof RevisionWatcher) {
      this.#revisionWatchers.delete(watcher.operation, watcher);
      this.#periodic.delete(watcher);
      this.#host.replaying.delete(watcher);
    } else {
      this.#feedWatchers.delete(watcher, watcher);
      this.#host.sendingState.delete(watcher);
      this.#awaitingFinal.delete(watcher);
      watcher.state?.close();
      if (watcher instanceof LocalWatcher) this.local.delete(watcher);
    }
  }

  /** The watcher's connection has room for the next page. */
  ready(handle: RequestHandle): void {
    const watcher = this.#byHandle.get(handle);
    if (watcher === undefined) return;
    watcher.isWaiting = false;
    this.#backedUp.delete(watcher);
    if (watcher.hasWork) this.#schedule(watcher);
  }

  /** A watcher of revisions sends a progress page once it has sent all that this node has applied. */
  requestProgress(handle: RequestHandle): void {
    const watcher = this.#byHandle.get(handle);
    if (!(watcher instanceof RevisionWatcher)) return;
    watcher.isProgressDue = true;
    this.#schedule(watcher);
  }

  /** Ends the watches of a partition that has left this node, or all after a split (null). Returns operations that resume them. */
  detachWatches(
    partition: PartitionId | null,
  ): { readonly handle: RequestHandle; readonly operation: WatchOperation }[] {
    const { slices } = this.#nodeContext;
    if (partition !== null) this.#host.txnMarks.forget(partition);
    if ((partition ?? 0) === 0)
      for (const watcher of this.#revisionWatchers.all)
        this.#end(watcher, partition === 0 ? replicaGone : singlePartitionRequired);
    return [...this.#feedWatchers.all].flatMap((watcher) => {
      const { handle, key, prefix, within, whole, scope } = watcher;
      if (partition !== null && (scope?.has(partition) === false || (!prefix && slices.partitionOf(key) !== partition)))
        return [];
      if (watcher.endIfStateIsPartial()) return [];
      this.stop(handle);
      // The feed still has the watcher's queued changes.
      return [
        {
          handle,
          operation: { kind: 'watch' as const, key, prefix, within, ...(whole && { whole }), ...watcher.resumption },
        },
      ];
    });
  }

  /** Before watches are restarted for a split or a move: brings their positions up to date, so that the feed can resume them. */
  syncPositions(): void {
    for (const watcher of this.#feedWatchers.all) {
      if (!watcher.isLive) continue;
      // A `JoinedWatch` knows only the positions that it was sent.
      watcher.isReportDue ||= watcher.scope !== null;
      if (watcher.queued.length > 0 || watcher.scope !== null) this.#sendPage(watcher);
      else watcher.advanceToApplied();
    }
    this.#forgetSharedPages();
  }

  tick(): void {
    const { monoMs } = this.#nodeContext.now;
    if (monoMs - this.#checkedMs < checkEveryMs) return;
    this.#checkedMs = monoMs;
    for (const replica of this.#replicas) this.#contact.check(replica);
    this.local.checkDeadlines();
    for (const { progress } of this.#awaitingFinal) progress?.tick();
    for (const { handle, sentMs, operation } of this.#periodic)
      if (monoMs - sentMs >= (operation.progressEveryMs as number)) this.requestProgress(handle);
    for (const watcher of this.#backedUp) {
      if (monoMs - watcher.sentMs < stalledAfterMs) continue;
      this.#backedUp.delete(watcher);
      watcher.fallBackToReplay();
    }
  }

  onApplied(replica: Replica, batch: AppliedBatch): void {
    this.#host.txnMarks.onApplied(replica, batch);
    if (this.#feedWatchers.all.size > 0) this.#offerFeed(replica, batch);
    this.local.onApplied(batch);
    if (this.#revisionWatchers.all.size > 0 && replica.id === 0) this.#offerRevisions(replica, batch);
  }

  /**
   * Handles a snapshot that replaced the partition's state. This node has not seen the changes that the snapshot
   * skipped.
   */
  onSnapshotInstalled(replica: Replica): void {
    this.#host.txnMarks.forget(replica.id);
    for (const watcher of this.#feedWatchers.all) watcher.onSnapshotInstalled(replica);
    this.local.touchAll();
    if (replica.id === 0) this.#restartRevisions(replica);
  }

  /** The entry after the partition's applied index was undone, so no watcher may get its changes. */
  onRolledBack(replica: Replica): void {
    const isUndone = ({ origin }: EntryChanges<unknown>): boolean =>
      origin.partition === replica.id && origin.index > replica.state.applied;
    for (const watcher of this.#feedWatchers.all) {
      // A watcher that is sending the current state reads it from the replaced object.
      if (watcher.state !== null) watcher.onSnapshotInstalled(replica);
      else if (watcher.queued.some(isUndone)) watcher.fallBackToReplay();
    }
    if (replica.id === 0) this.#restartRevisions(replica);
  }

  /** Sends pages while the turn has time, to the longest-waiting watchers first. */
  flush(): void {
    if (this.#epoch !== this.#nodeContext.epoch.value) {
      this.#epoch = this.#nodeContext.epoch.value;
      // A node can learn the epoch after it has accepted cursors of an earlier one.
      for (const watcher of this.#feedWatchers.all)
        if (watcher.isResumed && watcher.state === null) watcher.beginReset();
    }
    for (const watcher of [...this.#sendQueue]) {
      this.#sendPage(watcher);
      if (!this.#nodeContext.mayRespond || !this.#nodeContext.hasTime()) break;
    }
    this.#forgetSharedPages();
  }

  #forgetSharedPages(): void {
    this.#host.lastLivePage = null;
    this.local.events.clear();
  }

  #offerFeed(replica: Replica, batch: AppliedBatch): void {
    const byGroup: ChangesByGroup<PendingEvent> = new Map();
    const origin = { partition: replica.id, index: batch.index, revisionBefore: 0 };
    for (const change of batch.changes) {
      const groups = this.#feedWatchers.matching(change.key);
      if (groups.length === 0 || !belongsTo(replica, change.key)) continue;
      const bytes = eventOverheadBytes + change.key.length + (change.value?.length ?? 0);
      addChange(byGroup, groups, { origin, event: new PendingEvent(replica, change), bytes });
    }
    // A whole watcher must also learn of a transaction's part that changed nothing, such as a delete of a missing key.
    for (const { txn, branch } of batch.txnParts)
      for (const write of writesOf(txn, branch))
        if (write.partition === replica.id)
          for (const watchers of this.#feedWatchers.matching(write.key)) changesOf(byGroup, watchers, origin);
    this.#offer(byGroup);
    if (this.#host.sendingState.size > 0) this.#retainOverwritten(replica, batch);
    if (batch.index % progressEveryEntries !== 0) return;
    for (const watcher of this.#feedWatchers.all) if (watcher.scope?.has(replica.id) === true) this.#forcePage(watcher);
  }

  #offerRevisions(replica: Replica, { index }: AppliedBatch): void {
    const mark = markOf(replica);
    if (mark.discontinuities !== this.#mark.discontinuities) return this.#restartRevisions(replica);
    const byGroup: ChangesByGroup<RevisionEvent> = new Map();
    const origin = { partition: replica.id, index, revisionBefore: this.#mark.revision };
    for (const event of latestEvents(replica.state, (key) => this.#revisionWatchers.matching(key).length > 0))
      addChange(byGroup, this.#revisionWatchers.matching(event.change.key), { origin, event, bytes: eventSize(event) });
    this.#offer(byGroup);
    this.#mark = mark;
  }

  #restartRevisions(replica: Replica): void {
    for (const watcher of this.#revisionWatchers.all) {
      watcher.restartAfter(this.#mark.revision);
      this.#schedule(watcher);
    }
    this.#mark = markOf(replica);
  }

  #offer<Event>(byGroup: ChangesByGroup<Event>): void {
    for (const [watchers, liveChanges] of byGroup) {
      for (const watcher of watchers) {
        if (!watcher.accepts(liveChanges)) continue;
        (watcher.isWaiting ? this.#backedUp : this.#sendQueue).add(watcher);
        watcher.queued.push(liveChanges);
        watcher.queuedBytes += liveChanges.bytes;
        if (watcher.queuedBytes > queuedBytesMax) watcher.fallBackToReplay();
      }
    }
  }

  #retainOverwritten(replica: Replica, { changes }: AppliedBatch): void {
    const { overwritten, sendingState } = this.#host;
    for (const change of changes) {
      if (!belongsTo(replica, change.key)) continue;
      for (const watchers of this.#feedWatchers.matching(change.key))
        for (const { state } of watchers) state?.onChange(replica, change);
    }
    const { logKeepBytes } = this.#nodeContext.options.limits;
    if (overwritten.bytes <= logKeepBytes) return;
    const retained = ({ state }: FeedWatcher): number => state?.retainedBytes ?? 0;
    for (const watcher of [...sendingState].sort((a, b) => retained(b) - retained(a))) {
      if (overwritten.bytes <= logKeepBytes) return;
      this.#end(watcher, stateTooSlow);
    }
  }

  #sendPage(watcher: Watcher<unknown>): void {
    const bytes = Math.min(pageBytesMax, this.#nodeContext.options.limits.snapshotChunkBytes);
    const page = watcher.nextPage({ events: pageEventsMax, bytes });
    this.#sendQueue.delete(watcher);
    if (page !== null) {
      watcher.isReportDue = false;
      watcher.isWaiting = awaitsReady(page);
      watcher.sentMs = this.#nodeContext.now.monoMs;
      if (watcher.queued.length > 0 && watcher.isWaiting) this.#backedUp.add(watcher);
      const isBehind = this.#hasLaggingSource(watcher);
      this.#nodeContext.countResponse(pageBytes(page));
      this.#nodeContext.answer(watcher.handle, isBehind ? { ...page, behind: true } : page);
    }
    if (watcher.hasWork) this.#schedule(watcher);
  }

  #hasLaggingSource(watcher: Watcher<unknown>): boolean {
    for (const one of this.#replicas) if (this.#contact.isBehind(one) && watcher.isSource(one)) return true;
    return false;
  }

  /** Sends a page even without events. */
  #forcePage(watcher: Watcher<unknown>): void {
    watcher.isReportDue = true;
    this.#schedule(watcher);
  }

  #schedule(watcher: Watcher<unknown>): void {
    if (watcher.isOpen && !watcher.isWaiting) this.#sendQueue.add(watcher);
  }

  #end({ handle }: Watcher<unknown>, answer: Answer): void {
    this.stop(handle);
    this.#nodeContext.answer(handle, answer);
  }

  #appliedPositions(): CursorPositions {
    return this.#replicas.map(({ id, state }) => (this.#nodeContext.slices.has(id) ? state.applied : null));
  }
}

function addChange<Event>(
  byGroup: ChangesByGroup<Event>,
  groups: readonly ReadonlySet<Watcher<Event>>[],
  { origin, event, bytes }: { readonly origin: ChangesOrigin; readonly event: Event; readonly bytes: number },
): void {
  for (const watchers of groups) {
    const liveChanges = changesOf(byGroup, watchers, origin);
    liveChanges.events.push(event);
    liveChanges.bytes += bytes;
  }
}

function changesOf<Event>(
  byGroup: ChangesByGroup<Event>,
  watchers: ReadonlySet<Watcher<Event>>,
  origin: ChangesOrigin,
): EntryChanges<Event> {
  let liveChanges = byGroup.get(watchers);
  if (liveChanges === undefined)
    byGroup.set(watchers, (liveChanges = { origin, events: [], bytes: 0, pages: watchers.size > 1 ? [] : null }));
  return liveChanges;
}

function pageBytes({ events }: Page): number {
  let bytes = 0;
  for (const { key, value } of events) bytes += eventOverheadBytes + key.length + (value?.length ?? 0);
  return bytes;
}

function markOf({ state }: Replica): HistoryMark {
  const { meta, purges } = state.values.history;
  return { revision: meta.revision, discontinuities: meta.generation + meta.restoredRevision + purges.addedCount };
}
