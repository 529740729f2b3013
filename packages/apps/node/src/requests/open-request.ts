import { LinkedList, type Linked } from '@skerry/base';
import type { Answer, ClientRequest, Effects, NodeAnswer, RequestHandle } from '@skerry/replica';
import type { ResponseFilter } from '../access/decide.ts';
import type { HeldWrites } from '../access/held-writes.ts';
import type { Caller } from '../callers/table.ts';
import type { Admitted, Flow } from '../admission/admission-queue.ts';
import type { Rights } from '../callers/rights.ts';

/**
 * The connection or API call that opened a request, and receives its responses. `tag` identifies the request; see
 * {@link OpenRequest.tag}.
 */
export interface RequestOwner {
  onAnswer(tag: number, answer: NodeAnswer): void;
  /** The write has begun to wait for other regions. */
  onParked?(tag: number): void;
  /** Grants the owner flow-control credit: it may have this many requests open in the admission queue `queueId`. */
  onCredit?(queueId: number, requests: number): void;
  /**
   * The client's overall timeout, as a duration. It is set if the request's own `timeoutMs` serves only to detect a
   * missing quorum. That shorter timeout then restarts whenever the request's queue makes progress, up to this limit.
   */
  readonly overallTimeoutMs?: number | undefined;
  /** No client waits for its requests, so they are left out of the request latencies. */
  readonly isBackground?: boolean;
}

/** The part of the table of open requests that its stages use. */
export interface RequestTable {
  get(handle: RequestHandle): OpenRequest | undefined;
  newHandle(): RequestHandle;
  open(owner: RequestOwner, request: ClientRequest, caller: Caller | null): RequestHandle;
  deliver(answers: Effects['answers']): void;
}

/** Sends a query for the check of `open`, with the node's own privileges. The promise stays pending if `open` ends first. */
export function askFor(open: OpenRequest, query: ClientRequest, table: RequestTable): Promise<Answer> {
  return new Promise((resolve) => {
    if (table.get(open.handle) === undefined) return;
    const handle = table.open({ onAnswer: (_, answer) => resolve(answer) }, query, null);
    (open.authorizationQueries ??= []).push(handle);
  });
}

/**
 * One connection, or one HTTP request, with its open requests. `owner` receives the responses, and `caller` is the
 * identity whose rights apply.
 */
export class RequestSource {
  readonly owner: RequestOwner;
  /** Null for the node itself, which needs neither rights nor admission. */
  readonly caller: Caller | null;
  /**
   * The client's {@link Flow} (its requests and credit) in each admission queue that it has used, at the index of that
   * queue. Admission control treats each such array as one client, so sources that share it share one client's
   * capacity.
   */
  readonly flows: Flow<OpenRequest>[];
  /**
   * True for a connection of the native protocol, whose reads must not overtake its queued writes, and which receives
   * credit. Other sources share their flows with all requests of their caller.
   */
  readonly isConnection: boolean;
  readonly open: LinkedList<OpenRequest> = new LinkedList();
  /** Writes that wait for schema validation, and later writes of the same keys. Null until first needed. */
  awaitingValidation: HeldWrites | null = null;
  /** Likewise for requests that wait for their authorization queries; see {@link OpenRequest.authorizationQueries}. */
  awaitingAuthorization: HeldWrites | null = null;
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

/**
 * The state of one request, from its arrival until its last response. {@link Admitted} documents the fields that
 * admission control maintains, and {@link Linked} those that link the request into its source's list.
 */
export class OpenRequest implements Linked<OpenRequest>, Admitted<OpenRequest> {
  /** The node's ID for the request, unique across all clients. The core's responses carry it. */
  readonly handle: RequestHandle;
  readonly source: RequestSource;
  /** The client's ID for the request, unique only within its connection. It is 0 for a request without a connection. */
  readonly tag: number;
  readonly request: ClientRequest;
  /**
   * The arrival time. It is reset after a delay by the rate limit, so that the delay counts neither as load nor against
   * the timeout.
   */
  arrivedMs: number;
  /** Filters the responses for the caller. Null if the caller may see everything. */
  responseFilter: ResponseFilter | null = null;
  /**
   * The caller's rights when the request was passed to the core. `responseFilter` uses them if the token expires
   * before the response.
   */
  admittedRights: Rights | null = null;
  /** True for an administrative operation that reached the core, or a change of schemas or rules. The audit log records its result. */
  isAudited = false;
  /** Set if a client's request reached the core before the region was synchronized. It replaces a response that finds nothing. */
  unsynchronizedError: Answer | null = null;
  /**
   * The reads that the node issued itself to authorize or validate this request, such as a lookup of a lease's keys.
   * They are canceled together with this request.
   */
  authorizationQueries: RequestHandle[] | null = null;
  /** True if the response goes through the `ResponsePacer`, which spreads a burst of read responses over time. */
  isPaced = false;
  /**
   * The size of the request, which counts against its queue's memory limit. It is measured only for reads in a
   * *patient* queue, which lets them wait until their deadline instead of rejecting them early under load.
   */
  requestBytes = 0;
  flow: Flow<OpenRequest> | null = null;
  phase: Admitted<OpenRequest>['phase'] = 'started';
  /** True if the request uses one of the slots that are reserved for clients with few requests. */
  usesReservedSlot = false;
  startedMs = 0;
  /** How many requests of the queue had finished when this one started. */
  finishedCountAtStart = 0;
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

  /** The effective timeout, counted from the arrival; see {@link RequestOwner.overallTimeoutMs}. */
  get timeoutMs(): number | null {
    const { timeoutMs } = this.request;
    const { overallTimeoutMs } = this.source.owner;
    if (timeoutMs === null || overallTimeoutMs === undefined || this.flow === null) return timeoutMs;
    return Math.min(overallTimeoutMs, timeoutMs + Math.max(0, this.flow.queue.lastProgressMs - this.arrivedMs));
  }

  /**
   * The timeout by which admission control decides to reject a waiting request, or null if it must not. A retried write
   * is never rejected, because only the log can determine the outcome of the earlier attempt.
   */
  get rejectAfterMs(): number | null {
    return this.request.id?.retry === true ? null : this.timeoutMs;
  }
}
