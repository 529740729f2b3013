import type { LinkEnd } from '../connection/link.ts';

/**
 * The interval between checks of an unresponsive region. A late check means that this process was not running, so at
 * most this much of the time between two checks counts against the region.
 */
export const lookEveryMs = 50;
/** A region that only says nothing is given this many times as long as one that refuses every connection: it may be paused. */
const silentTimes = 3;
/**
 * After this many times as long again it is given up whatever it says, as long as none of its nodes takes this client. A greeting takes three
 * round trips, each of them seconds on machines that are far too busy.
 */
const unservedTimes = 10;
/** Who was heard so long ago does not bear witness any more that this side's own network works. */
export const witnessMs = 1_000;

export interface Evidence {
  /** When the last byte came from any node of the region. */
  readonly heardMs: number;
  /** When the last byte came from any node of another region. */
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
  /** Endpoints at which nobody listens any more: the last connection was refused or ended, not just silent. */
  readonly #refusing = new Set<string>();

  constructor(nowMs: number, heardMs: number) {
    this.#lookedMs = nowMs;
    this.#heardMs = heardMs;
  }

  /** Nobody was connected, and dialling `url` ended so. */
  failed(url: string, { silent }: Pick<LinkEnd, 'silent'>): void {
    if (silent) this.#refusing.delete(url);
    else this.#refusing.add(url);
  }

  look(nowMs: number, { heardMs, witnessHeardMs }: Evidence): void {
    const ranMs = Math.min(nowMs - this.#lookedMs, lookEveryMs);
    this.#lookedMs = nowMs;
    if (heardMs > this.#heardMs) {
      this.#heardMs = heardMs;
      this.#unheardMs = 0;
      this.#refusing.clear();
    }
    if (nowMs - witnessHeardMs > witnessMs) return;
    this.#unheardMs += ranMs;
    this.#unservedMs += ranMs;
  }

  /** `urls`: all endpoints of the region. `hasTriedAll`: each was dialled. */
  isGone({
    urls,
    hasTriedAll,
    goneMs,
  }: {
    readonly urls: readonly string[];
    readonly hasTriedAll: boolean;
    readonly goneMs: number;
  }): boolean {
    if (this.#unheardMs >= goneMs && urls.every((url) => this.#refusing.has(url))) return true;
    const silentMs = silentTimes * goneMs;
    return (hasTriedAll && this.#unheardMs >= silentMs) || this.#unservedMs >= unservedTimes * silentMs;
  }
}
