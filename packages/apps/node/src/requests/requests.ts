import { Latencies, NumberTable, type Latency } from '@skerry/base';
import { isWrite, parseTicket, type RequestMessage } from '@skerry/protocol';
import type { Answer, ClientRequest, Effects, NodeAnswer, RequestHandle } from '@skerry/replica';
import { isAdministration } from '../access/decide.ts';
import { unauthenticated, type AccessResult } from '../access/guard.ts';
import { overLimitOf } from '../callers/rate-limit.ts';
import { noRights } from '../callers/rights.ts';
import { mayAbort } from '../delivery/checks/record-access/aborts.ts';
import { mayForget } from '../delivery/checks/record-access/delivery-records.ts';
import { ruleWriteOf } from '../delivery/checks/record-access/rule-changes.ts';
import type { Caller } from '../callers/table.ts';
import { answerBytes } from '../admission/answer-bytes.ts';
import { ResponsePacer } from '../admission/response-pacer.ts';
import type { RuleStage } from '../delivery/checks/change-rules/rule-stage.ts';
import type { SchemaStage } from '../delivery/checks/schemas/schema-stage.ts';
import { AdmissionStage, type AdmissionOptions } from './admission-stage.ts';
import { AuthorizationStage } from './authorization-stage.ts';
import { OpenRequest, RequestSource, type RequestOwner, type RequestTable } from './open-request.ts';
import { OpenWatches } from './open-watches.ts';
import type { RequestTarget } from './request-target.ts';
import { dependsOnAbsence, markedBehind, reportsAbsence } from './unsynchronized.ts';
import { ValidationStage } from './validation-stage.ts';
import type { NodeRuntime } from '../runtime/runtime.ts';
import { systemRuntime } from '../runtime/system-runtime.ts';

export interface OpenRequestsOptions extends AdmissionOptions {
  readonly schemas: SchemaStage | null;
  readonly rules: RuleStage | null;
}

const defaults: OpenRequestsOptions = {
  access: { audit: null, hasLoadedRules: true, nowMs: systemRuntime.wallMs },
  schemas: null,
  rules: null,
  partitionCount: 1,
  limits: { requestsOpenMax: 20_000, txnOperationsMax: Number.POSITIVE_INFINITY },
  ...timersOf(systemRuntime),
};

export function timersOf({ nowMs, nextTurn, setTimer }: NodeRuntime): Pick<OpenRequestsOptions, 'nowMs' | 'schedule'> {
  return { nowMs, schedule: (delayMs, run) => (delayMs === 0 ? nextTurn(run) : void setTimer(delayMs, run)) };
}

/**
 * The node's table of open requests, for every API. A request passes {@link AdmissionStage}, {@link AuthorizationStage}
 * and, if a schema applies, {@link ValidationStage}. This class then passes it to the core, and returns the
 * replica's responses to its owner.
 */
export class OpenRequests implements RequestTable {
  readonly #target: RequestTarget;
  readonly #options: OpenRequestsOptions;
  readonly #open = new NumberTable<OpenRequest>();
  readonly #admission: AdmissionStage;
  readonly #watches: OpenWatches;
  readonly #pacer = new ResponsePacer<OpenRequest>({
    nowMs: () => this.#options.nowMs(),
    schedule: (delayMs, run) => this.#options.schedule(delayMs, run),
    respond: (open, answer, nowMs) => {
      if (open.phase !== 'done') this.#respond(open, answer, nowMs);
    },
  });
  /** The time from request to response, by operation. Watches are not measured. */
  readonly latencies: Latencies = new Latencies();
  /** Handles are not reused: 2^53 of them outlast the process. */
  #lastHandle: RequestHandle = 0;

  constructor(target: RequestTarget, options: Partial<OpenRequestsOptions> = {}) {
    this.#target = target;
    this.#options = { ...defaults, ...options };
    const { access, schemas, rules, partitionCount, nowMs } = this.#options;
    const authorization = new AuthorizationStage(this, {
      access,
      validation: schemas === null ? null : new ValidationStage(schemas, this, this.#options),
      rules,
      partitionCount,
      nowMs,
      localLeaseKeys: (request) => target.localLeaseKeys?.(request) ?? null,
      dispatch: (open, verdict) => this.#dispatch(open, verdict),
    });
    this.#admission = new AdmissionStage(target, this.#options, {
      start: (open, startMs) => authorization.authorize(open, startMs),
      refuse: (open, answer) => this.#respondSoon(open.handle, answer),
      shed: (open, answer, shedMs) => this.#respond(open, answer, shedMs),
    });
    this.#watches = new OpenWatches(target, this, access);
  }

  get count(): number {
    return this.#open.size;
  }

  get queuedCount(): number {
    return this.#admission.queuedCount;
  }

  get queueTime(): Latency {
    return this.#admission.queueTime;
  }

  get rejections(): Map<string, number> {
    return this.#admission.rejections;
  }

  get(handle: RequestHandle): OpenRequest | undefined {
    return this.#open.get(handle);
  }

  newHandle(): RequestHandle {
    return ++this.#lastHandle;
  }

  /** Opens a request of a connection. `nowMs` is read once per frame. */
  submit(source: RequestSource, message: RequestMessage, nowMs: number): void {
    this.#admit(new OpenRequest(source, message, { handle: this.newHandle(), tag: message.requestId, nowMs }));
  }

  /** Opens a request that has no connection. A null `caller` is the node itself. */
  open(owner: RequestOwner, request: ClientRequest, caller: Caller | null): RequestHandle {
    const handle = this.newHandle();
    const source = new RequestSource(owner, caller, this.#admission.flowsOf(caller));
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
    this.#watches.remove(open);
  }

  countRejections(where: 'node' | 'client', count: number): void {
    this.#admission.countRejections(where, count);
  }

  /** Call this when the access rules have changed. Watches whose visible keys changed send the state again, or fail. */
  onRulesChanged(): void {
    this.#watches.onRulesChanged();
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
      if (open?.request.id !== undefined && open.request.regions !== 'global') open.source.owner.onParked?.(open.tag);
    }
  }

  deliver(answers: Effects['answers']): void {
    const nowMs = this.#options.nowMs();
    this.#pacer.beginTurn();
    for (const { handle: replicaHandle, answer: given } of answers) {
      const handle = this.#watches.handleOf(replicaHandle);
      const open = handle === null ? undefined : this.#open.get(handle);
      // A request can be canceled in the turn in which the core responds.
      if (open === undefined) continue;
      const refusal = open.unsynchronizedError;
      const answer =
        refusal === null ? given : reportsAbsence(open.request.operation, given) ? refusal : markedBehind(given);
      if (open.isPaced) this.#pacer.add(open, answer, nowMs);
      else if (open.isAudited) this.#respondOnceInForce(open, answer);
      else this.#respond(open, answer, nowMs);
    }
  }

  #admit(open: OpenRequest): void {
    this.#open.set(open.handle, open);
    open.source.add(open);
    this.#admission.admit(open);
  }

  #dispatch(open: OpenRequest, verdict: AccessResult): void {
    if ('answer' in verdict) return this.#respondSoon(open.handle, verdict.answer);
    const { caller } = open.source;
    const refusal = caller === null ? null : (this.#target.unsynchronizedError?.() ?? null);
    if (refusal !== null && dependsOnAbsence(verdict.request)) return this.#respondSoon(open.handle, refusal);
    open.unsynchronizedError = refusal;
    open.responseFilter = verdict.responseFilter;
    if (verdict.responseFilter !== null) open.admittedRights = caller?.rights() ?? null;
    const { operation } = verdict.request;
    open.isAudited ||=
      caller !== null &&
      (isAdministration(operation) || ruleWriteOf(operation) !== null || mayAbort(operation) || mayForget(operation));
    this.#target.request(open.handle, this.#watches.track(open, verdict.request));
  }

  /** A client that has changed a rule or the schemas of a prefix expects its next write to meet the new ones. */
  #respondOnceInForce(open: OpenRequest, answer: NodeAnswer): void {
    const respond = (): void => {
      if (this.#open.has(open.handle)) this.#respond(open, answer, this.#options.nowMs());
    };
    const { schemas, rules } = this.#options;
    const { operation } = open.request;
    const inForce = schemas?.untilInForce(operation, answer) ?? rules?.untilInForce(operation, answer) ?? null;
    if (inForce === null) respond();
    else void inForce.then(respond);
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
    if (answer.kind === 'changes' && this.#watches.endIfRefused(handle)) return;
    if (answer.kind !== 'watch' && answer.kind !== 'changes') {
      this.#close(open, answer, answer.kind === 'error' ? null : nowMs);
      this.#watches.remove(open);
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
    const { source, request } = open;
    this.#open.delete(open.handle);
    source.open.remove(open);
    this.#admission.remove(open, answer, servedMs);
    if (open.isAudited) this.#options.access.audit?.recordResult(source.caller?.name ?? '', request.operation, answer);
  }
}

function isChange({ request, isAudited }: OpenRequest): boolean {
  return isAudited || isWrite(request.operation);
}

/**
 * A closing client sends an acknowledgement and does not wait for the response, so that request runs until its
 * deadline.
 */
function outlivesOwner({ operation, timeoutMs }: ClientRequest): boolean {
  return operation.kind === 'resolve' && timeoutMs !== null && parseTicket(operation.ticket)?.acknowledges === true;
}
