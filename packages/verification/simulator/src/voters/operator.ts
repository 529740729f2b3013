import { randomChance, randomInt, randomPick, type RegionId, type SeededRandom } from '@skerry/base';
import type { ControlOperation } from '@skerry/replica';
import type { Links } from '@skerry/testing/internal';
import { ask } from '../clients/retrying-read.ts';
import { backupOf, loseDisks, type Disks } from '../faults/lost-disks.ts';
import type { RegionChanges } from '../plan-regions.ts';
import type { System } from '../system.ts';
import type { World } from '../world.ts';
import { noteEviction } from './evictions.ts';

type Order = Extract<ControlOperation, { kind: 'addRegion' | 'evictRegion' | 'forceVoters' }>;

interface OperatorOptions {
  readonly plan: RegionChanges;
  readonly links: Links;
  readonly random: SeededRandom;
}

/** Causes everything that changes the voters: outages with evictions on both sides, lost and restored regions, and a late region. */
export class Operator {
  /** Commands that are not done yet. */
  openCount = 0;
  readonly #system: System;
  readonly #options: OperatorOptions;
  readonly #lost: RegionId[] = [];

  constructor(system: System, options: OperatorOptions) {
    this.#system = system;
    this.#options = options;
    const { queue, worlds, plan } = system;
    const { random } = options;
    const someTime = (): number => randomInt(random, 1_500, plan.safetyMs - 1_000);
    for (let left = options.plan.outages; left > 0; left--) queue.at(someTime(), () => this.#outage());
    // Tombstone collection waits for an unknown region no more than for an evicted one.
    if (options.plan.founders < worlds.length) for (const world of worlds) noteEviction(system, world);
    for (const late of worlds.slice(options.plan.founders)) queue.at(someTime(), () => this.#add(late));
    for (let left = options.plan.losses; left > 0; left--) {
      const [world, atMs] = [randomPick(random, worlds), someTime()];
      if (randomChance(random, 0.6)) queue.at(atMs, () => this.#lose(world, null));
      else
        queue.at(randomInt(random, 1_000, atMs), () => {
          const backup = backupOf(world);
          const losses = this.#lost.length;
          // Use the backup only if no region was lost since, because it is valid only for the same incarnation of the
          // data directories.
          queue.at(atMs, () => this.#lose(world, this.#lost.length === losses ? backup : null));
        });
    }
  }

  /**
   * True if a region was lost together with another, or while the voters may have been changing. Recovery may then
   * require forcing the voters.
   */
  get mayHaveLostMajority(): boolean {
    const { worlds, evicted, plan } = this.#system;
    // The operator of `--topologies` lets each change of the voters finish before the next loss.
    if (plan.topologies !== undefined && plan.returns === undefined) return false;
    const lossCount = Math.max(this.#lost.length, worlds.filter(({ firstLife }) => firstLife !== null).length);
    return lossCount > (this.#options.plan.outages > 0 || evicted.size > 0 ? 0 : 1);
  }

  force(world: World): void {
    this.#system.hasForcedVoters = true;
    this.#order(world, { kind: 'forceVoters', region: world.region, voting: true });
  }

  #outage(): void {
    const { worlds, queue, trace, sometimes } = this.#system;
    const { links, random, plan } = this.#options;
    const minority = new Set([randomPick(random, worlds), ...worlds.filter(() => randomChance(random, 0.1))]);
    const forMs = randomInt(random, 1_000, 5_000);
    trace.line(`fault outage of ${[...minority].map(({ region }) => region).join(' ')} for ${forMs}`);
    for (const by of worlds) {
      for (const other of worlds.filter((one) => minority.has(one) !== minority.has(by))) {
        links.cut(by.region, other.region);
        queue.after(forMs, () => links.heal(by.region, other.region));
        if (other.index >= plan.founders || !randomChance(random, 0.6)) continue;
        sometimes.saw('region evicted');
        noteEviction(this.#system, other);
        this.#order(by, { kind: 'evictRegion', region: other.region });
      }
    }
  }

  #add({ region }: World): void {
    this.#system.sometimes.saw('region added');
    for (const by of this.#system.worlds.slice(0, this.#options.plan.founders))
      this.#order(by, { kind: 'addRegion', region, urls: [`ws://${region}`] });
  }

  /** Restores the region from `backup`, or rebuilds it empty. */
  #lose(world: World, backup: Disks | null): void {
    const { queue, trace, sometimes, worlds } = this.#system;
    const { plan, random } = this.#options;
    // Keep at least one of the initial regions. If all were lost, the rebuilt regions could not be distinguished from a
    // new cluster.
    if (new Set([...this.#lost, world.region]).size >= plan.founders) return;
    this.#lost.push(world.region);
    trace.line(`fault ${world.region} is ${backup === null ? 'rebuilt' : 'restored'}`);
    sometimes.saw(backup === null ? 'region rebuilt' : 'region restored with --restored');
    loseDisks(world, backup);
    for (const machine of world.machines.values()) {
      queue.after(randomInt(random, 1, 500), () => {
        if (!machine.isUp) world.start(machine);
      });
    }
    // Add the late regions again, because the lost data may have been the only record of them.
    for (const { region } of worlds.slice(plan.founders))
      if (region !== world.region) this.#order(world, { kind: 'addRegion', region, urls: [`ws://${region}`] });
  }

  #order(world: World, operation: Order): void {
    const { random } = this.#options;
    this.openCount++;
    ask({
      world,
      random,
      request: { operation, timeoutMs: 3_000 },
      pickNode: ({ members }) => randomPick(random, [...members]),
      onAnswer: ({ kind }) => {
        if (kind !== 'done') return false;
        this.openCount--;
        world.trace.line(`${world.region} has done ${operation.kind} ${operation.region}`);
        return true;
      },
    });
  }
}
