import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { FrontEndHost, RunningFrontEnd } from '@skerry/api';
import { DualServer, Pipelines, type Http2StreamListener, type ListenAddress, type ServerTls } from '@skerry/sockets';
import { knownError, refusal } from './errors.ts';
import { Member } from './member.ts';
import type { Call, CallOptions } from './transport/call.ts';
import { Connection } from './transport/connection.ts';
import { http1Exchange, Http2Exchange } from './transport/exchange.ts';
import { serveHttp } from './transport/gateway.ts';
import { isGrpc, refuseGrpc, serveGrpc } from './transport/grpc.ts';
import { OpenCalls } from './transport/open-calls.ts';
import { Waves } from './transport/waves.ts';

export interface EtcdAddress extends ListenAddress {
  readonly tls: ServerTls | null;
}

/** Serves etcd's gRPC API and JSON gateway on one port. Rejects if the port cannot be opened. */
export async function startEtcd(host: FrontEndHost, address: EtcdAddress): Promise<RunningFrontEnd> {
  const member = new Member(host);
  const calls = new OpenCalls<Call>();
  const waves = new Waves();
  const { connectionsMax, requestsOpenMax, handshakeMs } = host.limits();
  const server = new DualServer({
    tls: address.tls,
    connectionsMax,
    streamsMax: requestsOpenMax,
    handshakeMs,
    onRequest: http1Listener(member, calls),
    onHttp2: (socket) => http2Listener({ connection: new Connection(member, waves), calls }, socket),
  });
  const port = await server.listen(address);
  return {
    port,
    drain: () => {
      member.isDraining = true;
      server.drain();
      for (const [, call] of calls.entries()) call.endIfStream();
    },
    isDrained: () => server.isDrained && ![...calls.entries()].some(([, call]) => call.isOpen),
    stop: () => {
      for (const [, call] of calls.entries()) call.end(knownError('stopped'));
      return server.close();
    },
    terminate: () => {
      calls.stopTimer();
      server.terminate();
    },
  };
}

function http1Listener(
  member: Member,
  calls: OpenCalls<Call>,
): (request: IncomingMessage, response: ServerResponse) => void {
  const pipelines = new Pipelines({ unreadMsMax: member.host.limits().httpUnreadMs, onCutOff: ignore });
  const connections = new WeakMap<Socket, Connection>();
  const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { socket } = request;
    await pipelines.enter(socket, response.on('error', ignore));
    const connection = connections.get(socket) ?? new Connection(member);
    connections.set(socket, connection);
    serveHttp(http1Exchange(request, response), { connection, calls });
  };
  return (request, response) => {
    serve(request, response).catch((error: unknown) => {
      member.host.logError(error);
      response.destroy();
    });
  };
}

function http2Listener(shared: Pick<CallOptions, 'connection' | 'calls'>, socket: Socket): Http2StreamListener {
  const { host } = shared.connection.member;
  const client = { socket, onDefect: (error: unknown) => host.logError(error) };
  return (stream, headers) => {
    const exchange = new Http2Exchange(stream, headers, client);
    try {
      if (!isGrpc(exchange)) return serveHttp(exchange, shared);
      // A browser sends its origin with every POST.
      const foreign = headers.origin === undefined ? null : host.foreignOrigin(exchange);
      if (foreign === null) serveGrpc(exchange, shared);
      else refuseGrpc(exchange, refusal('PERMISSION_DENIED', foreign));
    } catch (error) {
      exchange.fail(error);
    }
  };
}

function ignore(): void {}
