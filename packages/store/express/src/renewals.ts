/*
 * Spares most renewals their write, which is durable in every region.
 *
 * A deadline is written with some slack, and a renewal is skipped while the deadline still covers the session's whole
 * lifetime. A session therefore never ends early, and at most its slack late.
 */
import { lifetimeOf, remember, type Keyspace } from './keyspace.ts';

export interface Lifetime {
  readonly ms: number;
  readonly slackMs: number;
}

const slackMsMax = 60_000;

/** A lifetime that begins again with each request. */
export function rollingLifetime(ms: number): Lifetime {
  return { ms: lifetimeOf(ms), slackMs: Math.min(Math.floor(lifetimeOf(ms) / 100), slackMsMax) };
}

export class Renewals {
  readonly #keys: Keyspace;
  /** The deadline that each key had when it was last read or renewed, by the nodes' clocks. */
  readonly #deadlines = new Map<string, number>();
  readonly #writing = new Map<string, Promise<void>>();
  /** How far the nodes' clocks are ahead of this one at most, or null before the first renewal has shown it. */
  #clockOffsetMs: number | null = null;

  constructor(keys: Keyspace) {
    this.#keys = keys;
  }

  /** Without a deadline, the key's next renewal is written. */
  note(key: string, deadlineMs?: number): void {
    if (deadlineMs === undefined) this.#deadlines.delete(key);
    else remember(this.#deadlines, key, deadlineMs);
  }

  /** Changes only the deadline, and creates no key. */
  async renew(key: string, lifetime: Lifetime): Promise<void> {
    // The requests of one page arrive together, and the first renewal usually covers them all.
    if (this.#writing.has(key)) await this.#writing.get(key);
    if (this.#isCovered(key, lifetime)) return;
    const writing = this.#write(key, lifetime.ms + lifetime.slackMs).finally(() => this.#writing.delete(key));
    this.#writing.set(key, writing);
    await writing;
  }

  #isCovered(key: string, { ms, slackMs }: Lifetime): boolean {
    const deadlineMs = this.#deadlines.get(key);
    if (deadlineMs === undefined || this.#clockOffsetMs === null) return false;
    const spareMs = deadlineMs - (this.#wallMs() + this.#clockOffsetMs + ms);
    return spareMs >= 0 && spareMs <= slackMs;
  }

  async #write(key: string, expiresInMs: number): Promise<void> {
    const sentMs = this.#wallMs();
    const { expiresAtMs } = await this.#keys.repeatable((options) => this.#keys.db.expire(key, expiresInMs, options));
    this.note(key, expiresAtMs);
    if (expiresAtMs !== undefined) this.#clockOffsetMs = expiresAtMs - expiresInMs - sentMs;
  }

  #wallMs(): number {
    const { stampMs, wallMs = Date.now } = this.#keys.db.runtime;
    return (stampMs ?? wallMs)();
  }
}
