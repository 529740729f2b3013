import {
  filterList,
  keyStateBytes,
  mapList,
  type Answer,
  type ChangeEvent,
  type ChangesAnswer,
  type ChangesOperation,
  type CompactedAnswer,
  type FrontEndCall,
} from '@skerry/api';
import { errorOf, EtcdError, knownError } from '../errors.ts';
import type { Event, WatchCreateRequest, WatchRequest, WatchResponse } from '../generated/rpc.ts';
import { clamp, intervalOf, isUnbounded, keyValueOf, noKeys } from './keys.ts';
import { revisionProbe } from './range.ts';
import type { StreamCall, StreamHandler } from './service.ts';

/** In a response, this ID means that the watch was not created, or that the progress is that of the whole stream. */
const noWatchId = -1n;
/** The interval of `progress_notify` that Kubernetes recommends. etcd's default is ten minutes. */
const progressEveryMs = 5_000;
/** The size at which etcd splits a response for a watch with `fragment`. */
const fragmentBytesMax = 1.5 * 1_024 * 1_024;
const filter = { noPut: 0, noDelete: 1 } as const;
const eventType = { put: 0, delete: 1 } as const;

interface Watch {
  readonly id: bigint;
  readonly changes: FrontEndCall;
  readonly startRevision: number;
  readonly wantsPuts: boolean;
  readonly wantsDeletes: boolean;
  readonly wantsProgress: boolean;
  readonly wantsFragments: boolean;
  /** The client has been told that the watch exists. */
  isCreated: boolean;
  /** Every event up to this revision has been sent. */
  coveredRevision: number;
}

/** One `Watch` call. It handles one request at a time, so that responses are in the order of their requests. */
export class WatchStream implements StreamHandler<WatchRequest> {
  readonly #call: StreamCall<WatchResponse>;
  readonly #watches = new Map<bigint, Watch>();
  /** The watches whose next page waits until the client has read more. */
  readonly #paused = new Set<Watch>();
  /** The watches that a progress request still waits for; null without such a request. */
  #progressAwaited: Set<Watch> | null = null;
  /** The highest revision of any event that was sent. */
  #eventRevision = 0;
  #nextId = 0n;
  /** The operation whose response the current request waits for. */
  #awaited: FrontEndCall | null = null;

  constructor(call: StreamCall<WatchResponse>) {
    this.#call = call;
  }

  get isBusy(): boolean {
    return this.#awaited !== null;
  }

  onRequest({ createRequest, cancelRequest, progressRequest }: WatchRequest): void {
    if (createRequest !== null) this.#create(createRequest);
    else if (cancelRequest !== null) this.#cancel(cancelRequest.watchId);
    else if (progressRequest !== null) this.#requestProgress([...this.#watches.values()]);
  }

  /** The watches continue. */
  onRequestsEnd(): void {}

  onDrain(): void {
    for (const watch of this.#paused) watch.changes.ready();
    this.#paused.clear();
  }

  /** A token can expire while no event arrives. */
  onTick(): void {
    const problem = this.#call.caller.problem();
    if (problem === null) return;
    for (const watch of this.#watches.values())
      if (watch.isCreated) this.#onAnswer(watch, { kind: 'error', ...problem });
  }

  onEnd(): void {
    this.#progressAwaited = null;
    this.#awaited?.cancel();
    for (const watch of this.#watches.values()) this.#remove(watch);
  }

  #create(request: WatchCreateRequest): void {
    const operation = this.#operationOf(request);
    if (typeof operation === 'string') return this.#sendWithHeader(notCreated(operation));
    const watch: Watch = {
      id: request.watchId === 0n ? this.#freeId() : request.watchId,
      changes: this.#call.caller.call(operation, null, { onAnswer: (answer) => this.#onAnswer(watch, answer) }),
      startRevision: request.startRevision,
      wantsPuts: !request.filters.includes(filter.noPut),
      wantsDeletes: !request.filters.includes(filter.noDelete),
      wantsProgress: request.progressNotify,
      wantsFragments: request.fragment,
      isCreated: false,
      coveredRevision: 0,
    };
    this.#watches.set(watch.id, watch);
    this.#call.connection.watchCount++;
    this.#awaited = watch.changes;
  }

  /** The operation for a new watch, or the reason to refuse it. */
  #operationOf(request: WatchCreateRequest): ChangesOperation | string {
    const { rangeEnd, startRevision } = request;
    const key = request.key.length === 0 ? Buffer.of(0) : request.key;
    const { watchesMax } = this.#call.member.host.limits();
    if (startRevision < 0) return knownError('compacted').message;
    if (rangeEnd.length > 0 && !isUnbounded(rangeEnd) && key.compare(rangeEnd) >= 0)
      return 'mvcc: watcher range is empty';
    if (request.watchId !== 0n && this.#watches.has(request.watchId))
      return 'mvcc: duplicate watch ID provided on the WatchStream';
    if (this.#call.connection.watchCount >= watchesMax)
      return `skerry: this connection has ${watchesMax} watches; cancel one, or raise the limit watchesMax`;
    try {
      return {
        kind: 'changes',
        ...(request.key.length === 0 && rangeEnd.length === 0 ? noKeys : intervalOf({ key, rangeEnd })),
        ...(startRevision > 0 && { fromRevision: clamp(startRevision) }),
        ...(request.prevKv && { previous: true }),
        ...(request.progressNotify && { progressEveryMs }),
      };
    } catch (error) {
      if (error instanceof EtcdError) return error.message;
      throw error;
    }
  }

  #freeId(): bigint {
    while (this.#watches.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #cancel(id: bigint): void {
    const watch = this.#watches.get(id);
    if (watch === undefined) return;
    this.#remove(watch);
    this.#sendWithHeader({ watchId: id, canceled: true });
  }

  #remove(watch: Watch): void {
    if (!this.#watches.delete(watch.id)) return;
    watch.changes.cancel();
    this.#call.connection.watchCount--;
    this.#paused.delete(watch);
    this.#progressAwaited?.delete(watch);
  }

  /** Sends a response for which no page supplies the revision. */
  #sendWithHeader(response: WatchResponse): void {
    const { caller, member, timeoutMs } = this.#call;
    this.#awaited = caller.whenLimited('serve').call(revisionProbe(false), timeoutMs, {
      onAnswer: (answer) => {
        const revision = (answer.kind === 'range' ? answer.summary?.revision : undefined) ?? 0;
        this.#call.send({ ...response, header: member.header(revision) });
        this.#finishProgress();
        this.#takeNextRequest();
      },
    });
  }

  #takeNextRequest(): void {
    this.#awaited = null;
    this.#call.readRequests();
  }

  #onAnswer(watch: Watch, answer: Answer): void {
    const wasCreated = watch.isCreated;
    try {
      if (answer.kind === 'changes') this.#onPage(watch, answer);
      else if (answer.kind === 'compacted') this.#onCompacted(watch, answer);
      else if (answer.kind === 'error') this.#onError(watch, errorOf(answer, this.#call.hasToken));
      else throw new Error(`a watch got the response ${answer.kind}`);
      this.#finishProgress();
      if (!wasCreated) this.#takeNextRequest();
    } catch (error) {
      // The stream must not continue with a gap.
      this.#call.end(this.#call.member.errorFor(error));
    }
  }

  #confirm(watch: Watch, { latestRevision, term }: ChangesAnswer | CompactedAnswer): void {
    watch.isCreated = true;
    this.#call.send({ header: this.#call.member.header(latestRevision, term), watchId: watch.id, created: true });
  }

  #onPage(watch: Watch, page: ChangesAnswer): void {
    if (!watch.isCreated) {
      this.#confirm(watch, page);
      // The client applies the stream's progress to every watch that it knows of.
      if (this.#progressAwaited !== null) this.#requestProgress([watch]);
    }
    watch.coveredRevision = page.revision;
    if (page.events.length > 0) this.#sendEvents(watch, page);
    else if (page.progress === true && this.#progressAwaited?.delete(watch) !== true) {
      if (watch.wantsProgress && page.revision >= watch.startRevision && !this.#call.isCongested)
        this.#call.send({ header: this.#call.member.header(page.revision, page.term), watchId: watch.id });
    }
  }

  #sendEvents(watch: Watch, page: ChangesAnswer): void {
    const changes = filterList(page.events, ({ deleted }) => (deleted === true ? watch.wantsDeletes : watch.wantsPuts));
    if (changes.length > 0) {
      const header = this.#call.member.header(page.revision, page.term);
      const parts = watch.wantsFragments ? fragmentsOf(changes) : [changes];
      for (const part of parts) {
        const events = mapList(part, 'etcd', eventOf);
        this.#call.send({ header, watchId: watch.id, fragment: part !== parts.at(-1), events });
      }
      this.#eventRevision = Math.max(this.#eventRevision, page.revision);
    }
    if (this.#call.isCongested) this.#paused.add(watch);
    else watch.changes.ready();
  }

  #onCompacted(watch: Watch, answer: CompactedAnswer): void {
    if (!watch.isCreated) this.#confirm(watch, answer);
    this.#remove(watch);
    const header = this.#call.member.header(answer.latestRevision, answer.term);
    this.#call.send({ header, watchId: watch.id, canceled: true, compactRevision: answer.compactRevision });
  }

  #onError(watch: Watch, error: EtcdError): void {
    // A client resumes the watches of a broken stream, on another node if it knows one. It gives up a canceled watch.
    if (error.status === 'UNAVAILABLE') return this.#call.end(error);
    this.#remove(watch);
    const cancelReason = cancelReasonOf(error);
    const response = watch.isCreated ? { watchId: watch.id, canceled: true, cancelReason } : notCreated(cancelReason);
    // The caller may have no right to know the revision.
    this.#call.send({ ...response, header: this.#call.member.header(0) });
  }

  #requestProgress(watches: readonly Watch[]): void {
    if (watches.length === 0) return;
    this.#progressAwaited ??= new Set();
    for (const watch of watches) {
      this.#progressAwaited.add(watch);
      watch.changes.progress();
    }
  }

  /** Responds to a progress request, once every watch has reached the same revision. */
  #finishProgress(): void {
    if (this.#progressAwaited?.size !== 0) return;
    this.#progressAwaited = null;
    const watches = [...this.#watches.values()].filter(({ isCreated }) => isCreated);
    const lagging = watches.filter(({ coveredRevision }) => coveredRevision < this.#eventRevision);
    if (lagging.length > 0 || watches.length === 0) return this.#requestProgress(lagging);
    const revision = watches.reduce((lowest, { coveredRevision }) => Math.min(lowest, coveredRevision), Infinity);
    // A client would resume a watch that starts later from this revision, so etcd sends nothing then.
    if (watches.every(({ startRevision }) => startRevision <= revision))
      this.#call.send({ header: this.#call.member.header(revision), watchId: noWatchId });
  }
}

function notCreated(cancelReason: string): WatchResponse {
  return { watchId: noWatchId, created: true, canceled: true, cancelReason };
}

/** etcd reports a failed access check as Go prints a gRPC error, and its client compares the whole text. */
function cancelReasonOf({ status, message }: EtcdError): string {
  if (!message.startsWith('etcdserver:')) return message;
  const code = status.toLowerCase().replaceAll(/(?:^|_)(\w)/g, (_, letter: string) => letter.toUpperCase());
  return `rpc error: code = ${code} desc = ${message}`;
}

function eventOf(change: ChangeEvent): Event {
  return {
    type: change.deleted === true ? eventType.delete : eventType.put,
    kv: keyValueOf(change),
    prevKv: change.previous && keyValueOf(change.previous),
  };
}

function fragmentsOf(changes: readonly ChangeEvent[]): (readonly ChangeEvent[])[] {
  const fragments: ChangeEvent[][] = [];
  let bytes = Infinity;
  for (const change of changes) {
    const size = keyStateBytes(change) + (change.previous === undefined ? 0 : keyStateBytes(change.previous));
    if (bytes + size > fragmentBytesMax) {
      fragments.push([]);
      bytes = 0;
    }
    fragments.at(-1)?.push(change);
    bytes += size;
  }
  return fragments.length === 1 ? [changes] : fragments;
}
