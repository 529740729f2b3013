import { backoffMs } from '@skerry/base';
import type { Host } from '../host.ts';
import type { Link } from './link.ts';

/** The pause before an address is dialed again, after it accepted a connection and then never responded. */
const unansweredPause = { minMs: 1_000, maxMs: 4_000, jitter: 1 };

interface Dial {
  readonly link: Link;
  /** Until this time, the dial delays the next round. It is null afterwards, when the dial is *slow*. */
  awaitedUntilMs: number | null;
}

/** Consecutive dials of one address that timed out. */
interface Timeouts {
  readonly count: number;
  readonly notBeforeMs: number;
}

/**
 * The open dials of a connector, at most one for each address. A slow dial stays open and can still win: a busy node works
 * through its connections, so a second dial would only add to its backlog.
 */
export class Dials {
  readonly #host: Host;
  readonly #open: Map<string, Dial> = new Map();
  readonly #timeouts: Map<string, Timeouts> = new Map();

  constructor(host: Host) {
    this.#host = host;
  }

  get links(): Link[] {
    return Array.from(this.#open.values(), ({ link }) => link);
  }

  get isEmpty(): boolean {
    return this.#open.size === 0;
  }

  /** True if any dial is not slow yet. */
  get isAnyAwaited(): boolean {
    for (const { awaitedUntilMs } of this.#open.values()) if (awaitedUntilMs !== null) return true;
    return false;
  }

  /** When the next dial becomes slow. */
  get awaitedUntilMs(): number {
    return Math.min(...Array.from(this.#open.values(), (dial) => dial.awaitedUntilMs ?? Number.POSITIVE_INFINITY));
  }

  mayDial(url: string, nowMs: number): boolean {
    return !this.#open.has(url) && nowMs >= (this.#timeouts.get(url)?.notBeforeMs ?? 0);
  }

  /** The number of consecutive dials of this address that timed out. */
  timeoutsOf(url: string): number {
    return this.#timeouts.get(url)?.count ?? 0;
  }

  add(link: Link, awaitedUntilMs: number): void {
    this.#open.set(link.url, { link, awaitedUntilMs });
  }

  /** Marks one dial whose time has come as slow, and returns it. */
  takeSlow(nowMs: number): Link | null {
    for (const dial of this.#open.values()) {
      if (dial.awaitedUntilMs === null || nowMs < dial.awaitedUntilMs) continue;
      dial.awaitedUntilMs = null;
      return dial.link;
    }
    return null;
  }

  /** Removes a dial that has failed, and returns what it was. Returns null if `link` is not an open dial. */
  remove(link: Link, { silent }: { readonly silent: boolean }): 'awaited' | 'slow' | null {
    const dial = this.#open.get(link.url);
    if (dial?.link !== link) return null;
    this.#open.delete(link.url);
    if (silent) {
      const count = this.timeoutsOf(link.url);
      const pauseMs = link.isAccepted ? backoffMs(count, unansweredPause, this.#host.random) : 0;
      this.#timeouts.set(link.url, { count: count + 1, notBeforeMs: this.#host.nowMs() + pauseMs });
    } else this.#timeouts.delete(link.url);
    return dial.awaitedUntilMs === null ? 'slow' : 'awaited';
  }

  /** Closes all dials except `winner`, and forgets the failures. */
  close(detail: string, winner: Link | null = null): void {
    const { links } = this;
    this.#open.clear();
    this.#timeouts.clear();
    for (const link of links) if (link !== winner) link.close(detail);
  }
}
