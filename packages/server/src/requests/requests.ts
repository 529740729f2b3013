import { assertPresent, Latencies, Latency, NumberTable } from '@skerry/base';
import { isWrite, parseTicket, partitionOf, partitionOfQueue, queueOf, type RequestMessage } from '@skerry/protocol';
import { type Answer, type ClientRequest, type NodeAnswer, type Effects, type RequestHandle } from '@skerry/replica';
import { isAdministration, keysNamedBy } from '../access/decide.ts';
import { RateLimitDelays } from '../access/delays.ts';
import {
  asPendingCheck,
  authorizeViolations,
  reauthorizeWatch,
  checkAccess,
  unauthenticated,
  type PendingAccessCheck,
  type AccessResult,
  type RequestAccess,
} from '../access/guard.ts';
import { HeldWrites } from '../access/held-writes.ts';
import { OpenChanges } from '../access/open-changes.ts';
import { operationBytes, overLimitOf } from '../access/rate-limit.ts';
import { noRights } from '../access/rights.ts';
import { changesSchemas } from '../access/schema-changes.ts';
import { callerKey, type Caller } from '../access/table.ts';
import { WatchRights, type OpenWatch } from '../access/watch-rights.ts';
import { AdmissionQueue, creditMin, Flow, type AdmissionHost } from '../admission/admission-queue.ts';
import { ResponsePacer } from '../admission/response-pacer.ts';
import { answerBytes } from '../admission/answer-bytes.ts';
import { OpenRequest, RequestSource, type RequestOwner } from './open-request.ts';
import type { SchemaStage } from '../schemas/schema-stage.ts';

export type { RequestOwner } from './open-request.ts';

/** Receives admitted requests: the turn loop. */
export interface RequestTarget {
  request(handle: RequestHandle, request: ClientRequest): void;
  cancel(handle: RequestHandle): void;
  watchReady(handle: RequestHandle): void;
  watchProgress?(handle: RequestHandle): void;
  /** The time since the node applied a write of another node's client in an initial partition, or in any if null. */
  msSinceOtherWriter?(partition: number | null): number;
}

export interface OpenRequestsOptions extends Pick<AdmissionHost<OpenRequest>, 'nowMs' | 'schedule'> {
  readonly access: RequestAccess;
  readonly schemas: SchemaStage | null;
  readonly partitionCount: number;
  /** `requestsOpenMax` also bounds each admission queue. It can change while the node runs. */
  readonly limits: { readonly requestsOpenMax: number };
}

/** An authorized request. Its timeout counts from `sinceMs`. */
interface ValidationTask {
  readonly schemas: SchemaStage;
  readonly request: ClientRequest;
  readonly verdict: PendingAccessCheck | AccessResult;
  readonly sinceMs: number;
}

const defaults: OpenRequestsOptions = {
  access: { audit: null, hasLoadedRules: true, nowMs: () => Date.now() },
  schemas: null,
  partitionCount: 1,
  limits: { requestsOpenMax: 20_000 },
  nowMs: () => performance.now(),
  schedule: (delayMs, run) => void (delayMs === 0 ? setImmediate(run) : setTimeout(run, delayMs).unref()),
};

/** The node counts as shared for this long after a request from a second client. */
const sharedMs = 2_000;

const heldCheckMs = 10_000;

/** An issuer can have any number of identities. Open requests keep their flows when the node forgets the callers. */
const callersMax = 20_000;

/** The response to a non-blocking request that admission control dropped. */
export const overloadError: Answer = {
  kind: 'error',
  code: 'OVERLOADED',
  detail: 'the node cannot serve the request within its timeout, and has not applied it; retry later',
};
const noProgress: Answer = {
  kind: 'error',
  code: 'NO_LEADER',
  detail: 'the read timed out behind other reads that do not complete; check that the region has a quorum',
};
const queueFull: Answer = {
  kind: 'error',
  code: 'OVERLOADED',
  detail: 'node busy; retry or raise limits.requestsOpenMax',
};

/** The node's table of open requests, and the admit stage of every API: admission control, access control, then schemas. */
export class OpenRequests {
  readonly #target: RequestTarget;
  readonly #options: OpenRequestsOptions;
  readonly #open = new NumberTable<OpenRequest>();
  /**
   * The admission queues, indexed by `flowIndex`. Each queue of the protocol is followed by its *patient* queue, which
   * holds reads and never sheds them early.
   */
  readonly #queues: AdmissionQueue<OpenRequest>[] = [];
  readonly #pacer = new ResponsePacer<OpenRequest>({
    nowMs: () => this.#options.nowMs(),
    schedule: (delayMs, run) => this.#options.schedule(delayMs, run),
    respond: (open, answer, nowMs) => {
      if (open.phase !== 'done') this.#respond(open, answer, nowMs);
    },
  });
  /** HTTP requests have no lasting connection, so all requests of one caller count as one client. */
  readonly #flowsByCaller = new Map<string, Flow<OpenRequest>[]>();
  readonly #watches = new WatchRights((watch) => this.#restartWatch(watch));
  readonly #changes = new OpenChanges();
  readonly #delays = new RateLimitDelays<OpenRequest>({
    nowMs: () => this.#options.access.nowMs(),
    schedule: (delayMs, run) => this.#options.schedule(delayMs, run),
    start: (open) => {
      open.phase = 'started';
      open.arrivedMs = this.#options.nowMs();
      this.#enqueue(open);
    },
  });
  /** The time from request to response, by operation. Watches are not measured. */
  readonly latencies: Latencies = new Latencies();
  readonly queueTime: Latency = new Latency();
  /** Calls that admission control rejected, by where they waited: `node` or `client`. */
  readonly rejections: Map<string, number> = new Map([
    ['node', 0],
    ['client', 0],
  ]);
  /** Identifies the client of the last request that needed admission. */
  #lastFlows: RequestSource['flows'] | null = null;
  #sharedUntilMs = Number.NEGATIVE_INFINITY;
  /** Handles are not reused: 2^53 of them outlast the process. */
  #lastHandle: RequestHandle = 0;

  constructor(target: RequestTarget, options: Partial<OpenRequestsOptions> = {}) {
    this.#target = target;
    this.#options = { ...defaults, ...options };
  }

  get count(): number {
    return this.#open.size;
  }

  get queuedCount(): number {
    return this.#queues.reduce((sum, { waitingCount }) => sum + waitingCount, 0);
  }

  /** Opens a request of a connection. `nowMs` is read once per frame. */
  submit(source: RequestSource, message: RequestMessage, nowMs: number): void {
    this.#admit(new OpenRequest(source, message, { handle: ++this.#lastHandle, tag: message.requestId, nowMs }));
  }

  /** Opens a request that has no connection. A null `caller` is the node itself. */
  open(owner: RequestOwner, request: ClientRequest, caller: Caller | null): RequestHandle {
    if (this.#flowsByCaller.size > callersMax) this.#flowsByCaller.clear();
    const key = callerKey(caller);
    const flows = this.#flowsByCaller.get(key) ?? [];
    this.#flowsByCaller.set(key, flows);
    const handle = ++this.#lastHandle;
    const source = new RequestSource(owner, caller, flows);
    this.#admit(new OpenRequest(source, request, { handle, tag: 0, nowMs: this.#options.nowMs() }));
    return handle;
  }

  /**
   * Opens a request with one response. `cancel` leaves the promise pending, and `end` cancels the request and resolves
   * the promise with the given response.
   */
  ask(
    request: ClientRequest,
    caller: Caller | null,
  ): { readonly answer: Promise<Answer>; readonly cancel: () => void; readonly end: (answer: Answer) => void } {
    let resolve: (answer: Answer) => void;
    const answer = new Promise<Answer>((settle) => (resolve = settle));
    const handle = this.open({ onAnswer: (_, given) => resolve(given) }, request, caller);
    const cancel = (): void => this.cancel(handle);
    const end = (given: Answer): void => {
      cancel();
      resolve(given);
    };
    return { answer, cancel, end };
  }

  /** The owner receives no further response. */
  cancel(handle: RequestHandle): void {
    const open = this.#open.get(handle);
    if (open === undefined) return;
    const wasQueued = open.phase === 'queued';
    this.#close(open, null, null);
    for (const query of open.authorizationQueries ?? []) this.cancel(query);
    const { awaitingValidation, awaitingAuthorization } = open.source;
    const wasHeld = awaitingValidation?.drop(handle) === true || awaitingAuthorization?.drop(handle) === true;
    if (!wasQueued && !wasHeld && !outlivesOwner(open.request))
      this.#target.cancel(this.#watches.replicaHandleOf(handle));
    this.#watches.remove(handle);
  }

  countRejections(where: 'node' | 'client', count: number): void {
    this.rejections.set(where, (this.rejections.get(where) ?? 0) + count);
  }

  /** Call this when the access rules have changed. Watches whose visible keys changed send the state again, or fail. */
  onRulesChanged(): void {
    this.#watches.onRulesChanged();
    for (const handle of this.#changes.handles()) this.#endIfRefused(handle);
  }

  /** Requests a progress page from a `changes` watch. */
  watchProgress(handle: RequestHandle): void {
    if (this.#open.has(handle)) this.#target.watchProgress?.(handle);
  }

  /** Reports that the watcher has room for the next page of the current state. */
  watchReady(handle: RequestHandle): void {
    if (this.#open.has(handle)) this.#target.watchReady(this.#watches.replicaHandleOf(handle));
  }

  /** Frees the admission slots of requests that wait for other regions. */
  park(parked: Effects['parked']): void {
    for (const { handle, isServed } of parked) {
      const open = this.#open.get(handle);
      open?.flow?.queue.park(open, open.flow, isServed ? this.#options.nowMs() : null);
    }
  }

  deliver(answers: Effects['answers']): void {
    const nowMs = this.#options.nowMs();
    this.#pacer.beginTurn();
    for (const { handle: replicaHandle, answer } of answers) {
      const handle = this.#watches.handleOf(replicaHandle);
      const open = handle === null ? undefined : this.#open.get(handle);
      // A request can be canceled in the turn in which the replica responds.
      if (open === undefined) continue;
      if (open.isPaced) this.#pacer.add(open, answer, nowMs);
      else if (open.isAudited) this.#respondOnceInForce(open, answer);
      else this.#respond(open, answer, nowMs);
    }
  }

  /** A client that has changed the schemas of a prefix expects its next write to meet the new ones. */
  #respondOnceInForce(open: OpenRequest, answer: NodeAnswer): void {
    const respond = (): void => {
      if (this.#open.has(open.handle)) this.#respond(open, answer, this.#options.nowMs());
    };
    const inForce = this.#options.schemas?.untilInForce(open.request.operation, answer) ?? null;
    if (inForce === null) respond();
    else void inForce.then(respond);
  }

  #admit(open: OpenRequest): void {
    const { source, request } = open;
    this.#open.set(open.handle, open);
    source.add(open);
    const mayWait = (source.caller?.overLimit ?? overLimitOf(request.operation)) === 'delay';
    const meter = mayWait ? (source.caller?.limiter() ?? null) : null;
    if (meter === null) return this.#enqueue(open);
    if (this.#delays.count >= this.#options.limits.requestsOpenMax) return this.#respondSoon(open.handle, queueFull);
    open.phase = 'queued';
    this.#delays.add(open, meter);
  }

  #enqueue(open: OpenRequest): void {
    const { source, request } = open;
    const id = source.caller === null ? null : queueOf(request.operation, this.#partitionOf(request));
    if (id === null) return this.#authorize(open, open.arrivedMs);
    if (source.flows !== (this.#lastFlows ?? source.flows)) this.#sharedUntilMs = open.arrivedMs + sharedMs;
    this.#lastFlows = source.flows;
    const isRead = !isWrite(request.operation);
    const isPatient = isRead && mayBePatient(source, id);
    const flow = source.flows[flowIndex(id, isPatient)] ?? this.#addFlow(source, id, isPatient);
    if (isPatient) open.requestBytes = operationBytes(request.operation);
    if (!flow.queue.hasRoom(open, flow, this.#options.limits.requestsOpenMax))
      return this.#respondSoon(open.handle, queueFull);
    open.isPaced = isRead && partitionOfQueue(id) !== null;
    flow.queue.add(open, flow);
  }

  #partitionOf({ operation }: ClientRequest): number {
    const { partitionCount } = this.#options;
    if (partitionCount === 1) return 0;
    return partitionOf('key' in operation ? operation.key : (keysNamedBy(operation)[0] ?? ''), partitionCount);
  }

  #addFlow({ flows, owner }: RequestSource, id: number, isPatient: boolean): Flow<OpenRequest> {
    const index = flowIndex(id, isPatient);
    const queue = (this.#queues[index] ??= new AdmissionQueue(this.#hostOfQueue(id), { isPatient }));
    // A caller's flows outlive its requests. A closure here would keep the owner of the first one, such as a whole HTTP call.
    return (flows[index] = new Flow(queue, isPatient ? undefined : owner.onCredit?.bind(owner, id)));
  }

  #hostOfQueue(id: number): AdmissionHost<OpenRequest> {
    return {
      nowMs: this.#options.nowMs,
      schedule: this.#options.schedule,
      sharing: (nowMs) => {
        if (nowMs < this.#sharedUntilMs) return 'local';
        return (this.#target.msSinceOtherWriter?.(partitionOfQueue(id)) ?? sharedMs) < sharedMs ? 'remote' : 'none';
      },
      start: (open, nowMs) => {
        this.queueTime.observe(nowMs - open.arrivedMs);
        this.#authorize(open, nowMs);
      },
      reject: (open, nowMs) => {
        this.queueTime.observe(nowMs - open.arrivedMs);
        this.countRejections('node', 1);
        const hasTimeLeft = (open.source.owner.overallTimeoutMs ?? 0) > (open.timeoutMs ?? 0);
        this.#respond(open, hasTimeLeft ? noProgress : overloadError, nowMs);
      },
    };
  }

  #authorize(open: OpenRequest, nowMs: number): void {
    const { caller, isConnection, awaitingValidation, awaitingAuthorization } = open.source;
    const { access, schemas } = this.#options;
    const request = minusWaitTime(open.request, nowMs - open.arrivedMs, open.timeoutMs);
    if (caller === null) return this.#dispatch(open, { request, responseFilter: null });
    const verdict = checkAccess(request, { caller, isNative: isConnection }, access);
    if ('answer' in verdict) this.#dispatch(open, verdict);
    else if (schemas !== null && (schemas.appliesTo(request.operation) || awaitingValidation?.blocks(request) === true))
      this.#validate(open, { schemas, request, verdict, sinceMs: nowMs });
    else if ('queries' in verdict || awaitingAuthorization?.blocks(request) === true) this.#hold(open, verdict, nowMs);
    else this.#dispatch(open, verdict);
  }

  /** Holds a request, without its admission slot, until its values and those of earlier writes of its keys are validated. */
  #validate(open: OpenRequest, { schemas, request, verdict, sinceMs }: ValidationTask): void {
    const { handle, source, flow } = open;
    const awaitingValidation = (source.awaitingValidation ??= new HeldWrites({ needsQuorum: false }));
    awaitingValidation.hold(handle, request);
    open.isAudited = changesSchemas(request.operation);
    flow?.queue.park(open, flow, null);
    if (open.rejectAfterMs !== null && request.timeoutMs !== null)
      this.#rejectIfHeld(awaitingValidation, handle, request.timeoutMs);
    const ask = (query: ClientRequest): Promise<Answer> => {
      // The query needs a quorum, and the write that follows it changes nothing, so later writes need not wait.
      awaitingValidation.removeFromOrder(handle);
      return new Promise((resolve) => {
        if (this.#open.has(handle))
          open.authorizationQueries = [this.open({ onAnswer: (_, answer) => resolve(answer) }, query, null)];
      });
    };
    const { caller } = source;
    const { audit } = this.#options.access;
    const context = {
      caller: source.isConnection ? source : callerKey(caller),
      mayViolate: (keys: readonly string[]) => caller === null || authorizeViolations(keys, { request, caller, audit }),
      partition: this.#partitionOf(request),
      isWanted: () => awaitingValidation.has(handle),
      ask,
    };
    void schemas
      .check(request, context)
      .then((answer) =>
        awaitingValidation.release(handle, () => this.#hold(open, answer === null ? verdict : { answer }, sinceMs)),
      );
  }

  /** The timer outlives the request, so it must not keep the request's values, or last for a timeout of days. */
  #rejectIfHeld(awaitingValidation: HeldWrites, handle: RequestHandle, afterMs: number): void {
    this.#options.schedule(Math.min(afterMs, heldCheckMs), () => {
      if (!awaitingValidation.has(handle)) return;
      if (afterMs > heldCheckMs) this.#rejectIfHeld(awaitingValidation, handle, afterMs - heldCheckMs);
      else if (awaitingValidation.drop(handle)) this.deliver([{ handle, answer: overloadError }]);
    });
  }

  /** Holds a request until its queries have responses, and earlier writes of its keys have been passed on. */
  #hold(open: OpenRequest, verdict: PendingAccessCheck | AccessResult, sinceMs: number): void {
    const { queries, conclude } = asPendingCheck(verdict);
    const awaitingAuthorization = (open.source.awaitingAuthorization ??= new HeldWrites({ needsQuorum: true }));
    awaitingAuthorization.hold(open.handle, open.request);
    const answers: Answer[] = [];
    let missing = queries.length;
    const pass = (): void => {
      const final = conclude(answers);
      const waitedMs = this.#options.nowMs() - sinceMs;
      this.#dispatch(open, 'request' in final ? { ...final, request: minusWaitTime(final.request, waitedMs) } : final);
    };
    open.authorizationQueries = queries.map((query, at) => {
      const onAnswer = (_tag: number, answer: Answer): void => {
        answers[at] = answer;
        if (--missing === 0) awaitingAuthorization.release(open.handle, pass);
      };
      return this.open({ onAnswer }, query, null);
    });
    if (queries.length === 0) awaitingAuthorization.release(open.handle, pass);
  }

  #dispatch(open: OpenRequest, verdict: AccessResult): void {
    const { handle } = open;
    if ('answer' in verdict) return this.#respondSoon(handle, verdict.answer);
    const { caller } = open.source;
    const { operation } = verdict.request;
    open.responseFilter = verdict.responseFilter;
    if (verdict.responseFilter !== null) open.admittedRights = caller?.rights() ?? null;
    open.isAudited ||= caller !== null && isAdministration(operation);
    if (caller !== null && operation.kind === 'changes')
      this.#changes.add(handle, caller, { asked: open.request.operation as typeof operation, allowed: operation });
    if (caller === null || operation.kind !== 'watch') this.#target.request(handle, verdict.request);
    else
      this.#target.request(handle, { ...verdict.request, operation: this.#watches.add({ handle, operation, caller }) });
  }

  #restartWatch({ handle, operation, caller }: OpenWatch): void {
    const open = assertPresent(this.#open.get(handle), 'a tracked watch is open');
    this.#target.cancel(this.#watches.replicaHandleOf(handle));
    const replicaHandle = ++this.#lastHandle;
    this.#watches.setReplicaHandle(handle, replicaHandle);
    const verdict = reauthorizeWatch(
      { operation: { ...operation, cursor: '' }, timeoutMs: null },
      caller,
      this.#options.access,
    );
    if ('answer' in verdict) return this.deliver([{ handle: replicaHandle, answer: verdict.answer }]);
    open.responseFilter = verdict.responseFilter;
    this.#target.request(replicaHandle, verdict.request);
  }

  /** Ends a `changes` watch if its caller has lost access, and returns true if it did. */
  #endIfRefused(handle: RequestHandle): boolean {
    const refusal = this.#changes.refusalOf(handle);
    if (refusal === null) return false;
    this.#target.cancel(handle);
    this.deliver([{ handle, answer: refusal }]);
    return true;
  }

  /** Responds asynchronously, because the owner must receive the handle before the response. */
  #respondSoon(handle: RequestHandle, answer: Answer): void {
    queueMicrotask(() => this.deliver([{ handle, answer }]));
  }

  #respond(open: OpenRequest, answer: NodeAnswer, nowMs: number): void {
    const { handle, responseFilter } = open;
    const { caller, owner } = open.source;
    const { kind } = open.request.operation;
    const rights = caller?.rights() ?? null;
    // A token can expire at any time. Filtering with no rights would silently skip events or keys, so fail the request.
    // Only a write or an administrative change still reports its outcome.
    if (caller !== null && rights === null && answer.kind !== 'error' && !isChange(open)) {
      if (answer.kind === 'watch' || answer.kind === 'changes')
        this.#target.cancel(this.#watches.replicaHandleOf(handle));
      return this.#respond(open, unauthenticated(caller), nowMs);
    }
    if (answer.kind === 'changes' && this.#endIfRefused(handle)) return;
    if (answer.kind !== 'watch' && answer.kind !== 'changes') {
      if (open.flow?.queue.isPatient === true && isProgress(open.request, answer))
        open.flow.queue.lastProgressMs = nowMs;
      this.#close(open, answer, answer.kind === 'error' ? null : nowMs);
      if (kind === 'watch') this.#watches.remove(handle);
      if (open.source.owner.isBackground !== true) this.latencies.observe(kind, nowMs - open.arrivedMs);
      const meter = caller?.limiter() ?? null;
      // Errors and renewals can occur at any rate, so charging their bytes would create a debt that is never paid off.
      if (meter?.countsBytes === true && answer.kind !== 'error' && overLimitOf(open.request.operation) !== 'serve')
        meter.chargeResponse(answerBytes(answer));
    }
    const filtered =
      responseFilter === null ? answer : responseFilter(answer, rights ?? open.admittedRights ?? noRights);
    if (filtered !== null)
      owner.onAnswer(open.tag, filtered.kind === 'watch' ? this.#watches.withCursorTag(handle, filtered) : filtered);
    if (answer.kind === 'watch') this.#watches.onDelivered(handle, answer);
  }

  #close(open: OpenRequest, answer: NodeAnswer | null, servedMs: number | null): void {
    const { source, flow, request } = open;
    this.#open.delete(open.handle);
    source.open.remove(open);
    if (request.operation.kind === 'changes') this.#changes.remove(open.handle);
    if (open.phase === 'queued') this.#delays.remove(open);
    flow?.queue.remove(open, flow, servedMs);
    if (open.isAudited) this.#options.access.audit?.recordResult(source.caller?.name ?? '', request.operation, answer);
  }
}

/** The time that a request has waited counts against its timeout. */
function minusWaitTime(request: ClientRequest, waitedMs: number, timeoutMs = request.timeoutMs): ClientRequest {
  if (timeoutMs === null || waitedMs < 1) return request;
  return { ...request, timeoutMs: Math.max(0, Math.ceil(timeoutMs - waitedMs)) };
}

function isChange({ request, isAudited }: OpenRequest): boolean {
  return isAudited || isWrite(request.operation);
}

function flowIndex(queue: number, isPatient: boolean): number {
  return 2 * queue + Number(isPatient);
}

/**
 * True if a read may use the patient queue. A connection's read must not overtake its queued writes. A connection with
 * many open reads needs credit, and sheds its own backlog.
 */
function mayBePatient({ isConnection, flows }: RequestSource, queue: number): boolean {
  if (!isConnection) return true;
  const reads = flows[flowIndex(queue, true)];
  const openCount = reads === undefined ? 0 : reads.startedCount + reads.waiting.size;
  return openCount < creditMin && (flows[flowIndex(queue, false)]?.waiting.size ?? 0) === 0;
}

/**
 * True if the response shows that the queue is making progress. A consistent read that fell back to the node's local
 * state does not.
 */
function isProgress({ operation }: ClientRequest, answer: NodeAnswer): boolean {
  if (answer.kind === 'error' || ('timeout' in answer && answer.timeout)) return false;
  const isFallback = operation.kind === 'range' && operation.orStale === true && answer.kind === 'range';
  return !isFallback || answer.summary?.hasLeader === true;
}

/**
 * A closing client sends an acknowledgement and does not wait for the response, so that request runs until its
 * deadline.
 */
function outlivesOwner({ operation, timeoutMs }: ClientRequest): boolean {
  return operation.kind === 'resolve' && timeoutMs !== null && parseTicket(operation.ticket)?.acknowledges === true;
}
