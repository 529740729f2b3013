import type { InboxHost } from './inbox.ts';

/** Each step takes a few tenths of a millisecond. Node accepts one connection per turn, so this limit only affects bursts. */
const stepsPerTurn = 16;

/**
 * Spreads the setup of new connections over turns, in order of arrival. The steps of one connection are its WebSocket upgrade, its hello
 * and its first requests. A thousand connections can reach the same step together, and handling them in one turn would delay
 * heartbeats long enough to cause an election.
 */
export class SetupQueue {
  readonly #host: Pick<InboxHost, 'turn' | 'nextTurn'>;
  readonly #waiting: (() => void)[] = [];
  /** The last turn in which a step ran, and the number of steps in that turn. */
  #turn = Number.NaN;
  #stepCount = 0;

  constructor(host: Pick<InboxHost, 'turn' | 'nextTurn'>) {
    this.#host = host;
  }

  /** Runs `step` immediately if this turn has room for it, and otherwise in a later turn. */
  add(step: () => void): void {
    const turn = this.#host.turn();
    if (turn !== this.#turn) {
      this.#turn = turn;
      this.#stepCount = 0;
    }
    if (this.#waiting.length === 0 && this.#stepCount++ < stepsPerTurn) step();
    else if (this.#waiting.push(step) === 1) this.#host.nextTurn(this.#runBatch);
  }

  readonly #runBatch = (): void => {
    const steps = this.#waiting.splice(0, stepsPerTurn);
    if (this.#waiting.length > 0) this.#host.nextTurn(this.#runBatch);
    for (const step of steps) step();
  };
}
