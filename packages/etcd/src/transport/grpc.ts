import { constants, type IncomingHttpHeaders, type OutgoingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import { refusal, type EtcdError } from '../errors.ts';
import { grpcRoutes, refusalOf } from '../services/routes.ts';
import { Call, type CallOptions } from './call.ts';
import { grpcFrame, GrpcRequestReader } from './grpc-frames.ts';
import { detailHeaders, headerText, timeoutMsOf, tokenOf } from './headers.ts';

const responseHeaders = { ':status': 200, 'content-type': 'application/grpc' };
const withTrailers = { waitForTrailers: true, sendDate: false };
const withoutBody = { endStream: true, sendDate: false };
const successTrailers = { 'grpc-status': '0' };

export function isGrpc({ 'content-type': type }: IncomingHttpHeaders): boolean {
  return type === 'application/grpc' || /^application\/grpc(\+proto)?(;|$)/.test(type ?? '');
}

export function serveGrpc(
  stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
  { connection, calls }: Pick<CallOptions, 'connection' | 'calls'>,
): void {
  const path = headers[':path'] ?? '';
  const route = headers[':method'] === 'POST' ? grpcRoutes.get(path) : undefined;
  if (route === undefined)
    return refuseGrpc(stream, refusalOf(path) ?? refusal('UNIMPLEMENTED', `unknown method ${path}`));
  const token = tokenOf(headers['token'] ?? headers.authorization);
  const timeoutMs = timeoutMsOf(headers['grpc-timeout']);
  const requiresLeader = headers['hasleader'] === 'true';
  new GrpcCall(stream, { route, connection, calls, token, timeoutMs, requiresLeader }).start();
}

/** Ends a call that has sent no response, and discards its request. */
export function refuseGrpc(stream: ServerHttp2Stream, error: EtcdError | null): void {
  if (!isGone(stream)) stream.respond({ ...responseHeaders, ...trailersOf(error) }, withoutBody);
  stream.resume();
}

function trailersOf(error: EtcdError | null): OutgoingHttpHeaders {
  if (error === null) return successTrailers;
  return { 'grpc-status': String(error.code), 'grpc-message': headerText(error.message), ...detailHeaders(error) };
}

/** The client has reset the stream. Node throws on any attempt to respond, and reports `close` only later. */
function isGone(stream: ServerHttp2Stream): boolean {
  return stream.destroyed || stream.closed;
}

class GrpcCall extends Call {
  readonly #stream: ServerHttp2Stream;
  #trailers: OutgoingHttpHeaders = successTrailers;

  constructor(stream: ServerHttp2Stream, options: CallOptions) {
    super(options, new GrpcRequestReader(options.route.method, options.connection.member.host.limits().frameBytesMax));
    this.#stream = stream;
    stream.on('data', (chunk: Buffer) => this.onData(chunk));
    stream.on('end', () => this.onInputEnd());
    stream.on('close', () => this.onClose());
    stream.on('wantTrailers', () => stream.sendTrailers(this.#trailers));
  }

  protected encode(response: unknown): Buffer {
    return grpcFrame(this.route.method, response);
  }

  protected writeOnly(bytes: Buffer): void {
    if (isGone(this.#stream)) return;
    this.#stream.respond(responseHeaders, withTrailers);
    this.#stream.end(bytes);
  }

  protected write(bytes: Buffer, onWritten: () => void): void {
    if (isGone(this.#stream)) return;
    if (!this.#stream.headersSent) this.#stream.respond(responseHeaders, withTrailers);
    this.#stream.write(bytes, onWritten);
  }

  protected writeEnd(error: EtcdError | null): void {
    if (!this.#stream.headersSent) return refuseGrpc(this.#stream, error);
    this.#trailers = trailersOf(error);
    this.#stream.end();
  }

  protected setPaused(isPaused: boolean): void {
    if (isPaused) this.#stream.pause();
    else this.#stream.resume();
  }

  protected abort(): void {
    // Clients treat this code as a passing failure, and resume their watches.
    this.#stream.close(constants.NGHTTP2_INTERNAL_ERROR);
  }

  protected missingRequest(): never {
    throw refusal('INVALID_ARGUMENT', 'the call has no request message');
  }
}
