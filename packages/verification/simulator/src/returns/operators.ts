import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import type { ControlOperation } from '@skerry/replica';
import type { Links } from '@skerry/testing/internal';
import { ask } from '../clients/retrying-read.ts';
import type { Counts } from '../clients/caller.ts';
import type { ReturnsPlan } from '../plan-regions.ts';
import type { System } from '../system.ts';
import type { World } from '../world.ts';

type RegionOperation = Extract<ControlOperation, { kind: 'addRegion' | 'evictRegion' }>;

export interface OperatorsOptions {
  readonly plan: ReturnsPlan;
  readonly links: Links;
  readonly counts: Counts;
  readonly random: SeededRandom;
}

/**
 * Simulates the operators of all regions. They add regions that their own region does not know, and evict unreachable
 * regions.
 */
export class Operators {
  readonly #system: System;
  readonly #options: OperatorsOptions;

  constructor(system: System, options: OperatorsOptions) {
    this.#system = system;
    this.#options = options;
    const { queue, worlds } = system;
    const { plan } = options;
    for (const world of worlds) world.inParts.add(world.region);
    if (worlds.some(({ index }) => (plan.knows[index]?.length ?? 0) < worlds.length - 1)) {
      // Treat all regions as evicted, because tombstone collection waits for an unknown region no more than for an
      // evicted one.
      for (const { region } of worlds) system.evicted.add(region);
      queue.at(plan.meetAtMs, () => this.#introduce());
    }
    for (const atMs of plan.partAtMs) queue.at(atMs, () => this.#part());
  }

  /**
   * Introduces each region to one random earlier region, in both directions. The regions then learn of the others by
   * themselves.
   */
  #introduce(): void {
    const { worlds, queue, sometimes } = this.#system;
    const { plan, random } = this.#options;
    for (const one of worlds.slice(1)) {
      const other = randomPick(random, worlds.slice(0, one.index));
      for (const [by, { region, index }] of [
        [one, other],
        [other, one],
      ] as const) {
        if (plan.knows[by.index]?.includes(index) === true) continue;
        const operation = { kind: 'addRegion', region, urls: [`ws://${region}`] } as const;
        queue.after(randomInt(random, 0, 1_000), () => this.#order(by, operation, () => sometimes.saw('region added')));
      }
    }
  }

  /**
   * Partitions the regions into two sides for some seconds. At least one region evicts a region of the other side, and
   * possibly all do.
   */
  #part(): void {
    const { worlds, queue, trace } = this.#system;
    const { links, random } = this.#options;
    const first = randomPick(random, worlds);
    const second = randomPick(
      random,
      worlds.filter((one) => one !== first),
    );
    const side = new Set(worlds.filter((one) => one === first || (one !== second && randomChance(random, 0.5))));
    const evictChance = randomPick(random, [0.3, 1]);
    const forMs = randomInt(random, 500, 5_000);
    trace.line(`fault ${[...side].map(({ region }) => region).join(' ')} apart for ${forMs}`);
    for (const by of worlds) {
      for (const other of worlds.filter((one) => side.has(one) !== side.has(by))) {
        links.cut(by.region, other.region);
        queue.after(forMs, () => links.heal(by.region, other.region));
        if ((by === first && other === second) || randomChance(random, evictChance)) this.#evict(by, other);
      }
    }
  }

  #evict(by: World, { region }: World): void {
    const { evicted, sometimes } = this.#system;
    evicted.add(region);
    this.#order(by, { kind: 'evictRegion', region }, () => sometimes.saw('region evicted'));
  }

  /** Retries a command until it succeeds. An eviction, for example, fails while the region is still unknown. */
  #order(world: World, operation: RegionOperation, onDone: () => void): void {
    const { counts, random } = this.#options;
    counts.open++;
    ask({
      world,
      random,
      request: { operation, timeoutMs: 3_000 },
      pickNode: ({ members }) => randomPick(random, [...members]),
      onAnswer: (answer) => {
        if (answer.kind !== 'done') return false;
        counts.open--;
        world.trace.line(`${world.region} has done ${operation.kind} ${operation.region}`);
        onDone();
        return true;
      },
    });
  }

  /** Adds the other regions again, because a region restored from a backup may have forgotten that they were added. */
  introduceAgain(world: World): void {
    const { plan } = this.#options;
    for (const { region, index } of this.#system.worlds)
      if (index !== world.index && plan.knows[world.index]?.includes(index) !== true)
        this.#order(world, { kind: 'addRegion', region, urls: [`ws://${region}`] }, () => {});
  }
}
