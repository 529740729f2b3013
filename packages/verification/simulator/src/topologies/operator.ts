import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import type { ControlOperation, NodeCore } from '@skerry/replica';
import { membersOf } from '../age/replicas.ts';
import { ask } from '../clients/retrying-read.ts';
import type { FaultControl } from '../framework/option.ts';
import { sleep } from '../framework/time.ts';
import { loseDisks } from '../faults/lost-disks.ts';
import type { RegionEvent, TopologiesPlan } from '../plan-regions.ts';
import type { System } from '../system.ts';
import { noteEviction } from '../voters/evictions.ts';
import type { World } from '../world.ts';
import type { LocalWrites } from './local-writes.ts';
import type { Topology } from './topology.ts';

/** How long after the last fault a command or a change of voters may take. */
const waitMsMax = 40_000;
const lookEveryMs = 100;
const regionsMin = 3;
const slowCopyMs = 2_500;

interface OperatorOptions {
  readonly plan: TopologiesPlan;
  readonly topology: Topology;
  readonly writes: LocalWrites;
  readonly faults: FaultControl;
  readonly random: SeededRandom;
}

/** The cluster did not reach a state for which the operator waited. */
export class Stalled extends Error {}

/**
 * Starts and stops regions, and runs the plan's events. Like a careful person, it lets each change of the voters finish
 * before it takes the next region away, so it never needs `--force`.
 */
export class Operator {
  readonly #system: System;
  readonly #options: OperatorOptions;
  /** For each stopped region, the function that lets the random faults of its nodes resume. */
  readonly #resumes: Map<World, () => void> = new Map();
  readonly #nonVoters: Set<World>;

  constructor(system: System, options: OperatorOptions) {
    this.#system = system;
    this.#options = options;
    this.#nonVoters = new Set(system.worlds.filter(({ index }) => options.plan.nonVoters.includes(index)));
  }

  async runEvents(): Promise<void> {
    const { plan, random } = this.#options;
    for (const event of plan.events) {
      await this.#sleep(randomInt(random, 200, 2_000));
      await this.awaitVoters();
      await this.#run(event);
    }
  }

  /** Waits until all regions agree that exactly the intended voters count. */
  async awaitVoters(): Promise<void> {
    const wanted = this.#voters.map(({ region }) => region).join();
    await this.#await(() => {
      for (const { name, core } of membersOf(this.#options.topology.present)) {
        const status = core?.status.votingRegions();
        const counted = status?.voters.map(({ region, counts }) => (counts ? region : '?')).sort();
        if (counted?.join() !== wanted || status?.pending !== null)
          return `${name} has the voters ${JSON.stringify(status)}, not ${wanted}`;
      }
      const abstaining = this.#coresOf(this.#voters).find((core) => !core.status.votingRegions().mayVote);
      return abstaining === undefined ? null : `${abstaining.status.node().node} may not vote`;
    });
  }

  /** Stops the region's nodes, and routes around it. */
  stop(world: World): void {
    this.#system.trace.line(`fault ${world.region} is stopped`);
    this.#resumes.set(world, this.#options.faults.suspend(world));
    for (const machine of world.machines.values()) world.crash(machine, randomChance(this.#options.random, 0.5));
    this.#options.topology.takeAway(world);
  }

  /** Evicts the region in one of the others. */
  async evict(world: World): Promise<void> {
    const { region } = world;
    this.#options.writes.observeRegions();
    noteEviction(this.#system, world);
    await this.#order(this.#anyRegion(), { kind: 'evictRegion', region });
    this.#system.sometimes.saw('region evicted');
  }

  /** Runs an event on a region that it suits, if there is one. */
  async #run(event: RegionEvent): Promise<void> {
    const { topology, random, plan } = this.#options;
    const { present } = topology;
    const voterCount = this.#voters.length;
    // The other voters must be able to agree on the change.
    const leaving = present.filter((world) => this.#nonVoters.has(world) || voterCount >= 3);
    const candidates = {
      outage: present,
      rebuild: present.filter((world) => this.#nonVoters.has(world) || voterCount >= 2),
      replace: leaving,
      changeRole: present.filter((world) => this.#nonVoters.has(world) || voterCount >= 2),
      remove: present.length > regionsMin ? leaving.filter((world) => !plan.permanent.includes(world.index)) : [],
      reuseName: leaving,
    }[event];
    if (candidates.length === 0) return;
    const world = randomPick(random, candidates);
    this.#system.trace.line(`event ${event} ${world.region}`);
    switch (event) {
      case 'outage':
        return this.#cutOff(world);
      case 'rebuild':
        return this.#rebuild(world);
      case 'replace':
        return this.#replace(world);
      case 'changeRole':
        return this.#changeRole(world);
      case 'remove':
        return this.#removeForGood(world);
      case 'reuseName':
        return this.#reuseName(world);
    }
  }

  /** The region is cut off and evicted, keeps accepting writes, and returns by itself. */
  async #cutOff(world: World): Promise<void> {
    const { topology, random } = this.#options;
    topology.takeAway(world);
    await this.#sleep(randomInt(random, 0, 2_000));
    await this.evict(world);
    await this.#sleep(randomInt(random, 0, 3_000));
    topology.bringBack(world);
    await this.#awaitUp();
    this.#system.sometimes.saw('evicted region rejoined');
  }

  /** The region restarts at once with empty disks, while the others still have its reports and routes. */
  async #rebuild(world: World): Promise<void> {
    this.#resumes.set(world, this.#options.faults.suspend(world));
    this.#startEmpty(world);
    await this.#awaitUp();
  }

  /** The region is lost and evicted, and later rebuilt. */
  async #replace(world: World): Promise<void> {
    this.stop(world);
    await this.evict(world);
    await this.#sleep(randomInt(this.#options.random, 0, 3_000));
    this.#startEmpty(world);
    this.#options.topology.bringBack(world);
    await this.#awaitUp();
  }

  async #changeRole(world: World): Promise<void> {
    const voting = this.#nonVoters.delete(world);
    if (!voting) this.#nonVoters.add(world);
    await this.#order(this.#anyRegion(), { kind: 'setVoting', region: world.region, voting });
    this.#system.sometimes.saw(voting ? 'region became a voter' : 'region stopped voting');
  }

  /** The region is removed. Sometimes its nodes then start again with their old disks, and must stay out. */
  async #removeForGood(world: World): Promise<void> {
    await this.#remove(world);
    world.isGone = true;
    if (randomChance(this.#options.random, 0.5)) return;
    this.#system.sometimes.saw('removed region restarted');
    await this.#awaitUp();
    for (const machine of world.machines.values()) world.start(machine);
    this.#options.topology.open(world);
  }

  /** The region is removed, and an empty region is added under its name. */
  async #reuseName(world: World): Promise<void> {
    const { topology, random } = this.#options;
    const { region } = world;
    await this.#remove(world);
    await this.#sleep(randomInt(random, 0, 2_000));
    await this.#awaitUp();
    const adder = this.#anyRegion();
    this.#startEmpty(world);
    topology.bringBack(world);
    // The removal has reset the role, so the region's setting applies unless the command overrides it.
    const kind = randomPick(random, ['addRegion', 'addNonVoter'] as const);
    if (kind === 'addNonVoter' || this.#options.plan.nonVoters.includes(world.index)) this.#nonVoters.add(world);
    else this.#nonVoters.delete(world);
    await this.#order(adder, { kind, region, urls: [`ws://${region}`] });
    await this.#awaitUp();
    this.#system.sometimes.saw('region name reused');
  }

  async #remove(world: World): Promise<void> {
    this.stop(world);
    await this.evict(world);
    await this.#order(this.#anyRegion(), { kind: 'removeRegion', region: world.region });
    this.#system.sometimes.saw('region removed');
  }

  #startEmpty(world: World): void {
    this.#options.writes.observeRegions();
    this.#system.sometimes.saw('region rebuilt');
    loseDisks(world, null);
    // A real region needs time to copy the data. Meanwhile, it has less than its earlier life had reported.
    const { links, queue } = this.#system;
    if (randomChance(this.#options.random, 2 / 3)) {
      links?.starved.add(world.region);
      queue.after(slowCopyMs, () => links?.starved.delete(world.region));
    }
    this.#start(world);
  }

  #start(world: World): void {
    for (const machine of world.machines.values()) if (!machine.isUp) world.start(machine);
    this.#resumes.get(world)?.();
    this.#resumes.delete(world);
  }

  #awaitUp(): Promise<void> {
    const { present } = this.#options.topology;
    return this.#await(() => {
      for (const core of this.#coresOf(present)) {
        const statuses = core.status.regions();
        const wrong = statuses.find(({ state, synchronized }) => state !== 'up' && synchronized !== true);
        if (wrong !== undefined) return `${core.status.node().node} reports ${JSON.stringify(wrong)}`;
        if (statuses.length !== present.length) return `${core.status.node().node} lists ${statuses.length} regions`;
      }
      return null;
    });
  }

  /** Repeats a command until it is done. */
  async #order(world: World, operation: ControlOperation): Promise<void> {
    const { random } = this.#options;
    const command = `${JSON.stringify(operation)} in ${world.region}`;
    let problem: string | null = `${command} has no response`;
    ask({
      world,
      random,
      request: { operation, timeoutMs: 3_000 },
      pickNode: ({ members }) => randomPick(random, [...members]),
      onAnswer: (answer) => {
        problem = answer.kind === 'done' ? null : `${command} gets ${JSON.stringify(answer)}`;
        return problem === null;
      },
    });
    await this.#await(() => problem);
    world.trace.line(`${command} is done`);
  }

  async #await(problemOf: () => string | null): Promise<void> {
    const { queue, plan } = this.#system;
    const endMs = Math.max(queue.nowMs, plan.safetyMs) + waitMsMax;
    for (let problem = problemOf(); problem !== null; problem = problemOf()) {
      if (queue.nowMs > endMs) throw new Stalled(`after ${waitMsMax} ms without faults, ${problem}`);
      await this.#sleep(lookEveryMs);
    }
  }

  #sleep(ms: number): Promise<void> {
    return sleep(this.#system, ms);
  }

  #anyRegion(): World {
    return randomPick(this.#options.random, this.#options.topology.present);
  }

  #coresOf(worlds: readonly World[]): NodeCore[] {
    return membersOf(worlds).flatMap(({ core }) => core ?? []);
  }

  get #voters(): World[] {
    return this.#options.topology.present.filter((world) => !this.#nonVoters.has(world));
  }
}
