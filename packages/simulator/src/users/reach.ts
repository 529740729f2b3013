import type { System } from '../system.ts';
import type { Roads } from './client-listeners.ts';

const lookEveryMs = 25;
/** A region that is silent for less is no reason to leave it. */
const patienceMs = 1_000;

/** Knows what no client can: which regions were really there for whom. */
export class Reach {
  readonly #system: System;
  readonly #roads: Map<string, readonly Roads[]> = new Map();
  readonly #silentSinceMs: Map<string, number> = new Map();
  readonly #gone: Set<string> = new Set();

  constructor(system: System) {
    this.#system = system;
    this.#look();
  }

  /** `roads`: to each region. */
  add(user: string, roads: readonly Roads[]): void {
    this.#roads.set(user, roads);
  }

  /** Whether, at any time so far, no node of the region could respond to the user for at least `patienceMs`. */
  wasGone(user: string, region: number): boolean {
    return this.#gone.has(`${user} ${region}`);
  }

  /** Somebody elsewhere has given up on the region, which may well live. */
  wasEvicted(region: number): boolean {
    const world = this.#system.worlds[region];
    return world !== undefined && this.#system.evicted.has(world.region);
  }

  #look(): void {
    const { queue, worlds } = this.#system;
    queue.after(lookEveryMs, () => this.#look());
    const isAwake = worlds.map(({ machines }) => [...machines.values()].some(({ isUp, paused }) => isUp && !paused));
    for (const [user, roads] of this.#roads) {
      for (const [region, { to, from }] of roads.entries()) {
        const name = `${user} ${region}`;
        if (isAwake[region] === true && !to.isCut && !from.isCut) {
          this.#silentSinceMs.delete(name);
          continue;
        }
        const sinceMs = this.#silentSinceMs.get(name) ?? queue.nowMs;
        this.#silentSinceMs.set(name, sinceMs);
        if (queue.nowMs - sinceMs >= patienceMs) this.#gone.add(name);
      }
    }
  }
}
