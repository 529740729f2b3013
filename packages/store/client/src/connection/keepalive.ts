import type { Socket } from '../host.ts';
import { Lateness } from './lateness.ts';

export interface KeepaliveOptions {
  /** The longest silence allowed between dialing and the end of the handshake. Any received data restarts it. */
  readonly openTimeoutMs: number;
  /** If true, a dial may instead be silent for {@link acceptedDialMs} once a host has accepted it. */
  readonly isPatient?: boolean;
  /** How long the node may be silent before the client sends a ping, while responses are outstanding. */
  readonly quietMs: number;
  /** Like `quietMs`, but while no response is outstanding. A watch relies on these pings to detect a dead node. */
  readonly idleMs: number;
  /** The node becomes suspect if it is silent after a ping for this long plus two round trips. */
  readonly suspectMs: number;
  /** The connection counts as failed if the node is silent after a ping for this long plus two round trips. */
  readonly pongTimeoutMs: number;
  /** Shared with the earlier and later connections to the same region. By default, a connection has its own. */
  readonly lateness?: Lateness;
}

/**
 * A timer that is later than this shows that this process was paused. The node may then seem silent only because the
 * client has not read its socket yet.
 */
export const ownPauseMs = 100;
/** How long a dial that a node has accepted may be silent. A paused or busy node serves it later. */
export const acceptedDialMs = 20_000;
/** A frame or partial frame of at least this size counts as a large transfer, which may delay other responses. */
const largeBytes = 16 * 1_024;
/**
 * The number of round trips added to the pong timeouts. It is two because retransmitting a lost packet takes more than
 * one.
 */
const roundTrips = 2;
/** An overloaded node may be silent for this much longer, because a new connection would only add to its load. */
const overloadPatienceMs = 500;
/** A node counts as overloaded if it had a backlog this recently when it fell silent. */
const overloadKeptMs = 1_000;
/** The longest pause between the pings for a late response. */
const pingPauseMsMax = 2_000;

export type Beat =
  /** Call `beat` again by `untilMs`. */
  | { readonly kind: 'wait'; readonly untilMs: number }
  /** Send a ping, and call `beat` again by `untilMs`. */
  | { readonly kind: 'ping'; readonly untilMs: number }
  | { readonly kind: 'dead'; readonly detail: string };

/**
 * Detects whether the node at the other end of a connection is alive. Any received byte counts as a sign of life. A 500
 * KB value takes almost a second at 5 Mbit/s, so a client that counted only complete messages would disconnect in the
 * middle of that value on every attempt.
 */
export class Keepalive {
  readonly #socket: Socket;
  readonly #options: KeepaliveOptions;
  readonly #lateness: Lateness;
  /**
   * When the dial started, and later when the WebSocket opened. The welcome message arrives one round trip after that.
   */
  #openedMs: number;
  /** When data last arrived, or 0 if none has. */
  #heardMs = 0;
  /** The start of the current silence: when data last arrived, or when a pause of this process ended. */
  #quietSinceMs: number;
  /** The socket's `heardBytes` and `bufferedBytes` at the last check. */
  #heardBytes = 0;
  #bufferedBytes = 0;
  /** The socket's `heardBytes` at the end of the last complete frame. */
  #frameEndBytes = 0;
  /** When a large transfer was last seen in progress. */
  #transferMs: number = Number.NEGATIVE_INFINITY;
  /** The shortest measured round trip. Longer samples include the delay caused by other traffic. */
  #roundTripMs: number | null = null;
  /** When the outstanding ping was sent. It is null if there is none, or if any byte has arrived since. */
  #pingSentMs: number | null = null;
  #greeted = false;
  #backlogMs: number = Number.NEGATIVE_INFINITY;
  #checkDueMs = 0;
  #isAwaiting = false;
  /** The pings since a call last began or ended. */
  #pingCount = 0;

  constructor(socket: Socket, options: KeepaliveOptions, nowMs: number) {
    this.#socket = socket;
    this.#options = options;
    this.#lateness = options.lateness ?? new Lateness();
    this.#openedMs = nowMs;
    this.#quietSinceMs = nowMs;
  }

  /** Called whenever a call begins or ends. While responses are outstanding, the client pings a silent node sooner. */
  setAwaiting(isAwaiting: boolean): void {
    this.#isAwaiting = isAwaiting;
    this.#pingCount = 0;
  }

  /** The shortest measured round trip, or 0 if it is unknown. */
  get roundTripMs(): number {
    return this.#roundTripMs ?? 0;
  }

  /** True if a host has accepted the connection, although its node may not have responded. */
  get isAccepted(): boolean {
    return this.#heardMs > 0 || this.#socket.connectMs?.() !== null;
  }

  /** Returns when the last byte was seen to arrive, or 0 if none has. */
  heardMs(nowMs: number): number {
    this.#look(nowMs);
    return this.#heardMs;
  }

  /**
   * Whether a ping is overdue and nothing else has arrived. The node may only be slow, so its later messages still
   * count.
   */
  isSuspect(nowMs: number): boolean {
    this.#look(nowMs);
    return this.#pingSentMs !== null && nowMs >= this.#pingSentMs + this.#options.suspectMs + this.#allowanceMs(nowMs);
  }

  /**
   * True during and shortly after a large transfer. A response that is delayed by it does not indicate a failed node.
   */
  isTransferring(nowMs: number): boolean {
    this.#look(nowMs);
    return nowMs < this.#transferMs + this.#options.pongTimeoutMs + this.#allowanceMs(nowMs);
  }

  /** Records that the node responded to a call while other calls were waiting for credit, which indicates overload. */
  backlogged(nowMs: number): void {
    this.#backlogMs = nowMs;
  }

  opened(nowMs: number): void {
    this.#openedMs = nowMs;
    this.#heard(nowMs);
  }

  greeted(nowMs: number): void {
    this.#greeted = true;
    this.measured(nowMs - this.#openedMs, nowMs);
  }

  measured(roundTripMs: number, nowMs: number): void {
    this.#lateness.measured(roundTripMs, nowMs);
    this.#roundTripMs = Math.min(this.#roundTripMs ?? Number.POSITIVE_INFINITY, roundTripMs);
  }

  /** Records the arrival of a complete frame. */
  frame(bytes: number, nowMs: number): void {
    this.#heardBytes = this.#frameEndBytes = this.#socket.heardBytes?.() ?? 0;
    if (bytes >= largeBytes) this.#transferMs = nowMs;
    this.#heard(nowMs);
  }

  /** Records progress of a large transfer that consists of small frames. */
  transferred(nowMs: number): void {
    this.#transferMs = nowMs;
  }

  beat(nowMs: number): Beat {
    this.#look(nowMs);
    if (nowMs > this.#checkDueMs + ownPauseMs && this.#checkDueMs > 0) {
      this.#quietSinceMs = Math.max(this.#quietSinceMs, nowMs - ownPauseMs);
      if (this.#pingSentMs !== null) this.#pingSentMs = nowMs;
    }
    const beat = this.#check(nowMs);
    if (beat.kind !== 'dead') this.#checkDueMs = beat.untilMs;
    return beat;
  }

  /** How much longer a pong may take than on a short, idle connection. */
  #allowanceMs(nowMs: number): number {
    const isOverloaded = this.#heardMs < this.#backlogMs + overloadKeptMs;
    const ownMs = roundTrips * this.roundTripMs + (isOverloaded ? overloadPatienceMs : 0);
    // The round trip of a connection that was opened during an overload already includes the delay.
    const distanceMs = Math.min(this.roundTripMs, this.#lateness.roundTripMsMin);
    return Math.max(ownMs, roundTrips * distanceMs + this.#lateness.patienceMs(nowMs));
  }

  /**
   * The silence after which a client with open calls pings. While the node responds only to the pings, it doubles, and is at
   * least the node's recent delay. With a fixed pause, the pings of a waiting fleet take all the CPU time of a slow node (I29).
   * The first ping is never postponed, because that would postpone every failover too.
   */
  #pingPauseMs(nowMs: number): number {
    const { quietMs } = this.#options;
    if (this.#pingCount === 0) return quietMs;
    const grownMs = Math.max(quietMs * 2 ** this.#pingCount, this.#lateness.patienceMs(nowMs) / 2);
    return Math.max(quietMs, Math.min(grownMs, pingPauseMsMax));
  }

  #check(nowMs: number): Beat {
    const { openTimeoutMs, idleMs, suspectMs, pongTimeoutMs } = this.#options;
    if (!this.#greeted) {
      const silentMsMax = openTimeoutMs + this.#lateness.patienceMs(nowMs);
      const isPatient = this.#options.isPatient === true && this.isAccepted;
      const dueMs = this.#quietSinceMs + Math.max(silentMsMax, isPatient ? acceptedDialMs : 0);
      return nowMs < dueMs ? { kind: 'wait', untilMs: dueMs } : { kind: 'dead', detail: 'the handshake timed out' };
    }
    if (this.#pingSentMs !== null) {
      const askedMs = this.#pingSentMs + this.#allowanceMs(nowMs);
      const dueMs = askedMs + pongTimeoutMs;
      if (nowMs >= dueMs) return { kind: 'dead', detail: 'the node stopped responding' };
      const suspectDueMs = askedMs + suspectMs;
      return {
        kind: 'wait',
        untilMs: nowMs < suspectDueMs ? Math.min(dueMs, suspectDueMs, this.#nextPingMsMin(nowMs)) : dueMs,
      };
    }
    const dueMs = this.#quietSinceMs + (this.#isAwaiting ? this.#pingPauseMs(nowMs) : idleMs);
    if (nowMs < dueMs) return { kind: 'wait', untilMs: dueMs };
    this.#pingSentMs = nowMs;
    this.#pingCount++;
    const overdueMs = nowMs + this.#allowanceMs(nowMs) + Math.min(suspectMs, pongTimeoutMs);
    return { kind: 'ping', untilMs: Math.min(overdueMs, this.#nextPingMsMin(nowMs)) };
  }

  /** When the next ping would be due if the pong arrived now. A pong schedules no check, and a late node may take longer than this for it. */
  #nextPingMsMin(nowMs: number): number {
    const isLate = this.#isAwaiting && this.#lateness.patienceMs(nowMs) > 0;
    return isLate ? nowMs + this.#pingPauseMs(nowMs) : Number.POSITIVE_INFINITY;
  }

  /** Polls the socket's byte counters, which are the only evidence of partially transferred messages. */
  #look(nowMs: number): void {
    const buffered = this.#socket.bufferedBytes();
    const drained = buffered < this.#bufferedBytes;
    this.#bufferedBytes = buffered;
    if (buffered > 0) this.#transferMs = nowMs;
    if (this.#socket.heardBytes === undefined) {
      // This socket cannot count received bytes. A shrinking send buffer is the only sign that a large write is
      // progressing.
      if (drained) this.#heard(nowMs);
      return;
    }
    const bytes = this.#socket.heardBytes();
    if (bytes === this.#heardBytes) return;
    this.#heardBytes = bytes;
    if (bytes - this.#frameEndBytes >= largeBytes) this.#transferMs = nowMs;
    this.#heard(nowMs);
  }

  #heard(nowMs: number): void {
    this.#heardMs = nowMs;
    this.#quietSinceMs = nowMs;
    this.#pingSentMs = null;
  }
}
