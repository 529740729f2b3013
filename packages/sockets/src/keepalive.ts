import type { Socket } from 'node:net';
import { assert } from '@skerry/base';
import type { WebSocket } from 'ws';

export interface KeepaliveOptions {
  /**
   * A ping is sent when nothing was received, or nothing was sent, for `pingMs`. The connection is dead when nothing was received for
   * `deadMs`. Both are read at each use, because a reload can change them.
   */
  readonly limits: { readonly pingMs: number; readonly deadMs: number };
  /** Extends the wait for the first bytes, which are a whole round trip away. */
  readonly graceMs?: number;
  /** Called at most once. The owner must close the socket. */
  readonly onDead: (silentMs: number) => void;
}

const checkMsMax = 250;

/** Pings an idle connection and detects a dead one. It counts bytes, not messages: on a slow link, a large message arrives for seconds. */
export class Keepalive {
  /** Fault injection: no ping is sent, and received bytes do not count. */
  isMuted = false;
  readonly #socket: WebSocket;
  readonly #tcp: Socket;
  readonly #options: KeepaliveOptions;
  #bytesRead: number;
  #bytesWritten: number;
  #receivedAtMs: number = performance.now();
  #sentAtMs: number = this.#receivedAtMs;
  #pingedAtMs: number = this.#receivedAtMs;
  #deadAtMs: number;
  #timer: NodeJS.Timeout | undefined;

  constructor(socket: WebSocket, options: KeepaliveOptions) {
    // ws has no public name for it.
    const tcp = (socket as unknown as { readonly _socket?: Socket })._socket;
    assert(typeof tcp?.bytesRead === 'number', 'an open WebSocket has a socket that counts its bytes');
    this.#socket = socket;
    this.#tcp = tcp;
    this.#options = options;
    this.#bytesRead = tcp.bytesRead;
    this.#bytesWritten = tcp.bytesWritten;
    this.#deadAtMs = this.#receivedAtMs + options.limits.deadMs + (options.graceMs ?? 0);
    this.#schedule();
  }

  /** Call it for each message, ping and pong. Without it, bytes count only from the next check. */
  received(): void {
    this.#receivedAtMs = performance.now();
    this.#deadAtMs = this.#receivedAtMs + this.#options.limits.deadMs;
    this.#bytesRead = this.#tcp.bytesRead;
  }

  /** Pings now, and treats the connection as dead unless something arrives within `withinMs`. */
  probe(withinMs: number): void {
    if (this.isMuted) return;
    this.#deadAtMs = Math.min(this.#deadAtMs, performance.now() + withinMs);
    this.#socket.ping();
  }

  stop(): void {
    clearTimeout(this.#timer);
  }

  /** Checks are aligned to the clock, so that all connections of an idle process share one wake-up. */
  #schedule(): void {
    const everyMs = Math.min(checkMsMax, this.#options.limits.pingMs / 2);
    const nowMs = performance.now();
    const dueMs = (Math.round(nowMs / everyMs) + 1) * everyMs;
    // After a pause of this process, the bytes that arrived meanwhile have not been read yet.
    this.#timer = setTimeout(() => this.#check(performance.now() - dueMs > checkMsMax), Math.ceil(dueMs - nowMs));
  }

  #check(wasPaused: boolean): void {
    const { limits, onDead } = this.#options;
    if (this.#tcp.bytesRead !== this.#bytesRead && !this.isMuted) this.received();
    const nowMs = performance.now();
    if (nowMs > this.#deadAtMs && !wasPaused) return onDead(nowMs - this.#receivedAtMs);
    if (this.#tcp.bytesWritten !== this.#bytesWritten) this.#sentAtMs = nowMs;
    const idleSinceMs = Math.max(this.#pingedAtMs, Math.min(this.#receivedAtMs, this.#sentAtMs));
    if (nowMs - idleSinceMs > 0.9 * limits.pingMs && !this.isMuted) {
      this.#pingedAtMs = nowMs;
      this.#socket.ping();
    }
    this.#bytesWritten = this.#tcp.bytesWritten;
    this.#schedule();
  }
}
