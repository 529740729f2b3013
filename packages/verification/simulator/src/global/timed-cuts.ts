import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import { calmLeftMs } from '../plan.ts';
import type { System } from '../system.ts';
import type { World } from '../world.ts';

const steps = ['promise', 'proposal', 'commit', 'commit'] as const;

/** Cuts a region off just as it logs a step of the protocol. Random faults rarely hit those few milliseconds. */
export class TimedCuts {
  readonly #system: System;
  readonly #random: SeededRandom;
  /** The steps for which a cut waits. */
  readonly #awaited: Set<string> = new Set();

  constructor(system: System, { count, random }: { readonly count: number; readonly random: SeededRandom }) {
    const { plan, queue } = system;
    this.#system = system;
    this.#random = random;
    for (let left = count; left > 0; left--)
      queue.at(randomInt(random, calmLeftMs(plan, 0), plan.safetyMs), () =>
        this.#awaited.add(randomPick(random, steps)),
      );
  }

  /** Some regions may still get the step, and the region may still hear the others. */
  onLogged({ region }: World, step: string): void {
    const { links, queue, worlds, plan, trace, sometimes } = this.#system;
    const random = this.#random;
    if (links === null || queue.nowMs >= plan.safetyMs || !this.#awaited.delete(step)) return;
    const forMs = randomInt(random, 200, Math.max(200, Math.min(3_000, Math.floor(plan.safetyMs - queue.nowMs))));
    const isOneWay = randomChance(random, 0.5);
    trace.line(`fault ${region} is cut off ${isOneWay ? 'one way' : 'both ways'} at its ${step}, for ${forMs}`);
    sometimes.saw('region partitioned at a step of a global write');
    for (const other of worlds.filter((one) => one.region !== region && randomChance(random, 0.85))) {
      const pairs = [[region, other.region] as const, [other.region, region] as const];
      for (const [from, to] of pairs.slice(0, isOneWay ? 1 : 2)) {
        queue.after(0, () => links.cut(from, to));
        queue.after(forMs, () => links.heal(from, to));
      }
    }
  }
}
