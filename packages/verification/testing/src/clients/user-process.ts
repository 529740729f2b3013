import type { Host, Socket, SocketListener } from '@skerry/client';
import type { SeededRandom } from '@skerry/base';
import type { EventQueue } from '../time/event-queue.ts';
import { startWallMs } from '../time/wall-clock.ts';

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
  /** Called after client code has run, so that its promise continuations can run before the next event. */
  readonly onRun: () => void;
}

/**
 * The single-threaded process in which a real client runs under virtual time. While the thread is busy or the machine
 * sleeps, events queue up. They then run in the order of Node's event loop: timers first, then sockets.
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

  /** True time. */
  readonly stampMs = (): number => startWallMs + this.#options.queue.nowMs;

  readonly setTimer = (delayMs: number, run: () => void): (() => void) => {
    let cancelled = false;
    // Like `setTimeout`, round up to whole milliseconds, with a minimum of 1.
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

  /** Delivers a socket event. */
  receive(run: () => void): void {
    this.#enter('sockets', { atMs: this.#options.queue.nowMs, run });
  }

  /** Suspends the application that uses the client for `ms`. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.setTimer(ms, resolve);
    });
  }

  /** Blocks the thread for `ms`. */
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
      // Schedule each callback as a separate event, so that promise continuations run between them.
      for (const due of held) queue.after(0, () => this.#enter(phase, due));
    }
  }
}
