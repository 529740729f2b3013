import type { NodeId, PartitionId } from '@skerry/base';
import { noProgress, PendingKeys, type StatePart, type WholeProgress } from '@skerry/api';
import { formatCursor, isFromOtherEpoch, parseCursor, withEpoch, type CursorPositions } from '../../watch/cursors.ts';
import { behindAfterMs } from '../../watch/leader-contact.ts';
import { stateBroken, type WatchOperation } from '../../watch/feed-watcher.ts';
import type { RequestHandle, WatchPage } from '../../node/core-api.ts';
import type { NodeContext } from '../../node/node-context.ts';
import { HintWatches } from './hint-watches.ts';
import type { RequestForwarder } from './request-forwarder.ts';
import type { SubRequests, SentSubRequest } from './sub-requests.ts';

interface Context {
  readonly nodeContext: NodeContext;
  readonly forwarder: RequestForwarder;
  readonly subRequests: SubRequests;
}

interface ClientWatch {
  readonly handle: RequestHandle;
  readonly operation: WatchOperation;
  readonly partitions: readonly PartitionId[];
  /** Called when the watch has terminated with an error. */
  readonly onOver: () => void;
}

/** The watch of some partitions on one node. */
interface Source {
  readonly partitions: readonly PartitionId[];
  readonly sent: SentSubRequest;
  /** The source has another page, and waits until the client has room. */
  isWaiting: boolean;
  /** The client has received part of this source's state. */
  isStatePartlySent: boolean;
}

/** The maximum number of events that may be buffered while the state is sent. Beyond it, the watch starts over. */
const bufferedEventsMax = 50_000;
const retryMs = 50;

/**
 * Merges the watches of several nodes into one watch with an ordinary cursor. If one node has to send its full state,
 * all nodes do so in turn, because a client drops the keys that a state lacks.
 */
export class JoinedWatch {
  readonly #context: Context;
  readonly #watch: ClientWatch;
  /** For each partition, the log index up to which the client has the changes, or null if it is not known yet. */
  readonly #positions: CursorPositions;
  readonly #sources: Set<Source> = new Set();
  /** The partitions whose state is still to be sent. Empty while the watch follows changes. */
  #unsent: readonly PartitionId[] = [];
  /** The client has received a part of the state. */
  #isStatePartlySent = false;
  /** Changes that wait for the end of the state, or until every source has reported where it starts. */
  #buffered: { readonly source: Source; readonly page: WatchPage }[] = [];
  /** The time since which each partition has had no responding source. */
  readonly #silentSinceMs: Map<PartitionId, number> = new Map();
  /** Partitions that have been silent for too long, or whose source reports `behind`. */
  readonly #behind: Set<PartitionId> = new Set();
  /** For a whole watch, the parts of the state so far. */
  #stateParts: StatePart[] = [];
  /** Incremented to cancel scheduled retries. */
  #generation = 0;
  /** Null unless this is a local watch. */
  readonly #local: { readonly keys: PendingKeys; readonly hints: HintWatches } | null = null;

  constructor(context: Context, watch: ClientWatch) {
    this.#context = context;
    this.#watch = watch;
    const { options, slices } = context.nodeContext;
    const { cursor, pendingKeys, whole } = watch.operation;
    if (pendingKeys !== undefined)
      this.#local = {
        keys: new PendingKeys(pendingKeys, { isWhole: whole !== undefined }),
        hints: new HintWatches(context, watch.operation, (events, progress) =>
          this.#send({ kind: 'watch', events, cursor: this.#cursor(), behind: true }, progress),
        ),
      };
    const known = cursor ? parseCursor(cursor, options.region, slices) : null;
    this.#positions = known ?? Array.from({ length: slices.count }, () => null);
    if (cursor === '' || isFromOtherEpoch(cursor, context.nodeContext)) this.#startOver();
    else this.#follow(watch.partitions);
  }

  /**
   * Stops the watch, and returns an operation that resumes it. If it cannot be resumed, sends the client an error and
   * returns null.
   */
  detach(): WatchOperation | null {
    this.stop();
    const { handle, operation } = this.#watch;
    if (this.#isStatePartlySent) {
      this.#context.nodeContext.answer(handle, stateBroken);
      return null;
    }
    const cursor = this.#unsent.length > 0 ? '' : this.#hasPositions() ? this.#cursor() : null;
    return { ...operation, cursor, ...this.#local?.keys.resume(cursor) };
  }

  stop(): void {
    this.#generation++;
    for (const { sent } of this.#sources) sent.cancel();
    this.#sources.clear();
    this.#local?.hints.stop();
  }

  /** The client has room for the next page. */
  ready(): void {
    const waiting = [...this.#sources].filter(({ isWaiting }) => isWaiting);
    if (waiting.length === 0) return this.#requestState();
    for (const source of waiting) {
      source.isWaiting = false;
      source.sent.ready();
    }
  }

  #follow(partitions: readonly PartitionId[]): void {
    for (const { to, partitions: some } of this.#context.forwarder.groupByNode(partitions)) {
      if (to === null) {
        if (this.#unsent.length === 0 && this.#hasPositions()) for (const id of some) this.#local?.hints.start(id);
        this.#retry(some, () => this.#follow(some));
      } else if (this.#local?.keys.resume(null).cursor === '') return this.#startOver();
      else this.#open(to, some, this.#hasPositions(some) ? this.#cursorWithoutEpoch() : null);
    }
  }

  /** Requests the next node's part of the state, unless a node is still sending its part. */
  #requestState(): void {
    if ([...this.#sources].some((source) => this.#sendsState(source))) return;
    for (const { to, partitions } of this.#context.forwarder.groupByNode(this.#unsent))
      if (to !== null) return this.#open(to, partitions, '');
    if (this.#unsent.length > 0) this.#retry(this.#unsent, () => this.#requestState());
  }

  #open(to: NodeId, partitions: readonly PartitionId[], cursor: string | null): void {
    this.#local?.hints.stop(partitions);
    const sent = this.#context.subRequests.send({
      to,
      partitions,
      request: {
        operation: { ...this.#watch.operation, cursor, ...this.#local?.keys.resume(cursor) },
        timeoutMs: null,
      },
      // After an error, such as too many watches, another attempt can succeed.
      onAnswer: (answer) => (answer.kind === 'watch' ? this.#onPage(source, answer) : this.#onSourceLost(source)),
      onEnd: () => this.#onSourceLost(source),
    });
    const source: Source = { partitions, sent, isWaiting: false, isStatePartlySent: false };
    this.#sources.add(source);
  }

  #onSourceLost(source: Source): void {
    if (!this.#sources.delete(source)) return;
    // The replacement source resumes from the client's position, and so sends these pages again.
    this.#buffered = this.#buffered.filter((one) => one.source !== source);
    if (source.isStatePartlySent) return this.#startOver();
    const { partitions } = source;
    this.#retry(partitions, () => (this.#sendsState(source) ? this.#requestState() : this.#follow(partitions)));
  }

  /** Schedules another attempt, and notifies the client when the partitions have had no source for too long. */
  #retry(partitions: readonly PartitionId[], run: () => void): void {
    const { nodeContext } = this.#context;
    const { monoMs } = nodeContext.now;
    const generation = this.#generation;
    nodeContext.at(monoMs + retryMs, () => generation === this.#generation && run());
    const wasBehind = this.#behind.size > 0;
    for (const id of partitions) {
      const sinceMs = this.#silentSinceMs.get(id) ?? monoMs;
      this.#silentSinceMs.set(id, sinceMs);
      if (monoMs - sinceMs >= behindAfterMs) this.#behind.add(id);
    }
    if (!wasBehind && this.#behind.size > 0 && this.#unsent.length === 0 && this.#hasPositions()) this.#sendChanges();
  }

  #onPage(source: Source, page: WatchPage): void {
    for (const id of source.partitions) {
      this.#silentSinceMs.delete(id);
      if (page.behind === true) this.#behind.add(id);
      else this.#behind.delete(id);
    }
    if (page.reset !== undefined) return this.#sendsState(source) ? this.#sendState(source, page) : this.#startOver();
    this.#buffered.push({ source, page });
    if (this.#unsent.length > 0) {
      if (this.#buffered.reduce((sum, one) => sum + one.page.events.length, 0) > bufferedEventsMax) this.#startOver();
      else if (page.more === true) source.sent.ready();
      return;
    }
    source.isWaiting = page.more === true;
    const responded = new Set(this.#buffered.flatMap((one) => one.source.partitions));
    if (this.#hasPositions(this.#watch.partitions.filter((id) => !responded.has(id)))) this.#sendChanges();
  }

  /**
   * Restarts with a full state. A client that has received part of a state must request the new one itself; see
   * {@link stateBroken}.
   */
  #startOver(): void {
    this.stop();
    if (this.#isStatePartlySent) {
      this.#context.nodeContext.answer(this.#watch.handle, stateBroken);
      return this.#watch.onOver();
    }
    this.#buffered = [];
    this.#stateParts = [];
    this.#positions.fill(null);
    this.#unsent = this.#watch.partitions;
    this.#requestState();
  }

  #sendState(source: Source, { events, cursor, reset, whole }: WatchPage): void {
    source.isWaiting = source.isStatePartlySent = reset === 'more';
    if (reset === 'last') {
      this.#advance(source, cursor);
      this.#stateParts.push(...(whole?.parts ?? []));
      this.#unsent = this.#unsent.filter((id) => !source.partitions.includes(id));
    }
    this.#isStatePartlySent = this.#unsent.length > 0;
    if (this.#isStatePartlySent) return this.#send({ kind: 'watch', events, cursor: '', reset: 'more' }, noProgress);
    this.#send(
      { kind: 'watch', events, cursor: this.#cursor(), reset: 'last' },
      { ...noProgress, parts: this.#stateParts },
    );
    if (this.#buffered.length > 0) this.#sendChanges();
  }

  #sendChanges(): void {
    const buffered = this.#buffered.splice(0);
    // Positions advance only now, because a client that resumes from an earlier page must still get these changes.
    for (const { source, page } of buffered) this.#advance(source, page.cursor);
    const more = buffered.some(({ source }) => source.isWaiting) ? { more: true as const } : {};
    const pages = buffered.map(({ page }) => page);
    const events = pages.flatMap((page) => page.events);
    this.#send({ kind: 'watch', events, cursor: this.#cursor(), ...more }, joinProgress(pages));
  }

  #send(plain: WatchPage, whole: WholeProgress): void {
    this.#local?.keys.note(plain.events);
    const page = this.#watch.operation.whole === undefined ? plain : { ...plain, whole };
    const marked: WatchPage = this.#behind.size > 0 ? { ...page, behind: true } : page;
    this.#context.nodeContext.answer(this.#watch.handle, marked);
  }

  #advance({ partitions }: Source, cursor: string): void {
    const { options, slices } = this.#context.nodeContext;
    const reported = parseCursor(cursor, options.region, slices);
    for (const id of partitions) this.#positions[id] = reported?.[id] ?? this.#positions[id] ?? 0;
  }

  #sendsState({ partitions }: Source): boolean {
    return partitions.some((id) => this.#unsent.includes(id));
  }

  #hasPositions(partitions: readonly PartitionId[] = this.#watch.partitions): boolean {
    return partitions.every((id) => this.#positions[id] !== null);
  }

  /** Sources get no epoch, because this node has checked it. */
  #cursorWithoutEpoch(): string {
    const { options, slices } = this.#context.nodeContext;
    return formatCursor(options.region, this.#positions, slices);
  }

  #cursor(): string {
    return withEpoch(this.#cursorWithoutEpoch(), this.#context.nodeContext);
  }
}

function joinProgress(pages: readonly WatchPage[]): WholeProgress {
  const all = pages.map(({ whole }) => whole ?? noProgress);
  return {
    parts: [],
    spans: all.flatMap(({ spans }) => spans),
    synced: all.flatMap(({ synced }) => synced),
    final: all.flatMap(({ final }) => final),
  };
}
