import type { PartitionId } from '@skerry/base';
import type { Answer, ControlOperation, WatchEvent } from '@skerry/api';
import type { Partition } from '../partition.ts';
import { parentOf } from '../state/slice.ts';
import type { AppliedBatch } from '../state/state-machine.ts';
import type { RequestHandle, WatchPage } from '../turn/replica-api.ts';
import type { Turn } from '../turn/turn.ts';
import { errorAnswer } from '../writes/answers.ts';
import { formatCursor, isFromOtherEpoch, parseCursor, withEpoch, type CursorPositions } from './cursors.ts';
import { LeaderContact } from './leader-contact.ts';
import { PrefixTable } from './prefix-table.ts';
import {
  belongsTo,
  EventBatch,
  eventBytes,
  eventOverheadBytes,
  PendingEvent,
  type WatchTarget,
} from './watch-events.ts';
import { feedRanges, readFeed } from './watch-feed.ts';
import { hasRoom, OverwrittenValues, WatchState, type PageRoom } from './watch-state.ts';

/** One log entry's changes to a key or prefix. All of its watchers share this object, and there can be thousands. */
interface News {
  readonly events: PendingEvent[];
  bytes: number;
}

interface Watcher extends WatchTarget {
  readonly handle: RequestHandle;
  /** The partitions that it covers as a source of a `JoinedWatch`; null: all, for a client. */
  readonly scope: ReadonlySet<PartitionId> | null;
  /** By partition: changes of entries up to here were sent, or are in `news`. */
  positions: CursorPositions;
  news: News[];
  newsBytes: number;
  /** The feed has changes after `positions` that are not in `news`; new ones join them there. */
  isReplaying: boolean;
  /** Its cursor has positions in the halves of a split that this node has yet to apply. One index cannot stand for both, so it waits. */
  awaitsSplit: boolean;
  /** The state that is being sent; null: it follows the changes. */
  state: WatchState | null;
}

/** Ends a watch that has sent a part of a state and would have to start over. */
export const stateBroken: Answer = errorAnswer(
  'NO_LEADER',
  'the state that the watch was sending is no longer available: start the watch again',
);

export type WatchOperation = Extract<ControlOperation, { kind: 'watch' }>;

/** A page of the current state, or of the changes that a watcher missed. */
const pageEventsMax = 500;
const pageBytesMax = 256 * 1_024;
/** More than one turn produces. A watcher with a larger backlog is served from the feed instead. */
const newsBytesMax = 8 * 1_024 * 1_024;
/** An idle watch that serves another node reports its position after so many entries, while the feed can still resume it from there. */
const progressEveryEntries = 1_000;

const contactCheckEveryMs = 250;

const stateTooSlow: Answer = errorAnswer(
  'OVERLOADED',
  'too much data changed while the watch was sending its state: start the watch again and read faster, or raise limits.logKeepBytes',
);

/**
 * Watches of the committed values of this node's partitions. A cursor holds the applied index of each partition, so any node of the region
 * can resume it. If the feed no longer has the changes since, the watcher gets the current state, marked `reset`.
 */
export class Watches {
  readonly #turn: Turn;
  readonly #partitions: readonly Partition[];
  readonly #byHandle: Map<RequestHandle, Watcher> = new Map();
  readonly #byKey: PrefixTable<Watcher> = new PrefixTable();
  readonly #byPrefix: PrefixTable<Watcher> = new PrefixTable();
  readonly #due: Set<Watcher> = new Set();
  readonly #sendingState: Set<Watcher> = new Set();
  readonly #overwritten: OverwrittenValues = new OverwrittenValues();
  readonly #contact: LeaderContact = new LeaderContact((partition) => {
    for (const watcher of this.#byHandle.values()) if (isSource(watcher, partition)) this.#report(watcher);
  });
  #contactCheckedMs = 0;
  /** The epoch in which the open watches got their positions. */
  #epoch: number;

  constructor(turn: Turn, partitions: readonly Partition[]) {
    this.#turn = turn;
    this.#partitions = partitions;
    this.#epoch = turn.epoch.value;
  }

  get count(): number {
    return this.#byHandle.size;
  }

  /** Returns false if the cursor is invalid. */
  start(
    handle: RequestHandle,
    { key, prefix, cursor }: { key: string; prefix: boolean; cursor: string | null },
    scope: ReadonlySet<PartitionId> | null = null,
  ): boolean {
    const { options, slices } = this.#turn;
    const positions = cursor === null || cursor === '' ? this.#applied() : parseCursor(cursor, options.region, slices);
    if (positions === null) return false;
    const watcher: Watcher = {
      handle,
      key,
      prefix,
      scope,
      positions,
      news: [],
      newsBytes: 0,
      isReplaying: true,
      awaitsSplit: false,
      state: null,
    };
    if (cursor === '' || (scope === null && isFromOtherEpoch(cursor, this.#turn))) this.#beginReset(watcher);
    else if (cursor !== null) this.#verifyCursor(watcher);
    this.#byHandle.set(handle, watcher);
    (prefix ? this.#byPrefix : this.#byKey).add(key, watcher);
    // The first page carries the cursor, so it is sent even without events.
    this.#due.add(watcher);
    return true;
  }

  /**
   * A cursor ahead of this node normally comes from a node that has applied more. If it is still ahead once this node has caught up with the
   * leader, it comes from a history that was lost, as in a restore, and waiting for its index would skip changes.
   */
  #verifyCursor(watcher: Watcher): void {
    const { slices } = this.#turn;
    const { handle, positions } = watcher;
    const splitting: Set<number> = new Set();
    for (let id = slices.roots; id < positions.length; id++) {
      if (positions[id] == null || slices.has(id)) continue;
      let ancestor = id;
      while (!slices.has(ancestor)) ancestor = parentOf(ancestor, slices.roots).id;
      splitting.add(ancestor);
    }
    const isOpen = (): boolean =>
      this.#byHandle.get(handle) === watcher && watcher.positions === positions && watcher.state === null;
    for (const partition of this.#sourcesOf(watcher)) {
      const { id } = partition;
      const isAhead = (): boolean => splitting.has(id) || (positions[id] as number) > partition.state.applied;
      if (!isAhead()) continue;
      watcher.awaitsSplit ||= splitting.has(id);
      const serve = (): void => {
        if (isOpen() && isAhead()) this.#beginReset(watcher);
      };
      partition.linearize({ serve, isOpen });
    }
  }

  /** Ends the watches of a partition that has left this node, or all after a split (null). Returns operations that resume them. */
  takeOf(partition: PartitionId | null): { readonly handle: RequestHandle; readonly operation: WatchOperation }[] {
    const { slices } = this.#turn;
    return [...this.#byHandle.values()].flatMap((watcher) => {
      const { handle, key, prefix, scope } = watcher;
      if (partition !== null && (scope?.has(partition) === false || (!prefix && slices.partitionOf(key) !== partition)))
        return [];
      if (this.#endBroken(watcher)) return [];
      this.stop(handle);
      // The feed still has the changes in `news`.
      const cursor = this.#cursorOf(watcher);
      return [{ handle, operation: { kind: 'watch' as const, key, prefix, cursor } }];
    });
  }

  /** Before watches are restarted for a split or a move: brings their positions up to date, so that the feed can resume them. */
  tellAll(): void {
    for (const watcher of this.#byHandle.values()) {
      if (watcher.state !== null || watcher.isReplaying) continue;
      // A `JoinedWatch` knows only the positions that it was sent.
      if (watcher.news.length > 0 || watcher.scope !== null) this.#sendNews(watcher);
      else this.#passApplied(watcher);
    }
  }

  stop(handle: RequestHandle): void {
    const watcher = this.#byHandle.get(handle);
    if (watcher === undefined) return;
    this.#byHandle.delete(handle);
    this.#due.delete(watcher);
    this.#sendingState.delete(watcher);
    watcher.state?.close();
    (watcher.prefix ? this.#byPrefix : this.#byKey).delete(watcher.key, watcher);
  }

  tick(): void {
    const { monoMs } = this.#turn.now;
    if (monoMs - this.#contactCheckedMs < contactCheckEveryMs) return;
    this.#contactCheckedMs = monoMs;
    for (const partition of this.#partitions) this.#contact.check(partition);
  }

  /** Sends a page even without events. A watcher that waits for {@link ready} gets its next page anyway. */
  #report(watcher: Watcher): void {
    if (watcher.state === null && !watcher.isReplaying) this.#due.add(watcher);
  }

  applied(partition: Partition, batch: AppliedBatch): void {
    if (this.#byHandle.size === 0) return;
    const newsOf: Map<ReadonlySet<Watcher>, News> = new Map();
    for (const change of batch.changes) {
      let event: PendingEvent | null = null;
      for (const watchers of this.#watching(change.key)) {
        if (event === null && !belongsTo(partition, change.key)) break;
        event ??= new PendingEvent(partition, change);
        let news = newsOf.get(watchers);
        if (news === undefined) newsOf.set(watchers, (news = { events: [], bytes: 0 }));
        news.events.push(event);
        news.bytes += eventOverheadBytes + change.key.length + (change.value?.length ?? 0);
      }
    }
    for (const [watchers, news] of newsOf)
      for (const watcher of watchers) this.#offer(watcher, news, { partition: partition.id, index: batch.index });
    if (this.#sendingState.size > 0) this.#retainOverwritten(partition, batch);
    if (batch.index % progressEveryEntries !== 0) return;
    for (const watcher of this.#byHandle.values()) if (watcher.scope?.has(partition.id) === true) this.#report(watcher);
  }

  #retainOverwritten(partition: Partition, { changes }: AppliedBatch): void {
    for (const change of changes) {
      if (!belongsTo(partition, change.key)) continue;
      for (const watchers of this.#watching(change.key))
        for (const { state } of watchers) state?.changed(partition, change);
    }
    const { logKeepBytes } = this.#turn.options.limits;
    if (this.#overwritten.bytes <= logKeepBytes) return;
    const retained = ({ state }: Watcher): number => state?.retainedBytes ?? 0;
    for (const { handle } of [...this.#sendingState].sort((a, b) => retained(b) - retained(a))) {
      if (this.#overwritten.bytes <= logKeepBytes) return;
      this.stop(handle);
      this.#turn.answer(handle, stateTooSlow);
    }
  }

  #watching(key: string): readonly ReadonlySet<Watcher>[] {
    const ofKey = this.#byKey.at(key);
    const ofPrefixes = this.#byPrefix.of(key);
    return ofKey === undefined ? ofPrefixes : [ofKey, ...ofPrefixes];
  }

  /** A snapshot replaced the state: changes in between were not seen here. */
  installed(partition: Partition): void {
    for (const watcher of this.#byHandle.values()) {
      if (!isSource(watcher, partition) || watcher.state?.isReading(partition) === false) continue;
      // A cursor from a node that is ahead can already cover the snapshot.
      if (watcher.state === null && (watcher.positions[partition.id] as number) >= partition.state.applied) continue;
      if (!this.#endBroken(watcher)) this.#beginReset(watcher);
    }
  }

  /**
   * A client that has a part of a state would take the next state for its rest, and keep the keys that were deleted in between. So the
   * watch ends, and the client starts it again. Returns false if no part of a state was sent.
   */
  #endBroken({ handle, state }: Watcher): boolean {
    if (state?.isBegun !== true) return false;
    this.stop(handle);
    this.#turn.answer(handle, stateBroken);
    return true;
  }

  /** The watcher's connection has room for the next page. */
  ready(handle: RequestHandle): void {
    const watcher = this.#byHandle.get(handle);
    if (watcher !== undefined && (watcher.state !== null || watcher.isReplaying)) this.#due.add(watcher);
  }

  /** The last turn had no time for some watchers. */
  get isBehind(): boolean {
    return this.#due.size > 0;
  }

  /** Sends pages while the turn has time, to the longest-waiting watchers first. */
  flush(): void {
    if (this.#epoch !== this.#turn.epoch.value) {
      this.#epoch = this.#turn.epoch.value;
      // A node can learn of a recovery after it has accepted cursors from before it.
      for (const watcher of this.#byHandle.values()) if (watcher.state === null) this.#beginReset(watcher);
    }
    for (const watcher of [...this.#due]) {
      this.#due.delete(watcher);
      if (watcher.awaitsSplit) continue;
      if (watcher.state !== null) this.#sendState(watcher, watcher.state);
      else if (watcher.isReplaying) this.#sendMissed(watcher);
      else this.#sendNews(watcher);
      if (!this.#turn.hasTime()) return;
    }
  }

  #offer(watcher: Watcher, news: News, at: { readonly partition: PartitionId; readonly index: number }): void {
    if (watcher.scope?.has(at.partition) === false) return;
    if (watcher.state !== null || watcher.isReplaying || at.index <= (watcher.positions[at.partition] as number))
      return;
    this.#due.add(watcher);
    watcher.news.push(news);
    watcher.newsBytes += news.bytes;
    if (watcher.newsBytes <= newsBytesMax) return;
    forgetNews(watcher);
    watcher.isReplaying = true;
  }

  #sendNews(watcher: Watcher): void {
    const batch = new EventBatch();
    for (const { events } of watcher.news) for (const event of events) batch.add(event);
    this.#send(watcher, batch.events);
  }

  #send(watcher: Watcher, events: readonly WatchEvent[], reset?: 'more' | 'last'): void {
    forgetNews(watcher);
    if (reset === undefined && !watcher.isReplaying) this.#passApplied(watcher);
    const answer: WatchPage = {
      kind: 'watch',
      events,
      cursor: this.#cursorOf(watcher),
      ...(this.#partitions.some((one) => this.#contact.isBehind(one) && isSource(watcher, one))
        ? { behind: true }
        : {}),
      ...(reset === undefined ? {} : { reset }),
      ...(watcher.isReplaying && reset === undefined ? { more: true as const } : {}),
    };
    this.#turn.answer(watcher.handle, answer);
  }

  /** Empty within a state, which cannot be resumed. */
  #cursorOf({ state, positions, scope }: Watcher): string {
    if (state !== null) return '';
    const cursor = formatCursor(this.#turn.options.region, positions, this.#turn.slices);
    return scope === null ? withEpoch(cursor, this.#turn) : cursor;
  }

  #passApplied(watcher: Watcher): void {
    const { positions } = watcher;
    for (const one of this.#partitions)
      if (isMeant(watcher, one)) positions[one.id] = Math.max(positions[one.id] as number, one.state.applied);
  }

  #sourcesOf(watcher: Watcher): readonly Partition[] {
    return this.#partitions.filter((one) => isSource(watcher, one));
  }

  #applied(): CursorPositions {
    return this.#partitions.map(({ id, state }) => (this.#turn.slices.has(id) ? state.applied : null));
  }

  #beginReset(watcher: Watcher): WatchState {
    forgetNews(watcher);
    watcher.isReplaying = false;
    watcher.awaitsSplit = false;
    watcher.state?.close();
    watcher.state = new WatchState(
      watcher,
      this.#partitions.filter((one) => isMeant(watcher, one)),
      this.#overwritten,
    );
    this.#sendingState.add(watcher);
    this.#due.add(watcher);
    return watcher.state;
  }

  #pageRoom(): PageRoom {
    return { events: pageEventsMax, bytes: Math.min(pageBytesMax, this.#turn.options.limits.snapshotChunkBytes) };
  }

  /** The page after this one waits for {@link ready}, so that a large state never piles up in a connection. */
  #sendState(watcher: Watcher, state: WatchState): void {
    this.#due.delete(watcher);
    const events = state.nextPage(this.#pageRoom());
    if (!state.isDone) return this.#send(watcher, events, 'more');
    this.#sendingState.delete(watcher);
    watcher.state = null;
    watcher.positions = state.positions;
    watcher.isReplaying = this.#sourcesOf(watcher).some(
      ({ id, state: { applied } }) => state.positions[id] !== applied,
    );
    this.#send(watcher, events, 'last');
    if (watcher.isReplaying) this.#due.add(watcher);
  }

  /** The next page of what the watcher missed, each change in order; the one after it waits for {@link ready}. */
  #sendMissed(watcher: Watcher): void {
    const batch = new EventBatch();
    const room = this.#pageRoom();
    for (const partition of this.#sourcesOf(watcher)) {
      const position = watcher.positions[partition.id] as number;
      const ranges = feedRanges(this.#partitions, partition, position + 1);
      if (ranges === null) return this.#sendState(watcher, this.#beginReset(watcher));
      for (const { index, changes } of readFeed(partition, ranges, watcher)) {
        if (!hasRoom(room)) return this.#send(watcher, batch.events);
        for (const change of changes) {
          const event = batch.add(new PendingEvent(partition, change));
          room.events--;
          room.bytes -= event === null ? 0 : eventBytes(event);
        }
        watcher.positions[partition.id] = index;
      }
      watcher.positions[partition.id] = Math.max(position, partition.state.applied);
    }
    watcher.isReplaying = false;
    this.#send(watcher, batch.events);
  }
}

function isMeant({ scope }: Watcher, { id, turn }: Partition): boolean {
  return scope === null ? turn.slices.has(id) : scope.has(id);
}

/** The partition can hold a watched key. */
function isSource(watcher: Watcher, partition: Partition): boolean {
  return (
    isMeant(watcher, partition) && (watcher.prefix || partition.turn.slices.partitionOf(watcher.key) === partition.id)
  );
}

function forgetNews(watcher: Watcher): void {
  watcher.news = [];
  watcher.newsBytes = 0;
}
