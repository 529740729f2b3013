import { randomInt, type SeededRandom } from '@skerry/base';
import { ClockBounds } from '../deadlines/clock-bounds.ts';
import type { System } from '../system.ts';

/** Sets the regions' clocks apart, and bounds what any of them has read. */
export class Clocks {
  readonly #system: System;
  /** Empty beside `--deadlines`, because each clock reports its errors to only one observer. Nothing is then known. */
  readonly #bounds: readonly ClockBounds[];

  constructor(system: System, { skewMsMax, random }: { readonly skewMsMax: number; readonly random: SeededRandom }) {
    this.#system = system;
    for (const { machines } of skewMsMax > 0 ? system.worlds : []) {
      const skewMs = randomInt(random, -skewMsMax, skewMsMax);
      for (const { clock } of machines.values()) clock.jump(skewMs);
    }
    this.#bounds = system.plan.deadlines === undefined ? system.worlds.map((world) => new ClockBounds(world)) : [];
  }

  /** Returns the earliest true time at which some clock may have read `wallMs`. */
  readonly reachedAtMs = (wallMs: number): number => {
    for (const bounds of this.#bounds) bounds.since(this.#system.queue.nowMs);
    return this.#bounds.length === 0 ? 0 : Math.min(...this.#bounds.map((bounds) => bounds.reachedAtMs(wallMs)));
  };

  /** Returns the number of regions in which some clock may have read `wallMs` by now. */
  countReaching(wallMs: number): number {
    return this.#bounds.filter((bounds) => bounds.since(0).latestMs >= wallMs).length;
  }

  /** Returns a wall-clock time that every clock has passed since the true time `fromMs`. */
  earliestSince(fromMs: number): number {
    return this.#bounds.length === 0 ? 0 : Math.min(...this.#bounds.map((bounds) => bounds.since(fromMs).earliestMs));
  }
}
