import type { IncomingMessage } from 'node:http';
import { backoffMs, outageRetryMs, randomInt, silenceAllowanceMs, type Random } from '@skerry/base';
import { WebSocket } from 'ws';
import { dialNode, type DialOptions } from './dial.ts';
import { dialFailure } from './failure.ts';
import type { LiveCertificates } from './tls/live-certificates.ts';

export interface DialerLimits {
  /** The first timeout of each step of a handshake. It doubles whenever it expires, so that a slow link still connects (I15). */
  readonly handshakeMs: number;
  /** The range of the backoff after every address has failed. */
  readonly redialMsMin: number;
  readonly redialMsMax: number;
}

/** A socket that has just opened. */
export interface Dialed {
  readonly socket: WebSocket;
  readonly url: string;
  readonly response: IncomingMessage;
  /** The timeout for each further step of the handshake. */
  readonly timeoutMs: number;
  /** The duration of the attempt, which took at least two round trips. */
  readonly elapsedMs: number;
}

/** An attempt that opened no socket. */
export interface DialFailure {
  readonly url: string;
  readonly reason: string;
  /** The response, if the other side refused the upgrade. */
  readonly refusal: IncomingMessage | null;
  /** The previous attempt at this address failed for the same reason. */
  readonly isRepeat: boolean;
}

export interface DialerOptions {
  readonly limits: DialerLimits;
  /** The group of settings that `limits` comes from, for messages. */
  readonly limitsName: string;
  /**
   * An attempt that the host has accepted gets {@link handshakeMsMax} at once, because connecting to a proxy reveals nothing about
   * the path behind it. The kernel of a frozen node accepts too, so this applies only if every other address has timed out.
   */
  readonly waitsOnceAccepted?: boolean;
  /** The node's certificates, or null for plaintext connections. */
  readonly certificates: LiveCertificates | null;
  readonly random: Random;
  /** Replaces the path of each address. */
  readonly path?: string;
  /** A long outage extends `redialMsMax` by up to this factor (see `outageRetryMs`). The default is 1. */
  readonly slowdownMax?: () => number;
  /** The round trip of the last connection, if it is known. It lengthens the first timeout. */
  readonly roundTripMs?: () => number;
  readonly socketOptions: () => Pick<DialOptions, 'headers' | 'maxPayload'>;
  /** Takes over the socket. Returning true pauses the dialer; false counts as a failed attempt. */
  readonly onOpen: (dialed: Dialed) => boolean | Promise<boolean>;
  /** Called when the other side refuses the upgrade, while its certificate can still be read. `onFailure` follows. */
  readonly onRefusal?: (url: string, response: IncomingMessage) => void;
  readonly onFailure: (failure: DialFailure) => void;
}

/** A connection that lasted this long resets the backoff. */
const settledMs = 1_000;
/** TCP repeats a lost SYN less and less often, so a longer wait for it would delay reconnecting after a network partition. */
const connectMsMax = 4_000;

/** Connecting, TLS and the upgrade take three round trips, and one more is the margin. */
const roundTripsPerDial = 4;

/** The reason of a timeout, without its duration, so that all timeouts count as the same failure. */
const timedOut = 'the handshake timed out';

/** The longest handshake timeout. The accepting side uses it from the start, because it cannot tell how often the dialer has tried. */
export function handshakeMsMax({ handshakeMs }: Pick<DialerLimits, 'handshakeMs'>): number {
  return Math.min(8 * handshakeMs, 2 ** 31 - 1);
}

/** Dials the addresses of a peer or a region in turn until one connects, and backs off after each round. It starts paused. */
export class Dialer {
  readonly #options: DialerOptions;
  #addresses: readonly string[] = [];
  #next = 0;
  /** The number of attempts since the last connection that lasted at least `settledMs`. */
  #attempts = 0;
  /** When the first of those attempts started. */
  #failingSinceMs = 0;
  #connectedAtMs = Number.NEGATIVE_INFINITY;
  /** For each address, the handshake timeout after earlier attempts, and the reason why the last attempt failed. */
  readonly #history: Map<string, { timeoutMs: number; failure: string | null }> = new Map();
  #timer: NodeJS.Timeout | undefined;
  /** The attempt in progress. */
  #current: { readonly socket: WebSocket; readonly url: string } | null = null;
  #isPaused = true;

  constructor(options: DialerOptions) {
    this.#options = options;
  }

  /** Starts at a random address, so that the nodes of one region do not all connect to the same node of another. */
  setAddresses(urls: readonly string[]): void {
    if (urls.length === this.#addresses.length && urls.every((url, at) => url === this.#addresses[at])) return;
    this.#addresses = [...urls];
    this.#next = randomInt(this.#options.random, 0, Math.max(0, urls.length - 1));
    this.reset();
    if (this.#current !== null && urls.includes(this.#current.url)) return;
    const wasPaused = this.#isPaused;
    this.abort();
    if (!wasPaused) this.resume();
  }

  /** Dials immediately, unless the last connection ended as soon as it was made. */
  resume(): void {
    if (this.#isPaused && performance.now() - this.#connectedAtMs > settledMs) this.reset();
    this.resumeWithoutReset();
  }

  /** Continues with the backoff and the timeouts so far, because the connection that paused the dialer never worked. */
  resumeWithoutReset(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    if (this.#current === null) this.#dialNext();
  }

  /** Forgets earlier failures. */
  reset(): void {
    this.#attempts = 0;
    this.#connectedAtMs = Number.NEGATIVE_INFINITY;
    this.#history.clear();
  }

  /** Pauses, because a connection exists. Call it also for a connection that the other side has made. */
  connected(): void {
    this.#connectedAtMs = performance.now();
    this.pause();
  }

  /**
   * Stops further attempts, but lets the current one finish, because the other side may already prefer it to its own
   * connection.
   */
  pause(): void {
    this.#isPaused = true;
    clearTimeout(this.#timer);
  }

  /** Pauses, and abandons the attempt in progress. A socket that has opened belongs to `onOpen`, and stays open. */
  abort(): void {
    this.pause();
    const socket = this.#current?.socket;
    if (socket?.readyState === WebSocket.CONNECTING) socket.terminate();
    this.#current = null;
  }

  #dialNext(): void {
    const { limits, random, slowdownMax } = this.#options;
    if (this.#isPaused || this.#addresses.length === 0) return;
    const rounds = this.#attempts / this.#addresses.length;
    if (rounds === 0 || !Number.isInteger(rounds)) return this.#dial();
    const maxMs = outageRetryMs(limits.redialMsMax, performance.now() - this.#failingSinceMs, slowdownMax?.() ?? 1);
    const delayMs = backoffMs(rounds - 1, { minMs: limits.redialMsMin, maxMs }, random);
    this.#timer = setTimeout(() => this.#dial(), delayMs);
  }

  #waitsOnceAccepted(url: string): boolean {
    if (this.#options.waitsOnceAccepted !== true) return false;
    return this.#addresses.every((other) => other === url || this.#history.get(other)?.failure === timedOut);
  }

  #dial(): void {
    const { limits, limitsName, certificates, path, socketOptions, onOpen, onFailure } = this.#options;
    const url = this.#addresses[this.#next++ % this.#addresses.length] as string;
    const history = this.#history.get(url) ?? { timeoutMs: 0, failure: null };
    this.#history.set(url, history);
    if (this.#attempts++ === 0) this.#failingSinceMs = performance.now();
    const expectedMs = Math.min(roundTripsPerDial * (this.#options.roundTripMs?.() ?? 0), connectMsMax);
    const timeoutMs = Math.max(history.timeoutMs, limits.handshakeMs, Math.ceil(expectedMs));
    const startMs = performance.now();
    let timeoutMsMax = Math.min(handshakeMsMax(limits), Math.max(limits.handshakeMs, connectMsMax));
    let appliedTimeoutMs = timeoutMs;
    let reason: string | null = null;
    // An invalid address fails like any other attempt.
    const socket = dialNode(path !== undefined && URL.canParse(path, url) ? new URL(path, url) : url, certificates, {
      ...socketOptions(),
      handshakeTimeout: timeoutMs,
      autoPong: false,
      finishRequest: (request) => {
        request.once('timeout', () => (reason ??= timedOut));
        request.once('socket', (tcp) => {
          tcp.once('connect', () => {
            timeoutMsMax = handshakeMsMax(limits);
            // Connecting took one round trip. The remaining steps get the time that packet loss may cost on such a path.
            const allowanceMs = Math.min(silenceAllowanceMs(performance.now() - startMs), timeoutMsMax);
            appliedTimeoutMs = Math.max(
              timeoutMs,
              this.#waitsOnceAccepted(url) ? timeoutMsMax : Math.ceil(allowanceMs),
            );
            if (appliedTimeoutMs > timeoutMs) tcp.setTimeout(appliedTimeoutMs);
          });
        });
        request.end();
      },
    });
    this.#current = { socket, url };
    const finish = (isConnected: boolean): void => {
      if (this.#current?.socket !== socket) return;
      this.#current = null;
      if (isConnected) return this.connected();
      // Timers can fire slightly early.
      if (performance.now() - startMs > 0.9 * timeoutMs) history.timeoutMs = Math.min(2 * timeoutMs, timeoutMsMax);
      this.#dialNext();
    };
    let response: IncomingMessage | null = null;
    let refusal: IncomingMessage | null = null;
    const onClose = (): void => {
      reason ??= 'no response';
      const text = reason === timedOut ? timeoutText(appliedTimeoutMs, limitsName) : reason;
      if (this.#current?.socket === socket && !this.#isPaused)
        onFailure({ url, reason: text, refusal, isRepeat: reason === history.failure });
      history.failure = reason;
      finish(false);
    };
    socket.once('close', onClose);
    socket.on('error', (error) => {
      reason ??= dialFailure(error, url);
      socket.terminate();
    });
    socket.once('upgrade', (accepted) => (response = accepted));
    socket.once('unexpected-response', (_request, refused) => {
      refusal = refused;
      if (this.#current?.socket === socket) this.#options.onRefusal?.(url, refused);
      reason = `Unexpected server response: ${refused.statusCode}`;
      socket.terminate();
    });
    socket.once('open', () => {
      socket.off('close', onClose);
      history.failure = null;
      const elapsedMs = performance.now() - startMs;
      const isConnected = onOpen({ socket, url, response: response as IncomingMessage, timeoutMs, elapsedMs });
      if (typeof isConnected === 'boolean') finish(isConnected);
      else void isConnected.then(finish);
    });
  }
}

function timeoutText(timeoutMs: number, limitsName: string): string {
  return `${timedOut} after ${timeoutMs} ms: check the address and the network, or raise ${limitsName}.handshakeMs if the link is very slow`;
}
