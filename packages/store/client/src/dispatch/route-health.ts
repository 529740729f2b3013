import type { Answer, ErrorCode } from '@skerry/protocol';
import type { Connector } from '../connection/connector.ts';
import { ownPauseMs } from '../connection/keepalive.ts';
import type { CallEntry } from './call-entry.ts';
import { setAwaited } from './open-calls.ts';
import type { Route } from './route.ts';
import type { Routes } from './routes.ts';
import { isForLeader, isLocal } from './traits.ts';

const stallMsMax = 30_000;
/** A slow response lengthens the time that the next calls may take, up to this multiple of the configured time. */
const slowStallTimesMax = 4;

interface RouteHealthParts {
  readonly routes: Routes;
  readonly connector: Connector;
  /** True if there are local watches on the main connection. */
  readonly hasLocalWatches: () => boolean;
  /** Called after a dial has started, which needs a timer. */
  readonly onDial: () => void;
}

/**
 * Switches away from nodes that do not complete calls, and connects to leaders that get many calls. Overload is never a
 * reason to switch, because another node would forward the calls to the same leader.
 */
export class RouteHealth {
  readonly #parts: RouteHealthParts;
  readonly #stallMsMin: number;
  /** How long a call may go without a response. It follows the last response, and doubles for as long as switching nodes does not help. */
  #stallMs: number;
  /** The earliest time at which the main connection may switch again. */
  #switchDueMs = 0;
  /** True while all reasons for the next switch need a leader. */
  #needsLeader = true;

  constructor(stallMs: number, parts: RouteHealthParts) {
    this.#parts = parts;
    this.#stallMsMin = stallMs;
    this.#stallMs = stallMs;
  }

  /** When to check an open call; in the future, unless it is time to await it. */
  dueMs({ request, sentMs, isAwaited }: CallEntry, nowMs: number): number {
    if (!isAwaited) return sentMs + (request.unhurriedMs ?? Number.POSITIVE_INFINITY);
    const dueMs = sentMs + this.#allowedMs(nowMs);
    return dueMs > nowMs ? dueMs : Math.max(this.#switchDueMs, nowMs + this.#stallMsMin);
  }

  /**
   * True if the call is overdue and another node might serve it. A call that waits behind other calls, or behind a
   * large transfer, would wait at any other node too.
   */
  isStalled({ isAwaited, sentMs, wakeMs, queue, route }: CallEntry, nowMs: number): boolean {
    if (!isAwaited || nowMs < sentMs + this.#allowedMs(nowMs) || this.#parts.connector.current === null) return false;
    // Timers run before sockets are read, so the response may be waiting after a pause. The next check decides, even if it is late too.
    if (nowMs > wakeMs + ownPauseMs && wakeMs <= sentMs + this.#allowedMs(nowMs)) return false;
    return queue?.isBusy(nowMs) !== true && route?.link?.isTransferring(nowMs) === false;
  }

  /** Starts to await an open call whose unhurried time is over. Returns true if it did. */
  awaitIfDue(entry: CallEntry, nowMs: number): boolean {
    if (entry.requestId === null || entry.isAwaited || nowMs < this.dueMs(entry, nowMs)) return false;
    // The call counts as stalled after twice its unhurried time, and no sooner than any other call.
    entry.sentMs = Math.max(entry.sentMs, nowMs + (entry.request.unhurriedMs ?? 0) - this.#stallMsMin);
    setAwaited(entry, true);
    return true;
  }

  /** `needsLeader` is true if all of the stalled calls need one. */
  stalled(route: Route, nowMs: number, needsLeader: boolean): void {
    const { main, leaders } = this.#parts.routes;
    if (route === main) this.#leave(route, nowMs, needsLeader);
    else leaders.drop(route, 'calls on this connection are stalled');
  }

  /** Returns true if the call may take another route immediately. */
  refused(route: Route, code: ErrorCode, nowMs: number): boolean {
    if (code !== 'STOPPING' && code !== 'STORAGE_FULL') return false;
    const isMain = route === this.#parts.routes.main;
    if (isMain && code === 'STOPPING') this.switchNode();
    else this.#leave(route, nowMs, false);
    return !isMain && code === 'STORAGE_FULL';
  }

  responded(entry: CallEntry, answer: Answer, nowMs: number): void {
    const { routes, connector, onDial } = this.#parts;
    const { request, queue } = entry;
    const route = entry.route as Route;
    if (request.patient || !('timeout' in answer)) return;
    if (answer.timeout) {
      // The node may be cut off from the quorum without knowing it yet.
      if (queue?.isBusy(nowMs) !== true) this.#leave(route, nowMs, !isLocal(request.operation));
      return;
    }
    queue?.served(entry.sentMs, nowMs);
    if (queue?.isBusy(nowMs) === true) {
      route.link?.backlogged(nowMs);
      // Followers apply everything that overloads their leader.
      routes.main.link?.backlogged(nowMs);
    }
    if (route !== routes.main) return;
    const slowMs = Math.min(2 * (nowMs - entry.sentMs), slowStallTimesMax * this.#stallMsMin);
    this.#stallMs = Math.max(this.#stallMsMin, slowMs);
    if (isForLeader(request) && !connector.isSeeking && routes.leaders.forwarded(routes.groupOf(request), nowMs))
      onDial();
  }

  /**
   * Switches nodes when a watch is behind and its node lacks a leader, because another node may still reach the quorum.
   * Returns when to call this method again.
   */
  watchIsBehind(nowMs: number): number {
    this.#leave(this.#parts.routes.main, nowMs, true);
    return this.#switchDueMs;
  }

  /**
   * A call that `needsLeader` gains nothing at a node that knows none. A client with local watches does not go there, so
   * that its local reads and quorum-less writes stay with the node of those watches.
   */
  switchNode(needsLeader = false): void {
    this.#parts.connector.moveOn(needsLeader && this.#parts.hasLocalWatches());
    this.#parts.onDial();
  }

  /**
   * How long a call may take. The lateness counts twice, because a forwarded call passes through the queues of two
   * nodes.
   */
  #allowedMs(nowMs: number): number {
    return this.#stallMs + 2 * this.#parts.connector.patienceMs(nowMs);
  }

  #leave(route: Route, nowMs: number, needsLeader: boolean): void {
    const { main, leaders } = this.#parts.routes;
    if (route !== main) return leaders.leave(route);
    this.#needsLeader &&= needsLeader;
    if (nowMs < this.#switchDueMs) return;
    this.#switchDueMs = nowMs + this.#stallMs;
    this.#stallMs = Math.min(2 * this.#stallMs, stallMsMax);
    this.switchNode(this.#needsLeader);
    this.#needsLeader = true;
  }
}
