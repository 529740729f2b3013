import type { Client } from '@skerry/client';
import type { RegionNode } from '../../../support/harness/node.ts';
import { withRegion, type Region } from '../../../support/harness/region.ts';
import { pause, until } from '../../../support/harness/until.ts';
import { within } from '../../lib/expect.ts';
import { inParallel } from '../../lib/in-parallel.ts';
import { peakMiB } from '../../lib/memory.ts';
import { report, type Figure, type Report } from '../../lib/scenario.ts';
import { besideWriter, type Phase } from './other-writer.ts';
import { keyCount, prefix, Tally, valueOf, type Instance, type Join } from './workload.ts';

const joiningAtOnce = 2_000;
/** These writes follow the kill, while the instances move. */
const writesAfterKill = 3;
const writeEveryMs = 500;
const hungMs = 120_000;

export interface FleetOptions {
  readonly count: number;
  readonly join: Join;
  readonly urlOf: (node: RegionNode) => Promise<string>;
}

/** Instances join three nodes and get a write. Then the leader is killed, and they must get the writes that follow. */
export function runFleet(options: FleetOptions): Promise<Report> {
  return withRegion({ settings: { etcdPort: 0 } }, async (region) => {
    const leader = await region.leader();
    // If an election makes one of these nodes the leader, it is killed, and the client must continue on the other.
    const client = await region.client(region.others(leader), { discover: false });
    await inParallel({ count: keyCount, open: 16 }, (index) => client.set(`${prefix}${index}`, valueOf(0)));
    const fleet = new Fleet(client, options);
    try {
      return await besideWriter(region.others(leader), (phase) => joinAndFailOver(region, fleet, phase));
    } finally {
      await fleet.close();
    }
  });
}

async function joinAndFailOver(region: Region, fleet: Fleet, phase: Phase): Promise<Report> {
  const term = await region.term();
  const figures: Figure[] = [await phase('joining', () => within('joining', hungMs, fleet.join(region.nodes)))];
  if (fleet.tally.problems.length > 0) return report(figures, fleet.tally.problems);
  figures.push(await phase('one write to all', () => fleet.writeToAll(1)));
  const termAtKill = await region.term();
  const leader = await region.leader();
  const leaderMiB = peakMiB(leader);
  await leader.kill();
  figures.push(
    await phase('failover', () => fleet.writeToAll(writesAfterKill)),
    { name: 'elections before the kill', value: termAtKill - term, unit: 'count', max: 0 },
    { name: 'elections after the kill', value: (await region.term()) - termAtKill, unit: 'count' },
    {
      name: 'peak memory of a node',
      value: Math.max(leaderMiB, ...region.running.map(peakMiB)),
      unit: 'MiB',
      max: 1_024,
    },
  );
  region.requireNoCrash();
  return report(figures, fleet.tally.problems);
}

class Fleet {
  readonly tally = new Tally();
  readonly #client: Client;
  readonly #options: FleetOptions;
  readonly #instances: Instance[] = [];
  #sequence = 0;

  constructor(client: Client, options: FleetOptions) {
    this.#client = client;
    this.#options = options;
  }

  /** Every instance knows all nodes. The instances take all orders of them in turn. */
  async join(nodes: readonly RegionNode[]): Promise<void> {
    const { count, join, urlOf } = this.#options;
    const urls = await Promise.all(nodes.map(urlOf));
    const orders = [urls, urls.toReversed()].flatMap((order) =>
      order.map((_, first) => [...order.slice(first), ...order.slice(0, first)]),
    );
    await inParallel({ count, open: joiningAtOnce }, async (index) => {
      this.#instances.push(await join(orders[index % orders.length] as string[], this.tally));
    });
  }

  /** Resolves when every instance has the last write, or one has failed. */
  async writeToAll(writeCount: number): Promise<void> {
    for (let index = 0; index < writeCount; index++) {
      if (index > 0) await pause(writeEveryMs);
      await this.#client.set(`${prefix}${index}`, valueOf(++this.#sequence));
    }
    const { tally } = this;
    const isDone = (): boolean => tally.receiversOf(this.#sequence) === this.#options.count;
    await until(`write ${this.#sequence} to reach all instances`, () => isDone() || tally.problems.length > 0, hungMs);
  }

  async close(): Promise<void> {
    await Promise.all(this.#instances.map(async (instance) => instance.close()));
  }
}
