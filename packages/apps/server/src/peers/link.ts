import { DecodeError, type NodeId, type ReplicaId } from '@skerry/base';
import { decodePeerFrame, releaseOf, type PeerMessage, type Release } from '@skerry/replica';
import { closeWithReason, Keepalive, nodeCloseCode } from '@skerry/sockets';
import type { RawData, WebSocket } from 'ws';
import type { PeerLimits } from '../config/limits.ts';
import type { HandshakeResult } from './greeting.ts';
import { isUrgent, PeerSendQueue } from './send-queue.ts';

/** The fragment size of large messages. At 2 Mbit/s, one fragment takes a third of the default `deadMs`. */
const fragmentBytes = 256 * 1_024;
const statusPrefix = 'note:';

/** All links of a mesh share one set of counters. */
export interface PeerCounters {
  messagesDropped: number;
  bytesSent: number;
  bytesReceived: number;
}

interface PeerLinkOptions {
  readonly dialledHere: boolean;
  readonly limits: PeerLimits;
  readonly counters: PeerCounters;
  readonly onMessages: (from: NodeId, messages: readonly PeerMessage[]) => void;
  /** Called once. `reset`: the other side closed the connection, so its process has probably exited. */
  readonly onEnd: (link: PeerLink, reset: boolean) => void;
}

/** A WebSocket to a peer after the handshake. */
export class PeerLink {
  readonly node: NodeId;
  readonly replica: ReplicaId;
  /** The random ID that the peer's process chose at startup. See `PeerHello.process`. */
  readonly process: string;
  readonly release: Release;
  readonly dialledHere: boolean;
  readonly #socket: WebSocket;
  readonly #keepalive: Keepalive;
  readonly #sendQueue: PeerSendQueue;
  readonly #options: PeerLinkOptions;
  readonly startedAtMs: number = performance.now();
  /** The last status text from the other side, such as its `Presence`. */
  statusText = '';
  #ownStatusText = '';
  #ended = false;

  constructor(socket: WebSocket, { hello, features, durationMs }: HandshakeResult, options: PeerLinkOptions) {
    this.#socket = socket;
    this.#options = options;
    const onDead = (): void => (this.isCut ? this.#end(false) : this.terminate());
    this.#keepalive = new Keepalive(socket, {
      limits: options.limits,
      expectsPongs: true,
      graceMs: durationMs,
      onDead,
    });
    this.#sendQueue = new PeerSendQueue({
      write: (frame) => {
        options.counters.bytesSent += frame.length;
        sendFragmented(socket, frame);
        this.#keepalive.sent();
      },
      requestAck: (text) => socket.ping(text),
    });
    this.node = hello.node;
    this.replica = hello.replica;
    this.process = hello.process;
    this.release = releaseOf(features);
    this.dialledHere = options.dialledHere;
    socket.on('message', (data, isBinary) => this.#receive(data, isBinary));
    socket.on('ping', (data: Buffer) => {
      if (this.isCut) return;
      socket.pong(data);
      this.#keepalive.sent();
      this.#readStatusText(data.toString());
    });
    socket.on('pong', (data: Buffer) => {
      if (this.isCut || this.#ended) return;
      this.#sendQueue.onAcknowledged(data.toString());
    });
    socket.on('close', (code, reason) => {
      // A refusal does not count as a reset, because the peer's process is still running.
      this.#end(!this.isCut && (code !== nodeCloseCode || reason.toString().startsWith('STOPPING')));
    });
    // The peer sent an invalid or oversized WebSocket frame.
    socket.on('error', () => this.terminate());
  }

  /** True while fault injection drops this link's traffic. */
  get isCut(): boolean {
    return this.#keepalive.isMuted;
  }

  /** Fault injection: drops all traffic in both directions and keeps the socket open, like a broken cable. */
  cut(): void {
    this.#keepalive.isMuted = true;
  }

  /** Delivers the frames that arrived with the handshake, and starts reading. */
  start(earlyFrames: HandshakeResult['earlyFrames']): void {
    for (const { data, isBinary } of earlyFrames) this.#receive(data, isBinary);
    this.#socket.resume();
  }

  /** Drops messages if the peer does not keep up. Their senders retry. */
  send(messages: readonly PeerMessage[]): void {
    if (this.#ended) return;
    const { limits, counters } = this.#options;
    const roomBytes = this.isCut ? -1 : limits.unsentBytesMax - this.#socket.bufferedAmount;
    // Urgent messages overtake the queue, so its size does not count against them.
    const accepted =
      roomBytes < 0 ? [] : this.#sendQueue.waitingBytes > roomBytes ? messages.filter(isUrgent) : messages;
    counters.messagesDropped += messages.length - accepted.length;
    if (accepted.length > 0) this.#sendQueue.send(accepted);
  }

  /**
   * The status text travels as the payload of a ping (at most 125 bytes).
   */
  sendStatusText(statusText: string): void {
    if (this.#ended || this.isCut || statusText === this.#ownStatusText) return;
    this.#ownStatusText = statusText;
    this.#socket.ping(statusPrefix + statusText);
  }

  /** The peer seems to consider this link dead. It has `withinMs` to respond on it. */
  probe(withinMs: number): void {
    this.#keepalive.probe(withinMs);
  }

  close(code: string, detail: string): void {
    this.#end(false);
    closeWithReason(this.#socket, code, detail);
  }

  /** Closes without telling the peer why. */
  terminate(): void {
    this.#end(false);
    this.#socket.terminate();
  }

  #readStatusText(payload: string): void {
    if (!payload.startsWith(statusPrefix)) return;
    // The peer misses a ping that arrives together with the end of the handshake. Its own first status text shows that
    // it listens now.
    if (this.statusText === '' && this.#ownStatusText !== '') this.#socket.ping(statusPrefix + this.#ownStatusText);
    this.statusText = payload.slice(statusPrefix.length);
  }

  #receive(data: RawData, isBinary: boolean): void {
    if (this.isCut || this.#ended) return;
    if (!isBinary || !(data instanceof Uint8Array)) {
      this.close('MALFORMED_FRAME', 'frames between nodes must be binary');
      return;
    }
    this.#options.counters.bytesReceived += data.length;
    let messages: readonly PeerMessage[];
    try {
      messages = decodePeerFrame(data);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.close('MALFORMED_FRAME', error.message);
      return;
    }
    this.#options.onMessages(this.node, messages);
  }

  #end(reset: boolean): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#keepalive.stop();
    this.#options.onEnd(this, reset);
  }
}

/**
 * Sends a large message in fragments with a ping between them (RFC 6455, section 5.4). The receiver has no reason to send anything
 * while bytes arrive, so on a slow link its pongs are the only sign of life that the sender gets.
 */
function sendFragmented(socket: WebSocket, message: Uint8Array): void {
  let at = 0;
  for (; message.length - at > fragmentBytes; at += fragmentBytes) {
    socket.send(message.subarray(at, at + fragmentBytes), { binary: true, fin: false });
    socket.ping();
  }
  socket.send(at === 0 ? message : message.subarray(at), { binary: true, fin: true });
}
