import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { ServerHttp2Session } from 'node:http2';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { setupStepsPerTurn, TurnQueue } from '@skerry/base';
import { explainHeaderLimit } from './header-limit.ts';
import { Http1Shutdown } from './http1-shutdown.ts';
import { closeHttp2Session, startHttp2Session, type Http2StreamListener } from './http2-session.ts';
import { listen, makeServer, type ListenAddress, type ServerTls } from './listen.ts';

/** The start of the HTTP/2 connection preface (RFC 9113, section 3.4). No HTTP/1.1 request begins like this. */
const preface = Buffer.from('PRI ');
/** TCP probes an idle connection after this long, so that the streams of a vanished client end. */
const probeAfterMs = 30_000;

export interface DualServerOptions {
  readonly tls: ServerTls | null;
  readonly connectionsMax: number;
  /** Concurrent streams of one HTTP/2 connection. */
  readonly streamsMax: number;
  /** How long a new connection may stay silent. */
  readonly handshakeMs: number;
  /** Receives each HTTP/1.1 request. A request body may stream without a time limit. */
  readonly onRequest: (request: IncomingMessage, response: ServerResponse) => void;
  /** Receives each HTTP/2 connection, and returns the listener for its streams. It must bound the bytes that it queues. */
  readonly onHttp2: (socket: Socket) => Http2StreamListener;
}

/** Serves HTTP/2 and HTTP/1.1 on one port. With TLS, ALPN selects the protocol; without it, the client's first bytes do. */
export class DualServer {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  readonly #sessions = new Set<ServerHttp2Session>();
  readonly #http1: Http1Shutdown;
  readonly #setups = new TurnQueue(setupStepsPerTurn, (run) => void setImmediate(run));
  #isDraining = false;

  constructor(options: DualServerOptions) {
    const { tls, handshakeMs } = options;
    const server = makeServer(options.onRequest, tls, ['h2', 'http/1.1']);
    this.#server = Object.assign(server, {
      maxConnections: options.connectionsMax,
      requestTimeout: 0,
      keepAliveTimeout: 0,
    });
    explainHeaderLimit(server);
    this.#http1 = new Http1Shutdown(server);

    const event = tls === null ? 'connection' : 'secureConnection';
    const http1Listeners = server.listeners(event) as ((socket: Socket) => void)[];
    const serve: Serve = (socket, isHttp2, head) => {
      if (head !== undefined) socket.pause().unshift(head);
      if (isHttp2) return this.#admitHttp2(socket.pause(), options);
      for (const listener of http1Listeners) listener.call(server, socket);
      if (head !== undefined) socket.resume();
    };
    server.removeAllListeners(event);
    if (tls === null) server.on(event, (socket: Socket) => detectProtocol(socket, handshakeMs, serve));
    else server.on(event, (socket: TLSSocket) => serve(socket, socket.alpnProtocol === 'h2'));

    server.on('connection', (socket: Socket) => {
      socket.setKeepAlive(true, probeAfterMs);
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
    });
  }

  /**
   * Starts listening and resolves to the port. Port 0 selects a free port. Rejects with the operating system's error.
   */
  listen(address: ListenAddress): Promise<number> {
    return listen(this.#server, address);
  }

  /** Closes the port, and tells the clients to reconnect elsewhere. Requests that are in flight are still served. */
  drain(): void {
    if (this.#isDraining) return;
    this.#isDraining = true;
    this.#http1.begin();
    for (const session of this.#sessions) closeHttp2Session(session);
  }

  /** True once no further request is expected after {@link drain}. */
  get isDrained(): boolean {
    return this.#http1.isDrained && [...this.#sessions].every(({ closed, destroyed }) => closed || destroyed);
  }

  /** Closes the port, and each connection once it is idle. Resolves when all are closed. */
  close(): Promise<void> {
    this.drain();
    return new Promise((resolve) => this.#server.close(() => resolve()));
  }

  /** Closes the port and all connections at once. */
  terminate(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #admitHttp2(socket: Socket, options: DualServerOptions): void {
    if (this.#setups.admit()) return this.#serveHttp2(socket, options);
    // While the connection waits, its bytes stay in the socket, and the client may disconnect.
    socket.on('error', () => socket.destroy());
    this.#setups.defer(() => {
      if (socket.readable) this.#serveHttp2(socket, options);
      else socket.destroy();
    });
  }

  #serveHttp2(socket: Socket, { streamsMax, onHttp2 }: DualServerOptions): void {
    const session = startHttp2Session(socket, streamsMax, onHttp2(socket));
    this.#sessions.add(session);
    socket.once('close', () => this.#sessions.delete(session));
    if (this.#isDraining) closeHttp2Session(session);
  }
}

/** `head` contains the bytes that were read to detect the protocol. */
type Serve = (socket: Socket, isHttp2: boolean, head?: Buffer) => void;

/** Reads until the protocol is known. */
function detectProtocol(socket: Socket, silentMsMax: number, serve: Serve): void {
  const drop = (): void => void socket.destroy();
  const timer = setTimeout(drop, silentMsMax).unref();
  let head: Buffer = Buffer.alloc(0);
  const onData = (chunk: Buffer): void => {
    head = head.length === 0 ? chunk : Buffer.concat([head, chunk]);
    const compared = Math.min(head.length, preface.length);
    const isHttp2 = preface.compare(head, 0, compared, 0, compared) === 0;
    if (isHttp2 && compared < preface.length) return;
    clearTimeout(timer);
    socket.off('data', onData).off('end', drop);
    serve(socket, isHttp2, head);
  };
  socket.on('error', drop).on('end', drop).on('data', onData);
}
