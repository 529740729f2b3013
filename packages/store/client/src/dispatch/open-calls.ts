import { knowsAddedFields } from '@skerry/protocol';
import { NumberTable } from '@skerry/base';
import type { CallEntry, CallRequest, StreamEntry } from './call-entry.ts';
import type { LocalWrites } from './local-writes.ts';
import { countAwaited, type Route } from './route.ts';
import { SendQueue } from './send-queue.ts';
import { isForLeader, isQuorumless } from './traits.ts';

/** A lease's TTL runs from when its grant is sent, so grants use more credit and wait in the client rather than on the node. */
const leaseGrantCredit = 4;
/** Calls with `regions` stay open throughout an outage, so they must leave part of a connection's limit to the other calls. */
const regionCallsMax = 512;

export interface RouteTable {
  readonly main: Route;
  /** The current partition of a call for a leader. It differs from the request's initial partition after a split. */
  groupOf(request: CallRequest): number;
  toLeader(request: CallRequest, nowMs: number): Route;
  readonly localWrites: LocalWrites;
}

type Entry = CallEntry | StreamEntry;

/** The requests that have been sent, by request ID, and the calls that wait to be sent. */
export class OpenCalls {
  readonly #byId = new NumberTable<Entry>();
  /**
   * The send queues. Calls for a leader are keyed by their current partition, and other calls by -1 minus their
   * admission queue.
   */
  readonly #queues: Map<number, SendQueue<CallEntry>> = new Map();
  readonly #routes: RouteTable;
  #lastId = 0;
  #waitingCount = 0;
  #regionCallCount = 0;

  constructor(routes: RouteTable) {
    this.#routes = routes;
  }

  get isAnyWaiting(): boolean {
    return this.#waitingCount > 0;
  }

  unusedId(): number {
    do this.#lastId = nextRequestId(this.#lastId);
    while (this.#byId.has(this.#lastId));
    return this.#lastId;
  }

  find(requestId: number): Entry | undefined {
    return this.#byId.get(requestId);
  }

  idsOn(route: Route): number[] {
    return this.#byId.entries().flatMap(([requestId, entry]) => (entry.route === route ? requestId : []));
  }

  /** True if a new non-blocking call should be rejected immediately, because its queue is overloaded and full. */
  rejectsOnArrival(request: CallRequest): boolean {
    if (this.#waitingCount === 0 || request.timeoutMs === null || request.outlastsOverload || request.queue === null)
      return false;
    const queue = this.#queueOf(request);
    if (!queue.policy.rejectsOnArrival(queue.waiting.size, request.timeoutMs)) return false;
    queue.policy.arrived();
    queue.rejectedCount++;
    return true;
  }

  /** If this returns false, the call is queued and {@link drain} passes it on later. */
  maySend(entry: CallEntry, nowMs: number): boolean {
    if (entry.requestId !== null || entry.request.queue === null) return true;
    if (entry.queuedMs !== null) return false;
    const queue = (entry.queue = this.#queueOf(entry.request));
    const isNext = queue.waiting.size === 0 && this.#hasRoom(queue, entry, nowMs);
    if (isNext && !this.#mustDefer(queue, entry)) return true;
    entry.queuedMs = nowMs;
    this.#waitingCount++;
    if (isNext) queue.deferred.add(entry);
    else {
      queue.waiting.add(entry);
      queue.policy.arrived();
    }
    return false;
  }

  /** Passes on, in order, the queued calls that may be sent now, and those that have waited too long. */
  drain(nowMs: number, next: (entry: CallEntry, isRejected: boolean) => void): void {
    if (this.#waitingCount === 0) return;
    for (const queue of this.#queues.values()) {
      const { waiting, deferred, policy } = queue;
      policy.update(nowMs);
      for (const entry of deferred.entries) {
        if (this.#exceedsRegionCalls(entry) || !this.#hasRoom(queue, entry, nowMs)) break;
        this.dequeue(entry);
        next(entry, false);
      }
      for (const entry of waiting) {
        const timeoutMs = entry.request.outlastsOverload ? null : entry.request.timeoutMs;
        const waitedMs = nowMs - (entry.queuedMs ?? nowMs);
        const isRejected = timeoutMs !== null && !entry.call.mayBeApplied && policy.rejects(waitedMs, timeoutMs);
        if (!isRejected && !this.#hasRoom(queue, entry, nowMs)) break;
        if (isRejected) queue.rejectedCount++;
        else policy.served();
        if (!isRejected && this.#mustDefer(queue, entry)) {
          waiting.delete(entry);
          deferred.add(entry);
          continue;
        }
        this.dequeue(entry);
        next(entry, isRejected);
      }
      queue.reportRejections();
    }
  }

  dequeue(entry: CallEntry): void {
    if (entry.queuedMs === null) return;
    entry.queuedMs = null;
    if (entry.queue?.waiting.delete(entry) === false) entry.queue.deferred.delete(entry);
    this.#waitingCount--;
  }

  /** The route of a call that may be sent now. */
  routeOf({ queue, detour }: CallEntry): Route {
    return detour ?? queue?.pipeline.route ?? this.#routes.main;
  }

  add(entry: Entry, nowMs: number): number {
    const requestId = (entry.requestId = this.unusedId());
    this.#byId.set(requestId, entry);
    entry.route = this.#routes.main;
    if ('stream' in entry) return requestId;
    entry.sentMs = nowMs;
    entry.firstSentMs ??= nowMs;
    entry.pipeline = entry.queue?.pipeline ?? null;
    entry.route = this.routeOf(entry);
    countOpen(entry, 1);
    if (!entry.request.patient && entry.request.unhurriedMs === undefined) setAwaited(entry, true);
    if ((entry.request.regions ?? 1) !== 1) this.#regionCallCount++;
    if (isQuorumless(entry.request.operation)) this.#routes.localWrites.sent(entry.request.partition ?? 0, nowMs);
    return requestId;
  }

  remove(entry: Entry): void {
    if (entry.requestId === null || !this.#byId.delete(entry.requestId)) return;
    entry.requestId = null;
    if ('stream' in entry) return;
    countOpen(entry, -1);
    setAwaited(entry, false);
    if ((entry.request.regions ?? 1) !== 1) this.#regionCallCount--;
    if (isQuorumless(entry.request.operation)) this.#routes.localWrites.left(entry.request.partition ?? 0);
  }

  /**
   * Removes the requests that were sent on `route` (on any route if null), and returns them in the order in which they
   * were sent. `isOf` restricts this to calls for the leaders of some partitions. The calls that wait behind them leave
   * their queues too, so that the caller can queue everything again in order.
   */
  takeAll(route: Route | null, isOf: ((group: number) => boolean) | null = null): readonly Entry[] {
    const age = (id: number): number => (this.#lastId - id) >>> 0;
    const isTaken = (entry: Entry): boolean =>
      (route === null || entry.route === route) &&
      (isOf === null || ('call' in entry && isForLeader(entry.request) && isOf(this.#routes.groupOf(entry.request))));
    const taken = this.#byId
      .entries()
      .filter(([, entry]) => isTaken(entry))
      .sort(([a], [b]) => age(b) - age(a))
      .map(([, entry]) => entry);
    for (const entry of taken) this.remove(entry);
    for (const [group, { waiting, deferred, pipeline }] of this.#queues) {
      if (route !== null && route !== this.#routes.main && route !== pipeline.route) continue;
      if (isOf === null || (group >= 0 && isOf(group)))
        for (const entry of [...deferred.entries, ...waiting]) this.dequeue(entry);
    }
    return taken;
  }

  #mustDefer({ deferred }: SendQueue<CallEntry>, entry: CallEntry): boolean {
    return this.#exceedsRegionCalls(entry) || deferred.sharesKeyWith(entry);
  }

  #exceedsRegionCalls({ request }: CallEntry): boolean {
    return (request.regions ?? 1) !== 1 && this.#regionCallCount >= regionCallsMax;
  }

  #hasRoom(queue: SendQueue<CallEntry>, { request }: CallEntry, nowMs: number): boolean {
    const route = isForLeader(request) ? this.#routes.toLeader(request, nowMs) : this.#routes.main;
    return queue.hasRoom(route, request.queue as number, nowMs);
  }

  #queueOf(request: CallRequest): SendQueue<CallEntry> {
    const group = isForLeader(request) ? this.#routes.groupOf(request) : -1 - (request.queue as number);
    let queue = this.#queues.get(group);
    if (queue === undefined) this.#queues.set(group, (queue = new SendQueue(this.#routes.main)));
    return queue;
  }
}

function countOpen({ request, pipeline, route }: CallEntry, change: 1 | -1): void {
  if (route === null || pipeline === null) return;
  pipeline.open += change;
  route.credit.use(
    request.queue as number,
    request.operation.kind === 'leaseGrant' ? leaseGrantCredit * change : change,
  );
}

/** Sets whether a healthy node would respond promptly to this open call. While any such call is open, the client pings a quiet node. */
export function setAwaited(entry: CallEntry, isAwaited: boolean): void {
  const { route } = entry;
  if (route === null || entry.isAwaited === isAwaited) return;
  entry.isAwaited = isAwaited;
  countAwaited(route, isAwaited ? 1 : -1);
}

/** Request IDs have 32 bits. A `cancel` message with one of the two highest announces a feature instead. */
export function nextRequestId(last: number): number {
  return (last + 1) % knowsAddedFields.requestId;
}
