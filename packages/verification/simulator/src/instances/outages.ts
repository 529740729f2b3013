import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import { partitionCountIn } from '../splits.ts';
import type { World } from '../world.ts';
import type { Host } from './host.ts';
import type { Stage } from './stage.ts';
import type { Writers } from './writers.ts';

/** Lets regions and single partitions fall behind, from construction until {@link heal}. */
export class Lags {
  readonly #stage: Stage;
  readonly #random: SeededRandom;
  /** The functions that end the current faults. */
  readonly #remedies = new Set<() => void>();
  #isHealed = false;

  constructor(stage: Stage, random: SeededRandom) {
    const { system, plan } = stage;
    this.#stage = stage;
    this.#random = random;
    if (plan.cutsNodes && randomChance(random, 0.5))
      system.queue.after(randomInt(random, 1, Math.floor(plan.durationMs / 2)), () => this.#silencePartition());
  }

  heal(): void {
    this.#isHealed = true;
    for (const remedy of this.#remedies) remedy();
    this.#remedies.clear();
  }

  /** Lets the other regions fall behind `world` for a while. */
  delayLinksFrom({ region }: World, forMs: number): void {
    const { links, trace } = this.#stage.system;
    if (links === null || this.#isHealed || !this.#stage.plan.cutsLinks) return;
    trace.line(`fault links from ${region} are cut for ${forMs} ms`);
    for (const [from, to] of links.pairs.filter(([one]) => one === region)) {
      links.cut(from, to);
      this.#endAfter(forMs, () => links.heal(from, to));
    }
  }

  #silencePartition(): void {
    const { trace, sometimes } = this.#stage.system;
    const world = this.#stage.living.find(({ members }) => members.size > 1);
    if (world === undefined || this.#isHealed) return;
    const partition = randomInt(this.#random, 0, partitionCountIn(world) - 1);
    const forMs = randomInt(this.#random, 300, 2_000);
    trace.line(`fault partition ${partition} of ${world.region} has no quorum for ${forMs} ms`);
    sometimes.saw('partition without a quorum');
    world.network.silencedPartition = partition;
    this.#endAfter(forMs, () => (world.network.silencedPartition = null));
  }

  #endAfter(forMs: number, remedy: () => void): void {
    this.#remedies.add(remedy);
    this.#stage.system.queue.after(forMs, () => this.#remedies.delete(remedy) && remedy());
  }
}

interface InstanceFaultsOptions {
  readonly stage: Stage;
  readonly random: SeededRandom;
  readonly writers: Writers;
  readonly delayLinksFrom: Lags['delayLinksFrom'];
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
