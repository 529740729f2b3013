import { SeededRandom } from '@skerry/base';
import type { Host, Socket, SocketListener } from '../host.ts';

interface Timer {
  readonly dueMs: number;
  readonly run: () => void;
}

/** The far end of a socket, as a test's server sees it. */
export interface ServerSocket {
  readonly url: string;
  readonly open: () => void;
  readonly send: (bytes: Uint8Array) => void;
  /** Delivers this many bytes of a message without completing it. */
  readonly drip: (bytes: number) => void;
  /** Closes the connection from the server's side. */
  readonly cut: (detail?: string) => void;
  /** True while no host has accepted the connection. */
  isConnecting: boolean;
  onFrame: (bytes: Uint8Array) => void;
  onClose: () => void;
}

/** A host whose clock advances only on request, and whose sockets connect to the test. */
export class FakeHost implements Host {
  readonly random: SeededRandom;
  #nowMs = 1_000;
  /** Sorted by due time, and then by age. */
  readonly #timers: Timer[] = [];
  #turn: (() => void)[] = [];
  /** Called for every new socket, at the end of the event-loop iteration in which it was opened. */
  onDial: (socket: ServerSocket) => void = () => {};
  /** If true, sockets expose only complete messages, as in a browser. */
  shortSighted = false;

  constructor(seed = 1) {
    this.random = new SeededRandom(seed);
  }

  readonly nowMs = (): number => this.#nowMs;

  readonly setTimer = (delayMs: number, run: () => void): (() => void) => {
    const timer = { dueMs: this.#nowMs + delayMs, run };
    this.#timers.splice(this.#countDueBy(timer.dueMs), 0, timer);
    return () => {
      this.#remove(timer);
    };
  };

  readonly endOfTurn = (run: () => void): void => {
    this.#turn.push(run);
  };

  readonly openSocket = (url: string, listener: SocketListener): Socket => {
    let ended = false;
    let heardBytes = 0;
    const later = (run: () => void): void => {
      this.endOfTurn(run);
    };
    const end = (detail: string): void => {
      if (ended) return;
      ended = true;
      later(() => {
        listener.onClose(detail);
      });
    };
    const server: ServerSocket = {
      url,
      open: () => {
        later(() => {
          if (!ended) listener.onOpen();
        });
      },
      send: (bytes) => {
        later(() => {
          if (ended) return;
          heardBytes += bytes.length;
          listener.onFrame(bytes);
        });
      },
      drip: (bytes) => {
        heardBytes += bytes;
      },
      cut: (detail = 'cut') => {
        end(detail);
      },
      isConnecting: false,
      onFrame: () => {},
      onClose: () => {},
    };
    later(() => {
      this.onDial(server);
    });
    return {
      send: (bytes) => {
        if (!ended)
          later(() => {
            server.onFrame(bytes);
          });
      },
      bufferedBytes: () => 0,
      connectMs: () => (server.isConnecting ? null : 0),
      ...(this.shortSighted ? {} : { heardBytes: () => heardBytes }),
      close: () => {
        if (ended) return;
        end('closed');
        server.onClose();
      },
    };
  };

  /** Runs all pending work without advancing the clock. */
  async settle(): Promise<void> {
    let rounds = 0;
    for (let idle = 0; idle < 2;) {
      // Wait for a macrotask, so that all pending promise callbacks run first.
      await new Promise<void>((resolve) => {
        setImmediate(resolve);
      });
      const turn = this.#turn;
      this.#turn = [];
      for (const run of turn) run();
      idle = turn.length > 0 || this.#fireDue() ? 0 : idle + 1;
      if (++rounds > 100_000) throw new Error('the turn never ends');
    }
  }

  /** Advances the clock by `ms`, and fires each timer at its due time. */
  async advance(ms: number): Promise<void> {
    const untilMs = this.#nowMs + ms;
    await this.settle();
    for (;;) {
      const next = this.#timers[0]?.dueMs ?? Number.POSITIVE_INFINITY;
      if (next > untilMs) break;
      this.#nowMs = Math.max(this.#nowMs, next);
      await this.settle();
    }
    this.#nowMs = untilMs;
    await this.settle();
  }

  /** Simulates a process pause of `ms`: time passes, and the timers fire late. */
  async pause(ms: number): Promise<void> {
    this.#nowMs += ms;
    await this.settle();
  }

  /** Fires the timers that are due, and returns true if there were any. */
  #fireDue(): boolean {
    const due = this.#timers.slice(0, this.#countDueBy(this.#nowMs));
    for (const timer of due) if (this.#remove(timer)) timer.run();
    return due.length > 0;
  }

  #countDueBy(ms: number): number {
    let [low, high] = [0, this.#timers.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#timers[middle] as Timer).dueMs <= ms) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns false if the timer has already fired or been canceled. */
  #remove(timer: Timer): boolean {
    const index = this.#timers.indexOf(timer);
    if (index >= 0) this.#timers.splice(index, 1);
    return index >= 0;
  }
}
