import {
  continuesLock,
  decodeClientFrame,
  fromCurrentCaller,
  hasRemoval,
  isOutdatedClient,
  isPacingMessage,
  isRenewal,
  knowsAddedFields,
  knowsLaterTypes,
  lockVoteKey,
  PacedReceiver,
  pacingFeature,
  ProtocolError,
  protocolVersion,
  removalsFeature,
  renewalField,
  smallPiecesFeature,
  type ClientMessage,
  type ErrorCode,
  type FeaturesMessage,
  type HelloMessage,
  type RefusedRequest,
  type RequestId,
  type RequestMessage,
  type SeenMessage,
  type ServerMessage,
} from '@skerry/protocol';
import { closeReason } from '@skerry/base';
import type { NodeAnswer, WatchPage } from '@skerry/replica';
import type { ClientLimits } from './limits.ts';
import { countedErrorOf } from './counted-error.ts';
import { RenewableCaller } from '../callers/caller-view.ts';
import { anyone, type Caller } from '../callers/table.ts';
import { overloadError } from '../requests/admission-stage.ts';
import { RequestSource, type RequestOwner } from '../requests/open-request.ts';
import type { OpenRequests } from '../requests/requests.ts';
import type { ClientSocket } from './client-socket.ts';
import { Inbox, type InboxHost } from './inbox.ts';
import { Outbox } from './outbox.ts';

/**
 * The close code for a connection that the node closes because of a client error. The close reason and the goodbye
 * message name the error.
 */
export const goodbyeCloseCode = 4_000;
/** The "going away" close code of RFC 6455. */
const goingAwayCloseCode = 1_001;
/** How long a closing connection waits for the client to acknowledge the close, or to read more of the unsent data. */
const closeMsMax = 1_000;
/** Lease renewals may exceed the limit of open requests by this factor, so that a client's other calls cannot cost it a lease. */
const renewalSlack = 2;
const immediateOpenMax = 4;
/** A client of 0.8 closes the connection on a code that it does not know, and does not retry after `NOT_SYNCHRONIZED`. */
const codesOfPreviousClient: Partial<Record<ErrorCode, ErrorCode>> = {
  NO_MAJORITY: 'NO_LEADER',
  NOT_SYNCHRONIZED: 'NO_LEADER',
  DEADLINE_PASSED: 'BAD_REQUEST',
  OUTCOMES_FULL: 'OVERLOADED',
  SCOPE_REQUIRED: 'BAD_REQUEST',
};

const outdatedClient = 'this client is older than Skerry 0.8: upgrade the client library, CLI or agent';

/** The part of the gateway that a connection uses. */
export interface ConnectionHost extends InboxHost {
  readonly cluster: string;
  readonly limits: ClientLimits;
  readonly requests: OpenRequests;
  wallMs(): number;
  schedule(delayMs: number, run: () => void): void;
  /** Absent if the node has no access control. */
  readonly callerOf?: ((token: string) => Caller) | undefined;
  /** Returns the current welcome message. */
  welcome(): ServerMessage;
  /** The same object until its content changes. */
  features(): FeaturesMessage;
  /** The version of the node's applied positions; -1 is older than any. */
  seenVersion(): number;
  /**
   * A `seen` message with the applied log positions that changed since `version`. The client merges them into its
   * session token.
   */
  seenSince(version: number): SeenMessage;
  /** Schedules a flush of the connection at the end of this turn. */
  scheduleFlush(connection: ClientConnection): void;
  countRequest(operation: string): void;
  countError(code: ErrorCode): void;
  countGoodbye(code: ErrorCode): void;
  onEnded(connection: ClientConnection): void;
}

/** One client's WebSocket: its handshake, its limits and its responses. */
export class ClientConnection implements RequestOwner {
  readonly #socket: ClientSocket;
  /** Returns the total bytes received, including those of incomplete messages. */
  readonly #receivedBytes: () => number;
  readonly #host: ConnectionHost;
  readonly #caller: Caller;
  readonly #inbox: Inbox;
  readonly #outbox: Outbox;
  readonly #source: RequestSource;
  /** The open requests that are watches, which never end by themselves. */
  readonly #watches = new Set<RequestId>();
  /** Watches that were sent a page of the current state and have not requested the next, oldest first. */
  readonly #pagingWatches = new Set<RequestId>();
  /** The open requests that are lease renewals, whose responses overtake all others. */
  readonly #renewals = new Set<RequestId>();
  /** Null until the client sends a piece or a mark. */
  #receiver: PacedReceiver | null = null;
  /** The version of the applied positions that the client last received. */
  #seenVersion = -1;
  #isHandshakeDone = false;
  /** True once the client has asked for the node's features. It then also receives `credit` and `rejected`. */
  #wantsFeatures = false;
  /** True if the client has cancelled the first reserved request ID. A client of 0.2 announces nothing else. */
  #hasReservedCancel = false;
  /** False for a client of 0.8. */
  #isCurrentClient = false;
  /** True once the client has announced the features of 0.8, and no later ones. */
  isPreviousClient = false;
  #sentFeatures: ServerMessage | null = null;
  #ended = false;
  /** While true, new requests fail with `STOPPING`, and the goodbye message follows the last response. */
  #stopping = false;
  #lastActivityAtMs: number;
  /** The value of `#receivedBytes` at the last check. */
  #bytesAtLastCheck = 0;
  #pinged = false;

  constructor(
    socket: ClientSocket,
    host: ConnectionHost,
    receivedBytes: () => number = () => 0,
    caller: Caller = anyone,
  ) {
    this.#caller = caller.login == null ? caller : new RenewableCaller(caller);
    this.#source = new RequestSource(this, this.#caller);
    this.#socket = socket;
    this.#host = host;
    this.#receivedBytes = receivedBytes;
    this.#lastActivityAtMs = host.nowMs();
    this.#outbox = new Outbox(socket, {
      limits: host.limits,
      nowMs: () => host.nowMs(),
      turn: () => host.turn(),
      nextTurn: (run) => host.nextTurn(run),
      onBacklogLow: () => {
        this.#requestNextPage();
        this.#inbox.read();
      },
    });
    this.#inbox = new Inbox(socket, host, {
      isBlocked: () => this.#outbox.isStuck,
      readsWhileBlocked: () => this.#outbox.isPaced,
      handle: (message, nowMs) => this.#handle(message, nowMs),
    });
    socket.on('message', (data, isBinary) => this.#receive(data, isBinary));
    socket.on('pong', () => this.#recordActivity());
    socket.on('close', () => this.#end());
    // The client sent an invalid or far oversized frame. `ws` has already closed the socket with the matching RFC 6455
    // code.
    socket.on('error', (error) => {
      host.countGoodbye(error.code === 'WS_ERR_UNSUPPORTED_MESSAGE_LENGTH' ? 'FRAME_TOO_LARGE' : 'MALFORMED_FRAME');
    });
  }

  onCredit(queue: number, requests: number): void {
    if (!this.#wantsFeatures) return;
    this.#outbox.push({ kind: 'credit', queue, requests: Math.min(requests, this.#host.limits.requestsOpenMax) });
    this.#host.scheduleFlush(this);
  }

  onParked(requestId: RequestId): void {
    if (!this.#isCurrentClient) return;
    this.#outbox.push({ kind: 'parked', requestId });
    this.#host.scheduleFlush(this);
  }

  onAnswer(requestId: RequestId, given: NodeAnswer): void {
    const code = given.kind === 'error' && !this.#isCurrentClient ? codesOfPreviousClient[given.code] : undefined;
    const answer = given.kind === 'error' && code !== undefined ? { ...given, code } : given;
    if (answer.kind === 'watch' && this.#trySendImmediately(requestId, answer)) return;
    // `reset` marks a page of the full state, and `more` a page of a backlog. The next page is sent only on request.
    // Live events have no such flow control, so a client that falls too far behind is disconnected.
    if (answer.kind === 'changes') {
      if (answer.events.length > 0) this.#pagingWatches.add(requestId);
    } else if (answer.kind !== 'watch') this.#forgetWatch(requestId);
    else if (answer.reset === 'more' || answer.more === true) this.#pagingWatches.add(requestId);
    else if (answer.reset === undefined && this.#outbox.isFull) {
      this.goodbye('SLOW_CONSUMER', 'the client reads watch events more slowly than they arrive');
      return;
    }
    const counted = countedErrorOf(answer);
    if (counted !== null) this.#host.countError(counted);
    this.#sendAppliedPositions();
    const isUrgent = this.#renewals.size > 0 && this.#renewals.delete(requestId);
    if (answer === overloadError && this.#wantsFeatures) this.#outbox.push({ kind: 'rejected', requestId });
    else if (isUrgent) this.#outbox.pushUrgent({ kind: 'answer', requestId, answer });
    else this.#outbox.push({ kind: 'answer', requestId, answer });
    this.#host.scheduleFlush(this);
  }

  /**
   * Sends watch events immediately if it can, and returns whether it did. A connection with few open requests is
   * unlikely to get another response in this turn, so batching would gain nothing.
   */
  #trySendImmediately(requestId: RequestId, answer: WatchPage): boolean {
    if (answer.reset !== undefined || answer.more === true || answer.events.length === 0) return false;
    if (this.#source.open.size > immediateOpenMax) return false;
    const version = this.#host.seenVersion();
    const seen = version === this.#seenVersion ? null : this.#host.seenSince(this.#seenVersion);
    if (!this.#outbox.trySendImmediately(seen, { kind: 'answer', requestId, answer })) return false;
    this.#seenVersion = version;
    return true;
  }

  /** Sends the responses of this turn. */
  flush(): void {
    this.#outbox.flush();
    if (this.#pagingWatches.size > 0 && this.#outbox.isBacklogLow) this.#requestNextPage();
    if (this.#stopping) this.#closeIfIdle();
  }

  /** Sends the node's features if the client can read them and has older ones. */
  updateFeatures(): void {
    const features = this.#host.features();
    if (!this.#wantsFeatures || this.#ended || features === this.#sentFeatures) return;
    this.#sentFeatures = features;
    if (this.#caller instanceof RenewableCaller)
      this.#outbox.push({ ...features, features: [...features.features, renewalField(this.#host.wallMs())] });
    else this.#outbox.push(features);
    this.#host.scheduleFlush(this);
  }

  /** Sends an already encoded broadcast frame, ahead of this turn's responses. */
  sendFrame(frame: Uint8Array): void {
    // A stuck client gets the information from a later response, or when it reconnects.
    if (this.#isHandshakeDone && !this.#ended && !this.#outbox.isStuck) this.#outbox.sendFrame(frame);
  }

  /** Called periodically. Pings an idle client, and disconnects one that is silent, does not read or has sent no hello. */
  check(nowMs: number): void {
    const { handshakeMs, pingMs, slowConsumerMs } = this.#host.limits;
    if (this.#outbox.isStuck) {
      if (this.#outbox.isStuckTooLong(nowMs))
        this.goodbye('SLOW_CONSUMER', `the client read nothing for ${slowConsumerMs} ms`);
      return;
    }
    if (this.#pagingWatches.size > 0 && this.#outbox.isBacklogLow) this.#requestNextPage();
    const bytes = this.#receivedBytes();
    // Part of a large frame counts as activity, because the full frame may take long to arrive.
    // Nor is a client silent while its messages wait for the node.
    if (bytes !== this.#bytesAtLastCheck || this.#inbox.isQueued) this.#recordActivity();
    this.#bytesAtLastCheck = bytes;
    const silentMs = nowMs - this.#lastActivityAtMs;
    const problem = this.#caller.problem();
    if (problem !== null) this.goodbye(problem.code, problem.detail);
    else if (!this.#isHandshakeDone && silentMs > handshakeMs)
      this.goodbye('IDLE', `the client sent no hello within ${handshakeMs} ms`);
    else if (silentMs > 2 * pingMs) this.goodbye('IDLE', `the client sent nothing for ${2 * pingMs} ms`);
    else if (silentMs > pingMs && !this.#pinged) {
      this.#pinged = true;
      this.#socket.ping();
    }
  }

  /** Open requests still get their responses, unless {@link goodbye} comes first. */
  stop(): void {
    this.#stopping = true;
    this.#closeIfIdle();
  }

  /** Sends the last message and closes the connection. */
  goodbye(code: ErrorCode, detail: string): void {
    if (this.#ended) return;
    this.#host.countGoodbye(code);
    if (this.#outbox.isStuck) {
      // The client would not read the goodbye either. Terminating frees the data queued in the socket.
      this.#end();
      this.#socket.terminate();
      return;
    }
    this.#outbox.push({ kind: 'goodbye', code, detail });
    this.#outbox.flushAll();
    this.#end();
    this.#socket.close(code === 'STOPPING' ? goingAwayCloseCode : goodbyeCloseCode, closeReason(code, detail));
    this.#terminateUnlessSending(this.#socket.bufferedAmount);
  }

  /** Terminates the socket once it stops draining, so that a transfer over a slow link can finish. */
  #terminateUnlessSending(unsentBytes: number): void {
    this.#host.schedule(closeMsMax, () => {
      const { bufferedAmount } = this.#socket;
      if (bufferedAmount < unsentBytes) this.#terminateUnlessSending(bufferedAmount);
      else this.#socket.terminate();
    });
  }

  terminate(): void {
    this.#end();
    this.#socket.terminate();
  }

  #receive(data: unknown, isBinary: boolean): void {
    if (this.#ended) return;
    this.#recordActivity();
    if (!isBinary || !(data instanceof Uint8Array)) {
      this.goodbye('MALFORMED_FRAME', 'frames must be binary');
      return;
    }
    try {
      this.#outbox.received(data.length);
      const messages = decodeClientFrame(data, this.#host.limits.frameBytesMax);
      if (messages.some(isPacingMessage)) for (const message of messages) this.#receivePaced(message);
      else this.#enqueue(messages);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.goodbye(error.code, error.detail);
    }
  }

  /** Pieces and acknowledgments do not wait in the inbox, because the flow of data in both directions depends on them. */
  #receivePaced(message: ClientMessage | RefusedRequest): void {
    if (this.#ended) return;
    if (!this.#isHandshakeDone) return this.#enqueue([message]);
    if (message.kind === 'ack') return this.#outbox.acknowledge(message);
    if (message.kind !== 'piece' && message.kind !== 'mark') return this.#enqueue([message]);
    const { frameBytesMax } = this.#host.limits;
    const nowMs = this.#host.nowMs();
    const receiver = (this.#receiver ??= new PacedReceiver(nowMs));
    const frame = receiver.receive(message, nowMs, frameBytesMax);
    this.#outbox.pushUrgent(receiver.ack);
    this.#host.scheduleFlush(this);
    if (frame !== null) this.#enqueue(decodeClientFrame(frame, frameBytesMax));
  }

  /** The requests of a stuck client wait until it has read more, except for the urgent messages of a paced client. */
  #enqueue(messages: readonly (ClientMessage | RefusedRequest)[]): void {
    if (!this.#outbox.isStuck || !this.#outbox.isPaced) return this.#inbox.add(messages);
    this.#inbox.add(messages.filter((message) => !isUrgentMessage(message)));
    for (const message of messages)
      if (isUrgentMessage(message) && !this.#ended) this.#handle(message, this.#host.nowMs());
  }

  #handle(message: ClientMessage | RefusedRequest, nowMs: number): void {
    if (!this.#isHandshakeDone) {
      if (message.kind === 'hello') this.#handleHello(message);
      else this.goodbye('MALFORMED_FRAME', 'the first message must be a hello');
      return;
    }
    switch (message.kind) {
      case 'hello':
        this.goodbye('MALFORMED_FRAME', 'the client sent a second hello');
        return;
      case 'request':
        this.#handleRequest(message, nowMs);
        return;
      case 'refused':
        this.#refuse(message.requestId, message.code, message.detail);
        return;
      case 'cancel':
        if (message.requestId === knowsLaterTypes.requestId) this.#hasReservedCancel = true;
        else if (message.requestId === knowsAddedFields.requestId) this.#announceFeatures();
        else this.#cancel(message.requestId);
        return;
      case 'features':
        if (isOutdatedClient(message.features)) return this.goodbye('PROTOCOL_VERSION', outdatedClient);
        this.#isCurrentClient ||= message.features.includes(removalsFeature);
        this.isPreviousClient = !this.#isCurrentClient;
        if (message.features.includes(pacingFeature))
          this.#outbox.startPacing(message.features.includes(smallPiecesFeature));
        this.#announceFeatures();
        return;
      case 'dropped':
        this.#host.requests.countRejections('client', message.count);
        return;
      case 'token':
        this.#renewToken(message.token);
        return;
      case 'ping':
        this.#outbox.pushUrgent({ kind: 'pong', nonce: message.nonce });
        this.#outbox.flush();
        return;
      case 'piece':
      case 'mark':
      case 'ack':
        this.goodbye(
          'MALFORMED_FRAME',
          `the message ${message.kind} is not allowed inside a piece, or before the welcome`,
        );
        return;
    }
  }

  #handleHello(hello: HelloMessage): void {
    const { cluster } = this.#host;
    if (hello.protocolVersion !== protocolVersion) {
      this.goodbye(
        'PROTOCOL_VERSION',
        `the client uses protocol version ${hello.protocolVersion}, but this node uses ${protocolVersion}`,
      );
    } else if (hello.cluster !== null && hello.cluster !== cluster) {
      this.goodbye(
        'WRONG_CLUSTER',
        `the client expects cluster ${hello.cluster}, but this node is in cluster ${cluster}`,
      );
    } else {
      this.#isHandshakeDone = true;
      this.#outbox.push(this.#host.welcome());
      this.#sendAppliedPositions();
      // Sent at the end of the turn, so that the features arrive in the same frame.
      this.#host.scheduleFlush(this);
    }
  }

  #renewToken(token: string): void {
    const { callerOf, requests } = this.#host;
    if (callerOf !== undefined && this.#caller instanceof RenewableCaller)
      void this.#caller.renew(callerOf(token), () => requests.onRulesChanged());
  }

  #announceFeatures(): void {
    this.#wantsFeatures = true;
    this.updateFeatures();
  }

  #handleRequest(message: RequestMessage, nowMs: number): void {
    const { requests, limits } = this.#host;
    const { requestId } = message;
    const isWatch = message.operation.kind === 'watch' || message.operation.kind === 'changes';
    const hasSlack = isRenewal(message.operation) || continuesLock(message.operation);
    const openMax = (hasSlack ? renewalSlack : 1) * limits.requestsOpenMax;
    if (this.#hasReservedCancel && !this.#wantsFeatures) {
      this.goodbye('PROTOCOL_VERSION', outdatedClient);
    } else if (this.#source.find(requestId) !== null) {
      this.goodbye('MALFORMED_FRAME', `request ID ${requestId} is already in use`);
    } else if (this.#stopping) {
      this.#refuse(requestId, 'STOPPING', 'the node is shutting down');
    } else if (isWatch && this.#watches.size >= limits.watchesMax) {
      // Watches do not end by themselves, so a client that was told to retry would do so forever.
      this.#refuse(
        requestId,
        'LIMIT_EXCEEDED',
        `this connection has reached its limit of ${limits.watchesMax} watches; close some, or raise clientLimits.watchesMax on the nodes`,
      );
    } else if (!isWatch && this.#callCount >= openMax) {
      this.#refuse(
        requestId,
        'OVERLOADED',
        `this connection has reached its limit of ${limits.requestsOpenMax} requests in flight; retry later, or raise clientLimits.requestsOpenMax on the nodes`,
      );
    } else {
      this.#host.countRequest(message.operation.kind);
      if (isWatch) this.#watches.add(requestId);
      else if (isRenewal(message.operation)) this.#renewals.add(requestId);
      requests.submit(
        this.#source,
        this.#isCurrentClient ? ofCurrentClient(withSafeConditions(message)) : ofPreviousClient(message),
        nowMs,
      );
    }
  }

  /**
   * Sends the node's applied positions if they changed. They precede a response, so that the client knows which
   * positions the response reflects.
   */
  #sendAppliedPositions(): void {
    const version = this.#host.seenVersion();
    if (version === this.#seenVersion) return;
    this.#outbox.push(this.#host.seenSince(this.#seenVersion));
    this.#seenVersion = version;
  }

  #refuse(requestId: RequestId, code: ErrorCode, detail: string): void {
    this.#host.countError(code);
    this.#outbox.push({ kind: 'answer', requestId, answer: { kind: 'error', code, detail } });
    this.#host.scheduleFlush(this);
  }

  #cancel(requestId: RequestId): void {
    const handle = this.#source.find(requestId)?.handle;
    if (handle === undefined) return;
    this.#forgetWatch(requestId);
    this.#renewals.delete(requestId);
    this.#host.requests.cancel(handle);
    if (this.#stopping) this.#host.scheduleFlush(this);
  }

  #forgetWatch(requestId: RequestId): void {
    if (this.#watches.size === 0) return;
    this.#watches.delete(requestId);
    this.#pagingWatches.delete(requestId);
  }

  /** Requests one page at a time for all watches, so that a client that keeps reading stays within its limit. */
  #requestNextPage(): void {
    if (this.#pagingWatches.size === 0) return;
    const requestId = this.#pagingWatches.values().next().value as RequestId;
    this.#pagingWatches.delete(requestId);
    const handle = this.#source.find(requestId)?.handle;
    if (handle !== undefined) this.#host.requests.watchReady(handle);
  }

  get #callCount(): number {
    return this.#source.open.size - this.#watches.size;
  }

  #closeIfIdle(): void {
    // A watch resumes on another node from its cursor.
    if (this.#callCount === 0) this.goodbye('STOPPING', 'the node is shutting down');
  }

  #recordActivity(): void {
    this.#lastActivityAtMs = this.#host.nowMs();
    this.#pinged = false;
  }

  #end(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#inbox.clear();
    this.#outbox.clear();
    for (const { handle } of this.#source.open.all()) this.#host.requests.cancel(handle);
    this.#watches.clear();
    this.#pagingWatches.clear();
    this.#host.onEnded(this);
  }
}

function isUrgentMessage(message: ClientMessage | RefusedRequest): boolean {
  if (message.kind === 'request') return isRenewal(message.operation);
  return message.kind === 'ping' || message.kind === 'token';
}

/** A removal with `regions: 1` is an ordinary call, whose response names no regions. */
function ofCurrentClient(message: RequestMessage): RequestMessage {
  if (message.regions === 'global' || message.operation.kind === 'resolve')
    return Object.assign(fromCurrentCaller(message), { mayMove: true });
  if (message.regions !== 1 || !hasRemoval(message.operation)) return fromCurrentCaller(message);
  const { regions: _, ...ordinary } = message;
  return ordinary;
}

/** The global lock of 0.8 reads the voters and its votes, and must not be held beside a new one. */
function ofPreviousClient(message: RequestMessage): RequestMessage {
  const { operation } = message;
  const mayVoteForLock = operation.kind === 'voters' || (operation.kind === 'get' && lockVoteKey.test(operation.key));
  return mayVoteForLock ? Object.assign(message, { mayVoteForLock }) : message;
}

function withSafeConditions(message: RequestMessage): RequestMessage {
  const { kind } = message.operation;
  if (kind === 'swap') return Object.assign(message, { keepsDeadline: true });
  return kind === 'txn' ? Object.assign(message, { guardsRemovals: true }) : message;
}
