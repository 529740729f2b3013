/** The window holds at least two log messages, so that one is in flight while the other is acknowledged. */
const bytesMin = 32 * 1024;
/** This takes a second at 512 kbit/s, which delays no heartbeat for long. */
const bytesStart = 64 * 1024;
/** The target for the queueing delay. */
const queueMsTarget = 250;
/** Measurements expire after this time without a sample, because the network path may have changed. */
const idleMsMax = 10_000;
/** A delay that persists for this long at the smallest window is no queue of ours, so it becomes the base delay. */
const rebaseMs = 2_000;

export interface DelaySample {
  readonly bytes: number;
  /** The time from the request to the response. */
  readonly delayMs: number;
  /** More data was waiting for room in the window. */
  readonly isFull: boolean;
}

/**
 * Limits the bytes in flight, so that frames wait only briefly behind log messages: nothing overtakes on a NATS connection.
 * The window follows the queueing delay, as in LEDBAT (RFC 6817), and doubles in each round trip without a queue.
 * Windows that share a network link see the same queue, so they yield to each other without knowing the topology.
 */
export class DelayWindow {
  #bytes = bytesStart;
  /** The shortest delay, which is that of the path without a queue. */
  #baseMs = Infinity;
  #sampledMs = -Infinity;
  /** Since when the window has been at its minimum, and the shortest delay in that time. */
  #floor: { readonly sinceMs: number; delayMs: number } | null = null;
  readonly #bytesMax: () => number;

  constructor(bytesMax: () => number) {
    this.#bytesMax = bytesMax;
  }

  bytesAt(nowMs: number): number {
    return nowMs - this.#sampledMs > idleMsMax ? bytesStart : this.#bytes;
  }

  record({ bytes, delayMs, isFull }: DelaySample, nowMs: number): void {
    if (nowMs - this.#sampledMs > idleMsMax) [this.#bytes, this.#baseMs, this.#floor] = [bytesStart, Infinity, null];
    this.#sampledMs = nowMs;
    this.#baseMs = Math.min(this.#baseMs, delayMs);
    const room = 1 - (delayMs - this.#baseMs) / queueMsTarget;
    // A round trip of late responses, as after a stall, halves the window at most.
    if (room < 0) this.#bytes += (bytes * Math.max(-1, room)) / 2;
    else if (isFull) this.#bytes += bytes * room;
    this.#bytes = Math.max(bytesMin, Math.min(this.#bytesMax(), Math.round(this.#bytes)));
    this.#rebase(delayMs, nowMs);
  }

  #rebase(delayMs: number, nowMs: number): void {
    if (this.#bytes > bytesMin) return void (this.#floor = null);
    const floor = (this.#floor ??= { sinceMs: nowMs, delayMs });
    floor.delayMs = Math.min(floor.delayMs, delayMs);
    if (nowMs - floor.sinceMs < rebaseMs) return;
    this.#baseMs = floor.delayMs;
    this.#floor = null;
  }
}
