import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import { Faults } from '../faults/node-faults.ts';
import { LinkFaults } from '../faults/link-faults.ts';
import type { World } from '../world.ts';
import type { Host } from './host.ts';
import type { Stage } from './stage.ts';
import type { Writers } from './writers.ts';

/** Faults of nodes, partitions and links, from construction until {@link heal}. */
export class ClusterFaults {
  readonly #stage: Stage;
  readonly #random: SeededRandom;
  readonly #faults: readonly { heal(): void }[];
  #isHealed = false;

  constructor(stage: Stage, random: SeededRandom) {
    const { system, living } = stage;
    const { links, queue, plan } = system;
    this.#stage = stage;
    this.#random = random;
    const nodes = new Map(living.map((world) => [world, new Faults(world, random.fork())]));
    const crash = (world: World): void => nodes.get(world)?.crashAll();
    const between = links === null ? [] : [new LinkFaults(system, links, { random: random.fork(), crash })];
    this.#faults = [...between, ...nodes.values()];
    if (randomChance(random, 0.5)) queue.after(randomInt(random, 1, plan.safetyMs / 2), () => this.#silencePartition());
  }

  heal(): void {
    this.#isHealed = true;
    for (const faults of this.#faults) faults.heal();
    for (const { network } of this.#stage.living) network.silencedPartition = null;
  }

  /** Lets the other regions fall behind `world` for a while. */
  delayLinksFrom({ region }: World, forMs: number): void {
    const { links, queue, trace } = this.#stage.system;
    if (links === null || this.#isHealed) return;
    trace.line(`fault links from ${region} are cut for ${forMs} ms`);
    for (const [from, to] of links.pairs.filter(([one]) => one === region)) {
      links.cut(from, to);
      queue.after(forMs, () => this.#isHealed || links.heal(from, to));
    }
  }

  #silencePartition(): void {
    const { queue, trace, sometimes, plan } = this.#stage.system;
    const world = this.#stage.living.find(({ members }) => members.size > 1);
    if (world === undefined || this.#isHealed) return;
    const [partition, forMs] = [
      randomInt(this.#random, 0, plan.partitionCount - 1),
      randomInt(this.#random, 300, 2_000),
    ];
    trace.line(`fault partition ${partition} of ${world.region} has no quorum for ${forMs} ms`);
    sometimes.saw('partition without a quorum');
    world.network.silencedPartition = partition;
    queue.after(forMs, () => this.#isHealed || (world.network.silencedPartition = null));
  }
}

interface InstanceFaultsOptions {
  readonly stage: Stage;
  readonly random: SeededRandom;
  readonly writers: Writers;
  readonly delayLinksFrom: ClusterFaults['delayLinksFrom'];
}

/** Starts an instance at a random moment, and then crashes it and cuts it off until the run stops. It is up and connected afterwards. */
export async function disturb(host: Host, options: InstanceFaultsOptions): Promise<void> {
  const { stage, random, writers, delayLinksFrom } = options;
  const { plan, fleet, system } = stage;
  const { name, home } = host.shape;
  const wait = (msMin: number, msMax: number): Promise<unknown> =>
    stage.until(() => fleet.isStopped, randomInt(random, msMin, msMax));
  const start = (): void => {
    if (randomChance(random, 0.5)) writers.hurry();
    host.start();
  };
  const restart = async (): Promise<void> => {
    if (!plan.hasRestarts) return;
    // Half of the crashes come just after a switch, when the disk is most likely to be behind.
    if (randomChance(random, 0.5))
      await Promise.race([new Promise<void>((resolve) => (host.onRun = resolve)), wait(300, 600)]);
    await stage.sleep(randomInt(random, 0, 5));
    host.crash();
    await stage.sleep(randomInt(random, 1, randomPick(random, [10, 500])));
    start();
  };
  const cutOff = async (worlds: readonly World[]): Promise<void> => {
    system.trace.line(`fault ${name} cannot reach ${worlds.map(({ region }) => region).join(' ')}`);
    host.setUnreachable(worlds);
    host.rejectsCandidates = randomChance(random, 0.5);
    await wait(0, 1_000);
    if (randomChance(random, 0.6)) await restart();
    await wait(700, 1_500);
    system.trace.line(`${name} can reach all regions`);
    host.setUnreachable([]);
    host.rejectsCandidates = false;
  };
  await stage.sleep(randomInt(random, 0, randomPick(random, [100, 1_500])));
  start();
  for (await wait(300, 2_500); !fleet.isStopped; await wait(300, 2_500)) {
    const fault = plan.hasOutages ? randomPick(random, ['restart', 'failover', 'failover', 'isolation']) : 'restart';
    if (fault === 'restart') await restart();
    else if (fault === 'isolation' || system.worlds.length === 1) await cutOff(system.worlds);
    else {
      if (randomChance(random, 0.6)) delayLinksFrom(home, randomInt(random, 1_500, 3_000));
      writers.hurry();
      await wait(200, 600);
      await cutOff([home]);
    }
  }
}
