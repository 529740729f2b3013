import { randomChance, randomInt, randomPick, randomShuffle, type SeededRandom } from '@skerry/base';
import type { Links } from '@skerry/testing/internal';
import type { TopologiesPlan, TopologyShape } from '../plan-regions.ts';
import type { System } from '../system.ts';
import type { World } from '../world.ts';

interface TopologyOptions {
  readonly plan: Pick<TopologiesPlan, 'shapes' | 'oneWayChance' | 'silentChance'>;
  readonly links: Links;
  readonly random: SeededRandom;
}

/** Decides which links between regions work. The working links always connect all regions that are not away. */
export class Topology {
  readonly #system: System;
  readonly #options: TopologyOptions;
  /** The regions that are stopped or cut off, and so cannot relay. */
  readonly #away: Set<World> = new Set();
  /** The working links, each under both of its names. */
  readonly #working: Set<string> = new Set();

  constructor(system: System, options: TopologyOptions) {
    this.#system = system;
    this.#options = options;
    const [first = 'mesh', ...later] = options.plan.shapes;
    this.#draw(first);
    for (const shape of later)
      system.queue.at(randomInt(options.random, 1_000, system.plan.safetyMs), () => {
        system.sometimes.saw('topology changed');
        this.#draw(shape);
      });
  }

  /** The regions that take part now. */
  get present(): World[] {
    return this.#system.worlds.filter((world) => !this.#away.has(world));
  }

  /** Breaks all links of a region. If the others depended on it, new links connect them. */
  takeAway(world: World): void {
    this.#away.add(world);
    for (const other of this.#system.worlds) if (other !== world) this.#break(world, other);
    this.#reconnect();
  }

  bringBack(world: World): void {
    this.#away.delete(world);
    this.#reconnect();
  }

  /** Breaks the links again, after another option has rewired them. */
  redraw(): void {
    this.#draw(this.#options.plan.shapes.at(-1) ?? 'mesh');
  }

  /** Repairs the links of a region that stays away, so that it can call the others. */
  open(world: World): void {
    for (const other of this.present) this.#repair(world, other);
  }

  #draw(shape: TopologyShape): void {
    const { random } = this.#options;
    const order = randomShuffle(random, this.present);
    this.#system.trace.line(`topology ${shape} of ${order.map(({ region }) => region).join(' ')}`);
    order.forEach((world, at) => {
      const parent = at === 0 ? 0 : randomInt(random, 0, at - 1);
      order.slice(0, at).forEach((other, before) => {
        const works = {
          mesh: true,
          hub: before === 0,
          chain: before === at - 1,
          ring: before === at - 1 || (before === 0 && at === order.length - 1),
          random: before === parent || randomChance(random, 0.25),
        }[shape];
        if (works) this.#repair(world, other);
        else this.#break(world, other);
      });
    });
    this.#reconnect();
  }

  #reconnect(): void {
    const { random } = this.#options;
    const { present } = this;
    const [root] = present.toSorted((a, b) => this.#neighborsOf(b).length - this.#neighborsOf(a).length) as [World];
    const reached = new Set([root]);
    for (;;) {
      // The iteration includes the regions that it adds.
      for (const world of reached) for (const other of this.#neighborsOf(world)) reached.add(other);
      const missing = present.filter((world) => !reached.has(world));
      if (missing.length === 0) return;
      this.#repair(randomPick(random, [...reached]), randomPick(random, missing));
    }
  }

  #neighborsOf(world: World): World[] {
    return this.present.filter((other) => this.#working.has(nameOf(world, other)));
  }

  #repair(one: World, other: World): void {
    this.#system.trace.line(`link ${nameOf(one, other)} works`);
    this.#working.add(nameOf(one, other)).add(nameOf(other, one));
    this.#options.links.setBreak(one.region, other.region, null);
    this.#options.links.setBreak(other.region, one.region, null);
  }

  #break(one: World, other: World): void {
    const { plan, links, random } = this.#options;
    const { sometimes, trace } = this.#system;
    const [from, to] = randomShuffle(random, [one, other]) as [World, World];
    const isOneWay = !this.#away.has(one) && randomChance(random, plan.oneWayChance);
    const kind = randomChance(random, plan.silentChance) ? 'silent' : 'noticed';
    trace.line(`link ${nameOf(from, to)} is broken ${isOneWay ? 'one way' : 'both ways'}, ${kind}`);
    if (isOneWay) sometimes.saw('link broken one way');
    if (kind === 'silent') sometimes.saw('link broken silently');
    this.#working.delete(nameOf(one, other));
    this.#working.delete(nameOf(other, one));
    links.setBreak(from.region, to.region, kind);
    links.setBreak(to.region, from.region, isOneWay ? null : kind);
  }
}

function nameOf(from: World, to: World): string {
  return `${from.region}>${to.region}`;
}
