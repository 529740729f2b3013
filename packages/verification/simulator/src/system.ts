import { regionId, SeededRandom, type RegionId } from '@skerry/base';
import { RegionLogChecker } from '@skerry/checkers';
import { EventQueue } from './event-queue.ts';
import { Links } from './links.ts';
import type { Machine } from './machine.ts';
import type { Plan } from './plan.ts';
import type { Shared } from './shared.ts';
import { Sometimes } from './sometimes.ts';
import { Trace } from './trace.ts';
import { World } from './world.ts';

/** Resolves after all pending promise continuations have run. */
const promisesRun = (): Promise<void> =>
  new Promise((resolve) => {
    setImmediate(resolve);
  });

/** The whole simulated cluster: all regions, and the links between them. */
export class System {
  readonly plan: Plan;
  readonly queue: EventQueue = new EventQueue();
  readonly trace: Trace;
  readonly sometimes: Sometimes = new Sometimes();
  readonly worlds: readonly World[];
  readonly shared: Shared;
  /** Null if there is only one region, or the mode sets its own {@link carrier}. */
  readonly links: Links | null;
  carrier: Pick<Links, 'carry'> | null;
  /** Regions that were evicted at some time. */
  readonly evicted: Set<RegionId> = new Set();
  #owesPromises = false;

  constructor(
    plan: Plan,
    random: SeededRandom,
    { sink, position }: { sink: ((line: string) => void) | null; position: () => number },
  ) {
    this.plan = plan;
    this.trace = new Trace(() => this.queue.nowMs, sink);
    const shared: Shared = (this.shared = {
      queue: this.queue,
      trace: this.trace,
      sometimes: this.sometimes,
      explains: sink !== null,
      position,
      regionLogs: new RegionLogChecker(),
      inParts: new Set(),
      evicted: this.evicted,
    });
    const sites = plan.identity?.sites;
    const names = [...Array(plan.others.length + 1).keys()].map((index) =>
      regionId(sites?.[index]?.region ?? `r${index + 1}`),
    );
    this.worlds = names.map(
      (region, index) =>
        new World({
          plan: planOf(plan, index),
          shared,
          region,
          index,
          regions: sites?.[index]?.names.map(regionId) ?? names.filter((_, other) => isConfigured(plan, index, other)),
          // The first region uses the main random stream, so that its draws do not depend on the other regions.
          random: index === 0 ? random : regionRandom(plan.seed, index),
          onLink: (machine, effects) => this.carrier?.carry(region, machine, effects),
          onStarted: (machine) => this.links?.started(region, machine),
        }),
    );
    this.links =
      names.length === 1 || sites !== undefined
        ? null
        : new Links({ shared, plan, random: regionRandom(plan.seed, names.length), worlds: this.worlds });
    this.carrier = this.links;
  }

  /**
   * Runs the simulation until `endMs`. Simulated components run synchronously, but real clients use promises. Their
   * continuations run between two events, so a seed produces the same history however fast the machine is.
   */
  async run(endMs: number): Promise<void> {
    do {
      if (!this.#owesPromises) continue;
      this.#owesPromises = false;
      await promisesRun();
    } while (this.queue.step(endMs) || this.#owesPromises);
  }

  /** Call this after running asynchronous code, so that its continuations run before the next event. */
  owePromises(): void {
    this.#owesPromises = true;
  }

  world(region: RegionId): World {
    return this.worlds.find((world) => world.region === region) as World;
  }

  /** All machines of all regions. */
  get machines(): Machine[] {
    return this.worlds.flatMap(({ machines }) => [...machines.values()]);
  }
}

/** Returns a separate random stream, for a region other than the first or for a component that spans regions. */
export function regionRandom(seed: number, index: number): SeededRandom {
  return new SeededRandom(seed + index * 0x1_0000_0001 * 8);
}

/** True if the settings of region `index` name region `other`. */
function isConfigured({ returns, voters, frontEnds }: Plan, index: number, other: number): boolean {
  const founders = (voters ?? frontEnds)?.founders ?? Infinity;
  return returns?.knows[index]?.includes(other) ?? (other !== index && other < founders);
}

function planOf(plan: Plan, index: number): Plan {
  return index === 0 ? plan : { ...plan, ...plan.others[index - 1] };
}
