import type { EventQueue } from '../time/event-queue.ts';

/** The CPU time that a node spends on each kind of work, in milliseconds. */
export interface CpuCosts {
  /** One iteration of the event loop, apart from its inputs and effects. */
  readonly turnMs: number;
  /** A frame of a peer, or the completion of a sync. */
  readonly eventMs: number;
  /** A frame from a client, or a response to a client. */
  readonly requestMs: number;
  /** Accepting a connection, even if its client has given up on it. */
  readonly connectionMs: number;
  /** Submitting a batch to the disk. The wait for the disk takes no CPU time. */
  readonly syncMs: number;
}

/** The kind of an input, which determines its cost. A timer costs only its turn. */
export type InputKind = 'timer' | 'event' | 'request' | 'connection';

/** The period in which a Linux control group grants its CPU quota. */
const quotaPeriodMs = 100;

interface CpuOptions {
  readonly queue: EventQueue;
  readonly costs: CpuCosts;
}

/**
 * The event loop of a node whose work takes virtual time. Inputs wait while the loop is busy, paused or out of quota, so
 * a backlog makes the next turn longer. Like Node.js, a turn takes all waiting inputs, but accepts only one connection.
 */
export class Cpu {
  /** The fraction of a core that the process may use. It is stalled for the rest of each quota period. */
  share = 1;
  readonly #options: CpuOptions;
  #inputs: (() => void)[] = [];
  #inputsMs = 0;
  /** The connections that wait to be accepted, oldest first. */
  #connections: (() => void)[] = [];
  /** The callbacks that run after the inputs of a turn. */
  #immediates: (() => void)[] = [];
  #isBusy = false;
  #isPaused = false;
  /** The step that became due during a pause. */
  #interrupted: (() => void) | null = null;
  /** The cost of the running turn's effects. */
  #effectsMs = 0;
  #period = { number: 0, usedMs: 0 };
  /** Counts the exits of the process, which cancel its scheduled steps. */
  #exitCount = 0;

  constructor(options: CpuOptions) {
    this.#options = options;
  }

  get waitingConnectionCount(): number {
    return this.#connections.length;
  }

  add(kind: InputKind, run: () => void): void {
    const { requestMs, eventMs } = this.#options.costs;
    if (kind === 'connection') this.#connections.push(run);
    else {
      this.#inputs.push(run);
      if (kind !== 'timer') this.#inputsMs += kind === 'request' ? requestMs : eventMs;
    }
    this.#wake();
  }

  /** Runs a callback after the inputs of the current turn, or of the next one if those have run. */
  afterInputs(run: () => void): void {
    this.#immediates.push(run);
    this.#wake();
  }

  #wake(): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#spend(0, () => this.#beginTurn());
  }

  /** Charges the running turn for its effects, which delays the next turn. */
  chargeEffects({ syncCount, answerCount }: { readonly syncCount: number; readonly answerCount: number }): void {
    const { syncMs, requestMs } = this.#options.costs;
    this.#effectsMs += syncCount * syncMs + answerCount * requestMs;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    const step = this.#interrupted;
    this.#isPaused = false;
    this.#interrupted = null;
    if (step !== null) this.#spend(0, step);
  }

  /** Drops the work of a process that has exited. */
  clear(): void {
    this.#exitCount++;
    this.#inputs = [];
    this.#connections = [];
    this.#inputsMs = this.#effectsMs = 0;
    this.#immediates = [];
    this.#isBusy = this.#isPaused = false;
    this.#interrupted = null;
  }

  #beginTurn(): void {
    const { costs } = this.#options;
    const accepted = this.#connections.splice(0, 1);
    const inputs = [...this.#inputs.splice(0), ...accepted];
    const costMs = costs.turnMs + this.#inputsMs + accepted.length * costs.connectionMs;
    this.#inputsMs = 0;
    const exitCount = this.#exitCount;
    this.#spend(costMs, () => {
      for (const run of inputs) run();
      // The continuations of the inputs' promises run in between.
      if (exitCount === this.#exitCount) this.#spend(0, () => this.#runImmediates());
    });
  }

  #runImmediates(): void {
    const exitCount = this.#exitCount;
    for (const run of this.#immediates.splice(0)) run();
    if (exitCount !== this.#exitCount) return;
    const effectsMs = this.#effectsMs;
    this.#effectsMs = 0;
    if (effectsMs > 0) this.#spend(effectsMs, () => this.#endTurn());
    else this.#endTurn();
  }

  #endTurn(): void {
    if (this.#inputs.length + this.#connections.length + this.#immediates.length > 0) this.#beginTurn();
    else this.#isBusy = false;
  }

  /** Runs `step` once the process has had `costMs` of CPU time, and is not paused. */
  #spend(costMs: number, step: () => void): void {
    const exitCount = this.#exitCount;
    this.#options.queue.at(this.#endOf(costMs), () => {
      if (exitCount !== this.#exitCount) return;
      if (this.#isPaused) this.#interrupted = step;
      else step();
    });
  }

  /** Takes `costMs` from the quota, and returns when that work ends if it begins now. */
  #endOf(costMs: number): number {
    let atMs = this.#options.queue.nowMs;
    if (this.share >= 1) return atMs + costMs;
    for (let leftMs = costMs; ;) {
      const number = Math.floor(atMs / quotaPeriodMs);
      if (number !== this.#period.number) this.#period = { number, usedMs: 0 };
      const periodEndMs = (number + 1) * quotaPeriodMs;
      const grantedMs = Math.max(0, Math.min(this.share * quotaPeriodMs - this.#period.usedMs, periodEndMs - atMs));
      this.#period.usedMs += Math.min(leftMs, grantedMs);
      if (leftMs <= grantedMs) return atMs + leftMs;
      leftMs -= grantedMs;
      atMs = periodEndMs;
    }
  }
}
