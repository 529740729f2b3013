import { LinkedList, type Linked } from '@skerry/base';
import type { ClientRequest, NodeAnswer, RequestHandle } from '@skerry/replica';
import type { ResponseFilter } from './access/decide.ts';
import type { HeldWrites } from './access/held-writes.ts';
import type { Caller } from './access/table.ts';
import type { Admitted, Flow } from './admission/admission-queue.ts';
import type { Rights } from './access/rights.ts';

/** Receives responses. `tag` is the number that the owner gave to the request. */
export interface RequestOwner {
  onAnswer(tag: number, answer: NodeAnswer): void;
  /** Grants the owner credit: it may have this many requests open in the admission queue. */
  onCredit?(queue: number, requests: number): void;
  /**
   * The client's own time limit, if the request's timeout only detects a missing quorum. That timeout then restarts whenever the
   * request's queue makes progress.
   */
  readonly deadlineMs?: number | undefined;
}

/** One connection, or one HTTP request, with its open requests. */
export class RequestSource {
  readonly owner: RequestOwner;
  /** Null for the node itself, which needs neither rights nor admission. */
  readonly caller: Caller | null;
  /** Indexed like the node's admission queues. Sources that share this list share their part of the node's capacity. */
  readonly flows: Flow<OpenRequest>[];
  /** A connection orders its requests and receives credit. Other sources share their flows with all requests of their caller. */
  readonly isConnection: boolean;
  readonly open: LinkedList<OpenRequest> = new LinkedList();
  /**
   * The writes that wait for schema validation (`validating`), and those that wait for the node's own access queries
   * (`held`).
   */
  validating: HeldWrites | null = null;
  held: HeldWrites | null = null;
  #tagMax = -1;

  constructor(owner: RequestOwner, caller: Caller | null, sharedFlows?: Flow<OpenRequest>[]) {
    this.owner = owner;
    this.caller = caller;
    this.flows = sharedFlows ?? [];
    this.isConnection = sharedFlows === undefined;
  }

  add(request: OpenRequest): void {
    this.open.add(request);
    this.#tagMax = Math.max(this.#tagMax, request.tag);
  }

  /** Clients count their request IDs upward, so checking a new one needs no search. */
  find(tag: number): OpenRequest | null {
    let request = tag > this.#tagMax ? null : this.open.first;
    while (request !== null && request.tag !== tag) request = request.next;
    return request;
  }
}

/** The record of one request, from the socket to the response. */
export class OpenRequest implements Linked<OpenRequest>, Admitted<OpenRequest> {
  readonly handle: RequestHandle;
  readonly source: RequestSource;
  readonly tag: number;
  readonly request: ClientRequest;
  /**
   * The arrival time. It is reset after a delay by the rate limit, so that the delay counts neither as load nor against
   * the timeout.
   */
  arrivedMs: number;
  /** Filters the responses for the caller. Null if the caller may see everything. */
  show: ResponseFilter | null = null;
  /** The caller's rights when the request was passed on, if `show` needs them. */
  admittedRights: Rights | null = null;
  /** True for an administrative operation that reached the replica. The audit log records its result. */
  isAudited = false;
  /** The node's own requests that this one waits for. */
  queries: readonly RequestHandle[] | null = null;
  /** True if the response goes through the `ResponsePacer`. */
  isPaced = false;
  waitingBytes = 0;
  flow: Flow<OpenRequest> | null = null;
  phase: Admitted<OpenRequest>['phase'] = 'started';
  isInReserve = false;
  startedMs = 0;
  finishedBefore = 0;
  list: LinkedList<OpenRequest> | null = null;
  previous: OpenRequest | null = null;
  next: OpenRequest | null = null;

  constructor(
    source: RequestSource,
    request: ClientRequest,
    { handle, tag, nowMs }: { readonly handle: RequestHandle; readonly tag: number; readonly nowMs: number },
  ) {
    this.handle = handle;
    this.source = source;
    this.tag = tag;
    this.request = request;
    this.arrivedMs = nowMs;
  }

  /** The time limit, counted from the arrival. */
  get timeoutMs(): number | null {
    const { timeoutMs } = this.request;
    const { deadlineMs } = this.source.owner;
    if (timeoutMs === null || deadlineMs === undefined || this.flow === null) return timeoutMs;
    return Math.min(deadlineMs, timeoutMs + Math.max(0, this.flow.queue.progressMs - this.arrivedMs));
  }

  /** A retried write is never rejected, because only the log can determine the outcome of the earlier attempt. */
  get rejectAfterMs(): number | null {
    return this.request.id?.retry === true ? null : this.timeoutMs;
  }
}
