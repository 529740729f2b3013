import { ownPauseMs } from '../connection/keepalive.ts';
import type { LinkEnd } from '../connection/link.ts';

/**
 * The interval between checks of an unresponsive region. A check that is over `ownPauseMs` late means that this process
 * was not running, so only this much of that time counts against the region. A busy process still reads its sockets.
 */
export const lookEveryMs = 50;
/**
 * A silent region gets this many times as long as a region that refuses every connection, because it may only be
 * paused.
 */
const silentTimes = 3;
/**
 * The client gives up on a region that sends data but completes no handshake after this many times the limit for
 * silence. The factor is large because a handshake takes three round trips, and each can take seconds on an overloaded
 * machine.
 */
const unservedTimes = 10;
/** Data from another region proves for this long that the client's own network works. */
export const witnessMs = 1_000;

export interface Evidence {
  /** When the last byte arrived from any node of the region. */
  readonly heardMs: number;
  /** When the last byte arrived from any node of another region. */
  readonly witnessHeardMs: number;
}

/**
 * Decides whether an unresponsive region is down. It measures how long all of the region's nodes have been silent, but
 * counts only the time in which this process was running and receiving data from another region. Otherwise a laptop
 * that wakes from sleep, a busy event loop or a local network outage would make healthy regions appear to be down.
 */
export class Absence {
  #lookedMs: number;
  #heardMs: number;
  #unheardMs = 0;
  #unservedMs = 0;
  /** The endpoints whose last connection attempt was refused or closed, rather than met with silence. */
  readonly #refusing = new Set<string>();
  /** True once the silence has lasted so long that further refusals show the region to be down. */
  #isOverdue = false;

  constructor(nowMs: number, heardMs: number) {
    this.#lookedMs = nowMs;
    this.#heardMs = heardMs;
  }

  /** Records how a dial of `url` failed while the client had no connection to the region. */
  failed(url: string, { silent }: Pick<LinkEnd, 'silent'>): void {
    if (silent) this.#refusing.delete(url);
    else this.#refusing.add(url);
  }

  look(nowMs: number, { heardMs, witnessHeardMs }: Evidence): void {
    const elapsedMs = nowMs - this.#lookedMs;
    const ranMs = elapsedMs > lookEveryMs + ownPauseMs ? lookEveryMs : elapsedMs;
    this.#lookedMs = nowMs;
    if (heardMs > this.#heardMs) {
      this.#heardMs = heardMs;
      this.#unheardMs = 0;
      this.#isOverdue = false;
      this.#refusing.clear();
    }
    if (nowMs - witnessHeardMs > witnessMs) return;
    this.#unheardMs += ranMs;
    this.#unservedMs += ranMs;
  }

  /**
   * Forgets the refusals when the silence reaches `goneMs`, and returns true if the caller must repeat those dials. Dials
   * back off, so a node may have been running again for most of the time since its last refusal.
   */
  expireRefusals(goneMs: number): boolean {
    if (this.#isOverdue || this.#unheardMs < goneMs) return false;
    const hadRefusals = this.#refusing.size > 0;
    this.#isOverdue = true;
    this.#refusing.clear();
    return hadRefusals;
  }

  get isOverdue(): boolean {
    return this.#isOverdue;
  }

  /**
   * True if the region counts as down. `urls` lists all its endpoints, and `hasTriedAll` is true if each has been
   * dialed.
   */
  isGone({
    urls,
    hasTriedAll,
    goneMs,
  }: {
    readonly urls: readonly string[];
    readonly hasTriedAll: boolean;
    readonly goneMs: number;
  }): boolean {
    if (this.#isOverdue && urls.every((url) => this.#refusing.has(url))) return true;
    const silentMs = silentTimes * goneMs;
    return (hasTriedAll && this.#unheardMs >= silentMs) || this.#unservedMs >= unservedTimes * silentMs;
  }
}
