import type { Server, Socket } from 'node:net';
import { Server as TlsServer } from 'node:tls';
import { LinkedList, type Linked } from '@skerry/base';
import type { DescriptorShare } from './descriptors.ts';
import { refusalHeader } from './tls/plain-text.ts';

/** The connections that are set up in one turn, once the kernel has no more. */
const setupsPerTurn = 4;
/** While the kernel has more connections, only one turn in this many sets one up. */
const turnsPerSetup = 4;
/** Reading a request and then the end of its connection takes this many turns. */
const checkTurns = 2;
/** A waiting connection is not read beyond this size. A client that sends so much is not waiting for a handshake. */
const headBytesMax = 16 * 1_024;

const refusal = 'the node has reached its limit on open files';
const refusalResponse =
  `HTTP/1.1 503 OVERLOADED\r\n${refusalHeader}: ${refusal}\r\nContent-Type: text/plain\r\n` +
  `Content-Length: ${refusal.length + 1}\r\nConnection: close\r\n\r\n${refusal}\n`;
/** A refused connection stays open until its request arrives, or for this long. Closing it earlier could discard the response. */
const refusalMsMax = 100;
const refusalsOpenMax = 8;

interface Waiting extends Linked<Waiting> {
  readonly socket: Socket;
  /** The turn in which the connection was accepted. */
  readonly turn: number;
  /** Hands the socket back with the bytes that it has received, as if nobody had read it. */
  readonly restore: () => void;
}

/** Puts an {@link AcceptQueue} before the server's `connection` listeners. Call it just before the server listens. */
export function queueConnections(server: Server, descriptors: DescriptorShare): void {
  const queue = new AcceptQueue(server, descriptors);
  server.removeAllListeners('connection').on('connection', (socket) => queue.accept(socket));
}

/**
 * Stands between a server's port and its protocols, so that a backlog of connections cannot keep a node down (I29).
 *
 * Node accepts one connection per turn (iteration of the event loop), oldest first. After a stall, most of those were
 * abandoned long ago. While connections keep arriving, this queue therefore only accepts them, which keeps the turns short. It
 * closes those whose client has left, without any parsing or TLS, and sets up the newest first, because their clients are
 * the most likely to be still waiting. A connection that arrives alone passes straight through.
 */
class AcceptQueue {
  readonly #server: Server;
  readonly #descriptors: DescriptorShare;
  readonly #protocols: ((socket: Socket) => void)[];
  readonly #waiting = new LinkedList<Waiting>();
  #turn = 0;
  #acceptedTurn = 0;
  /** True from a connection's arrival until a turn passes in which none arrives or waits. */
  #isActive = false;
  #refusalsOpen = 0;

  constructor(server: Server, descriptors: DescriptorShare) {
    this.#server = server;
    this.#descriptors = descriptors;
    this.#protocols = server.listeners('connection') as ((socket: Socket) => void)[];
  }

  accept(socket: Socket): void {
    const release = this.#descriptors.take();
    if (release === null) return this.#refuse(socket);
    socket.once('close', release);
    this.#acceptedTurn = this.#turn;
    if (this.#isActive) return this.#hold(socket);
    this.#isActive = true;
    setImmediate(this.#endTurn);
    this.#setUp(socket);
  }

  #hold(socket: Socket): void {
    const head: Buffer[] = [];
    const onData = (chunk: Buffer): void => {
      head.push(chunk);
      if (socket.bytesRead >= headBytesMax) socket.pause();
    };
    const drop = (): void => {
      this.#waiting.remove(waiting);
      socket.destroy();
    };
    const restore = (): void => {
      socket.pause().off('data', onData).off('end', drop).off('error', drop);
      if (head.length > 0) socket.unshift(Buffer.concat(head));
    };
    const waiting: Waiting = { socket, turn: this.#turn, restore, list: null, previous: null, next: null };
    socket.on('data', onData).on('end', drop).on('error', drop);
    this.#waiting.add(waiting);
  }

  readonly #endTurn = (): void => {
    const isAccepting = this.#acceptedTurn === this.#turn;
    this.#turn++;
    if (!isAccepting) this.#setUpNewest(setupsPerTurn);
    else if (this.#turn % turnsPerSetup === 0) this.#setUpNewest(1);
    this.#isActive = isAccepting || this.#waiting.size > 0;
    if (this.#isActive) setImmediate(this.#endTurn);
  };

  #setUpNewest(countMax: number): void {
    let next = this.#waiting.last;
    while (next !== null && next.turn + checkTurns >= this.#turn) next = next.previous;
    for (let count = 0; next !== null && count < countMax; count++) {
      const { socket, restore, previous } = next;
      this.#waiting.remove(next);
      next = previous;
      if (!this.#server.listening) socket.destroy();
      if (socket.destroyed) continue;
      restore();
      // This takes effect later, so a protocol can still pause the socket.
      socket.resume();
      this.#setUp(socket);
    }
  }

  #setUp(socket: Socket): void {
    for (const protocol of this.#protocols) protocol.call(this.#server, socket);
  }

  #refuse(socket: Socket): void {
    if (this.#server instanceof TlsServer || this.#refusalsOpen >= refusalsOpenMax) return void socket.destroy();
    this.#refusalsOpen++;
    const close = (): void => void socket.destroy();
    socket.once('close', () => this.#refusalsOpen--).on('error', close);
    socket.setTimeout(refusalMsMax, close).once('data', () => socket.end(refusalResponse, close));
  }
}
