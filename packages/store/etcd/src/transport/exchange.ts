import type { IncomingMessage, ServerResponse } from 'node:http';
import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { OriginRequest } from '@skerry/api';

export type ResponseHeaders = Readonly<Record<string, string | number>>;

/** Receives the events of an exchange, never from inside one of its methods. */
export interface ExchangeListener {
  /** The chunk is never overwritten. */
  onData(chunk: Buffer): void;
  onInputEnd(): void;
  /** The response has gone to the socket, or the client is gone. This may be called more than once. */
  onClose(): void;
}

/** A request and its response, over HTTP/1.1 or HTTP/2. Once the client is gone, the methods do nothing. */
export interface Exchange extends OriginRequest {
  readonly method: string;
  readonly url: string;
  /** Without a listener, the request's body is discarded. */
  listen(listener: ExchangeListener): void;
  setPaused(isPaused: boolean): void;
  writeHead(status: number, headers: ResponseHeaders): void;
  /** Queues bytes without a limit. `onWritten` is called when they have gone to the socket. */
  write(bytes: Buffer, onWritten?: () => void): void;
  end(bytes: Buffer): void;
  /** Drops what has not been sent. Clients treat this as a passing failure, and resume their watches. */
  abort(): void;
}

export function http1Exchange(request: IncomingMessage, response: ServerResponse): Exchange {
  const { method = '', url = '', headers, socket } = request;
  return {
    method,
    url,
    headers,
    socket,
    listen: (listener) => {
      request.on('data', (chunk: Buffer) => listener.onData(chunk));
      request.on('end', () => listener.onInputEnd());
      response.on('close', () => listener.onClose());
    },
    setPaused: (isPaused) => void (isPaused ? request.pause() : request.resume()),
    writeHead: (status, fields) => void response.writeHead(status, fields),
    write: (bytes, onWritten) => void response.write(bytes, onWritten),
    end: (bytes) => void response.end(bytes),
    abort: () => void socket.destroy(),
  };
}

/** The connection of an {@link Http2Exchange}. */
interface Http2Client extends Pick<OriginRequest, 'socket'> {
  /** Receives an exception of a listener. */
  readonly onDefect: (error: unknown) => void;
}

/**
 * How long a client may take to end its request after the response. The end is often in flight already, and nginx fails the next call of
 * a connection if a reset arrives for a stream that it has finished.
 */
const requestEndMsMax = 1_000;

const withBody = { sendDate: false, endStream: false };
const withTrailers = { sendDate: false, waitForTrailers: true };
const withoutBody = { sendDate: false, endStream: true };

/** Resets wait for `setImmediate`, because Node 20 can loop forever if a stream is reset while it handles a frame. */
export class Http2Exchange implements Exchange {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly socket: OriginRequest['socket'];
  readonly #stream: ServerHttp2Stream;
  readonly #onDefect: Http2Client['onDefect'];

  constructor(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, { socket, onDefect }: Http2Client) {
    headers.host ??= headers[':authority'];
    this.method = headers[':method'] ?? '';
    this.url = headers[':path'] ?? '';
    this.headers = headers;
    this.socket = socket;
    this.#stream = stream;
    this.#onDefect = onDefect;
  }

  listen(listener: ExchangeListener): void {
    const stream = this.#stream;
    const onClose = (): void => this.#guard(() => listener.onClose());
    // Node makes a reset look like the end of the request. If its code is NO_ERROR, unsent data also holds back `close` forever.
    const onReset = (): void => {
      onClose();
      if (!stream.writableFinished) this.abort();
    };
    stream.on('data', (chunk: Buffer) => this.#guard(() => listener.onData(chunk)));
    stream.on('end', () => (stream.closed ? onReset() : this.#guard(() => listener.onInputEnd())));
    stream.on('aborted', onReset).on('close', onClose);
  }

  setPaused(isPaused: boolean): void {
    if (isPaused) this.#stream.pause();
    else this.#stream.resume();
  }

  writeHead(status: number, headers: ResponseHeaders): void {
    if (!this.#stream.closed) this.#stream.respond({ ':status': status, ...headers }, withBody);
  }

  /** Begins a response that {@link endWithTrailers} ends. `headers` include the status. */
  writeHeadForTrailers(headers: ResponseHeaders): void {
    if (!this.#stream.closed) this.#stream.respond(headers, withTrailers);
  }

  write(bytes: Buffer, onWritten?: () => void): void {
    if (!this.#stream.writable) return;
    this.#stream.write(bytes, onWritten && ((error) => error ?? this.#guard(onWritten)));
  }

  end(bytes: Buffer): void {
    // Node has already ended the response to a HEAD request.
    if (this.#stream.writable) this.#stream.end(bytes, () => this.#stopRequest());
    else this.#stopRequest();
  }

  /** Sends a response that consists of `headers`, which include the status. */
  endWithHeaders(headers: ResponseHeaders): void {
    if (!this.#stream.closed) this.#stream.respond(headers, withoutBody);
    this.#stopRequest();
  }

  endWithTrailers(trailers: ResponseHeaders): void {
    const stream = this.#stream;
    stream.on('wantTrailers', () => {
      stream.sendTrailers(trailers);
      this.#stopRequest();
    });
    stream.end();
  }

  abort(): void {
    const stream = this.#stream;
    // With an error, Node resets the stream with INTERNAL_ERROR.
    setImmediate(() => stream.destroyed || stream.destroy(new Error('the call was aborted')));
  }

  /** Reports an exception, and resets the stream. */
  fail(error: unknown): void {
    this.#onDefect(error);
    this.abort();
  }

  /** Tells a client that is still sending that the response is final (RFC 9113, section 8.1), which frees the stream. */
  #stopRequest(): void {
    const stream = this.#stream;
    if (stream.readableEnded || stream.closed) return;
    stream.resume();
    const timer = setTimeout(() => setImmediate(() => stream.close()), requestEndMsMax).unref();
    stream.once('close', () => clearTimeout(timer));
  }

  #guard(run: () => void): void {
    try {
      run();
    } catch (error) {
      this.fail(error);
    }
  }
}
