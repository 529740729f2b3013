import type { Socket } from 'node:net';
import { assert } from '@skerry/base';
import type { WebSocket } from 'ws';

export interface KeepaliveOptions {
  /**
   * A ping is sent when nothing was sent for `pingMs`. The connection is dead when nothing was received for `deadMs`. Both are read at
   * each use, because a reload can change them.
   */
  readonly limits: { readonly pingMs: number; readonly deadMs: number };
  /** The other side responds to pings, so a ping is also sent when nothing was received for `pingMs`. */
  readonly expectsPongs: boolean;
  /** Extends the wait for the first bytes, which are a whole round trip away. */
  readonly graceMs?: number;
  /** Called for each chunk of bytes, after the socket has handled it, with the time since the previous chunk. */
  readonly onBytes?: (bytes: number, gapMs: number) => void;
  /** If present, a connection that has received nothing for `deadMs` is only reported as silent. It is dead after `lingerMs` more. */
  readonly patience?: { readonly lingerMs: number; readonly onSilent: (silentMs: number) => void };
  /** Called at most once. The owner must close the socket. */
  readonly onDead: (silentMs: number) => void;
}

/**
 * A ping may be early or late by this share of `pingMs`. Idle connections then share one wake-up, and an owner that sends once per
 * `pingMs` needs no pings.
 */
const pingTolerance = 0.1;
/**
 * A silent connection gets this much more time once a check has noticed it. Node.js runs overdue timers before it reads the sockets,
 * so after a pause of this process, the bytes that arrived meanwhile are still unread.
 */
const confirmMs = 100;
/** A check that is later than this shows that the process was paused. A peer on the same host may have been paused too. */
const pausedMsMin = 500;
/** A reload that shortens the limits takes effect within this time. */
const sleepMsMax = 1_000;

/**
 * Pings an idle connection and detects a dead one. It counts bytes, not messages: on a slow link, a large message arrives for seconds.
 * All connections of the process share one timer, which sleeps until the first of them needs a ping or may be dead.
 */
export class Keepalive {
  static readonly #running: Set<Keepalive> = new Set();
  static #timer: NodeJS.Timeout | undefined;
  /** When the timer fires; infinite if there is none. */
  static #wakeAtMs: number = Number.POSITIVE_INFINITY;

  /** Fault injection: no ping is sent, and received bytes do not count. */
  isMuted = false;
  readonly #socket: WebSocket;
  readonly #options: KeepaliveOptions;
  #receivedAtMs: number = performance.now();
  #sentAtMs: number = this.#receivedAtMs;
  #pingedAtMs: number = this.#receivedAtMs;
  #deadAtMs: number;
  /** Entering `suspected` extends {@link #deadAtMs} by {@link confirmMs}, and entering `silent` by `lingerMs`. */
  #state: 'alive' | 'suspected' | 'silent' = 'alive';
  readonly #tcp: Socket;
  /** The value of {@link encryptedBytesOf} when bytes last counted. */
  #encryptedBytes: number;

  constructor(socket: WebSocket, options: KeepaliveOptions) {
    // ws does not expose the underlying TCP socket publicly.
    const tcp = (socket as unknown as { readonly _socket?: Socket })._socket;
    assert(typeof tcp?.on === 'function', 'an open WebSocket has a socket');
    this.#socket = socket;
    this.#tcp = tcp;
    this.#encryptedBytes = encryptedBytesOf(tcp);
    this.#options = options;
    this.#deadAtMs = this.#receivedAtMs + options.limits.deadMs + (options.graceMs ?? 0);
    tcp.on('data', (chunk: Uint8Array) => this.#received(chunk.length));
    Keepalive.#running.add(this);
    Keepalive.#wakeBy(this.#dueMs());
  }

  /** Call it for each message that is written to the socket, because the message replaces a ping. */
  sent(): void {
    this.#sentAtMs = performance.now();
  }

  /** Pings now, and treats the connection as dead unless something arrives within `withinMs`. */
  probe(withinMs: number): void {
    if (this.isMuted) return;
    this.#deadAtMs = Math.min(this.#deadAtMs, performance.now() + withinMs);
    this.#socket.ping();
    if (Keepalive.#running.has(this)) Keepalive.#wakeBy(this.#deadAtMs);
  }

  stop(): void {
    Keepalive.#running.delete(this);
    if (Keepalive.#running.size > 0) return;
    clearTimeout(Keepalive.#timer);
    Keepalive.#wakeAtMs = Number.POSITIVE_INFINITY;
  }

  static #wakeBy(dueMs: number): void {
    if (dueMs >= Keepalive.#wakeAtMs) return;
    const nowMs = performance.now();
    Keepalive.#wakeAtMs = Math.min(dueMs, nowMs + sleepMsMax);
    clearTimeout(Keepalive.#timer);
    Keepalive.#timer = setTimeout(() => Keepalive.#checkAll(), Math.max(1, Math.ceil(Keepalive.#wakeAtMs - nowMs)));
  }

  static #checkAll(): void {
    const nowMs = performance.now();
    const lateMs = nowMs - Keepalive.#wakeAtMs;
    Keepalive.#wakeAtMs = Number.POSITIVE_INFINITY;
    if (lateMs > pausedMsMin) for (const keepalive of Keepalive.#running) keepalive.#discountPause(lateMs, nowMs);
    for (const keepalive of Keepalive.#running) keepalive.#check(nowMs);
    let firstDueMs = Number.POSITIVE_INFINITY;
    for (const keepalive of Keepalive.#running) firstDueMs = Math.min(firstDueMs, keepalive.#dueMs());
    Keepalive.#wakeBy(firstDueMs);
  }

  #received(bytes: number): void {
    if (this.isMuted) return;
    const previousMs = this.#receivedAtMs;
    this.#receivedAtMs = performance.now();
    this.#encryptedBytes = encryptedBytesOf(this.#tcp);
    this.#deadAtMs = this.#receivedAtMs + this.#options.limits.deadMs;
    this.#state = 'alive';
    this.#options.onBytes?.(bytes, this.#receivedAtMs - previousMs);
  }

  /** No ping went out during a pause, so the peer's silence meanwhile means nothing. */
  #discountPause(pausedMs: number, nowMs: number): void {
    const latestMs = Math.max(this.#deadAtMs, nowMs + this.#options.limits.deadMs);
    this.#deadAtMs = Math.min(this.#deadAtMs + pausedMs, latestMs);
  }

  #idleSinceMs(): number {
    const activeMs = this.#options.expectsPongs ? Math.min(this.#receivedAtMs, this.#sentAtMs) : this.#sentAtMs;
    return Math.max(this.#pingedAtMs, activeMs);
  }

  #dueMs(): number {
    return Math.min(this.#deadAtMs, this.#idleSinceMs() + (1 + pingTolerance) * this.#options.limits.pingMs);
  }

  #check(nowMs: number): void {
    const { limits, patience, onDead } = this.#options;
    if (nowMs >= this.#deadAtMs && encryptedBytesOf(this.#tcp) > this.#encryptedBytes) this.#received(0);
    if (nowMs >= this.#deadAtMs) {
      if (this.#state === 'alive') {
        this.#state = 'suspected';
        this.#deadAtMs = nowMs + confirmMs;
      } else if (this.#state === 'suspected' && patience !== undefined) {
        this.#state = 'silent';
        this.#deadAtMs = nowMs + patience.lingerMs;
        patience.onSilent(nowMs - this.#receivedAtMs);
      } else {
        this.stop();
        return onDead(nowMs - this.#receivedAtMs);
      }
    }
    if (nowMs - this.#idleSinceMs() < (1 - pingTolerance) * limits.pingMs) return;
    this.#pingedAtMs = nowMs;
    if (!this.isMuted) this.#socket.ping();
  }
}

/**
 * The bytes that a TLS socket has read from the network, or 0 for a plaintext one. TLS delivers nothing until a record of up to 16 kB is
 * complete, which takes seconds on a narrow link. The handle is undocumented; without it, only complete records count.
 */
function encryptedBytesOf(socket: Socket): number {
  const { _handle: handle } = socket as { readonly _handle?: { readonly _parent?: { readonly bytesRead?: number } } };
  return handle?._parent?.bytesRead ?? 0;
}
