import type { ClientId, Linked, LinkedList, RegionId } from '@skerry/base';
import {
  globalWriteId,
  type After,
  type Answer,
  type ControlOperation,
  type ErrorCode,
  type Operation,
  type RegionCount,
  type RequestMessage,
} from '@skerry/protocol';
import type { Call, Settlement } from './call.ts';
import type { Turn } from './call-order.ts';
import type { SkerryError } from '../errors.ts';
import type { Session } from '../session/session.ts';
import type { NodeSeen } from '../session/token.ts';
import type { Route } from './route.ts';
import type { Pipeline, SendQueue } from './send-queue.ts';
import type { Traits } from './traits.ts';
import type { KeyKnowledge } from '../session/seen.ts';

export const earlierWrite = 'an earlier write of this client';

/** A write that takes several requests. */
export interface WriteInSteps {
  /** Null for a quorum-less write. */
  readonly turn: Turn | null;
  readonly outlastsOverload: boolean;
  /** True if the caller has asked for other regions. */
  readonly countsRegions: boolean;
  /** What its last request that timed out had waited for. */
  waitedFor?: string;
}

export interface CallRequest extends Traits {
  readonly operation: Operation | ControlOperation;
  /** The only region that can respond, for a ticket, receipt or lease. Null means any region. */
  readonly region: RegionId | null;
  readonly timeoutMs: number | null;
  /** True if the call waits out an overload or a rate limit for as long as its timeout allows. */
  readonly outlastsOverload: boolean;
  readonly stepOf: WriteInSteps | undefined;
  /** How many regions the call waits for. If absent, it waits only for the region that serves it. */
  readonly regions?: RegionCount | 'global' | undefined;
  /** True for a global call, and for the resolution of its ticket. Every region recognizes the retry of such a write. */
  readonly isGlobal?: boolean;
  /** True if a global call may leave a region that lacks a majority. */
  readonly mayMove?: boolean;
  /** For a condition: the last ordinary write of a key that the client has made or read. */
  readonly knownState?: ((key: string) => KeyKnowledge | null) | undefined;
  /** The node's admission queue whose credit the call uses; null if it needs none. */
  readonly queue: number | null;
  /** How long a read waits for the node to catch up with the session. Null selects the default (see `afterOf`). */
  readonly catchUpMs: number | null;
  readonly signal?: AbortSignal | undefined;
  /** For this long after each attempt, a missing response says nothing about the node. Only renewals have it. */
  readonly unhurriedMs?: number | undefined;
}

export interface CallResult<S = Exclude<Settlement, { readonly kind: 'failed' }>> {
  readonly settlement: S;
  /** Present on an undecided write that is resolvable. */
  readonly ticket: string | null;
  /** The region that responded, if any did. */
  readonly region: RegionId | null;
  /** True if the response may be older than what the session has seen elsewhere. */
  readonly behind: boolean;
  /** True if the region may also lack some of those writes. One that has merely not caught up since it started is `behind` too. */
  readonly lacksSession?: boolean;
  /** When the call was first sent, if it was. */
  readonly sentMs: number | null;
  /** If the client has ended the call at its deadline, what the call was waiting for. */
  readonly waitedFor?: string | undefined;
}

/** A long-lived request with many responses. It is sent again on every new connection. */
export interface Stream {
  /** Builds the operation to send to a node of `region`. */
  readonly operation: (region: RegionId) => ControlOperation;
  /** The partition whose data the responses contain, or null for all partitions. */
  readonly partition: number | null;
  /** True if the stream never fails over. */
  readonly staysHome: boolean;
  /** True for a watch with `consistent: false`, which stays with its node; see `LocalWatchNode`. */
  readonly isLocal: boolean;
  /** Changes each request before it is sent. */
  readonly adjust?: ((request: StreamRequest) => StreamRequest) | undefined;
  /**
   * Receives each response. `from` is the state of the responding node, or null if the client generated the response.
   */
  readonly onAnswer: (answer: Answer, from: NodeSeen | null) => void;
  readonly onClosed: (error: SkerryError) => void;
}

/** A request of a stream, with the known state of the node that will receive it. */
export interface StreamRequest {
  readonly operation: ControlOperation;
  readonly after: After;
  readonly node: NodeSeen;
}

export type ErrorAnswer = Extract<Answer, { readonly kind: 'error' }>;

type Settle = (result: CallResult<Settlement>) => void;

interface Attempt {
  readonly timeoutMs: number | null;
  readonly retry: boolean;
  readonly after: After | null;
}

/** An open call. It can move between the dispatchers of different regions. */
export class CallEntry implements Linked<CallEntry> {
  request: CallRequest;
  readonly call: Call;
  readonly #settle: Settle;
  #unwatchSignal: (() => void) | null = null;
  list: LinkedList<CallEntry> | null = null;
  previous: CallEntry | null = null;
  next: CallEntry | null = null;
  /** The dispatcher that currently owns the call. */
  owner: {
    readonly stop: (entry: CallEntry, code: 'ABORTED' | 'CLOSED') => void;
    readonly resume: (entry: CallEntry) => void;
  } | null = null;
  /** True while the write waits for an earlier watch to start; see `StartingWatches`. */
  isHeld = false;
  /** Null if the call neither waits for the client's other calls, nor delays them. */
  turn: Turn | null = null;
  /** The error with which a node refused the last attempt. */
  refusal: ErrorCode | null = null;
  id: { readonly session: Session; readonly sequence: number } | null = null;
  /** A global write belongs to no session, and has this client ID of its own instead of `id`. */
  globalClient: ClientId | null = null;
  /** The request's `knownState` at its first attempt as a global call, when the client's earlier writes of the key have ended. */
  known: KeyKnowledge | null | undefined = undefined;
  /** How often a region could not serve this global call, the first one's error, and whether each lacked more than a majority. */
  regionRefusals: { readonly count: number; readonly first: ErrorAnswer; readonly areAllLasting: boolean } | null =
    null;
  requestId: number | null = null;
  /** Since when the node is expected to work on the last attempt. */
  sentMs = 0;
  /** True while the attempt counts in {@link Route.awaited}. */
  isAwaited = false;
  firstSentMs: number | null = null;
  /** Null if the call needs no credit. */
  queue: SendQueue<CallEntry> | null = null;
  /** Since when the call has waited in its queue; null if it is not waiting there. */
  queuedMs: number | null = null;
  /** The pipeline and route of the last attempt. */
  pipeline: Pipeline | null = null;
  route: Route | null = null;
  wakeMs: number = Number.POSITIVE_INFINITY;
  /** After the region refused a renewed session, the call waits until this time or the next welcome. */
  heldUntilMs = 0;
  /** When a write that a removed region would refuse stops waiting for a failover. */
  failoverDueMs: number | null = null;
  /** The life of the region that got the last attempt, or null if any life may get the next one. */
  life: number | null = null;
  /** The writes that the last attempt asked the node to wait for, or null if there were none. */
  awaited: After['partitions'] | null = null;
  /** True if no node of the region was known to have those writes when the attempt was sent. */
  isNewToRegion = false;
  /** The route to the node with the client's pending writes, if the attempt needs them; see `PendingWriteNode`. */
  detour: Route | null = null;
  /** True while the attempt is one of a call that both that node and the main node serve. */
  isCompared = false;
  /** The main node's response to such a call, once it has arrived. */
  mainAnswer: Extract<Answer, { readonly kind: 'key' }> | null = null;

  constructor(request: CallRequest, call: Call, settle: Settle) {
    this.request = request;
    this.call = call;
    this.#settle = settle;
  }

  /** Lets the caller's signal stop the call. */
  watchSignal(signal: AbortSignal): void {
    const onAbort = (): void => {
      this.owner?.stop(this, 'ABORTED');
    };
    signal.addEventListener('abort', onAbort, { once: true });
    this.#unwatchSignal = () => {
      signal.removeEventListener('abort', onAbort);
    };
  }

  /** Builds the request message for one attempt. */
  message(requestId: number, { timeoutMs, retry, after }: Attempt): RequestMessage {
    const { operation, partition } = this.request;
    const id =
      this.globalClient === null
        ? this.id?.session.writeId(partition ?? 0, this.id.sequence, retry)
        : globalWriteId(this.globalClient, retry);
    if (id !== undefined) {
      if (after === null) return { kind: 'request', requestId, operation, id, timeoutMs };
      return { kind: 'request', requestId, operation, id, timeoutMs, after };
    }
    if (after === null) return { kind: 'request', requestId, operation, timeoutMs };
    return { kind: 'request', requestId, operation, timeoutMs, after };
  }

  settle(result: CallResult<Settlement>): void {
    this.#unwatchSignal?.();
    this.#settle(result);
    this.turn?.end();
  }
}

export interface StreamEntry {
  readonly stream: Stream;
  requestId: number | null;
  route: Route | null;
  /** The writes that the node may have lacked when the watch was sent, and was not asked to wait for. */
  unchecked: After['partitions'];
  /** A batch has arrived in response to the current request, so the watch has a cursor to resume from. */
  hasBatch: boolean;
  /** The node marked its latest batch `behind`. */
  isBehind: boolean;
}
