import { refusal, type EtcdError } from '../errors.ts';
import { grpcRoutes, refusalOf } from '../services/routes.ts';
import { Call, type CallOptions } from './call.ts';
import type { Http2Exchange, ResponseHeaders } from './exchange.ts';
import { grpcFrame, GrpcRequestReader } from './grpc-frames.ts';
import { detailHeaders, headerText, timeoutMsOf, tokenOf } from './headers.ts';

const responseHeaders = { ':status': 200, 'content-type': 'application/grpc' };
const successTrailers = { 'grpc-status': '0' };

export function isGrpc({ headers }: Http2Exchange): boolean {
  const type = headers['content-type'] ?? '';
  return type === 'application/grpc' || /^application\/grpc(\+proto)?(;|$)/.test(type);
}

export function serveGrpc(
  exchange: Http2Exchange,
  { connection, calls }: Pick<CallOptions, 'connection' | 'calls'>,
): void {
  const { method, url, headers } = exchange;
  const route = method === 'POST' ? grpcRoutes.get(url) : undefined;
  if (route === undefined)
    return refuseGrpc(exchange, refusalOf(url) ?? refusal('UNIMPLEMENTED', `unknown method ${url}`));
  const token = tokenOf(headers['token'] ?? headers.authorization);
  const timeoutMs = timeoutMsOf(headers['grpc-timeout']);
  const requiresLeader = headers['hasleader'] === 'true';
  new GrpcCall(exchange, { route, connection, calls, token, timeoutMs, requiresLeader }).start();
}

/** Ends a call that has sent no response. Its headers and trailers are one block then. */
export function refuseGrpc(exchange: Http2Exchange, error: EtcdError | null): void {
  exchange.endWithHeaders({ ...responseHeaders, ...trailersOf(error) });
}

function trailersOf(error: EtcdError | null): ResponseHeaders {
  if (error === null) return successTrailers;
  return { 'grpc-status': error.code, 'grpc-message': headerText(error.message), ...detailHeaders(error) };
}

class GrpcCall extends Call {
  declare protected readonly exchange: Http2Exchange;
  #isStreaming = false;

  constructor(exchange: Http2Exchange, options: CallOptions) {
    const { frameBytesMax } = options.connection.member.host.limits();
    super(exchange, options, new GrpcRequestReader(options.route.method, frameBytesMax));
  }

  protected encode(response: unknown): readonly Buffer[] {
    return grpcFrame(this.route.method, response);
  }

  protected writeOnly(pieces: readonly Buffer[]): void {
    this.exchange.writeHeadForTrailers(responseHeaders);
    for (const bytes of pieces) this.exchange.write(bytes);
    this.exchange.endWithTrailers(successTrailers);
  }

  protected write(bytes: Buffer, onWritten: () => void): void {
    if (!this.#isStreaming) this.exchange.writeHeadForTrailers(responseHeaders);
    this.#isStreaming = true;
    this.exchange.write(bytes, onWritten);
  }

  protected writeEnd(error: EtcdError | null): void {
    if (this.#isStreaming) this.exchange.endWithTrailers(trailersOf(error));
    else refuseGrpc(this.exchange, error);
  }

  protected missingRequest(): never {
    throw refusal('INVALID_ARGUMENT', 'the call has no request message');
  }
}
