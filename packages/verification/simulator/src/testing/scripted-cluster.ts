import { assertPresent, SeededRandom } from '@skerry/base';
import type { Client, ConnectOptions } from '@skerry/client';
import type { ClientListeners } from '@skerry/testing/internal';
import { basePlan } from '../framework/base-plan.ts';
import { asNewCluster } from '../framework/needs.ts';
import type { Plan } from '../plan.ts';
import { System } from '../system.ts';
import { RoamingProcess } from '../voters/roaming-process.ts';
import type { World } from '../world.ts';

interface ScriptedOptions
  extends Pick<Plan, 'timing'>, Partial<Pick<Plan, 'limits' | 'nodeCount' | 'partitionCount' | 'history'>> {
  readonly seed?: number;
  /** If true, the regions finalize by themselves. Otherwise they stay at the floor. */
  readonly isNew?: boolean;
}

const delayMs = { min: 40, max: 40 };

/** Regions of one node by default, with round trips of 80 ms and no random faults. */
export class ScriptedCluster {
  readonly system: System;
  readonly #doors: ClientListeners;
  readonly #random: SeededRandom;
  readonly #processes: RoamingProcess[] = [];
  readonly #processOf: Map<Client, RoamingProcess> = new Map();

  constructor(regionCount: number, options: ScriptedOptions) {
    const { seed = 1, timing, limits = {}, isNew = false, nodeCount = 1, partitionCount = 2, history } = options;
    this.#random = new SeededRandom(seed);
    const plan: Plan = {
      ...asNewCluster(basePlan(seed)),
      ...(!isNew && { finalizeShare: 1 }),
      faults: new Set(),
      delayMs: { min: 0.1, max: 1 },
      syncMs: { min: 0.1, max: 3 },
      turnMsMax: 0.35,
      spareCount: 0,
      nodeCount,
      partitionCount,
      ...(history && { history }),
      others: Array.from({ length: regionCount - 1 }, () => ({ nodeCount: 1, spareCount: 0, clientCount: 0 })),
      timing,
      limits,
      link: { delayMs, hasLog: false, faults: new Set(), faultEveryMs: 1_000, frameFaultChance: 0 },
    };
    this.system = new System(plan, { sink: null, position: () => 0 });
    this.#doors = this.system.listeners;
    for (const world of this.system.worlds) for (const machine of world.machines.values()) world.start(machine);
  }

  get nowMs(): number {
    return this.system.queue.nowMs;
  }

  /** Connects one client in each of the given regions, which are numbered from 1. */
  async clients<const T extends readonly number[]>(
    regions: T,
    options: Partial<ConnectOptions> = {},
  ): Promise<{ [K in keyof T]: Client }> {
    await this.run(2_500);
    const connecting = regions.map((region) => {
      const parts = {
        doors: this.#doors,
        home: this.#world(region),
        random: this.#random.fork(),
        delayMs,
        clockRate: 1,
      };
      const process = new RoamingProcess(this.system, parts);
      this.#processes.push(process);
      return process.connect(options).then((client) => {
        this.#processOf.set(client, process);
        return client;
      });
    });
    return (await this.finish(Promise.all(connecting))) as { [K in keyof T]: Client };
  }

  /** Cuts the region and its clients off from everything else, or heals that cut. */
  set(region: number, action: 'cut' | 'heal'): void {
    const world = this.#world(region);
    for (const other of this.system.worlds.filter((one) => one !== world)) {
      this.system.links?.[action](world.region, other.region);
      this.system.links?.[action](other.region, world.region);
      for (const process of this.#processes) {
        if (process.home === world) process[action](other);
        if (process.home === other) process[action](world);
      }
    }
  }

  /**
   * Makes the region unreachable for all other regions and all clients. Its own clients can still reach the other
   * regions.
   */
  destroy(region: number): void {
    const world = this.#world(region);
    this.set(region, 'cut');
    for (const process of this.#processes)
      for (const one of this.system.worlds) process[one === world ? 'cut' : 'heal'](one);
  }

  /** Cuts one client off from all regions, and returns the function that heals the cut. */
  disconnect(client: Client): () => void {
    const process = assertPresent(this.#processOf.get(client), 'the client belongs to this cluster');
    for (const world of this.system.worlds) process.cut(world);
    return () => {
      for (const world of this.system.worlds) process.heal(world);
    };
  }

  /** The leases that the region has stored. */
  leaseCount(region: number): number {
    const [machine] = this.#world(region).machines.values();
    const states = machine?.core?.replicasForTests.map(({ state }) => state) ?? [];
    return states.flatMap(({ leases }) => leases.namesFrom('')).length;
  }

  async run(ms: number): Promise<void> {
    this.system.owePromises();
    await this.system.run(this.nowMs + ms);
  }

  /** Lets virtual time pass until the promise settles. */
  async finish<T>(promise: Promise<T>, msMax = 30_000): Promise<T> {
    const state = { isSettled: false };
    void Promise.allSettled([promise]).then(() => (state.isSettled = true));
    for (const endMs = this.nowMs + msMax; !state.isSettled; await this.run(10))
      if (this.nowMs >= endMs) throw new Error(`the call is still open after ${msMax} ms`);
    return promise;
  }

  #world(region: number): World {
    return this.system.worlds[region - 1] as World;
  }
}
