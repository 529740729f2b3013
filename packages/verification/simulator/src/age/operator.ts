import { randomChance, randomPick, type SeededRandom } from '@skerry/base';
import type { Machine } from '@skerry/testing/internal';
import { ask } from '../clients/retrying-read.ts';
import { Faults } from '../faults/node-faults.ts';
import { LinkFaults } from '../faults/link-faults.ts';
import { unsettled } from '../liveness.ts';
import type { IdleStep } from './plan.ts';
import { askForSplits } from '../splits.ts';
import type { System } from '../system.ts';
import type { World } from '../world.ts';
import { replicasIn } from './replicas.ts';
import type { Timeline } from './timeline.ts';

/** The record in which a node keeps the idle time of its partitions; see the replica's `store/keys.ts`. */
const idleTimesKey = 'm/times';

/** Starts, restarts, splits, evicts and injects faults in an aging run. */
export class Operator {
  readonly #system: System;
  readonly #timeline: Timeline;
  readonly #random: SeededRandom;
  #partitionCount: number;

  constructor(system: System, timeline: Timeline, random: SeededRandom) {
    this.#system = system;
    this.#timeline = timeline;
    this.#random = random;
    this.#partitionCount = system.plan.partitionCount;
  }

  /** Waits until all nodes of all regions agree. */
  settle(): Promise<void> {
    const unconfirmed = (): string | null => {
      const one = replicasIn(this.#system.worlds).find(({ replica }) => replica.state.header.restarts?.unconfirmed[0]);
      return one === undefined ? null : `the restart of ${one.name} is not confirmed`;
    };
    return this.#timeline.until('liveness', () => unsettled(this.#system, this.#partitionCount) ?? unconfirmed());
  }

  startAll(): Promise<void> {
    for (const world of this.#system.worlds) for (const machine of world.machines.values()) world.start(machine);
    return this.settle();
  }

  split(): void {
    askForSplits(this.#system);
    this.#partitionCount = this.#system.plan.splits?.count ?? this.#partitionCount;
  }

  /** Runs for `ms` with the plan's faults, and heals them. */
  async injectFaults(ms: number): Promise<void> {
    const system = this.#system;
    const { worlds, links } = system;
    const faults = worlds.map((world) => new Faults(world, this.#random.fork()));
    const crash = (world: World): void => faults[world.index]?.crashAll();
    const linkFaults = links === null ? null : new LinkFaults(system, links, { random: this.#random.fork(), crash });
    await this.#timeline.run(ms);
    linkFaults?.heal();
    for (const one of faults) one.heal();
  }

  /** Restarts every node. The `settle` callback waits until the cluster has recovered. */
  async restart(how: NonNullable<IdleStep['restart']>, settle: () => Promise<void>): Promise<void> {
    const { worlds, sometimes } = this.#system;
    sometimes.saw('restarted while idle');
    const nodes = worlds.map((world) => [...world.machines.values()].map((machine) => ({ world, machine })));
    // Regions are independent, so the first nodes of all regions restart together, then the second ones.
    const rounds = (nodes[0] ?? []).map((_, index) => nodes.flatMap((region) => region[index] ?? []));
    for (const round of how === 'oneAtATime' ? rounds : [nodes.flat()])
      await this.#timeline.disturbed(async () => {
        for (const { world, machine } of round) world.crash(machine, randomChance(this.#random, 0.8));
        if (how === 'losingIdleTime') for (const { machine } of round) deleteIdleTime(machine);
        for (const { world, machine } of round) world.start(machine);
        await this.#timeline.run(300);
        await settle();
      });
  }

  /** Partitions a region from the others, and evicts it. It rejoins by itself after {@link healLinks}. */
  async evict({ region }: World): Promise<void> {
    const { worlds, links, evicted, sometimes } = this.#system;
    for (const [from, to] of links?.pairs ?? []) if (from === region || to === region) links?.cut(from, to);
    evicted.add(region);
    for (const world of worlds) world.inParts.add(world.region);
    let isDone = false;
    ask({
      world: randomPick(
        this.#random,
        worlds.filter((world) => world.region !== region),
      ),
      random: this.#random,
      request: { operation: { kind: 'evictRegion', region }, timeoutMs: 3_000 },
      pickNode: ({ members }) => randomPick(this.#random, [...members]),
      onAnswer: ({ kind }) => (isDone = kind === 'done'),
    });
    await this.#timeline.until('liveness', () => (isDone ? null : `${region} cannot be evicted`));
    sometimes.saw('evicted while idle');
  }

  healLinks(): void {
    this.#system.links?.healAll();
  }
}

function deleteIdleTime({ storage }: Machine): void {
  storage.enqueue([{ key: idleTimesKey, value: null }]);
  storage.flushOne();
}
