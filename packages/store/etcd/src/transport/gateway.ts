import { STATUS_CODES } from 'node:http';
import { jsonOfResponse, requestOfJson } from '../codec/json.ts';
import { refusal, type EtcdError } from '../errors.ts';
import { etcdVersion, type Member } from '../member.ts';
import { httpRoutes, refusalOf } from '../services/routes.ts';
import { Call, type CallOptions } from './call.ts';
import type { Exchange, ResponseHeaders } from './exchange.ts';
import { detailHeaders, timeoutMsOf, tokenOf } from './headers.ts';
import { JsonRequestReader } from './json-frames.ts';

/** Serves etcd's JSON gateway, `/version` and `/health`. */
export function serveHttp(exchange: Exchange, { connection, calls }: Pick<CallOptions, 'connection' | 'calls'>): void {
  const { member } = connection;
  const { method, headers } = exchange;
  const [target = '', query = ''] = exchange.url.split('?');
  const path = target.replace(/^\/v3beta\//, '/v3/');
  const route = httpRoutes.get(path);
  const foreign = member.host.foreignOrigin(exchange);
  if (foreign !== null) {
    exchange.writeHead(403, jsonType);
    exchange.end(Buffer.from(JSON.stringify(jsonOfError(refusal('PERMISSION_DENIED', foreign)))));
  } else if (method === 'OPTIONS') reply(exchange, 200, { json: {}, headers: preflightHeaders });
  else if (path === '/version' || path === '/health') {
    if (method !== 'GET' && method !== 'HEAD') refuseMethod(exchange, 'GET');
    else if (path === '/health') serveHealth(exchange, member, new URLSearchParams(query));
    else reply(exchange, 200, { json: { etcdserver: etcdVersion.server, etcdcluster: etcdVersion.cluster } });
  } else if (path.startsWith('/v1/')) {
    // Clients of Consul and of Skerry's HTTP API would take 404 for a missing key.
    fail(exchange, refusal('INVALID_ARGUMENT', 'this is the etcd port; /v1 is served on consulPort and on clientPort'));
  } else if (route === undefined) fail(exchange, refusalOf(path) ?? refusal('NOT_FOUND', `unknown path ${path}`));
  else if (method !== 'POST') refuseMethod(exchange, 'POST');
  else {
    const token = tokenOf(headers['grpc-metadata-token'] ?? headers['authorization']);
    const timeoutMs = timeoutMsOf(headers['grpc-timeout']);
    const requiresLeader = headers['grpc-metadata-hasleader'] === 'true';
    new JsonCall(exchange, { route, connection, calls, token, timeoutMs, requiresLeader }).start();
  }
}

const jsonType = { 'content-type': 'application/json' };
const preflightHeaders = {
  'access-control-allow-methods': 'GET, POST',
  'access-control-allow-headers': 'authorization, content-type',
};

/** With `serializable=true`, a node without a leader is healthy too. */
function serveHealth(exchange: Exchange, member: Member, query: URLSearchParams): void {
  const lacksLeader = query.get('serializable') !== 'true' && member.raft().leader === null;
  const reason = member.unavailable() ?? (lacksLeader ? 'RAFT NO LEADER' : '');
  reply(exchange, reason === '' ? 200 : 503, { json: { health: String(reason === ''), reason } });
}

function refuseMethod(exchange: Exchange, allow: string): void {
  const error = refusal('UNIMPLEMENTED', `this path takes ${allow} requests`);
  reply(exchange, allow === 'GET' ? 405 : error.httpStatus, { json: jsonOfError(error), headers: { allow } });
}

function fail(exchange: Exchange, error: EtcdError, json: object = jsonOfError(error)): void {
  reply(exchange, error.httpStatus, { json, headers: detailHeaders(error) });
}

/** Has the fields of etcd 3.5, the version that the node reports, and those of later versions. */
function jsonOfError({ code, message }: EtcdError): object {
  return { error: message, code, message };
}

/** etcd 3.5 has other fields for the error of a stream. */
function jsonOfStreamError({ code, message, httpStatus }: EtcdError): object {
  return { code, message, grpc_code: code, http_code: httpStatus, http_status: STATUS_CODES[httpStatus] };
}

function reply(exchange: Exchange, status: number, content: { json: object; headers?: ResponseHeaders }): void {
  const body = Buffer.from(JSON.stringify(content.json));
  writeHead(exchange, status, { ...content.headers, 'content-length': body.length });
  exchange.end(body);
}

/** Only for a request whose origin is allowed. */
function writeHead(exchange: Exchange, status: number, headers: ResponseHeaders): void {
  const origin = exchange.headers['origin'];
  const cors = typeof origin !== 'string' ? {} : { 'access-control-allow-origin': origin, vary: 'origin' };
  exchange.writeHead(status, { ...jsonType, ...cors, ...headers });
}

/** A stream sends one line for each response, as `{"result": ...}`, and a last line `{"error": ...}` if it fails. */
class JsonCall extends Call {
  #isStreaming = false;

  constructor(exchange: Exchange, options: CallOptions) {
    const { frameBytesMax } = options.connection.member.host.limits();
    super(exchange, options, new JsonRequestReader(options.route.method.request, frameBytesMax));
  }

  protected encode(response: unknown): readonly Buffer[] {
    const envelope = this.route.kind === 'unary' ? {} : { open: '{"result":', close: '}\n' };
    return jsonOfResponse(this.route.method.response, response, envelope);
  }

  protected writeOnly(pieces: readonly Buffer[], byteCount: number): void {
    writeHead(this.exchange, 200, { 'content-length': byteCount });
    for (const bytes of pieces.slice(0, -1)) this.exchange.write(bytes);
    this.exchange.end(pieces.at(-1) ?? Buffer.alloc(0));
  }

  protected write(bytes: Buffer, onWritten: () => void): void {
    if (!this.#isStreaming) writeHead(this.exchange, 200, {});
    this.#isStreaming = true;
    this.exchange.write(bytes, onWritten);
  }

  protected writeEnd(error: EtcdError | null): void {
    const { exchange } = this;
    const last = error && { error: jsonOfStreamError(error) };
    if (this.#isStreaming) exchange.end(Buffer.from(last === null ? '' : `${JSON.stringify(last)}\n`));
    else if (error === null) this.writeOnly([], 0);
    else fail(exchange, error, this.route.kind === 'stream' ? (last as object) : jsonOfError(error));
  }

  /** An empty body stands for an empty object. */
  protected missingRequest(): unknown {
    return requestOfJson(this.route.method.request, '{}');
  }
}
