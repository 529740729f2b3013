/** Measures how long the disk takes for one write, in ticks. The wait behind earlier writes does not count. */
export class SyncTimes {
  #completedAtTick = 0;
  #lastTicks = 0;
  #previousTicks = 0;

  /** The shorter of the last two writes, because a single long write indicates a stall that is over. */
  get usualTicks(): number {
    return Math.min(this.#lastTicks, this.#previousTicks);
  }

  /** How long the disk has worked on the oldest outstanding write, which was emitted at `emittedAtTick`. */
  elapsedTicks(emittedAtTick: number, nowTick: number): number {
    return nowTick - Math.max(emittedAtTick, this.#completedAtTick);
  }

  /** Records a completed write and returns its duration, or null if the write shared its sync with the previous one. */
  record(emittedAtTick: number, nowTick: number): number | null {
    if (emittedAtTick < nowTick && this.#completedAtTick === nowTick) return null;
    this.#previousTicks = this.#lastTicks;
    this.#lastTicks = this.elapsedTicks(emittedAtTick, nowTick);
    this.#completedAtTick = nowTick;
    return this.#lastTicks;
  }
}
