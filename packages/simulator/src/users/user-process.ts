import type { Host, Socket, SocketListener } from '@skerry/client';
import type { SeededRandom } from '@skerry/base';
import type { EventQueue } from '../event-queue.ts';

/** Phases of a turn of Node's event loop, in their order. */
const phases = ['timers', 'sockets', 'immediates'] as const;
type Phase = (typeof phases)[number];

interface Due {
  readonly atMs: number;
  readonly run: () => void;
}

export interface UserProcessOptions {
  readonly queue: EventQueue;
  readonly random: SeededRandom;
  readonly dial: (url: string, listener: SocketListener) => Socket;
  /** Code of the client has run: what its promises come to must run before the next event. */
  readonly onRun: () => void;
}

/**
 * The process that a real client runs in, under virtual time. It has one thread: while that is busy elsewhere, or the
 * machine sleeps, whatever comes waits, and then comes all at once: timers first, then sockets, as in Node.
 */
export class UserProcess implements Host {
  readonly random: SeededRandom;
  readonly #options: UserProcessOptions;
  readonly #originMs: number;
  #busyUntilMs = 0;
  readonly #held: Record<Phase, Due[]> = { timers: [], sockets: [], immediates: [] };

  constructor(options: UserProcessOptions) {
    this.#options = options;
    this.random = options.random;
    this.#originMs = options.random.uint32() % 100_000;
  }

  readonly nowMs = (): number => this.#originMs + this.#options.queue.nowMs;

  readonly setTimer = (delayMs: number, run: () => void): (() => void) => {
    let cancelled = false;
    // Of `setTimeout`: whole milliseconds, and one at least.
    const atMs = this.#options.queue.nowMs + Math.max(1, Math.ceil(delayMs));
    this.#options.queue.at(atMs, () => {
      if (!cancelled)
        this.#enter('timers', {
          atMs,
          run: () => {
            if (!cancelled) run();
          },
        });
    });
    return () => {
      cancelled = true;
    };
  };

  readonly endOfTurn = (run: () => void): void => {
    const { queue } = this.#options;
    queue.after(0, () => this.#enter('immediates', { atMs: queue.nowMs, run }));
  };

  readonly openSocket = (url: string, listener: SocketListener): Socket => this.#options.dial(url, listener);

  /** Something came in by a socket. */
  receive(run: () => void): void {
    this.#enter('sockets', { atMs: this.#options.queue.nowMs, run });
  }

  /** Suspends the application that uses the client for `ms`. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.setTimer(ms, resolve);
    });
  }

  /** The thread does something else for so long. */
  stall(ms: number): void {
    const { queue } = this.#options;
    const untilMs = queue.nowMs + ms;
    if (untilMs <= this.#busyUntilMs) return;
    this.#busyUntilMs = untilMs;
    queue.at(untilMs, () => this.#goOn());
  }

  /** Stops the process until {@link resume}. Its clock keeps running. */
  suspend(): void {
    this.#busyUntilMs = Number.POSITIVE_INFINITY;
  }

  resume(): void {
    this.#busyUntilMs = 0;
    this.#goOn();
  }

  #enter(phase: Phase, due: Due): void {
    if (this.#options.queue.nowMs < this.#busyUntilMs) {
      this.#held[phase].push(due);
      return;
    }
    due.run();
    this.#options.onRun();
  }

  #goOn(): void {
    const { queue } = this.#options;
    if (queue.nowMs < this.#busyUntilMs) return;
    for (const phase of phases) {
      const held = this.#held[phase].splice(0).sort((a, b) => a.atMs - b.atMs);
      // Each by itself, as promises run on between them.
      for (const due of held) queue.after(0, () => this.#enter(phase, due));
    }
  }
}
