import {
  inInterval,
  intervalBytesMax,
  mapList,
  type ChangeEvent,
  type ChangesAnswer,
  type ChangesOperation,
  type KeyState,
} from '@skerry/api';
import type { Replica } from '../replica.ts';
import type { RegisterVersion } from '../state/history/chunk.ts';
import { stateOf } from '../state/history/interval-reader.ts';
import { TrimmedMeanwhile, type Steps } from '../state/history/reader.ts';
import { replayPage, type ReplayPage, type RevisionEvent } from '../state/history/replay.ts';
import { QuietSpans, quietSpansBytes } from '../state/watch/quiet-spans.ts';
import type { RequestHandle } from '../node/core-api.ts';
import { errorAnswer } from '../writes/answers.ts';
import { historyDisabled } from '../history/history-queries.ts';
import { isWithin } from '../reads/narrowed.ts';
import type { PageRoom } from './watch-state.ts';
import { sharedEvents, Watcher, type EntryChanges, type WatchHost } from './watcher.ts';

/** A page of live changes is larger than a replayed page, so that a watcher keeps up with the writes of a busy turn. */
const livePageBytes = 1_024 * 1_024;

/** A page that takes several turns holds its events meanwhile, so only this many are under way at a time. */
const replaysMax = 8;

const revisionTooLarge = errorAnswer(
  'LIMIT_EXCEEDED',
  `the events of one revision exceed ${intervalBytesMax} bytes; watch fewer keys, or start at a later revision`,
);

/** A `changes` watch. Its position is a revision of the region's one partition, and it replays the history. */
export class RevisionWatcher extends Watcher<RevisionEvent> {
  readonly operation: ChangesOperation;
  isProgressDue = false;
  readonly #host: WatchHost;
  /**
   * Changes up to this revision were sent, or are not wanted. A live watcher with no queued changes is implicitly at
   * the latest revision or beyond, so that a write costs nothing for the watchers of other keys.
   */
  #position: number;
  /** The page that is being replayed. */
  #replaySteps: Steps<ReplayPage | null> | null = null;

  constructor(host: WatchHost, handle: RequestHandle, operation: ChangesOperation) {
    super(handle);
    this.#host = host;
    this.operation = operation;
    const { revision } = this.#replica.state.header.history;
    this.#position = Math.max(0, (operation.fromRevision ?? revision + 1) - 1);
    this.isReplaying = this.#position < revision;
  }

  override get hasWork(): boolean {
    return this.isProgressDue || super.hasWork;
  }

  isSource({ id }: Replica): boolean {
    return id === 0;
  }

  accepts({ origin: { revisionBefore } }: EntryChanges<RevisionEvent>): boolean {
    this.#advanceTo(revisionBefore);
    return !this.isReplaying;
  }

  /**
   * Falls back to replay, because live changes after `revision` will not be delivered, and queued or half-replayed
   * changes may be outdated.
   */
  restartAfter(revision: number): void {
    this.#advanceTo(revision);
    this.#cancelReplay();
    this.fallBackToReplay();
  }

  nextPage(room: PageRoom): ChangesAnswer | null {
    const { revision } = this.#replica.state.header.history;
    if (this.isReplaying) return this.isReportDue ? this.#page([]) : this.#replay(room);
    if (this.queued.length > 0 && !this.isReportDue) {
      const liveChanges = this.takeQueued(livePageBytes);
      const all =
        liveChanges.length === 1
          ? (liveChanges[0] as EntryChanges<RevisionEvent>).events
          : liveChanges.flatMap(({ events }) => events);
      const last = this.queued.length === 0 ? revision : (all.at(-1) as RevisionEvent).change.revision;
      const events = all.filter((event) => this.#isNew(event));
      return this.#pageOf({ events: sharedEvents(events, liveChanges), revision: last });
    }
    this.#advanceTo(revision);
    if (this.isReportDue) return this.#page([]);
    if (!this.isProgressDue) return null;
    this.isProgressDue = false;
    return { ...this.#page([]), progress: true };
  }

  get #replica(): Replica {
    return this.#host.replicas[0] as Replica;
  }

  #advanceTo(revision: number): void {
    if (!this.isReplaying && this.queued.length === 0) this.#position = Math.max(this.#position, revision);
  }

  #cancelReplay(): void {
    this.#replaySteps = null;
    this.#host.replaying.delete(this);
  }

  #isNew({ change: { key, revision } }: RevisionEvent): boolean {
    return revision > this.#position && isWithin(key, this.operation);
  }

  #replay(room: PageRoom): ChangesAnswer | null {
    const { state } = this.#replica;
    const meta = state.header.history;
    if (!meta.isEnabled) return this.#end(historyDisabled);
    // The first revision of a region that began with history has no changes, so none of them is lost.
    const first = Math.max(meta.compactedRevision, meta.oldestMs === 0 ? 0 : meta.oldestRevision + 1);
    if (this.#position + 1 < first) return this.#endCompacted(first);
    const { replaying } = this.#host;
    if (this.#replaySteps === null && replaying.size >= replaysMax) return null;
    replaying.add(this);
    const steps = (this.#replaySteps ??= replayPage(state, {
      after: Math.max(this.#position, meta.oldestRevision),
      isWatched: (key) => inInterval(key, this.operation) && isWithin(key, this.operation),
      quiet: this.#quietSpans(),
      withPrevious: this.operation.previous === true,
      room,
    }));
    try {
      let step = steps.next();
      while (step.done !== true && this.#host.nodeContext.hasTime()) step = steps.next();
      if (step.done !== true) return null;
      this.#cancelReplay();
      if (step.value === null) return this.#end(revisionTooLarge);
      this.isReplaying = step.value.revision < meta.revision;
      return this.#pageOf(step.value, meta.compactedRevision);
    } catch (error) {
      if (!(error instanceof TrimmedMeanwhile)) throw error;
      return this.#endCompacted(meta.oldestRevision + 1);
    }
  }

  #quietSpans(): QuietSpans {
    const { key, end, within } = this.operation;
    const name = JSON.stringify(['history', this.#replica.state.header.history.generation, key, end, within]);
    return this.#host.cache.getOrCreate(name, quietSpansBytes, () => new QuietSpans());
  }

  /** The page ends before a revision that wrote a purged value, and the watch ends there. */
  #pageOf({ events, revision }: ReplayPage, compactedRevision = 0): ChangesAnswer | null {
    const purged = this.operation.keysOnly === true ? undefined : events.find(({ version }) => version?.value === null);
    const end = purged?.change.revision ?? revision + 1;
    const shown = purged === undefined ? events : events.filter(({ change }) => change.revision < end);
    if (purged !== undefined && shown.length === 0) return this.#endCompacted(end + 1);
    if (purged !== undefined) this.fallBackToReplay();
    this.#position = Math.max(this.#position, end - 1);
    if (shown.length === 0) return null;
    // Only live changes are shared between watchers, and no compaction applies to them.
    const form = this.operation.keysOnly === true ? 'keys' : 'values';
    const name = this.operation.previous === true ? `${form} and previous` : form;
    return this.#page(mapList(shown, name, (event) => this.#eventOf(event, compactedRevision)));
  }

  #eventOf({ change: { key, revision, previous }, version }: RevisionEvent, compactedRevision: number): ChangeEvent {
    const shown = (one: RegisterVersion): KeyState =>
      stateOf(key, one, this.operation.keysOnly === true ? null : one.value);
    const event: ChangeEvent =
      version === null
        ? { key, value: null, createRevision: 0, modRevision: revision, changeCount: 0, deleted: true }
        : shown(version);
    // As in etcd, the state before the compacted revision is gone.
    const hasPrevious = this.operation.previous === true && previous?.value != null && revision > compactedRevision;
    return hasPrevious ? Object.assign(event, { previous: shown(previous) }) : event;
  }

  #page(events: readonly ChangeEvent[]): ChangesAnswer {
    const { state, currentTerm: term } = this.#replica;
    const latestRevision = state.header.history.revision;
    return { kind: 'changes', events, revision: Math.min(this.#position, latestRevision), latestRevision, term };
  }

  #endCompacted(compactRevision: number): null {
    const { latestRevision, term } = this.#page([]);
    return this.#end({ kind: 'compacted', compactRevision, latestRevision, term });
  }

  #end(answer: Parameters<WatchHost['end']>[1]): null {
    this.#host.end(this, answer);
    return null;
  }
}
