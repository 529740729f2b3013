import { LinkedList, type Linked, type RegionId } from '@skerry/base';
import {
  acknowledgement,
  isWrite,
  type Answer,
  type ClientRequest,
  type ErrorCode,
  type FrontEndCall,
  type FrontEndCaller,
  type FrontEndReceiver,
} from '@skerry/protocol';
import type { RequestHandle } from '@skerry/replica';
import {
  CallerView,
  cleanupCallerOf,
  callerKey,
  starting,
  countdown,
  countedErrorOf,
  ClientIdPool,
  systemRuntime,
  type Caller,
  type NotReadyReason,
  type RequestOwner,
  type OpenRequests,
  type PooledWrite,
  type ClientIdPoolOptions,
} from '@skerry/node';
import { untilDrained } from '../runtime/drain.ts';

export interface FrontEndCallsOptions extends Pick<ClientIdPoolOptions, 'clusterNowMs' | 'timing'> {
  readonly region: RegionId;
  readonly requests: Pick<OpenRequests, 'open' | 'ask' | 'cancel' | 'watchReady' | 'watchProgress'>;
  readonly countRequest: (operation: string) => void;
  readonly countError: (code: ErrorCode) => void;
  readonly logError: (error: unknown) => void;
}

/** etcd and Consul fail a call after this long without a quorum. */
const quorumWaitMs = 7_000;

const stopping: NotReadyReason = { code: 'STOPPING', detail: 'the node is shutting down' };

/** Passes the calls of the etcd and Consul front ends to the request path, and ends them when the node stops serving. */
export class FrontEndCalls {
  readonly #options: FrontEndCallsOptions;
  readonly #clientIds: ClientIdPool;
  readonly #calls = new LinkedList<Call>();
  readonly #watches = new LinkedList<Call>();
  #notReadyReason: NotReadyReason | null = starting;
  #refusesWatches = false;

  constructor(options: FrontEndCallsOptions) {
    this.#options = options;
    this.#clientIds = new ClientIdPool({
      runtime: systemRuntime,
      timing: options.timing,
      clusterNowMs: options.clusterNowMs,
      acknowledge: (next) => {
        if (this.#notReadyReason === null)
          options.requests.ask(acknowledgement({ ...next, region: options.region }), null);
      },
    });
  }

  /** Why calls are refused; null while the node serves. */
  get notReadyReason(): NotReadyReason | null {
    return this.#notReadyReason;
  }

  get watchCount(): number {
    return this.#watches.size;
  }

  callerFor(caller: Caller): FrontEndCaller {
    return {
      identity: () => caller.login?.identity ?? null,
      authenticate: () => caller.authenticate?.() ?? null,
      problem: () => caller.problem(),
      call: (operation, overallTimeoutMs, receiver) =>
        this.#call(caller, { operation, timeoutMs: overallTimeoutMs }, receiver),
      whenLimited: (overLimit) => this.callerFor(new CallerView(caller, overLimit)),
      forCleanup: () => this.callerFor(cleanupCallerOf(caller)),
    };
  }

  start(): void {
    if (this.#notReadyReason !== stopping) this.#notReadyReason = null;
  }

  rejectClients(notReadyReason: NotReadyReason): void {
    if (this.#notReadyReason !== stopping) this.#notReadyReason = notReadyReason;
    for (const watch of this.#watches.all()) watch.refuse(notReadyReason);
  }

  /** Ends the calls that wait for a change, and refuses new ones. Other calls are served until {@link stop}. */
  drain(): void {
    this.#refusesWatches = true;
    for (const call of [...this.#watches.all(), ...this.#calls.all()]) if (call.waitsForChange) call.refuse(stopping);
  }

  /** Ends the watches, and the calls that are still open after `drainMs`. */
  async stop(drainMs: number, isRemoved?: () => boolean): Promise<void> {
    this.rejectClients(stopping);
    await untilDrained(() => this.#calls.size === 0, drainMs, isRemoved);
    for (const call of this.#calls.all()) call.refuse(stopping);
  }

  #call(caller: Caller, request: ClientRequest, receiver: FrontEndReceiver): FrontEndCall {
    const { operation } = request;
    this.#options.countRequest(operation.kind);
    const call = new Call(this.#options, isWatch(operation) ? this.#watches : this.#calls, receiver);
    call.waitsForChange = isWatch(operation) || (operation.kind === 'leases' && operation.waitAbove !== undefined);
    const notReadyReason = this.#refusesWatches && call.waitsForChange ? stopping : this.#notReadyReason;
    const verification = notReadyReason === null ? caller.authenticate?.() : null;
    if (notReadyReason !== null) queueMicrotask(() => call.refuse(notReadyReason));
    else if (verification == null) this.#open(call, caller, request);
    // `call.list` is null if the call ended during the verification.
    else void verification.then(() => call.list && this.#open(call, caller, request));
    return call;
  }

  #open(call: Call, caller: Caller, { operation, timeoutMs: overallTimeoutMs }: ClientRequest): void {
    const { requests } = this.#options;
    const timeoutMs = overallTimeoutMs === null ? null : Math.min(overallTimeoutMs, quorumWaitMs);
    if (isWrite(operation)) {
      const remainingMs = countdown(timeoutMs);
      const send = (write: PooledWrite, withinMs: number | null): void => {
        call.write = write;
        call.handle = requests.open(call, { operation, id: write.id, timeoutMs: withinMs, needsTicket: false }, caller);
      };
      call.resend = (write) => send(write, remainingMs());
      // A front end requires a region with one partition.
      send(this.#clientIds.begin({ partition: 0, caller: callerKey(caller), consistent: true }), timeoutMs);
    } else {
      call.overallTimeoutMs = overallTimeoutMs ?? undefined;
      call.handle = requests.open(call, { operation, timeoutMs }, caller);
    }
  }
}

/** True for the operations and responses of a watch, which stays open. */
function isWatch({ kind }: { readonly kind: string }): boolean {
  return kind === 'watch' || kind === 'changes';
}

class Call implements FrontEndCall, RequestOwner, Linked<Call> {
  readonly #options: FrontEndCallsOptions;
  readonly #receiver: FrontEndReceiver;
  /** Null until the call reaches the request path. */
  handle: RequestHandle | null = null;
  write: PooledWrite | null = null;
  /** Sends a write again, under another client ID. */
  resend: ((write: PooledWrite) => void) | null = null;
  waitsForChange = false;
  /** The client's overall timeout, as a duration. The request's own timeout only detects a missing quorum. */
  overallTimeoutMs: number | undefined = undefined;
  /** Null once the call has ended. */
  list: LinkedList<Call> | null = null;
  previous: Call | null = null;
  next: Call | null = null;

  constructor(options: FrontEndCallsOptions, open: LinkedList<Call>, receiver: FrontEndReceiver) {
    this.#options = options;
    this.#receiver = receiver;
    open.add(this);
  }

  onAnswer(_tag: number, answer: Answer): void {
    if (!isWatch(answer)) {
      this.write?.release(answer);
      const retry = this.write?.retryAfter(answer) ?? null;
      if (retry !== null) return this.resend?.(retry);
      this.list?.remove(this);
    }
    this.#deliver(answer);
  }

  refuse({ code, detail }: NotReadyReason): void {
    if (this.list === null) return;
    this.cancel();
    this.#deliver({ kind: 'error', code, detail });
  }

  cancel(): void {
    if (this.list === null) return;
    this.list.remove(this);
    if (this.handle !== null) this.#options.requests.cancel(this.handle);
    this.write?.release(null);
  }

  ready(): void {
    if (this.handle !== null) this.#options.requests.watchReady(this.handle);
  }

  progress(): void {
    if (this.handle !== null) this.#options.requests.watchProgress(this.handle);
  }

  #deliver(answer: Answer): void {
    const counted = countedErrorOf(answer);
    if (counted !== null) this.#options.countError(counted);
    try {
      this.#receiver.onAnswer(answer);
    } catch (error) {
      // Responses are delivered inside the node's turn, where an exception would stop the node (I18).
      this.cancel();
      this.#options.logError(error);
    }
  }
}
