import { backoffMs } from '@skerry/base';
import type { Host } from '../host.ts';
import { ownPauseMs } from './keepalive.ts';
import type { Link } from './link.ts';

/** The pause before an address is dialed again, after it accepted a connection and then never responded. */
const unansweredPause = { minMs: 1_000, maxMs: 4_000, jitter: 1 };

/** The successive timeouts of dials that may be silent only behind a load balancer, as multiples of the first. */
const sharedTimeoutFactors = [1, 1, 2, 4, 8];
/** The round trips from the TCP handshake until the first response, with TLS and a margin. */
const responseRoundTrips = 4;

interface Dial {
  readonly link: Link;
  readonly startMs: number;
  /** True if the address may be that of a load balancer. */
  readonly mayBeShared: boolean;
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
  /** How many dials {@link closeSilentShared} has closed, and when it closed the last. */
  #shared = { count: 0, closedMs: Number.NEGATIVE_INFINITY };
  /** True if the last call of {@link closeSilentShared} came late, and waited for the sockets to be read. */
  #isSharedPostponed = false;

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

  add(link: Link, dial: { readonly awaitedUntilMs: number; readonly mayBeShared: boolean }): void {
    this.#open.set(link.url, { link, startMs: this.#host.nowMs(), ...dial });
  }

  /**
   * A load balancer accepts a dial even if it passes it to a paused node, and the next dial may reach another node. This
   * method therefore closes the oldest slow dial that may be such a case. All addresses share one growing timeout, so that
   * a pause of all nodes causes few dials. `nextMs` is when to call it again.
   *
   * The same holds for every dial in a browser, which sends no TCP probes. If a paused node's machine restarts, the dial
   * stays silent although the next one would succeed.
   */
  closeSilentShared(nowMs: number, firstTimeoutMs: number): { readonly isClosed: boolean; readonly nextMs: number } {
    const dial = [...this.#open.values()].find(
      ({ link, mayBeShared, awaitedUntilMs }) =>
        (mayBeShared || link.isShortSighted) && awaitedUntilMs === null && link.isAccepted && link.heardMs === 0,
    );
    if (dial === undefined) return { isClosed: false, nextMs: Number.POSITIVE_INFINITY };
    const { link, startMs } = dial;
    const { count, closedMs } = this.#shared;
    const factor = sharedTimeoutFactors[Math.min(count, sharedTimeoutFactors.length - 1)] as number;
    const dueMs = Math.max(startMs + (1 + responseRoundTrips) * link.connectMs, closedMs) + factor * firstTimeoutMs;
    if (nowMs < dueMs) return { isClosed: false, nextMs: dueMs };
    this.#isSharedPostponed = !this.#isSharedPostponed && nowMs > dueMs + ownPauseMs;
    if (this.#isSharedPostponed) return { isClosed: false, nextMs: nowMs + ownPauseMs };
    this.#shared = { count: count + 1, closedMs: nowMs };
    this.#open.delete(link.url);
    link.close('the handshake timed out');
    return { isClosed: true, nextMs: nowMs };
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
    this.#shared = { count: 0, closedMs: Number.NEGATIVE_INFINITY };
    for (const link of links) if (link !== winner) link.close(detail);
  }
}
