import { assertPresent, randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import type { ControlOperation } from '@skerry/replica';
import { membersOf } from '../age/replicas.ts';
import type { System } from '../system.ts';
import { Topology } from '../topologies/topology.ts';
import { Operator } from '../voters/operator.ts';
import type { World } from '../world.ts';
import type { GlobalPlan } from './plan.ts';

const lookEveryMs = 50;

/** Changes the voters and the links between them, and notices when any option does something that voids I37. */
export class VoterChanges {
  /** The true time from which I37 is void. */
  voidFromMs: number = Infinity;
  /** True if some region has lost data, so that a majority of the voters may be gone. */
  hasLosses = false;
  /** The smallest majority of any set of voters so far. */
  majorityMin: number = Infinity;
  readonly #system: System;
  readonly #random: SeededRandom;
  readonly #operator: Operator | null;
  /** The regions that have been the only voter, in their own view. */
  readonly #soleVoters: Set<World> = new Set();
  readonly #lives: Map<World, World['firstLife']> = new Map();

  constructor(system: System, plan: GlobalPlan, random: SeededRandom) {
    const { links, queue, worlds } = system;
    this.#system = system;
    this.#random = random;
    this.#operator = links && new Operator(system, { plan, links, random: random.fork() });
    this.#look();
    if (links === null) return;
    const breaks = { shapes: plan.shapes, oneWayChance: 0.3, silentChance: 0.5 };
    if (plan.shapes.length > 0) new Topology(system, { plan: breaks, links, random: random.fork() });
    const someTime = (): number => randomInt(random, 1_500, system.plan.safetyMs - 1_500);
    for (let left = plan.roleChanges; left > 0; left--) {
      const { region, index } = randomPick(random, worlds.slice(1));
      const voting = randomChance(random, plan.nonVoters.includes(index) ? 0.8 : 0.3);
      queue.at(someTime(), () => this.#order(randomPick(random, worlds), { kind: 'setVoting', region, voting }));
    }
    if (plan.forcesVoters) queue.at(someTime(), () => this.#secede());
  }

  /** True while the operator repeats a command. */
  get isBusy(): boolean {
    return (this.#operator?.openCount ?? 0) > 0;
  }

  /** True if all nodes have the same voters. */
  get areVotersAgreed(): boolean {
    const members = membersOf(this.#system.worlds.filter(({ isGone }) => !isGone));
    const sets = members.map(({ core }) => core?.status.votingRegions());
    return new Set(sets.map((set) => `${set?.version} ${set?.voters.map(({ region }) => region).join()}`)).size === 1;
  }

  /** Recovers from the loss of a majority of the voters. */
  force(): void {
    const { worlds, plan, sometimes } = this.#system;
    const voter = worlds.find(({ index, isGone }) => !isGone && plan.topologies?.nonVoters.includes(index) !== true);
    sometimes.saw('voters forced');
    this.#operator?.force(assertPresent(voter, 'a voter'));
  }

  /** Cuts off the first region, and makes it the only voter in its own view. Both sides then decide calls. */
  #secede(): void {
    const { queue, worlds, trace, links, sometimes } = this.#system;
    const [first, ...others] = worlds as [World, ...World[]];
    const forMs = randomInt(this.#random, 500, 2_500);
    trace.line(`fault ${first.region} forces the other voters out, and is cut off for ${forMs}`);
    sometimes.saw('voters forced during global calls');
    this.#system.hasForcedVoters = true;
    for (const [at, { region }] of others.entries()) {
      for (const [from, to] of [[first.region, region] as const, [region, first.region] as const]) {
        links?.cut(from, to);
        queue.after(forMs, () => links?.heal(from, to));
      }
      queue.after(100 * at, () => this.#order(first, { kind: 'forceVoters', region, voting: false }));
    }
  }

  /** Sends a command once. No check depends on its success. */
  #order(world: World, operation: ControlOperation): void {
    const onAnswer = ({ kind }: { readonly kind: string }): void => {
      if (kind === 'done' && operation.kind === 'setVoting')
        world.sometimes.saw(operation.voting ? 'region became a voter' : 'region stopped voting');
    };
    const node = randomPick(this.#random, [...world.members]);
    world.request(node, { operation, timeoutMs: 1_000 }, { onAnswer, onLost: () => {} });
  }

  #look(): void {
    const { queue, worlds, sometimes } = this.#system;
    queue.after(lookEveryMs, () => this.#look());
    let isVoid = this.#system.hasForcedVoters;
    for (const world of worlds) {
      const machines = [...world.machines.values()];
      if (world.firstLife !== (this.#lives.get(world) ?? null) || machines.some((one) => one.isSoleSurvivor)) {
        this.hasLosses = true;
        isVoid ||= this.#soleVoters.has(world);
      }
      this.#lives.set(world, world.firstLife);
      for (const { core } of machines) {
        const voters = core?.status.votingRegions().voters ?? [];
        if (voters.length > 0) this.majorityMin = Math.min(this.majorityMin, Math.floor(voters.length / 2) + 1);
        if (worlds.length === 1 || (voters.length === 1 && voters[0]?.region === world.region))
          this.#soleVoters.add(world);
      }
    }
    if (!isVoid || this.voidFromMs < Infinity) return;
    this.voidFromMs = queue.nowMs - lookEveryMs;
    sometimes.saw('guarantee of global calls voided');
  }
}
