import type { IncomingMessage, ServerResponse } from 'node:http';
import type { IncomingHttpHeaders, ServerHttp2Session, ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import type { FrontEndHost, RunningFrontEnd } from '@skerry/api';
import { DualServer, Pipelines, type ServerTls, type StreamListener } from '@skerry/sockets';
import { knownError, refusal } from './errors.ts';
import { Member } from './member.ts';
import type { Call } from './transport/call.ts';
import { Connection } from './transport/connection.ts';
import { serveHttp, type Exchange } from './transport/gateway.ts';
import { isGrpc, refuseGrpc, serveGrpc } from './transport/grpc.ts';

export interface EtcdAddress {
  readonly host: string;
  /** 0 picks a free port. */
  readonly port: number;
  readonly tls: ServerTls | null;
}

/** How often the time limits of calls are checked. */
const tickMs = 500;

/** Serves etcd's gRPC API and JSON gateway on one port. Rejects if the port cannot be opened. */
export async function startEtcd(host: FrontEndHost, address: EtcdAddress): Promise<RunningFrontEnd> {
  const member = new Member(host);
  const calls = new Set<Call>();
  const { connectionsMax, requestsOpenMax, handshakeMs } = host.limits();
  const server = new DualServer({
    tls: address.tls,
    connectionsMax,
    streamsMax: requestsOpenMax,
    handshakeMs,
    onRequest: http1Listener(member, calls),
    onSession: (session) => http2Listener(member, calls, session),
  });
  const port = await server.listen(address);
  const timer = setInterval(() => {
    for (const call of calls) call.onTick(tickMs);
  }, tickMs).unref();
  return {
    port,
    stop: () => {
      for (const call of calls) call.end(knownError('stopped'));
      return server.close();
    },
    terminate: () => {
      clearInterval(timer);
      server.terminate();
    },
  };
}

function http1Listener(member: Member, calls: Set<Call>): (request: IncomingMessage, response: ServerResponse) => void {
  const pipelines = new Pipelines({ unreadMsMax: member.host.limits().httpUnreadMs, onCutOff: ignore });
  const connections = new WeakMap<Socket, Connection>();
  const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { socket, method = '', url = '', headers } = request;
    await pipelines.enter(socket, response.on('error', ignore));
    const connection = connections.get(socket) ?? new Connection(member);
    connections.set(socket, connection);
    const writeHead: Exchange['writeHead'] = (status, fields) => !response.writeHead(status, fields).destroyed;
    serveHttp({ method, url, headers, socket, input: request, output: response, writeHead }, { connection, calls });
  };
  return (request, response) => {
    serve(request, response).catch((error: unknown) => {
      member.host.logError(error);
      response.destroy();
    });
  };
}

function http2Listener(member: Member, calls: Set<Call>, session: ServerHttp2Session): StreamListener {
  const { host } = member;
  const shared = { connection: new Connection(member), calls };
  const socket = { localAddress: session.socket.localAddress, localPort: session.socket.localPort };
  return (stream, headers) => {
    // A client that resets a stream causes an error event, and `close` follows.
    stream.on('error', ignore);
    if (stream.destroyed) return;
    try {
      if (!isGrpc(headers)) return serveHttp(exchangeOf(stream, headers, socket), shared);
      // A browser sends its origin with every POST.
      const foreign = headers.origin === undefined ? null : host.foreignOrigin(exchangeOf(stream, headers, socket));
      if (foreign === null) serveGrpc(stream, headers, shared);
      else refuseGrpc(stream, refusal('PERMISSION_DENIED', foreign));
    } catch (error) {
      host.logError(error);
      // Node 20 can loop forever if a stream is reset while it handles a frame, so only timers reset streams.
      setImmediate(() => stream.destroy(error as Error));
    }
  };
}

function exchangeOf(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, socket: Exchange['socket']): Exchange {
  return {
    method: headers[':method'] ?? '',
    url: headers[':path'] ?? '',
    headers: { host: headers[':authority'], ...headers },
    socket,
    input: stream,
    output: stream,
    writeHead: (status, fields) => {
      if (stream.destroyed || stream.closed) return false;
      stream.respond({ ':status': status, ...fields });
      return !stream.writableEnded;
    },
  };
}

function ignore(): void {}
