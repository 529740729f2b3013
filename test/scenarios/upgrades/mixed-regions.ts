import { skerryBin } from '../../support/harness/cli.ts';
import { withCluster, type Cluster } from '../../support/harness/cluster.ts';
import type { Region } from '../../support/harness/region.ts';
import { pause, until } from '../../support/harness/until.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { binOf, previousRelease, whyNoBuilds, type Release } from '../../support/harness/builds.ts';
import { Clocks, hasFaketime } from '../lib/clocks.ts';
import { fill, missing } from '../lib/kept.ts';
import { connectLoad, failuresOf, rollTo } from '../lib/rolling-upgrade.ts';
import { report, type Report, type Scenario } from '../lib/scenario.ts';

const daySeconds = 86_400;
const tombstoneKeepMs = 500;
/** The small log limit truncates the region logs while the regions are partitioned, which forces anti-entropy. */
const settings = { partitions: 2, timing: { tombstoneKeepMs }, limits: { regionLogBytesMax: 2_000 } };
const keysPerRound = 60;

/** Fault F13: regions are upgraded one after the other (docs/upgrading.md). */
export const mixedRegions: Scenario = {
  name: 'mixed-regions',
  summary: `two regions of ${previousRelease} are upgraded under load, a day apart by their clocks, and one goes back: no call fails`,
  trials: 1,
  run: async ({ say, link = 'direct' }) => {
    const skipped = hasFaketime ? whyNoBuilds(previousRelease) : 'there is no faketime';
    if (skipped !== null) return { figures: [], violations: [], skipped };
    const folder = createTestDirectory('clocks');
    const clocks = new Clocks(folder);
    try {
      const bin = await binOf(previousRelease);
      return await withCluster({ sizes: [3, 3], link, bin, settings, env: (node) => clocks.env(node) }, (cluster) =>
        run(cluster, { clocks, say }),
      );
    } finally {
      removeTestDirectory(folder);
    }
  },
};

async function run(
  cluster: Cluster,
  { clocks, say }: { clocks: Clocks; say: (line: string) => void },
): Promise<Report> {
  const [first, second] = [cluster.region(0), cluster.region(1)];
  const rounds = new Rounds(cluster, say);
  await rounds.play(`both on ${previousRelease}`);
  const kept = await fill(first);
  for (const node of first.nodes) if (!node.isRunning) node.start();
  await cluster.joined();
  await roll(first, 'this version', rounds);
  await rounds.play('two versions');
  const before = await exchangesIn(cluster);
  await rounds.play('two versions, apart', { apart: async () => {} });
  const after = await exchangesIn(cluster);
  // Over NATS, the broker still has the entries that the regions have trimmed.
  if (cluster.broker === null && after.some((count, at) => count === before[at]))
    rounds.problems.push('a region compared no state with the other version');
  for (const { name } of cluster.nodes) clocks.set(name, daySeconds);
  for (const node of cluster.nodes)
    await until('the next day', async () => (await node.wallMs()) > Date.now() + 500 * daySeconds);
  await rounds.play('two versions, a day later');
  await roll(second, 'this version', rounds);
  await rounds.play('both on this version, evicted by each other', {
    apart: async () => {
      await (await first.leader()).order('/admin/regions', { evict: second.name });
      await (await second.leader()).order('/admin/regions', { evict: first.name });
    },
  });
  await roll(second, previousRelease, rounds);
  const problems = [...rounds.problems, ...(await missing(first, kept))];
  const [here, there] = await Promise.all([first, second].map(keptIn));
  if (here !== there) problems.push(`the data of ${previousRelease} is ${here} in one region, ${there} in the other`);
  return report([{ name: 'writes and deletes', value: rounds.writes, unit: 'count' }], problems.slice(0, 20));
}

/** Restarts the nodes of a region on another version under load, and plays a round after each node. */
async function roll(region: Region, version: Release | 'this version', rounds: Rounds): Promise<void> {
  const bin = version === 'this version' ? skerryBin : await binOf(version);
  const load = await connectLoad(region);
  for (const node of region.nodes) {
    const step = `${node.name} runs ${version}`;
    await load.begin(`load/${step}/`);
    await rollTo(bin, [node], load);
    rounds.problems.push(...(await failuresOf(await load.end(), region)).map((failure) => `${step}: ${failure}`));
    await rounds.play(step);
  }
}

/** Each region writes keys of its own, and deletes half of what the other one wrote in the round before. */
class Rounds {
  readonly problems: string[] = [];
  writes = 0;
  readonly #cluster: Cluster;
  readonly #say: (line: string) => void;
  readonly #wanted: Set<string> = new Set();
  #round = 0;

  constructor(cluster: Cluster, say: (line: string) => void) {
    this.#cluster = cluster;
    this.#say = say;
  }

  /** `apart`: the regions do not reach each other meanwhile, and this is done first. */
  async play(name: string, { apart }: { apart?: () => Promise<void> } = {}): Promise<void> {
    const cluster = this.#cluster;
    this.#round++;
    if (apart !== undefined) {
      await cluster.isolate(cluster.region(0));
      await apart();
    }
    await Promise.all(cluster.regions.map((region, side) => this.#write(region, side)));
    // Logs are cut, and tombstones forgotten if nobody is waited for.
    if (apart !== undefined) await pause(6 * tombstoneKeepMs);
    await cluster.heal();
    await cluster.joined();
    await cluster.level();
    for (const region of cluster.regions) await this.#check(region, name);
    this.#say(`${name}: ${this.problems.length} violations so far`);
  }

  async #write(region: Region, side: number): Promise<void> {
    const db = await region.client(region.nodes, { failover: false });
    for (let index = 0; index < keysPerRound; index++) {
      const key = `round/${this.#round}/${side}/${index}`;
      const { receipt } = await db.set(key, key, { consistent: index % 3 > 0 });
      if (receipt !== undefined) await db.receipt(receipt).wait();
      this.#wanted.add(key);
      const old = `round/${this.#round - 1}/${1 - side}/${index}`;
      const isDeleted = index % 2 === 0 && this.#wanted.delete(old);
      if (isDeleted) await db.delete(old);
      this.writes += isDeleted ? 2 : 1;
    }
    await db.close();
  }

  async #check(region: Region, round: string): Promise<void> {
    const db = await region.client(region.nodes, { failover: false });
    const found = new Set<string>();
    for await (const { key, value } of db.entries('round/')) if (value === key) found.add(key);
    await db.close();
    for (const key of this.#wanted) if (!found.has(key)) this.problems.push(`${round}: ${region.name} lacks ${key}`);
    for (const key of found)
      if (!this.#wanted.has(key)) this.problems.push(`${round}: ${key} is back in ${region.name}`);
  }
}

function exchangesIn({ regions }: Cluster): Promise<number[]> {
  const ofRegion = async ({ nodes }: Region): Promise<number> =>
    (await Promise.all(nodes.map((node) => node.metric('skerry_region_exchanges_total')))).reduce((a, b) => a + b);
  return Promise.all(regions.map(ofRegion));
}

/** Keys, versions and values of all types. */
async function keptIn(region: Region): Promise<string> {
  const { entries } = await (await region.client(region.nodes, { failover: false })).list('kept/');
  return JSON.stringify(entries, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value));
}
