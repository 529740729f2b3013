import { assertPresent, type SeededRandom } from '@skerry/base';
import type { Machine } from '@skerry/testing/internal';
import { streamOf } from '../framework/streams.ts';
import type { System } from '../system.ts';
import type { World } from '../world.ts';
import { LinkFaults } from './link-faults.ts';
import { MemberFaults } from './member-faults.ts';
import { Faults } from './node-faults.ts';

/** Faults that run while nothing suspends them. They begin suspended once. */
class Suspendable<Active extends { heal(): void }> {
  active: Active | null = null;
  readonly #begin: () => Active;
  #suspensions = 1;

  constructor(begin: () => Active) {
    this.#begin = begin;
  }

  suspend(): void {
    this.#suspensions++;
    this.active?.heal();
    this.active = null;
  }

  resume(): void {
    if (--this.#suspensions === 0) this.active = this.#begin();
  }
}

interface RegionFaults {
  readonly nodes: Suspendable<Faults>;
  /** It outlasts suspensions, because a membership change does. */
  readonly members: MemberFaults;
}

/** The plan's random faults, of the nodes of all regions and of the links between them. */
export class ClusterFaults {
  readonly #system: System;
  readonly #regions: readonly RegionFaults[];
  readonly #links: Suspendable<LinkFaults> | null;

  constructor(system: System) {
    const { plan, worlds, links } = system;
    this.#system = system;
    this.#regions = worlds.map((world) => {
      const random = streamOf(plan.seed, `faults of region ${world.index}`);
      const members = new MemberFaults(world, random.fork());
      return { members, nodes: new Suspendable(() => new Faults(world, random.fork(), members)) };
    });
    const random = streamOf(plan.seed, 'faults of links');
    const crash = (world: World): void => void this.crashAll(world);
    this.#links = links && new Suspendable(() => new LinkFaults(system, links, { random: random.fork(), crash }));
  }

  /** Starts the nodes, and then the faults. */
  start(): void {
    for (const world of this.#system.worlds.filter(({ isGone }) => !isGone))
      for (const machine of world.machines.values()) if (!machine.isUp) world.start(machine);
    for (const faults of this.#all) faults.resume();
  }

  /**
   * Heals the faults of one region's nodes, or of all nodes and links, and restarts the nodes that are down. No new
   * fault begins there until the returned function is called. Suspensions can overlap. A region that `isGone` stays down.
   */
  suspend(world?: World): () => void {
    const suspended = world === undefined ? this.#all : [this.#of(world).nodes];
    for (const faults of suspended) faults.suspend();
    return () => {
      for (const faults of suspended.splice(0)) faults.resume();
    };
  }

  /** Pauses a node. Returns false if the faults of its region are suspended. */
  pause(machine: Machine, forMs: number): boolean {
    const { active } = this.#of(this.#system.world(machine.region)).nodes;
    if (active !== null) this.#system.trace.line(`fault pause ${machine.name} ${forMs}`);
    active?.pause(machine, forMs);
    return active !== null;
  }

  /** Crashes and restarts all nodes of a region. Returns false if its faults are suspended. */
  crashAll(world: World): boolean {
    const { active } = this.#of(world).nodes;
    active?.crashAll();
    return active !== null;
  }

  /** Begins the eviction of a random region. Returns false if none is possible now. */
  evict(random: SeededRandom): boolean {
    return this.#links?.active?.evictAny(random) ?? false;
  }

  /** Begins to add a spare node to the region. Returns false if that is not possible now. */
  addMember(world: World): boolean {
    const { nodes, members } = this.#of(world);
    const spare = [...world.machines.values()].find(({ name }) => !world.members.has(name));
    if (spare === undefined || nodes.active === null || members.isUnderWay) return false;
    members.change(spare);
    return members.isUnderWay;
  }

  /** True while an operator adds, removes or rebuilds a node of the region. A suspension does not end that. */
  isChangingMembers(world: World): boolean {
    return this.#of(world).members.isUnderWay;
  }

  /**
   * Keeps the operator from changing members in any region, until the returned function is called. Returns null if a change
   * is under way, or if another option has suspended faults or holds this reservation.
   */
  reserve(): (() => void) | null {
    if (this.#regions.some(({ nodes, members }) => nodes.active === null || members.isUnderWay)) return null;
    const setReserved = (isReserved: boolean): void => {
      for (const { members } of this.#regions) members.isReserved = isReserved;
    };
    setReserved(true);
    return () => setReserved(false);
  }

  /** Wipes the node's disk, and admits it again. */
  rebuild(machine: Machine, onAdmitted: () => void): void {
    this.#of(this.#system.world(machine.region)).members.rebuild(machine, onAdmitted);
  }

  /** True if every member of the region has all committed entries. */
  isWhole(world: World): boolean {
    return this.#of(world).members.isWhole();
  }

  get #all(): Suspendable<{ heal(): void }>[] {
    return [...(this.#links === null ? [] : [this.#links]), ...this.#regions.map(({ nodes }) => nodes)];
  }

  #of({ index }: World): RegionFaults {
    return assertPresent(this.#regions[index], 'no such region', { index });
  }
}
