/**
 * The limit on steps in the setup of new connections, for one port and one turn. Each step takes a few tenths of a millisecond.
 * Node accepts one connection per turn, so this limit only affects bursts.
 */
export const setupStepsPerTurn = 16;

/**
 * Spreads steps of work over turns (iterations of the event loop), in order of arrival. Thousands of connections can become ready
 * together, and serving them in one turn would delay heartbeats long enough to cause an election.
 */
export class TurnQueue {
  readonly #stepsPerTurn: number;
  readonly #schedule: (run: () => void) => void;
  readonly #deferred: (() => void)[] = [];
  /** The number of steps that have asked to run in this turn. */
  #stepCount = 0;

  /** `schedule` calls its argument in the next turn, as `setImmediate` does. */
  constructor(stepsPerTurn: number, schedule: (run: () => void) => void) {
    this.#schedule = schedule;
    this.#stepsPerTurn = stepsPerTurn;
  }

  /** Counts a step, and returns whether it may run now. If it may not, the caller passes it to {@link defer}. */
  admit(): boolean {
    if (this.#stepCount === 0) this.#schedule(this.#nextTurn);
    return this.#stepCount++ < this.#stepsPerTurn;
  }

  /** Runs a step that {@link admit} has just refused in a later turn. */
  defer(step: () => void): void {
    this.#deferred.push(step);
  }

  readonly #nextTurn = (): void => {
    const steps = this.#deferred.splice(0, this.#stepsPerTurn);
    this.#stepCount = steps.length;
    if (steps.length > 0) this.#schedule(this.#nextTurn);
    for (const step of steps) step();
  };
}
