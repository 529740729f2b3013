import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { isCursorOfOtherRegion, type ErrorCode } from '@skerry/protocol';
import type { NodeAnswer, RequestHandle, WatchPage } from '@skerry/replica';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { ClientLimits, RequestOwner } from '@skerry/node';
import { callerOf, retryAfter } from './callers.ts';
import type { HttpDispatcher } from './dispatcher.ts';
import { expectAnswer, watchEvent } from './bodies.ts';
import { readParameters } from './parameters.ts';
import { HttpError } from './problem.ts';

/** How long the response headers wait for the first result, so that a refused watch can get an error status. */
const headDelayMs = 100;
/** The interval of keepalive comments, which stop proxies from closing an idle stream. */
const keepAliveMs = 15_000;
/** The interval at which the caller's token is checked again. */
const tokenCheckMs = 250;

/** `x-accel-buffering` stops nginx from holding events until its buffer is full. */
const streamHeaders = { 'content-type': 'text/event-stream', 'cache-control': 'no-store', 'x-accel-buffering': 'no' };

/**
 * Whether to report an error as an event. An `EventSource` gives up permanently on any status but 200, so a temporary
 * error is sent as an event, after which it reconnects.
 */
export function isRetryableStreamError({ headers }: FastifyRequest, { problem }: HttpError): boolean {
  return problem.retry !== 'no' && (headers.accept ?? '').includes('text/event-stream');
}

/** Sends a complete event stream with only the error and a retry delay. See {@link isRetryableStreamError}. */
export function sendRetryEvent(reply: FastifyReply, error: HttpError, region: string): FastifyReply {
  return reply.headers(streamHeaders).send(`retry: 3000\n${errorEvent(error, region)}`);
}

function errorEvent(error: HttpError, region: string): string {
  return `event: error\ndata: ${JSON.stringify(error.problemWithRegion(region))}\n\n`;
}

interface WatchStreamsOptions {
  /** This node's region. */
  readonly region: string;
  readonly dispatcher: HttpDispatcher;
  readonly limits: ClientLimits;
  readonly countError: (code: ErrorCode) => void;
}

/**
 * The open server-sent event streams. When this node stops, each client resumes on another node from its
 * `Last-Event-ID`.
 */
export class WatchStreams {
  readonly #options: WatchStreamsOptions;
  readonly #open = new Set<WatchStream>();

  constructor(options: WatchStreamsOptions) {
    this.#options = options;
  }

  get count(): number {
    return this.#open.size;
  }

  start(request: FastifyRequest, reply: FastifyReply): void {
    const {
      key,
      prefix,
      cursor,
      consistent = true,
    } = readParameters(request.url, ['key', 'prefix', 'cursor', 'consistent']);
    if ((key === undefined) === (prefix === undefined))
      throw new HttpError('BAD_REQUEST', 'specify either key or prefix');
    if (request.method === 'HEAD') {
      void reply.headers(streamHeaders).send();
      return;
    }
    const lastEventId = request.headers['last-event-id'];
    const { dispatcher, region } = this.#options;
    const resumeCursor = typeof lastEventId === 'string' ? lastEventId : (cursor ?? null);
    // An `EventSource` that lost its region reconnects automatically, possibly to this one. Another region's cursor
    // does not identify the changes that it missed here, so send it the full state. Nor does any cursor tell which
    // pending events the client has received.
    const after =
      resumeCursor !== null && (!consistent || isCursorOfOtherRegion(resumeCursor, region)) ? '' : resumeCursor;
    const session = dispatcher.sessionPositions(reply, key ?? null);
    reply.hijack();
    const stream = new WatchStream(reply.raw, {
      ...this.#options,
      request,
      session,
      headers: reply.getHeaders() as OutgoingHttpHeaders,
      onEnd: () => this.#open.delete(stream),
    });
    this.#open.add(stream);
    reply.raw.once('close', () => stream.close());
    stream.begin({
      key: key ?? prefix ?? '',
      prefix: prefix !== undefined,
      cursor: after,
      ...(!consistent && { pendingKeys: [] }),
    });
  }

  stop(): void {
    for (const stream of this.#open) stream.end();
  }
}

interface WatchStreamOptions extends WatchStreamsOptions {
  readonly request: FastifyRequest;
  readonly session: ReturnType<HttpDispatcher['sessionPositions']>;
  /** The headers that every response has. */
  readonly headers: OutgoingHttpHeaders;
  readonly onEnd: () => void;
}

interface Target {
  readonly key: string;
  readonly prefix: boolean;
  readonly cursor: string | null;
  /** Makes the watch local. */
  readonly pendingKeys?: readonly string[];
}

class WatchStream implements RequestOwner {
  readonly #response: ServerResponse;
  readonly #options: WatchStreamOptions;
  readonly #headTimer: NodeJS.Timeout;
  readonly #keepAlive: NodeJS.Timeout;
  readonly #tokenCheckTimer: NodeJS.Timeout;
  #handle: RequestHandle | null = null;
  #target: Target | null = null;
  #ended = false;

  constructor(response: ServerResponse, options: WatchStreamOptions) {
    this.#response = response;
    this.#options = options;
    this.#headTimer = setTimeout(() => this.#writeHead(), headDelayMs);
    this.#keepAlive = setInterval(() => this.#write(':\n\n'), keepAliveMs);
    this.#tokenCheckTimer = setInterval(() => {
      const problem = callerOf(options.request.raw)?.problem() ?? null;
      if (problem !== null) this.#fail(new HttpError(problem.code, problem.detail));
    }, tokenCheckMs);
  }

  begin(target: Target): void {
    if (this.#ended) return;
    this.#target = target;
    const request = { operation: { kind: 'watch', ...target }, timeoutMs: null, ...this.#options.session } as const;
    this.#handle = this.#options.dispatcher.requests.open(this, request, callerOf(this.#options.request.raw));
  }

  /** Called when the client has disconnected. */
  close(): void {
    if (this.#handle !== null) this.#options.dispatcher.requests.cancel(this.#handle);
    this.end();
  }

  onAnswer(_tag: number, answer: NodeAnswer): void {
    if (this.#ended) return;
    try {
      const changes: WatchPage = expectAnswer(answer, 'watch');
      this.#write(watchEvent(changes));
      if (changes.reset === 'more' || changes.more === true) this.#requestPageWhenDrained();
    } catch (error) {
      if (!(error instanceof HttpError)) throw error;
      this.#fail(error);
    }
  }

  end(): void {
    if (this.#ended) return;
    this.#ended = true;
    clearTimeout(this.#headTimer);
    clearInterval(this.#keepAlive);
    clearInterval(this.#tokenCheckTimer);
    this.#response.end();
    this.#options.onEnd();
  }

  #fail(error: HttpError): void {
    const { region, countError, request, headers } = this.#options;
    const { code, status } = error.problem;
    const target = this.#target;
    // An `EventSource` resends its cursor automatically and cannot be told to omit it, so restart from the full state.
    if (code === 'CURSOR_INVALID' && request.headers['last-event-id'] !== undefined && target?.cursor) {
      this.begin({ ...target, cursor: '' });
      return;
    }
    countError(code);
    if (this.#response.headersSent || isRetryableStreamError(request, error)) this.#write(errorEvent(error, region));
    else {
      const own = { ...headers, ...retryAfter(request.raw, code), 'content-type': 'application/problem+json' };
      this.#response.writeHead(status, own).write(JSON.stringify(error.problemWithRegion(region)));
    }
    this.end();
  }

  #requestPageWhenDrained(): void {
    const onReady = (): void => {
      if (this.#handle !== null) this.#options.dispatcher.requests.watchReady(this.#handle);
    };
    if (!this.#response.writableNeedDrain) onReady();
    else this.#response.once('drain', onReady);
  }

  #write(text: string | Buffer): void {
    if (this.#response.writableLength > this.#options.limits.unreadBytesMax) {
      // The client is not reading, and a graceful close would queue even more data.
      this.#options.countError('SLOW_CONSUMER');
      this.#response.destroy();
      this.end();
      return;
    }
    this.#writeHead();
    this.#response.write(text);
  }

  #writeHead(): void {
    if (this.#response.headersSent) return;
    this.#response.writeHead(200, { ...this.#options.headers, ...streamHeaders });
    this.#response.flushHeaders();
  }
}
