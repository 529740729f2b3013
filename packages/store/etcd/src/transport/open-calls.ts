import { NumberTable } from '@skerry/base';

/** How often the time limits of calls are checked. */
const tickMs = 500;

/** The open calls of a port. One timer checks their time limits, and runs only while there are any. */
export class OpenCalls<Call extends { onTick(elapsedMs: number): void }> {
  readonly #calls = new NumberTable<Call>();
  #timer: NodeJS.Timeout | undefined;

  set(id: number, call: Call): void {
    this.#calls.set(id, call);
    this.#timer ??= setInterval(this.#tick, tickMs).unref();
  }

  delete(id: number): void {
    this.#calls.delete(id);
  }

  entries(): Iterable<readonly [number, Call]> {
    return this.#calls.entries();
  }

  stopTimer(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  readonly #tick = (): void => {
    for (const [, call] of this.#calls.entries()) call.onTick(tickMs);
    if (this.#calls.size === 0) this.stopTimer();
  };
}
