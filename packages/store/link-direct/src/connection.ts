import { DecodeError } from '@skerry/base';
import { receivingEveryMs } from '@skerry/replica';
import { closeWithReason, Keepalive, nodeCloseCode } from '@skerry/sockets';
import { WebSocket, type RawData } from 'ws';
import type { LinkCounters } from './counters.ts';
import { checkMessage, encodeMessage, frameHeaderBytes, framesOf } from './framing.ts';
import type { LinkHello } from './hello.ts';
import type { DirectLinkLimits } from './limits.ts';
import { RoundTripProbe } from './round-trip-probe.ts';

/**
 * Frames are batched into messages of up to this size. On a slow link, a larger message would delay everything queued
 * behind it.
 */
const messageBytes = 32 * 1_024;

/** A silent connection stays open for this long, unless another replaces it. TCP delivers its data if the path recovers. */
export const lingerMs = 30_000;

/** The close code of a second connection between the same two nodes. */
const duplicateCode = 'DUPLICATE';

export interface LinkConnectionOptions {
  /** The hello that the peer sent. */
  readonly hello: LinkHello;
  /** The lives that this connection was admitted for; see `LinkVerdict`. */
  readonly pairing: string;
  /** The URL that this node dialed, or null if the peer dialed. */
  readonly url: string | null;
  readonly limits: DirectLinkLimits;
  readonly counters: LinkCounters;
  /** Lengthens the timeout until the round trip is measured. */
  readonly graceMs: number;
  readonly onFrame: (frame: Uint8Array) => void;
  /** See `LinkEvents.receiving`. */
  readonly onReceiving: () => void;
  /** Called when the connection becomes `alive`. */
  readonly onAlive: (connection: LinkConnection, before: 'new' | 'silent') => void;
  readonly onSilent: (connection: LinkConnection, reason: string) => void;
  /** Called once, when the connection stops sending and receiving. `reason` is a message for the log. */
  readonly onEnd: (connection: LinkConnection, reason: string) => void;
}

/**
 * A WebSocket between nodes of two regions, after the handshake. Small frames that are sent together share a message. A
 * side that has nothing to send sends empty pings, which get no pong. Any byte is a sign of life. Pongs only measure the
 * round trip, because they may be queued behind data.
 */
export class LinkConnection {
  readonly hello: LinkHello;
  readonly pairing: string;
  readonly url: string | null;
  readonly #socket: WebSocket;
  readonly #keepalive: Keepalive;
  readonly #roundTrip: RoundTripProbe;
  readonly #options: LinkConnectionOptions;
  /** A connection is `new` until its first bytes arrive, and `silent` from its timeout until the next ones do. */
  #state: 'new' | 'alive' | 'silent' = 'new';
  /** False for an accepted connection on which nothing has arrived. The other side may have abandoned its attempt. */
  wasEstablished: boolean;
  /** True if the current chunk of bytes has completed a message, ping or pong. */
  #hasCompleted = false;
  /** Since when bytes have arrived without completing one, or when that was last reported. */
  #incompleteSinceMs: number | null = null;
  /** The largest frame that both sides accept. */
  readonly frameBytesMax: number;
  #frames: Uint8Array[] = [];
  #frameBytes = 0;
  #flushScheduled = false;
  #ended = false;
  /** True if either side closed this connection as a duplicate, in which case it does not count as lost. */
  isRetired = false;
  #closed: () => void = () => {};
  /** Resolves when the socket is closed. */
  readonly closed: Promise<void>;

  constructor(socket: WebSocket, options: LinkConnectionOptions) {
    this.#socket = socket;
    this.#options = options;
    this.wasEstablished = options.url !== null;
    const { limits, graceMs } = options;
    const roundTrip = new RoundTripProbe({ limits, graceMs, ping: (payload) => this.#sendControl('ping', payload) });
    this.#roundTrip = roundTrip;
    this.#keepalive = new Keepalive(socket, {
      limits: {
        pingMs: limits.pingMs,
        get deadMs() {
          return roundTrip.timeoutMs;
        },
      },
      expectsPongs: false,
      onBytes: (bytes, gapMs) => this.#onBytes(bytes, gapMs),
      patience: { lingerMs, onSilent: (silentMs) => this.#onSilent(silentMs) },
      onDead: (silentMs) => this.terminate(silenceText(silentMs)),
    });
    this.hello = options.hello;
    this.pairing = options.pairing;
    this.url = options.url;
    this.frameBytesMax = Math.min(options.limits.frameBytesMax, options.hello.frameBytesMax);
    this.closed = new Promise((resolve) => {
      this.#closed = resolve;
    });
    socket.on('message', (data, isBinary) => this.#receive(data, isBinary));
    socket.on('ping', (payload) => {
      this.#onComplete();
      if (payload.length > 0) this.#sendControl('pong', payload);
    });
    socket.on('pong', (payload) => {
      this.#onComplete();
      roundTrip.onPong(payload, performance.now());
    });
    socket.on('close', (code, reason) => {
      this.isRetired ||= reason.toString().startsWith(duplicateCode);
      this.#end(reason.length > 0 ? `reported by the peer: ${reason.toString()}` : `the connection closed (${code})`);
      this.#closed();
    });
    // The peer sent an invalid or oversized WebSocket frame, or the socket failed.
    socket.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code?.startsWith('WS_ERR_') === true) this.#options.counters.malformed++;
      this.#end(error.message);
      socket.terminate();
    });
    roundTrip.probe(performance.now());
  }

  get isSilent(): boolean {
    return this.#state === 'silent';
  }

  /** It is 0 until it is measured. */
  get roundTripMs(): number {
    return this.#roundTrip.roundTripMs;
  }

  /** False from the moment that either side starts to close it. */
  get isOpen(): boolean {
    return this.#socket.readyState === WebSocket.OPEN;
  }

  /** The bytes that `send` has accepted and that have not been written to the network yet. */
  get unsentBytes(): number {
    return this.#frameBytes + this.#frames.length * frameHeaderBytes + this.#socket.bufferedAmount;
  }

  /**
   * Queues a frame, whose bytes must not change afterwards. Returns false, and drops the frame, if the buffer is full.
   */
  send(frame: Uint8Array): boolean {
    const { unsentBytesMax } = this.#options.limits;
    if (this.#ended || this.unsentBytes + frameHeaderBytes + frame.length > unsentBytesMax) return false;
    if (this.#frames.length > 0 && this.#frameBytes + frame.length > Math.min(messageBytes, this.frameBytesMax))
      this.#flush();
    this.#frames.push(frame);
    this.#frameBytes += frame.length;
    if (!this.#flushScheduled) {
      this.#flushScheduled = true;
      queueMicrotask(() => {
        this.#flushScheduled = false;
        this.#flush();
      });
    }
    return true;
  }

  /** Sends the queued frames and then closes the connection. `onEnd` is called immediately. */
  close(code: string, detail: string): void {
    this.#flush();
    this.#end(`${code}: ${detail}`, 0);
    closeWithReason(this.#socket, code, detail);
  }

  /** Closes a duplicate connection. It delivers frames until the other side confirms the close, so none are lost. */
  retire(): void {
    this.#flush();
    this.isRetired = true;
    this.#socket.close(nodeCloseCode, `${duplicateCode}: the two nodes have another connection`);
  }

  /** Closes without telling the other side why. */
  terminate(reason: string): void {
    this.#end(reason);
    this.#socket.terminate();
  }

  #flush(): void {
    if (this.#frames.length === 0 || this.#ended) return;
    const { counters } = this.#options;
    const message = encodeMessage(this.#frames, this.#frameBytes);
    counters.framesSent += this.#frames.length;
    counters.messagesSent++;
    counters.bytesSent += message.length;
    this.#frames = [];
    this.#frameBytes = 0;
    this.#socket.send(message);
    this.#keepalive.sent();
  }

  #sendControl(kind: 'ping' | 'pong', payload: Uint8Array): void {
    if (this.#ended || !this.isOpen || this.unsentBytes > this.#options.limits.unsentBytesMax) return;
    this.#socket[kind](payload);
    this.#keepalive.sent();
  }

  #onComplete(): void {
    this.#hasCompleted = true;
    this.#setAlive();
  }

  #onBytes(bytes: number, gapMs: number): void {
    if (this.#ended) return;
    const nowMs = performance.now();
    this.#setAlive();
    this.#roundTrip.onBytes(bytes, gapMs, nowMs);
    this.#incompleteSinceMs = this.#hasCompleted ? null : (this.#incompleteSinceMs ?? nowMs);
    this.#hasCompleted = false;
    if (nowMs - (this.#incompleteSinceMs ?? nowMs) < receivingEveryMs) return;
    this.#incompleteSinceMs = nowMs;
    this.#options.onReceiving();
  }

  #setAlive(): void {
    const before = this.#state;
    if (before === 'alive' || this.#ended) return;
    this.#state = 'alive';
    this.wasEstablished = true;
    this.#options.onAlive(this, before);
  }

  #onSilent(silentMs: number): void {
    if (!this.wasEstablished) return this.terminate(silenceText(silentMs));
    this.#state = 'silent';
    this.#options.onSilent(this, silenceText(silentMs));
  }

  #receive(data: RawData, isBinary: boolean): void {
    this.#onComplete();
    if (this.#ended) return;
    const { counters, onFrame } = this.#options;
    try {
      if (!isBinary || !Buffer.isBuffer(data)) throw new DecodeError('messages between regions must be binary');
      checkMessage(data);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      counters.malformed++;
      this.close('MALFORMED_MESSAGE', error.message);
      return;
    }
    counters.bytesReceived += data.length;
    for (const frame of framesOf(data)) {
      counters.framesReceived++;
      onFrame(frame);
      // Handling the frame may have closed this connection, or the whole link.
      if (this.#ended) return;
    }
  }

  #end(reason: string, bytesLost: number = this.unsentBytes): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#keepalive.stop();
    this.#options.counters.bytesLost += bytesLost;
    this.#frames = [];
    this.#frameBytes = 0;
    this.#options.onEnd(this, reason);
  }
}

function silenceText(silentMs: number): string {
  return `nothing was received for ${Math.round(silentMs)} ms`;
}
