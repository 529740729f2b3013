import { Poll, type PollClock } from '@skerry/base';
import type { Effects } from '@skerry/replica';

/** The polls that observe a node for its log, its console and its metrics. They slow down while nothing happens. */
export class StatusPolls {
  readonly #clock: PollClock;
  readonly #polls: Poll[] = [];

  constructor(clock: PollClock) {
    this.#clock = clock;
  }

  add(busyMs: number, run: (lateMs: number) => void): void {
    this.#polls.push(new Poll(this.#clock, busyMs, run));
  }

  /** A turn that only exchanges heartbeats changes no status. */
  onTurn(effects: Effects | null): void {
    if (effects === null) return;
    const { batch, directory, regions, answers } = effects;
    if (batch !== null || directory !== null || regions !== null || answers.length > 0) this.wake();
  }

  wake(): void {
    for (const poll of this.#polls) poll.wake();
  }

  stop(): void {
    for (const poll of this.#polls.splice(0)) poll.stop();
  }
}
