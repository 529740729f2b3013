import { randomPick, type SeededRandom } from '@skerry/base';
import type { CancelTimer, NodeRuntime } from '@skerry/node';
import type { EventQueue } from '../time/event-queue.ts';
import type { WallClock } from '../time/wall-clock.ts';
import type { Cpu, InputKind } from './cpu.ts';

export interface NodeProcessOptions {
  readonly queue: EventQueue;
  readonly clock: WallClock;
  readonly random: SeededRandom;
  readonly cpu: Cpu | null;
  /** Inputs that arrive within this time may be handled in the same turn. */
  readonly turnMsMax: number;
  /** Wraps all code that the process runs. */
  readonly execute: (run: () => void) => void;
}

/** The event loop of one run of a node's process, in virtual time. It can be paused, and nothing runs after its exit. */
export class NodeProcess implements NodeRuntime {
  readonly #options: NodeProcessOptions;
  readonly #originMs: number;
  #state: 'running' | 'paused' | 'exited' = 'running';
  /** The callbacks that became due during a pause. */
  readonly #held: (() => void)[] = [];
  readonly #immediates: (() => void)[] = [];
  #turnCount = 0;
  #pausedAtMs = 0;

  constructor(options: NodeProcessOptions) {
    this.#options = options;
    // Vary the origin of the monotonic clock, because it is arbitrary in production.
    this.#originMs = options.queue.nowMs - randomPick(options.random, [0, 3_600_000, 12.5]);
  }

  get isPaused(): boolean {
    return this.#state === 'paused';
  }

  /** The length of the current pause so far, or 0. */
  get pausedMs(): number {
    return this.isPaused ? this.#options.queue.nowMs - this.#pausedAtMs : 0;
  }

  get hasExited(): boolean {
    return this.#state === 'exited';
  }

  /** True between turns. */
  get isIdle(): boolean {
    return this.#immediates.length === 0;
  }

  readonly nowMs = (): number => this.#options.queue.nowMs - this.#originMs;

  readonly wallMs = (): number => this.#options.clock.wallMs;

  /** Only a server's metrics use this figure. */
  readonly activeMs = (): number => 0;

  readonly setTimer = (delayMs: number, run: () => void): CancelTimer => {
    let due: (() => void) | null = run;
    this.#options.queue.after(Math.max(1, delayMs), () => {
      if (due !== null) this.receive(() => due?.(), 'timer');
    });
    return () => {
      due = null;
    };
  };

  readonly setRepeatingTimer = (everyMs: number, run: () => void): CancelTimer => {
    const fire = (): void => {
      cancel = this.setTimer(everyMs, fire);
      run();
    };
    let cancel = this.setTimer(everyMs, fire);
    return () => cancel();
  };

  readonly nextTurn = (run: () => void): void => {
    const { queue, random, cpu, turnMsMax } = this.#options;
    if (this.hasExited) return;
    if (cpu !== null) return cpu.afterInputs(() => this.#execute(run));
    if (this.#immediates.push(run) > 1) return;
    queue.after(((random.uint32() % 8) * turnMsMax) / 7, () => {
      for (const immediate of this.#immediates.splice(0)) this.receive(immediate);
    });
  };

  /** Work takes no virtual time, so the budget is a number of pieces of work. It varies, however much work is waiting. */
  readonly turnBudget = (): (() => boolean) => {
    let piecesLeft = this.#turnCount++ % 4;
    return () => piecesLeft-- > 0;
  };

  readonly randomHex = (byteCount: number): string =>
    Buffer.from(Array.from({ length: byteCount }, () => this.#options.random.uint32() % 256)).toString('hex');

  /** Runs the handler of an input, as soon as the process is not paused and has the CPU time for it. */
  receive(run: () => void, kind: InputKind = 'event'): void {
    const { cpu } = this.#options;
    if (this.hasExited) return;
    if (cpu !== null) cpu.add(kind, () => this.#execute(run));
    else if (this.isPaused) this.#held.push(run);
    else this.#execute(run);
  }

  pause(): void {
    if (!this.isPaused) this.#pausedAtMs = this.#options.queue.nowMs;
    this.#state = 'paused';
    this.#options.cpu?.pause();
  }

  resume(): void {
    this.#state = 'running';
    this.#options.cpu?.resume();
    for (const run of this.#held.splice(0)) this.receive(run);
  }

  exit(): void {
    this.#state = 'exited';
    this.#options.cpu?.clear();
  }

  #execute(run: () => void): void {
    if (this.hasExited) return;
    this.#options.queue.owePromises();
    this.#options.execute(run);
  }
}
