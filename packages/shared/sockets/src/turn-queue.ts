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
  readonly #deferred: (() => void)[] = [];
  /** The number of steps that have asked to run in this turn. */
  #stepCount = 0;

  constructor(stepsPerTurn: number) {
    this.#stepsPerTurn = stepsPerTurn;
  }

  /** Counts a step, and returns whether it may run now. If it may not, the caller passes it to {@link defer}. */
  admit(): boolean {
    if (this.#stepCount === 0) setImmediate(this.#nextTurn);
    return this.#stepCount++ < this.#stepsPerTurn;
  }

  /** Runs a step that {@link admit} has just refused in a later turn. */
  defer(step: () => void): void {
    this.#deferred.push(step);
  }

  readonly #nextTurn = (): void => {
    const steps = this.#deferred.splice(0, this.#stepsPerTurn);
    this.#stepCount = steps.length;
    if (steps.length > 0) setImmediate(this.#nextTurn);
    for (const step of steps) step();
  };
}
