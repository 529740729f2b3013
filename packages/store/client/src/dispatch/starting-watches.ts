import type { Host } from '../host.ts';
import { CallEntry } from './call-entry.ts';

/** How long after its call a watch may still start from now, and so the longest delay of a write. */
export const watchStartMsMax = 1_000;

export interface StartingWatch {
  /** Makes the watch start with the current state instead, which shows the writes that it has missed. */
  readonly startWithState: () => void;
}

/**
 * Holds back a client's writes until the watches that it opened before them with `fromNow` have a cursor. A write could otherwise
 * overtake such a watch, because it goes straight to its leader, while the watch's request may be forwarded or sent again.
 * All writes wait, whatever their keys, so that they stay in order.
 */
export class StartingWatches {
  readonly #host: Host;
  /** The watches and the held writes in the order of their calls, each write with the function that cancels its timer. */
  readonly #queue = new Map<StartingWatch | CallEntry, (() => void) | null>();

  constructor(host: Host) {
    this.#host = host;
  }

  add(watch: StartingWatch): void {
    this.#queue.set(watch, null);
  }

  /** Call this when the watch has a cursor, has ended, or starts with the current state. */
  delete(watch: StartingWatch): void {
    if (!this.#queue.delete(watch)) return;
    for (const [first, cancelTimer] of this.#queue) {
      if (!(first instanceof CallEntry)) return;
      this.#queue.delete(first);
      cancelTimer?.();
      first.isHeld = false;
      first.owner?.resume(first);
    }
  }

  /** Holds a new write if a watch is starting. The write keeps at least half of its timeout. */
  hold(write: CallEntry): void {
    if (this.#queue.size === 0) return;
    write.isHeld = true;
    const delayMs = Math.min(watchStartMsMax, (write.request.timeoutMs ?? Infinity) / 2);
    const cancelTimer = this.#host.setTimer(delayMs, () => {
      for (const earlier of this.#queue.keys()) {
        if (!write.isHeld) return;
        if (!(earlier instanceof CallEntry)) earlier.startWithState();
      }
    });
    this.#queue.set(write, cancelTimer);
  }
}
