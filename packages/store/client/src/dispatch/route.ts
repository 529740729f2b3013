import { creditDefault } from '@skerry/protocol';
import type { Link } from '../connection/link.ts';
import type { Views } from '../session/views.ts';

/** A connection that carries calls, and what its node has reported. */
export interface Route {
  /** Null while disconnected. */
  readonly link: Link | null;
  readonly views: Views;
  readonly credit: Credit;
  /** The number of open calls and pings to which a healthy node would respond promptly. */
  awaited: number;
}

export function countAwaited(route: Route, change: 1 | -1): void {
  route.awaited += change;
  route.link?.setAwaiting(route.awaited > 0);
}

/** Below the 1,024 open requests that a node allows a connection by default, to leave room for calls that need no credit. */
const connectionMax = 768;
/** Calls in transit are no load on the node, so a long link gets this much extra credit per millisecond of round trip. */
const creditPerMs = 4;

/** The credit that a node has granted to one connection, and the part in use, by admission queue. */
export class Credit {
  #granted: number[] = [];
  readonly #used: number[] = [];
  #usedInAll = 0;

  grant(queue: number, requests: number): void {
    this.#granted[queue] = requests;
  }

  /** Discards the grants, which are valid only for the connection that received them. */
  reset(): void {
    this.#granted = [];
  }

  has(queue: number, roundTripMs: number): boolean {
    const granted = (this.#granted[queue] ?? creditDefault) + creditPerMs * roundTripMs;
    return (this.#used[queue] ?? 0) < granted && this.#usedInAll < connectionMax;
  }

  use(queue: number, change: number): void {
    this.#used[queue] = (this.#used[queue] ?? 0) + change;
    this.#usedInAll += change;
  }
}
