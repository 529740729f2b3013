import type { NodeId, PartitionId } from '@skerry/base';
import type { PeerRequests, PeerResponse } from '../../node/peer-requests.ts';
import type { Notice } from '../../messages/notice.ts';
import type { PlacementMessage } from '../../messages/placement-message.ts';
import type { NodeAnswer, RequestHandle, Seen } from '../../node/core-api.ts';
import type { NodeContext } from '../../node/node-context.ts';
import { isRegionWide, partitionsSeenBy } from './scope.ts';
import type { SubRequest } from '../../messages/peer-message.ts';

type SubRequestMessage = Exclude<PlacementMessage, { kind: 'groups' }> | Extract<Notice, { kind: 'progressAsk' }>;

/** The part of a request that one node serves. */
export interface Assignment {
  readonly partitions: readonly PartitionId[];
  readonly request: SubRequest;
  /** This node serves it although it hosts no replica; see `HintedHandoff`. */
  readonly isHinted?: true;
}

interface Outgoing extends Assignment {
  /** This node or a peer. */
  readonly to: NodeId;
  /**
   * The number of earlier attempts that got no response. Giving up discards the work, so each attempt gets twice the
   * time of the last.
   */
  readonly givenUp?: number;
  /** True once `to` has lost the leadership for which it was chosen. It may be frozen, so the attempt gets less time. */
  readonly isDeposed?: () => boolean;
  readonly onAnswer: (answer: NodeAnswer) => void;
  /** The sub-request has failed. `mayBeDone`: a write may still take effect. */
  readonly onEnd: (mayBeDone: boolean) => void;
}

export interface SentSubRequest {
  /** Requests the next page of a watch. */
  readonly ready: () => void;
  /** Requests a progress page from a watch of revisions. */
  readonly requestProgress: () => void;
  readonly cancel: () => void;
}

/**
 * A sub-request that this node serves. `ask` is the sender's number for it. The last two fields give the number of
 * responses sent, and the time of the latest.
 */
interface Served extends Assignment {
  readonly from: NodeId;
  readonly ask: number;
  responseCount: number;
  respondedMs: number;
}

/**
 * A response to a sub-request. `count` numbers the responses, so that a watch detects a lost page. A null `answer` is a
 * keepalive that repeats the last number.
 */
interface SubRequestResponse {
  readonly answer: NodeAnswer | null;
  readonly count: number;
  readonly seen: Seen['partitions'];
}

/** Serves sub-requests like the requests of clients. */
export interface SubRequestServer {
  /** Returns false if one of the partitions is not on this node. */
  serve(handle: RequestHandle, assignment: Assignment): boolean;
  ready(handle: RequestHandle): void;
  requestProgress(handle: RequestHandle): void;
  cancel(handle: RequestHandle): void;
  /** True if this node leads the partition, and has its quorum. */
  isLeader(partition: PartitionId): boolean;
  seen(partitions: readonly PartitionId[]): Seen['partitions'];
  /** Reports the positions that another node had applied when it responded. */
  onSeen(seen: Seen['partitions']): void;
}

/** The first request handle for sub-requests. Client requests have lower handles. */
const firstHandle = 2 ** 50;
/** An idle watch gets a keepalive at this interval, and fails after three are missed. */
const keepaliveMs = 5_000;
/** Replaces a response's number if the partition left the node while it served the sub-request. */
const partitionGoneMarker = -1;
const checkEveryMs = 100;
const doublingsMax = 4;

/**
 * Sends sub-requests, and serves those of other nodes. A sub-request that this node sends to itself takes the same
 * path, without the network. The message `ask` starts a sub-request, `told` carries a response, and `asked` requests
 * the next page or, with `isOver`, cancels.
 */
export class SubRequests {
  readonly #nodeContext: NodeContext;
  readonly #peerRequests: PeerRequests;
  readonly #server: SubRequestServer;
  readonly #served: Map<RequestHandle, Served> = new Map();
  /** The keys of `#served`, by sender and number. */
  readonly #handles: Map<string, RequestHandle> = new Map();
  /** Sub-requests that this node sent to itself. They are served in the next flush. */
  readonly #toSelf: (readonly [ask: number, assignment: Assignment])[] = [];
  #nextHandle = firstHandle;
  #checkedMs = 0;

  constructor(nodeContext: NodeContext, table: PeerRequests, server: SubRequestServer) {
    this.#nodeContext = nodeContext;
    this.#peerRequests = table;
    this.#server = server;
  }

  /** Sends a sub-request. Neither callback is called before this method returns. */
  send(outgoing: Outgoing): SentSubRequest {
    const { to, partitions, request, onAnswer, onEnd } = outgoing;
    const nodeContext = this.#nodeContext;
    const { open } = this.#peerRequests;
    let receivedCount = 0;
    let lastResponseMs = nodeContext.now.monoMs;
    const sendControl = (isOver: boolean): void => {
      if (open.has(ask)) this.#transmit(to, { kind: 'asked', ask, isOver });
    };
    const fail = (mayBeDone: boolean): void => {
      if (open.delete(ask)) onEnd(mayBeDone);
    };
    const giveUp = (): void => {
      sendControl(true);
      fail(true);
    };
    const onResponse = (from: NodeId, response: PeerResponse): void => {
      if (from !== to || response.kind !== 'told') return;
      const reply = response.answer as SubRequestResponse | null;
      if (reply === null || reply.count === partitionGoneMarker) return fail(reply !== null);
      lastResponseMs = nodeContext.now.monoMs;
      const { answer, count, seen } = reply;
      // The network can repeat a response, or lose one.
      if (answer !== null && count <= receivedCount) return;
      if (count !== receivedCount + (answer === null ? 0 : 1)) return giveUp();
      if (answer === null) return;
      receivedCount = count;
      if (from !== nodeContext.options.node) this.#server.onSeen(seen);
      if (!isStream(answer)) open.delete(ask);
      onAnswer(answer);
    };
    const ask = this.#peerRequests.add({
      onResponse,
      onCheck: () => nodeContext.now.monoMs - lastResponseMs >= this.#timeoutMs(outgoing) && giveUp(),
      onPeerDown: (node) => node === to && fail(true),
    });
    if (to === nodeContext.options.node) this.#toSelf.push([ask, outgoing]);
    else
      nodeContext.send(to, {
        kind: 'ask',
        ask,
        partitions: partitions.map((id) => nodeContext.slices.numberOf(id)),
        request,
      });
    const cancel = (): void => {
      sendControl(true);
      open.delete(ask);
    };
    const requestProgress = (): void => this.#transmit(to, { kind: 'progressAsk', ask });
    return { ready: () => sendControl(false), requestProgress, cancel };
  }

  flush(): void {
    for (const [ask, assignment] of this.#toSelf.splice(0))
      if (this.#peerRequests.open.has(ask)) this.#serve(this.#nodeContext.options.node, ask, assignment);
  }

  get isBehind(): boolean {
    return this.#toSelf.length > 0;
  }

  receive(from: NodeId, message: SubRequestMessage): void {
    if (message.kind === 'told') this.#peerRequests.receive(from, message);
    else if (message.kind === 'progressAsk') {
      const handle = this.#handles.get(handleKeyOf(from, message.ask));
      if (handle !== undefined) this.#server.requestProgress(handle);
    } else if (message.kind === 'asked') {
      const handle = this.#handles.get(handleKeyOf(from, message.ask));
      if (handle !== undefined && message.isOver) this.#drop(handle);
      else if (handle !== undefined) this.#server.ready(handle);
    } else if (!this.#handles.has(handleKeyOf(from, message.ask))) {
      const partitions = message.partitions.flatMap((number) => this.#nodeContext.slices.idOf(number) ?? []);
      // One of the two nodes has not learned of a split yet.
      if (partitions.length < message.partitions.length) this.#respond(from, message.ask, null);
      else this.#serve(from, message.ask, { partitions, request: message.request as SubRequest });
    }
  }

  peerDown(node: NodeId): void {
    this.#peerRequests.peerDown(node);
    for (const [handle, { from }] of [...this.#served]) if (from === node) this.#drop(handle);
  }

  /** Fails the sub-requests for a partition that has left this node, or all of them after a split (null), so that they are routed again. */
  partitionGone(partition: PartitionId | null): void {
    if (partition === null)
      for (const [ask] of this.#toSelf.splice(0)) this.#respond(this.#nodeContext.options.node, ask, null);
    for (const [handle, { from, ask, partitions }] of [...this.#served]) {
      if (partition !== null && !partitions.includes(partition)) continue;
      this.#drop(handle);
      this.#respond(from, ask, { answer: null, count: partitionGoneMarker, seen: [] });
    }
  }

  tick(): void {
    const { monoMs } = this.#nodeContext.now;
    if (monoMs - this.#checkedMs < checkEveryMs) return;
    this.#checkedMs = monoMs;
    for (const served of this.#served.values()) {
      if (monoMs - served.respondedMs < this.#keepaliveMsOf(served)) continue;
      served.respondedMs = monoMs;
      this.#respond(served.from, served.ask, { answer: null, count: served.responseCount, seen: [] });
    }
    this.#peerRequests.check();
  }

  /** Sends the turn's responses to sub-requests, and returns the responses for clients. */
  routeAnswers(): ReturnType<NodeContext['takeAnswers']> {
    if (this.#served.size === 0) return this.#nodeContext.takeAnswers();
    const answers: ReturnType<NodeContext['takeAnswers']> = [];
    for (let taken = this.#nodeContext.takeAnswers(); taken.length > 0; taken = this.#nodeContext.takeAnswers()) {
      for (const one of taken) {
        if (one.handle < firstHandle) answers.push(one);
        else this.#onAnswer(one.handle, one.answer);
      }
    }
    return answers;
  }

  /** A leader keeps a global call that waits for other regions, because a new attempt would wait for their later writes too. */
  #keepaliveMsOf({ request, partitions }: Served): number {
    if (isStream(request.operation)) return keepaliveMs;
    const isWaiting = request.regions === 'global' && partitions.every((id) => this.#server.isLeader(id));
    return isWaiting ? this.#nodeContext.options.timing.forwardRetryMs / 3 : Number.POSITIVE_INFINITY;
  }

  #timeoutMs({ request, givenUp = 0, isDeposed }: Outgoing): number {
    if (isStream(request.operation)) return 3 * keepaliveMs;
    // These may take long, and a second attempt could find its own change and refuse it.
    if (isRegionWide(request.operation)) return Number.POSITIVE_INFINITY;
    const { roundTrips, options } = this.#nodeContext;
    const { forwardRetryMs, electionTicksMax, tickMs } = options.timing;
    const minMs = isDeposed?.() === true ? Math.min(forwardRetryMs, electionTicksMax * tickMs) : forwardRetryMs;
    return roundTrips.attemptTimeoutMs(minMs) * 2 ** Math.min(givenUp, doublingsMax);
  }

  #onAnswer(handle: RequestHandle, answer: NodeAnswer): void {
    const served = this.#served.get(handle);
    if (served === undefined) return;
    const partitions = partitionsSeenBy(served.request, served.partitions, this.#nodeContext);
    served.respondedMs = this.#nodeContext.now.monoMs;
    if (!isStream(answer)) this.#drop(handle);
    this.#respond(served.from, served.ask, {
      answer,
      count: ++served.responseCount,
      seen: this.#server.seen(partitions),
    });
  }

  #serve(from: NodeId, ask: number, assignment: Assignment): void {
    const { partitions, request } = assignment;
    const handle = this.#nextHandle++;
    this.#served.set(handle, {
      from,
      ask,
      partitions,
      request,
      responseCount: 0,
      respondedMs: this.#nodeContext.now.monoMs,
    });
    this.#handles.set(handleKeyOf(from, ask), handle);
    if (this.#server.serve(handle, assignment)) return;
    this.#drop(handle);
    this.#respond(from, ask, null);
  }

  #drop(handle: RequestHandle): void {
    const served = this.#served.get(handle);
    if (served === undefined) return;
    this.#served.delete(handle);
    this.#handles.delete(handleKeyOf(served.from, served.ask));
    this.#server.cancel(handle);
  }

  /** A null `told` means that this node has not started the sub-request, and will not. */
  #respond(to: NodeId, ask: number, reply: SubRequestResponse | null): void {
    this.#transmit(to, { kind: 'told', ask, answer: reply });
  }

  #transmit(to: NodeId, message: SubRequestMessage): void {
    if (to === this.#nodeContext.options.node) this.receive(to, message);
    else this.#nodeContext.send(to, message);
  }
}

/** True for a watch, and for each of its pages. */
function isStream({ kind }: { readonly kind: string }): boolean {
  return kind === 'watch' || kind === 'changes';
}

function handleKeyOf(node: NodeId, ask: number): string {
  return `${ask} ${node}`;
}
