/** A wave starts this long after the one before, or once it is full. */
const waveMs = 100;
const callsMax = 64;
/** A smaller wave was not worth its wait, so the calls of the next second start at once. */
const callsMin = 3;
const pauseMs = 1_000;

/**
 * Starts the first calls of new connections in waves while a fleet connects. Node accepts one connection per turn of the event loop, so each
 * of these reads would otherwise get a ReadIndex round and several turns of its own, which cost more than the read.
 */
export class Waves {
  #waiting: (() => void)[] = [];
  #timer: NodeJS.Timeout | null = null;
  #startedMs = Number.NEGATIVE_INFINITY;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;

  /** Returns false if the call may start at once. Otherwise `start` is called with its wave. */
  holds(start: () => void): boolean {
    const nowMs = performance.now();
    if (this.#timer === null && (nowMs >= this.#startedMs + waveMs || nowMs < this.#pausedUntilMs)) {
      this.#startedMs = nowMs;
      return false;
    }
    this.#timer ??= setTimeout(this.#start, this.#startedMs + waveMs - nowMs);
    if (this.#waiting.push(start) === callsMax) {
      clearTimeout(this.#timer);
      this.#timer = setTimeout(this.#start, 0);
    }
    return true;
  }

  readonly #start = (): void => {
    const wave = this.#waiting;
    this.#waiting = [];
    this.#timer = null;
    this.#startedMs = performance.now();
    if (wave.length < callsMin) this.#pausedUntilMs = this.#startedMs + pauseMs;
    for (const start of wave) start();
  };
}
