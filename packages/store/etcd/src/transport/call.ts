import type { Answer, ErrorCode, FrontEndCall, FrontEndCaller, FrontEndReceiver } from '@skerry/api';
import { tokenSizeProblem } from '@skerry/base';
import { errorOf, knownError, refusal, type EtcdError } from '../errors.ts';
import type { Member } from '../member.ts';
import type { Operation, Route, StreamCall, StreamHandler, UnaryCall } from '../services/service.ts';
import type { Connection } from './connection.ts';
import type { Exchange, ExchangeListener } from './exchange.ts';
import type { OpenCalls } from './open-calls.ts';

/** A stream with `hasleader` outlasts an ordinary election. etcd waits as long. */
const leaderlessMsMax = 3_000;
const largeRequestBytes = 64 * 1_024;
/** A stream with more unread bytes produces nothing until the client has read some. */
const congestedBytes = 256 * 1_024;
/**
 * Operations that have started still produce their responses, however far behind the client is. Beyond this many times
 * `unreadBytesMax` on one connection, their calls fail instead.
 */
const unreadFactorMax = 8;
/** A unary response up to this size is always sent, so that a write reports its outcome. */
const smallResponseBytes = 4_096;

/** A smaller response is joined into one piece, which is sent in one frame. A larger one keeps its shared pieces, which saves memory. */
const joinedBytesMax = 16 * 1_024;

let lastId = 0;

/** Splits the bytes of a call into requests. */
export interface RequestReader {
  /** Bytes that `next` has not returned yet. */
  readonly bufferedBytes: number;
  push(chunk: Buffer): void;
  /** The next request, or null if it is incomplete. Throws an {@link EtcdError} if it is invalid. */
  next(): unknown;
}

export interface CallOptions {
  readonly route: Route;
  readonly connection: Connection;
  /** Holds the call until it is closed. */
  readonly calls: OpenCalls<Call>;
  readonly token: string | null;
  /** The client's deadline. */
  readonly timeoutMs: number;
  /** The client sent `hasleader`. */
  readonly requiresLeader: boolean;
}

/**
 * One call, from its headers until the client has its last byte. It passes requests to the service and applies backpressure in both
 * directions. A subclass supplies the encoding.
 */
export abstract class Call
  implements UnaryCall<unknown, unknown>, StreamCall<unknown>, FrontEndReceiver, ExchangeListener
{
  readonly route: Route;
  readonly connection: Connection;
  readonly member: Member;
  readonly timeoutMs: number;
  caller: FrontEndCaller;
  hasToken: boolean;
  /** The request of a unary call, once it has arrived. */
  request: unknown = null;
  protected readonly exchange: Exchange;
  readonly #id = ++lastId;
  readonly #reader: RequestReader;
  readonly #calls: OpenCalls<Call>;
  readonly #requiresLeader: boolean;
  readonly #tokenSizeProblem: string | null;
  #handler: StreamHandler<unknown> | null = null;
  /** The operation that a unary call is waiting for. */
  #operation: FrontEndCall | null = null;
  /** Continues the call with the operation's response. */
  #next: ((call: this, answer: never) => void) | null = null;
  /** An error with this code goes to `#next` instead of failing the call. */
  #expected: ErrorCode | undefined = undefined;
  #endListener: (() => void) | null = null;
  #tickListener: (() => void) | null = null;
  /** `ended`: the service sends nothing more. `closed`: the client has it all, or is gone. */
  #phase: 'open' | 'ended' | 'closed' = 'open';
  /** `ended`: the client sends nothing more. `done`: the service needs nothing more. */
  #input: 'open' | 'ended' | 'done' = 'open';
  #isPaused = false;
  #isLargeRequest = false;
  #unreadBytes = 0;
  /** How long the call has waited for its client to send the request or to read, and how long the node has had no leader. */
  #stalledMs = 0;
  #leaderlessMs = 0;

  constructor(exchange: Exchange, options: CallOptions, reader: RequestReader) {
    this.exchange = exchange;
    this.route = options.route;
    this.connection = options.connection;
    this.member = options.connection.member;
    this.timeoutMs = options.timeoutMs;
    this.caller = options.connection.callerOf(options.token);
    this.hasToken = options.token !== null;
    this.#tokenSizeProblem = tokenSizeProblem(options.token ?? '');
    this.#reader = reader;
    this.#calls = options.calls;
    this.#requiresLeader = options.requiresLeader;
  }

  protected abstract encode(response: unknown): readonly Buffer[];
  /** Sends the response of a unary call. */
  protected abstract writeOnly(pieces: readonly Buffer[], byteCount: number): void;
  /** Sends a piece of a stream's response, and calls `onWritten` when it has gone to the socket. */
  protected abstract write(bytes: Buffer, onWritten: () => void): void;
  protected abstract writeEnd(error: EtcdError | null): void;
  /** The request of a unary call whose client sent none. */
  protected abstract missingRequest(): unknown;

  get isCongested(): boolean {
    return this.#unreadBytes > congestedBytes;
  }

  get isOpen(): boolean {
    return this.#phase === 'open';
  }

  start(): void {
    this.exchange.listen(this);
    this.#calls.set(this.#id, this);
    const silenceMs = this.#requiresLeader ? this.member.leaderSilenceMs() : null;
    this.#leaderlessMs = silenceMs ?? 0;
    // A killed leader's clients resume their streams here during the election, and Go's client never retries after "no leader".
    const lacksLeader = silenceMs !== null && (this.route.kind === 'unary' || silenceMs >= leaderlessMsMax);
    // etcd's own message would hide the reason, and make clients authenticate again with the same token.
    if (this.#tokenSizeProblem !== null) this.end(refusal('UNAUTHENTICATED', this.#tokenSizeProblem));
    else if (lacksLeader) this.end(knownError('noLeader'));
    else if (this.route.kind === 'unary') return;
    else if (this.member.isDraining) this.end(knownError('stopped'));
    else this.#handler = this.route.open(this);
  }

  /** Ends a stream, which its client then resumes on another node. */
  endIfStream(): void {
    if (this.#handler === null) return;
    this.#handler.onTick?.();
    this.end(knownError('stopped'));
  }

  onData(chunk: Buffer): void {
    if (this.#input === 'done') return;
    this.#reader.push(chunk);
    this.readRequests();
  }

  onInputEnd(): void {
    if (this.#input === 'done') return;
    this.#input = 'ended';
    this.readRequests();
  }

  onClose(): void {
    if (this.#phase === 'closed') return;
    if (this.#phase === 'open') this.#release();
    this.#phase = 'closed';
    this.#calls.delete(this.#id);
    this.#countUnread(-this.#unreadBytes);
  }

  /** Enforces the time limits. One timer serves all calls. */
  onTick(elapsedMs: number): void {
    this.#handler?.onTick?.();
    this.#tickListener?.();
    const isReceiving = this.route.kind === 'unary' ? this.request === null : this.#isLargeRequest;
    const waitsForClient = this.#phase === 'ended' || this.#unreadBytes > 0 || isReceiving;
    this.#stalledMs = waitsForClient ? this.#stalledMs + elapsedMs : 0;
    if (this.#stalledMs > this.member.host.limits().httpUnreadMs) {
      this.exchange.abort();
      this.onClose();
    } else if (this.#requiresLeader && this.#handler !== null) {
      this.#leaderlessMs = this.member.raft().leader === null ? this.#leaderlessMs + elapsedMs : 0;
      if (this.#leaderlessMs >= leaderlessMsMax) this.end(knownError('noLeader'));
    }
  }

  readRequests(): void {
    try {
      const needsBytes = this.#deliverRequests();
      if (this.#input === 'done') return;
      if (needsBytes && this.#input === 'ended') this.#endRequests();
      else this.#pause(!needsBytes || !this.#mayReceive());
    } catch (error) {
      this.end(this.member.errorFor(error));
    }
  }

  useCaller(caller: FrontEndCaller): void {
    this.caller = caller;
    this.hasToken = true;
  }

  onEnd(listener: () => void): void {
    this.#endListener = listener;
  }

  everyTick(listener: () => void): void {
    this.#tickListener = listener;
  }

  ask(operation: Operation, next: (call: this, answer: never) => void, expected?: ErrorCode): void {
    this.#next = next;
    this.#expected = expected;
    this.#operation = this.caller.call(operation, this.timeoutMs, this);
  }

  onAnswer(answer: Answer): void {
    this.#operation = null;
    try {
      if (answer.kind === 'error' && answer.code !== this.#expected) this.end(errorOf(answer, this.hasToken));
      else this.#next?.(this, answer as never);
    } catch (error) {
      this.end(this.member.errorFor(error));
    }
  }

  respond(response: unknown): void {
    if (this.#phase !== 'open') return;
    const pieces = this.encode(response);
    const byteCount = lengthOf(pieces);
    if (byteCount > smallResponseBytes && this.#failIfFarBehind()) return;
    this.#countUnread(byteCount);
    this.#release();
    this.writeOnly(joinedIfSmall(pieces), byteCount);
  }

  send(response: unknown): void {
    if (this.#phase !== 'open' || this.#failIfFarBehind()) return;
    for (const bytes of joinedIfSmall(this.encode(response))) {
      this.#countUnread(bytes.length);
      this.write(bytes, () => this.#onWritten(bytes.length));
    }
  }

  end(error: EtcdError | null): void {
    if (this.#phase !== 'open') return;
    this.#release();
    this.writeEnd(error);
  }

  /** Passes requests to the service while it takes them. Returns true if it could take another. */
  #deliverRequests(): boolean {
    while (this.#input !== 'done') {
      const handler = this.#handler;
      if (handler === null ? !this.connection.mayStart(this) : handler.isBusy || this.isCongested) return false;
      const request = this.#reader.next();
      if (request === null) return true;
      if (handler === null) this.#serve(request);
      else {
        this.#endLargeRequest();
        handler.onRequest(request);
      }
    }
    return false;
  }

  #serve(request: unknown): void {
    this.request = request;
    this.#discardInput();
    if (this.route.kind === 'unary') this.route.serve(this);
  }

  #endRequests(): void {
    if (this.#reader.bufferedBytes > 0) throw refusal('INVALID_ARGUMENT', 'the request is incomplete');
    this.#discardInput();
    if (this.#handler === null) this.#serve(this.missingRequest());
    else this.#handler.onRequestsEnd();
  }

  #discardInput(): void {
    this.#input = 'done';
    this.#pause(false);
  }

  #mayReceive(): boolean {
    if (this.#reader.bufferedBytes < largeRequestBytes) return true;
    this.#isLargeRequest ||= this.connection.beginLargeRequest(this);
    return this.#isLargeRequest;
  }

  #endLargeRequest(): void {
    if (!this.#isLargeRequest) return;
    this.#isLargeRequest = false;
    this.connection.endLargeRequest();
  }

  #pause(isPaused: boolean): void {
    if (isPaused !== this.#isPaused) this.exchange.setPaused((this.#isPaused = isPaused));
  }

  #onWritten(byteCount: number): void {
    if (this.#phase === 'closed') return;
    const wasCongested = this.isCongested;
    this.#stalledMs = 0;
    this.#countUnread(-byteCount);
    if (!wasCongested || this.isCongested) return;
    this.#handler?.onDrain();
    this.readRequests();
  }

  #countUnread(byteCount: number): void {
    this.#unreadBytes += byteCount;
    this.connection.countUnread(byteCount, this.route.kind === 'unary');
  }

  #failIfFarBehind(): boolean {
    const { unreadBytes } = this.connection;
    if (unreadBytes <= unreadFactorMax * this.member.host.limits().unreadBytesMax) return false;
    this.end(refusal('UNAVAILABLE', `the client has left ${unreadBytes} bytes of responses unread`));
    return true;
  }

  /** Ends the service's part of the call. */
  #release(): void {
    const handler = this.#handler;
    this.#phase = 'ended';
    this.#handler = null;
    this.#stalledMs = 0;
    if (this.#input !== 'done') {
      this.connection.stopWaiting(this);
      this.#discardInput();
    }
    this.#operation?.cancel();
    handler?.onEnd();
    this.#endListener?.();
    this.#endLargeRequest();
  }
}

function lengthOf(pieces: readonly Buffer[]): number {
  return pieces.reduce((sum, { length }) => sum + length, 0);
}

function joinedIfSmall(pieces: readonly Buffer[]): readonly Buffer[] {
  return pieces.length > 1 && lengthOf(pieces) <= joinedBytesMax ? [Buffer.concat(pieces)] : pieces;
}
