import { Latency } from '@skerry/base';
import { isWrite, partitionOf, partitionOfQueue, queueOf } from '@skerry/protocol';
import { refusalOfTxnSize, type Answer, type ClientRequest, type NodeAnswer } from '@skerry/replica';
import { keysNamedBy } from '../callers/named-keys.ts';
import { RateLimitDelays } from '../callers/delays.ts';
import type { RequestAccess } from '../access/guard.ts';
import { operationBytes, overLimitOf } from '../callers/rate-limit.ts';
import { callerKey, type Caller } from '../callers/table.ts';
import { AdmissionQueue, creditMin, Flow, type AdmissionHost } from '../admission/admission-queue.ts';
import type { OpenRequest, RequestSource } from './open-request.ts';
import type { RequestTarget } from './request-target.ts';

export interface AdmissionOptions extends Pick<AdmissionHost<OpenRequest>, 'nowMs' | 'schedule'> {
  readonly access: RequestAccess;
  readonly partitionCount: number;
  /** `requestsOpenMax` also bounds each admission queue. It can change while the node runs. */
  readonly limits: { readonly requestsOpenMax: number; readonly txnOperationsMax: number };
}

/** The ways in which a request leaves the stage. */
export interface AdmissionOutcomes {
  /** The request has a slot, or needs none. */
  start(open: OpenRequest, nowMs: number): void;
  /** The request was rejected on arrival, so its owner may not have its handle yet. */
  refuse(open: OpenRequest, answer: Answer): void;
  /** The request was rejected while it waited in a queue. */
  shed(open: OpenRequest, answer: Answer, nowMs: number): void;
}

/** The node counts as shared for this long after a request from a second client. */
const sharedMs = 2_000;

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

/** Decides when a request may start: delays it for its caller's rate limit, and then passes it through an admission queue. */
export class AdmissionStage {
  readonly #target: RequestTarget;
  readonly #options: AdmissionOptions;
  readonly #outcomes: AdmissionOutcomes;
  /**
   * The admission queues, indexed by `flowIndex`. Each queue of the protocol is followed by its *patient* queue, which
   * holds reads and never sheds them early.
   */
  readonly #queues: AdmissionQueue<OpenRequest>[] = [];
  readonly #flowsByCaller = new Map<string, Flow<OpenRequest>[]>();
  readonly #delays = new RateLimitDelays<OpenRequest>({
    nowMs: () => this.#options.access.nowMs(),
    schedule: (delayMs, run) => this.#options.schedule(delayMs, run),
    start: (open) => {
      open.phase = 'started';
      open.arrivedMs = this.#options.nowMs();
      this.#enqueue(open);
    },
  });
  readonly queueTime: Latency = new Latency();
  /** Calls that admission control rejected, by where they waited: `node` or `client`. */
  readonly rejections: Map<string, number> = new Map([
    ['node', 0],
    ['client', 0],
  ]);
  /** Identifies the client of the last request that needed admission. */
  #lastFlows: RequestSource['flows'] | null = null;
  #sharedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(target: RequestTarget, options: AdmissionOptions, outcomes: AdmissionOutcomes) {
    this.#target = target;
    this.#options = options;
    this.#outcomes = outcomes;
  }

  get queuedCount(): number {
    return this.#queues.reduce((sum, { waitingCount }) => sum + waitingCount, 0);
  }

  countRejections(where: 'node' | 'client', count: number): void {
    this.rejections.set(where, (this.rejections.get(where) ?? 0) + count);
  }

  /** HTTP requests have no lasting connection, so all requests of one caller share these flows and count as one client. */
  flowsOf(caller: Caller | null): Flow<OpenRequest>[] {
    if (this.#flowsByCaller.size > callersMax) this.#flowsByCaller.clear();
    const key = callerKey(caller);
    const flows = this.#flowsByCaller.get(key) ?? [];
    this.#flowsByCaller.set(key, flows);
    return flows;
  }

  admit(open: OpenRequest): void {
    const { source, request } = open;
    const { operation } = request;
    // The later stages examine each step, and would validate all of its values before the core counts them.
    const count =
      operation.kind === 'txn' ? operation.compares.length + operation.then.length + operation.otherwise.length : 0;
    const tooLarge = refusalOfTxnSize(count, this.#options.limits);
    if (tooLarge !== null) return this.#outcomes.refuse(open, { kind: 'error', ...tooLarge });
    const mayWait = (source.caller?.overLimit ?? overLimitOf(operation)) === 'delay';
    const meter = mayWait ? (source.caller?.limiter() ?? null) : null;
    if (meter === null) return this.#enqueue(open);
    if (this.#delays.count >= this.#options.limits.requestsOpenMax) return this.#outcomes.refuse(open, queueFull);
    open.phase = 'queued';
    this.#delays.add(open, meter);
  }

  /** Frees the request's slot or its place in a queue. `servedMs` is null if the request failed or was canceled. */
  remove(open: OpenRequest, answer: NodeAnswer | null, servedMs: number | null): void {
    const { flow } = open;
    if (open.phase === 'queued') this.#delays.remove(open);
    if (flow === null) return;
    if (flow.queue.isPatient && answer !== null && servedMs !== null && isProgress(open.request, answer))
      flow.queue.lastProgressMs = servedMs;
    flow.queue.remove(open, flow, servedMs);
  }

  #enqueue(open: OpenRequest): void {
    const { source, request } = open;
    const id =
      source.caller === null
        ? null
        : queueOf(request.operation, firstPartitionOf(request, this.#options.partitionCount));
    if (id === null) return this.#outcomes.start(open, open.arrivedMs);
    if (source.flows !== (this.#lastFlows ?? source.flows)) this.#sharedUntilMs = open.arrivedMs + sharedMs;
    this.#lastFlows = source.flows;
    const isRead = !isWrite(request.operation);
    const isPatient = isRead && mayBePatient(source, id);
    const flow = source.flows[flowIndex(id, isPatient)] ?? this.#addFlow(source, id, isPatient);
    if (isPatient) open.requestBytes = operationBytes(request.operation);
    if (!flow.queue.hasRoom(open, flow, this.#options.limits.requestsOpenMax))
      return this.#outcomes.refuse(open, queueFull);
    open.isPaced = isRead && partitionOfQueue(id) !== null;
    flow.queue.add(open, flow);
  }

  #addFlow({ flows, owner }: RequestSource, id: number, isPatient: boolean): Flow<OpenRequest> {
    const index = flowIndex(id, isPatient);
    const queue = (this.#queues[index] ??= new AdmissionQueue(this.#hostOfQueue(id), { isPatient }));
    // A caller's flows outlive its requests. A closure here would keep the owner of the first one, such as a whole HTTP call.
    const flow = (flows[index] = new Flow(queue, isPatient ? undefined : owner.onCredit?.bind(owner, id)));
    const credited = flows[flowIndex(id, false)];
    if (flows[flowIndex(id, true)] !== undefined) credited?.queue.allowPatientReads(credited);
    return flow;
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
        this.#outcomes.start(open, nowMs);
      },
      reject: (open, nowMs) => {
        this.queueTime.observe(nowMs - open.arrivedMs);
        this.countRejections('node', 1);
        const hasTimeLeft = (open.source.owner.overallTimeoutMs ?? 0) > (open.timeoutMs ?? 0);
        this.#outcomes.shed(open, hasTimeLeft ? noProgress : overloadError, nowMs);
      },
    };
  }
}

/** The initial partition of the first key that the request names. */
export function firstPartitionOf({ operation }: ClientRequest, partitionCount: number): number {
  if (partitionCount === 1) return 0;
  return partitionOf('key' in operation ? operation.key : (keysNamedBy(operation)[0] ?? ''), partitionCount);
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
