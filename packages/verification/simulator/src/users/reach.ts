import type { Roads } from '@skerry/testing/internal';
import type { System } from '../system.ts';

const lookEveryMs = 25;
/** A client must not fail over from a region that was unreachable for less than this time. */
const patienceMs = 1_000;
/** Dials back off, so a client cannot notice a node that runs for less than this time between two crashes. */
const noticeMs = 100;

/** Tracks which regions were really reachable for each user, which the clients themselves cannot know. */
export class Reach {
  readonly #system: System;
  readonly #roads: Map<string, readonly Roads[]> = new Map();
  /** The first and the latest look at which a region could not respond to a user, in its present outage. */
  readonly #outages: Map<string, { readonly firstMs: number; readonly lastMs: number }> = new Map();
  readonly #gone: Set<string> = new Set();
  /** By region, the latest look at which one of its nodes was not synchronized. */
  readonly #unsynchronizedMs: Map<number, number> = new Map();

  constructor(system: System) {
    this.#system = system;
    this.#look();
  }

  /** Registers a user, with its network path to each region. */
  add(user: string, roads: readonly Roads[]): void {
    this.#roads.set(user, roads);
  }

  /** Whether, at any time so far, no node of the region could respond to the user for at least `patienceMs`. */
  wasGone(user: string, region: number): boolean {
    return this.#gone.has(`${user} ${region}`);
  }

  /** Whether a node of the region may have refused a call that began at `sinceMs`, because it had started empty (I40). */
  wasUnsynchronized(region: number, sinceMs: number): boolean {
    return (this.#unsynchronizedMs.get(region) ?? Number.NEGATIVE_INFINITY) >= sinceMs - lookEveryMs;
  }

  /** Returns true if another region has evicted this region, which may still be running. */
  wasEvicted(region: number): boolean {
    const world = this.#system.worlds[region];
    return world !== undefined && this.#system.evicted.has(world.region);
  }

  #look(): void {
    const { queue, worlds } = this.#system;
    queue.after(lookEveryMs, () => this.#look());
    const isAwake = worlds.map(({ machines }) => [...machines.values()].some(({ isUp, paused }) => isUp && !paused));
    for (const [region, { machines }] of worlds.entries())
      if ([...machines.values()].some(({ core }) => core?.status.isSynchronized === false))
        this.#unsynchronizedMs.set(region, queue.nowMs);
    for (const [user, roads] of this.#roads) {
      for (const [region, { to, from }] of roads.entries()) {
        const name = `${user} ${region}`;
        if (isAwake[region] === true && !to.isCut && !from.isCut) continue;
        const known = this.#outages.get(name);
        const firstMs = known !== undefined && queue.nowMs - known.lastMs <= noticeMs ? known.firstMs : queue.nowMs;
        this.#outages.set(name, { firstMs, lastMs: queue.nowMs });
        if (queue.nowMs - firstMs >= patienceMs) this.#gone.add(name);
      }
    }
  }
}
