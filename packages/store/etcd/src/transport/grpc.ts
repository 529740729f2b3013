import { encodeHeaders, type Http2Stream } from '@skerry/sockets';
import { refusal, type EtcdError } from '../errors.ts';
import { grpcRoutes, refusalOf } from '../services/routes.ts';
import { Call, type CallOptions } from './call.ts';
import { grpcFrame, GrpcRequestReader } from './grpc-frames.ts';
import { detailHeaders, headerText, timeoutMsOf, tokenOf } from './headers.ts';

const responseHeaders = encodeHeaders({ ':status': 200, 'content-type': 'application/grpc' });
const successTrailers = encodeHeaders({ 'grpc-status': 0 });

export function isGrpc({ headers }: Http2Stream): boolean {
  const type = headers.get('content-type') ?? '';
  return type === 'application/grpc' || /^application\/grpc(\+proto)?(;|$)/.test(type);
}

export function serveGrpc(stream: Http2Stream, { connection, calls }: Pick<CallOptions, 'connection' | 'calls'>): void {
  const { headers } = stream;
  const path = headers.get(':path') ?? '';
  const route = headers.get(':method') === 'POST' ? grpcRoutes.get(path) : undefined;
  if (route === undefined)
    return refuseGrpc(stream, refusalOf(path) ?? refusal('UNIMPLEMENTED', `unknown method ${path}`));
  const token = tokenOf(headers.get('token') ?? headers.get('authorization'));
  const timeoutMs = timeoutMsOf(headers.get('grpc-timeout'));
  const requiresLeader = headers.get('hasleader') === 'true';
  new GrpcCall(stream, { route, connection, calls, token, timeoutMs, requiresLeader }).start();
}

/** Ends a call that has sent no response. Its headers and trailers are one block then. */
export function refuseGrpc(stream: Http2Stream, error: EtcdError | null): void {
  stream.respond(Buffer.concat([responseHeaders, trailersOf(error)]));
  stream.end();
}

function trailersOf(error: EtcdError | null): Buffer {
  if (error === null) return successTrailers;
  return encodeHeaders({
    'grpc-status': error.code,
    'grpc-message': headerText(error.message),
    ...detailHeaders(error),
  });
}

class GrpcCall extends Call {
  readonly #stream: Http2Stream;
  #isStreaming = false;

  constructor(stream: Http2Stream, options: CallOptions) {
    super(options, new GrpcRequestReader(options.route.method, options.connection.member.host.limits().frameBytesMax));
    this.#stream = stream;
    stream.listener = this;
  }

  protected encode(response: unknown): readonly Buffer[] {
    return grpcFrame(this.route.method, response);
  }

  protected writeOnly(pieces: readonly Buffer[]): void {
    this.#stream.respond(responseHeaders);
    for (const bytes of pieces) this.#stream.write(bytes);
    this.#stream.end(successTrailers);
  }

  protected write(bytes: Buffer, onWritten: () => void): void {
    if (!this.#isStreaming) this.#stream.respond(responseHeaders);
    this.#isStreaming = true;
    this.#stream.write(bytes, onWritten);
  }

  protected writeEnd(error: EtcdError | null): void {
    if (this.#isStreaming) this.#stream.end(trailersOf(error));
    else refuseGrpc(this.#stream, error);
  }

  protected setPaused(isPaused: boolean): void {
    this.#stream.setPaused(isPaused);
  }

  /** Clients treat a reset as a passing failure, and resume their watches. */
  protected abort(): void {
    this.#stream.reset();
  }

  protected missingRequest(): never {
    throw refusal('INVALID_ARGUMENT', 'the call has no request message');
  }
}
