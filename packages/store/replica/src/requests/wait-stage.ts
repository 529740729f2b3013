import type { PartitionId } from '@skerry/base';
import type { After, Answer, Causality } from '@skerry/api';
import type { IssuedDots } from '../offline/issued-dots.ts';
import type { Replica } from '../replica.ts';
import type { Places } from '../placement/places.ts';
import { monotonicWaitMsMax, responseSlackMs, type RequestForwarder } from './forwarding/request-forwarder.ts';
import { afterOf, isKeyRead, isQuorumlessWrite, withRemainingTime, partitionsSeenBy } from './forwarding/scope.ts';
import type { KeyReads } from '../reads/key-reads.ts';
import { isSeenIn } from '../state/regions/session-slices.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { OpenRequest } from './open-request.ts';
import { partitionsOf, type Route } from './route.ts';
import type { SubRequest } from '../messages/peer-message.ts';

/** A quorum-less write must not depend on other nodes, so it waits only briefly for the timestamps that its session has seen. */
const localWriteWaitMsMax = 250;

export interface WaitParts {
  readonly replicas: readonly Replica[];
  readonly places: Places;
  readonly forwarder: RequestForwarder;
  readonly keyReads: KeyReads;
  readonly issuedDots: IssuedDots;
  /** The next stage. */
  readonly proceed: (open: OpenRequest, request: SubRequest, route: Route) => void;
}

interface Waiter {
  readonly open: OpenRequest;
  readonly route: Route;
  /** What the replicas that serve a forwarded request still have to wait for. */
  readonly delegatedAfter: After | Causality | undefined;
  /** The waiting writes of one client and partition, in order of arrival. Null if the request is not a write. */
  readonly queue: Waiter[] | null;
  isReady: boolean;
  /** The response of a key read whose wait has used up its deadline. */
  lateAnswer: (() => Answer) | null;
}

export interface WaitCondition {
  readonly request: SubRequest;
  readonly after: After;
  readonly partitions: readonly PartitionId[];
  /** null: no limit. */
  readonly limitMs: number | null;
  readonly isOpen: () => boolean;
}

/**
 * The wait stage, which implements session guarantees (I13) for every operation. A request's `after` lists the log
 * positions that its session has seen. The request proceeds once its partitions have applied them, or is marked
 * `behind` when its time is up. The replica that serves a partition waits for it. The receiving node waits for the
 * other partitions that the response shows, such as those of a transaction.
 */
export class WaitStage {
  readonly #nodeContext: NodeContext;
  readonly #parts: WaitParts;
  /**
   * The waiting writes, by client and partition. A write must not overtake an earlier write of its client that is still
   * waiting.
   */
  readonly #queues: Map<string, Waiter[]> = new Map();
  /**
   * Requests whose wait has ended. Waits end during a partition's flush, where no request may start, so these proceed
   * in the next flush.
   */
  #ready: Waiter[] = [];

  constructor(nodeContext: NodeContext, parts: WaitParts) {
    this.#nodeContext = nodeContext;
    this.#parts = parts;
  }

  get isBehind(): boolean {
    return this.#ready.length > 0;
  }

  enter(open: OpenRequest, route: Route): void {
    const { forwarder, proceed } = this.#parts;
    const request =
      route === 'forward'
        ? forwarder.withMonotonicReads(open.request, partitionsOf(open, this.#nodeContext))
        : open.request;
    const isNext = request.id === undefined || (this.#queues.size === 0 && !this.#awaitsDots(request));
    if (request.after === undefined && isNext) proceed(open, request, route);
    else this.#wait(open, request, route);
  }

  flush(): void {
    if (this.#ready.length === 0 && this.#queues.size === 0) return;
    for (const waiter of this.#ready.splice(0)) if (waiter.queue === null) this.#proceed(waiter);
    for (const [name, queue] of this.#queues) {
      const blocked = queue.findIndex(({ open, isReady }) => open.open && !isReady);
      for (const waiter of queue.splice(0, blocked < 0 ? queue.length : blocked)) this.#proceed(waiter);
      if (queue.length === 0) this.#queues.delete(name);
    }
  }

  /**
   * Waits until the partitions have applied `after`. Calls `done` once, possibly before returning, unless `isOpen`
   * turns false first.
   */
  waitUntilApplied(
    { request, after, partitions, limitMs, isOpen }: WaitCondition,
    done: (isReached: boolean) => void,
  ): void {
    const { places, forwarder } = this.#parts;
    const { slices, now } = this.#nodeContext;
    const missing = new Map<PartitionId, Causality>();
    let isStarted = false;
    let isDone = false;
    let isReached = true;
    const isWanted = (): boolean => !isDone && isOpen();
    const report = (id: PartitionId | null, isApplied: boolean): void => {
      if (id !== null) missing.delete(id);
      isReached &&= isApplied;
      if (!isStarted || missing.size > 0 || !isWanted()) return;
      isDone = true;
      done(isReached);
    };
    for (const id of partitions) {
      const positions = after.partitions.find(({ partition }) => partition === id % slices.roots);
      if (positions === undefined || !isSeenIn(positions, slices.of(id), slices.roots)) continue;
      missing.set(id, positions);
      const causality = places.isRemote(id) ? undefined : this.#parts.replicas[id]?.causality;
      const wanted = {
        after: positions,
        operation: request.operation,
        isStateless: after.once === true,
        isOpen: isWanted,
        run: () => report(id, true),
      };
      if (causality === undefined)
        forwarder.waitAt(
          id,
          { operation: request.operation, after: { ...after, partitions: [positions], waitMs: limitMs } },
          { isOpen: isWanted, done: (isApplied) => report(id, isApplied) },
        );
      else if (causality.isSatisfied(wanted)) missing.delete(id);
      else if (limitMs === 0 || causality.isUnreachable(positions)) report(id, false);
      else if (after.once === true && causality.hasTimedOutBefore(positions)) report(id, false);
      else causality.wait(wanted);
    }
    isStarted = true;
    report(null, true);
    if (isDone || limitMs === null) return;
    // A remote node enforces the limit itself, and its response needs time to arrive.
    const graceMs = [...missing.keys()].some((id) => places.isRemote(id)) ? responseSlackMs : 0;
    this.#nodeContext.atDeadline(now.monoMs + limitMs + graceMs, isWanted, () => {
      // With `once`, remember the positions that did not arrive, so that later requests do not wait for them again.
      if (after.once === true && isWanted())
        for (const [id, positions] of missing)
          if (!places.isRemote(id)) this.#parts.replicas[id]?.causality.recordTimeout(positions);
      missing.clear();
      report(null, false);
    });
  }

  #wait(open: OpenRequest, request: SubRequest, route: Route): void {
    const own = partitionsOf(open, this.#nodeContext);
    const { operation } = request;
    // A watch can move from one serving node to another, so the receiving node waits for it.
    const isDelegated = route !== 'serve' && request.after !== undefined && operation.kind !== 'watch';
    const delegatedAfter = isDelegated ? request.after : undefined;
    const waiter: Waiter = {
      open,
      route,
      delegatedAfter,
      queue: this.#queueOf(open, own),
      isReady: false,
      lateAnswer: null,
    };
    const isFirst = (waiter.queue?.push(waiter) ?? 1) === 1;
    const awaitSession = (): void => this.#awaitSession(waiter, request, own);
    // The session's wait may take half of the request's time, and the later stages need some too.
    if (this.#awaitsDots(request)) this.#parts.issuedDots.whenKnown((request.timeoutMs ?? Infinity) / 4, awaitSession);
    else awaitSession();
    if (waiter.isReady && isFirst) {
      waiter.queue?.pop();
      return this.#proceed(waiter);
    }
    open.stage = 'wait';
    if (!isFirst && request.timeoutMs !== null)
      this.#nodeContext.atDeadline(
        this.#nodeContext.now.monoMs + request.timeoutMs / 2,
        () => open.open,
        () => this.#endUpTo(waiter),
      );
  }

  #awaitsDots({ operation }: SubRequest): boolean {
    return this.#parts.issuedDots.isAwaited && isQuorumlessWrite(operation);
  }

  #awaitSession(waiter: Waiter, request: SubRequest, own: readonly PartitionId[]): void {
    const { open, route, delegatedAfter } = waiter;
    const { operation } = request;
    const after = afterOf(request, (own[0] ?? 0) % this.#nodeContext.slices.roots);
    if (after === null) return this.#end(waiter, true);
    const partitions = [...(delegatedAfter === undefined ? own : []), ...this.#otherPartitionsOf(open, own)];
    const limitMs = this.#waitMsMaxOf(open, after, route);
    // A watch that starts from now would miss the changes made while it waits.
    const isFromNow = operation.kind === 'watch' && operation.cursor === null && request.waitOnly !== true;
    const condition = { request, after, partitions, limitMs: isFromNow ? 0 : limitMs, isOpen: () => open.open };
    this.waitUntilApplied(condition, (isReached) => this.#end(waiter, isReached));
    const replica = this.#parts.replicas[own[0] ?? -1];
    const usesDeadline = limitMs !== null && limitMs === request.timeoutMs && request.waitOnly !== true;
    if (!waiter.isReady && usesDeadline && route === 'serve' && isKeyRead(operation) && replica !== undefined)
      waiter.lateAnswer = this.#parts.keyReads.prepareFallback(replica, operation, () => open.open);
  }

  #end(waiter: Waiter, isReached: boolean): void {
    if (waiter.isReady) return;
    waiter.isReady = true;
    waiter.open.behind = !isReached;
    if (waiter.open.stage === 'wait') this.#ready.push(waiter);
  }

  /**
   * Ends the waits of `last` and of the writes queued before it, because `last` needs the rest of its time to be
   * served.
   */
  #endUpTo(last: Waiter): void {
    const { queue, open } = last;
    if (queue !== null && open.open)
      for (const waiter of queue.slice(0, queue.indexOf(last) + 1)) this.#end(waiter, false);
  }

  #proceed({ open, route, delegatedAfter, lateAnswer }: Waiter): void {
    if (!open.open) return;
    if (open.behind && lateAnswer !== null) return open.answer(lateAnswer());
    const { after: _, ...served } = open.request;
    const request = delegatedAfter === undefined ? served : { ...served, after: delegatedAfter };
    this.#parts.proceed(open, withRemainingTime(request, this.#nodeContext.now.monoMs - open.sinceMs), route);
  }

  #queueOf({ request: { id, operation } }: OpenRequest, [partition]: readonly PartitionId[]): Waiter[] | null {
    // A lease must be renewed in time, and the order of renewals does not matter.
    if (id === undefined || operation.kind === 'leaseKeepAlive') return null;
    const name = `${id.client} ${partition}`;
    const queue = this.#queues.get(name) ?? [];
    this.#queues.set(name, queue);
    return queue;
  }

  /**
   * The partitions that the response depends on besides those that serve it. Clients know only the initial partitions, and conclude
   * from a key read that the node has everything they named, so a key read depends on all descendants of its initial partition.
   */
  #otherPartitionsOf({ request, partitions }: OpenRequest, own: readonly PartitionId[]): readonly PartitionId[] {
    const { slices } = this.#nodeContext;
    const [first = 0] = own;
    const after = partitions === null ? afterOf(request, first % slices.roots) : null;
    const all = isKeyRead(request.operation)
      ? slices.descendantsOf(first)
      : partitionsSeenBy(request, own, this.#nodeContext);
    return after === null
      ? []
      : all.filter((id) => !own.includes(id) && this.#parts.forwarder.mayBeMissingWrites(id, after));
  }

  #waitMsMaxOf({ request, partitions }: OpenRequest, { waitMs }: After, route: Route): number | null {
    const { operation, timeoutMs, waitOnly, id } = request;
    const isRead = isKeyRead(operation);
    const limitMs = Math.min(
      waitMs ?? Infinity,
      // A key read has a response ready at its deadline. Any other request keeps half of its time for the later stages.
      (timeoutMs ?? Infinity) / (waitOnly === true || (isRead && route === 'serve') ? 1 : 2),
      isQuorumlessWrite(operation) ? localWriteWaitMsMax : Infinity,
      isRead && route !== 'serve' && waitMs === null ? monotonicWaitMsMax : Infinity,
      // The forwarding node retries a write that takes longer, and the retry would lose its place in the queue.
      id !== undefined && partitions !== null ? this.#nodeContext.options.timing.forwardRetryMs / 2 : Infinity,
    );
    return limitMs === Infinity ? null : Math.floor(limitMs);
  }
}
