import { nodeId } from '@skerry/base';
import { connect, type Client } from '@skerry/client';
import { skerryBin } from '../../support/harness/cli.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { withRegion, type Region } from '../../support/harness/region.ts';
import { pause, until } from '../../support/harness/until.ts';
import { binOf, loadConnect, previousRelease, whyNoBuilds } from '../../support/harness/builds.ts';
import { dumpsOf, judgeRound } from '../lib/judge.ts';
import { Load, type Acknowledgement } from '../lib/load.ts';
import { percentiles, type Figure, type Scenario } from '../lib/scenario.ts';

const partitions = 8;
const keyCount = 100_000;
const patienceMs = 120_000;
const upgraded = { bin: skerryBin, args: ['--replication', '3'] };

/**
 * One partition that the previous release filled splits into eight on five nodes, while clients of both versions keep
 * working. The short variant uses only this version, so that it needs neither the git history nor the network.
 */
export const split: Scenario = {
  name: 'split',
  summary: `one partition with ${keyCount} keys, stored by version ${previousRelease}, splits to ${partitions} and spreads over five nodes, under load: no call fails`,
  trials: 1,
  run: async ({ say, short = false }) => {
    const skipped = short ? null : whyNoBuilds(previousRelease);
    if (skipped !== null) return { figures: [], violations: [], skipped };
    const count = short ? keyCount / 20 : keyCount;
    const bin = short ? skerryBin : await binOf(previousRelease);
    const connectProgram = short ? connect : await loadConnect(previousRelease);
    return withRegion({ bin, spares: 2, settings: { partitions: 1 } }, async (region) => {
      await fill(await region.client(), count);
      for (const node of region.running) {
        await node.stop();
        node.start(upgraded);
        await region.ready();
      }
      say(`${count} keys are stored, and the nodes upgraded`);
      const operator = await region.client(region.nodes.slice(0, 1));
      const load = await Load.connect(region, { clients: short ? 5 : 20 });
      const program = await startProgram(connectProgram, region);
      const figures: Figure[] = [];
      const violations: string[] = [];
      const measure = async (name: string, act: () => Promise<void>): Promise<void> => {
        const judged = await underLoad({ name, load, region, calmMs: short ? 500 : 5_000 }, act);
        figures.push(...judged.figures);
        violations.push(...judged.violations);
        say(`${name}: nodes have ${(await sharesOf(region)).join(', ')} partitions`);
      };
      await measure('split', () => operator.splitPartitions(partitions));
      await measure('spread', () => spread(region, operator));
      violations.push(...(await program.end()), ...(await missing(operator, count)));
      return { figures, violations };
    });
  },
};

const valueOf = (number: number): string => `${number}`.padEnd(256, '.');

async function fill(client: Client, count: number): Promise<void> {
  for (let from = 0; from < count; from += 500)
    await Promise.all(Array.from({ length: 500 }, (_, i) => client.set(`data/${from + i}`, valueOf(from + i))));
}

async function missing(client: Client, count: number): Promise<string[]> {
  const found: string[] = [];
  for await (const { key, value } of client.entries('data/'))
    if (value === valueOf(Number(key.slice('data/'.length)))) found.push(key);
  const isWhole = found.length === count && new Set(found).size === count;
  return isWhole ? [] : [`of ${count} keys, ${found.length} are listed with their values`];
}

async function underLoad(
  { name, load, region, calmMs }: { name: string; load: Load; region: Region; calmMs: number },
  act: () => Promise<void>,
): Promise<{ figures: Figure[]; violations: string[] }> {
  await load.begin(`${name}/`);
  await pause(calmMs);
  const startMs = performance.now();
  await act();
  const tookMs = performance.now() - startMs;
  await load.everyone(performance.now());
  const round = await load.end();
  const took = (isMeant: (one: Acknowledgement) => boolean): number[] =>
    round.acknowledgements.filter(isMeant).map(({ sentMs, atMs }) => atMs - sentMs);
  return {
    violations: judgeRound(round, await dumpsOf(region, `${name}/`)).map((problem) => `${name}: ${problem}`),
    figures: [
      { name: `${name}: duration`, value: tookMs, unit: 'ms' },
      ...percentiles(
        `${name}: a write before`,
        took(({ atMs }) => atMs < startMs),
      ),
      ...percentiles(
        `${name}: a write meanwhile`,
        took(({ sentMs }) => sentMs >= startMs),
      ),
    ],
  };
}

async function spread(region: Region, operator: Client): Promise<void> {
  const spares = region.nodes.slice(3);
  for (const node of spares) node.start(upgraded);
  await region.listening(spares);
  const specOf = ({ name, peerUrl, clientUrl, adminUrl }: RegionNode) => ({
    node: nodeId(name),
    peerUrl,
    clientUrl,
    adminUrl,
  });
  await operator.changeMembers({
    add: spares.map((node) => ({ ...specOf(node), learner: false, replica: null })),
    remove: [],
  });
  const isSpread = (shares: readonly number[]): boolean =>
    // Partition 0 is on every node, the others on three; no node has more than 1.25 times the mean of those.
    shares.reduce((a, b) => a + b) === 5 + 3 * (partitions - 1) && shares.every((share) => share > 1 && share <= 7);
  await until('each node to have its share', async () => isSpread(await sharesOf(region)), patienceMs);
}

async function sharesOf({ running }: Region): Promise<number[]> {
  const statuses = await Promise.all(running.map((node) => node.status()));
  return statuses.map((status) => status?.partitions.filter(({ role }) => role !== 'elsewhere').length ?? 0);
}

/** Starts a program that counts with and without a quorum, and keeps keys on a lease. `end` returns its problems. */
async function startProgram(connectProgram: typeof connect, region: Region): Promise<{ end: () => Promise<string[]> }> {
  const db = await connectProgram({ endpoints: region.running.map(({ clientUrl }) => clientUrl) });
  const keys = Array.from({ length: 16 }, (_, i) => `program/${i}`);
  const lease = await db.lease(20_000, { key: 'program/lease' });
  for (const key of keys) await db.set(`${key}/leased`, 'there', { lease: lease.id });
  const ended = new AbortController();
  const counting = (async (): Promise<number> => {
    let rounds = 0;
    for (; !ended.signal.aborted; rounds++) {
      await Promise.all(keys.map((key, i) => db.counter(key).add(1, { consistent: (i + rounds) % 2 === 0 })));
      await pause(50);
    }
    return rounds;
  })();
  // It is awaited at the end.
  counting.catch(() => {});
  const leased = async (): Promise<number> =>
    (await Promise.all(keys.map((key) => db.get(`${key}/leased`)))).filter(({ value }) => value !== null).length;
  return {
    async end() {
      ended.abort();
      const rounds = await counting;
      const totals = await Promise.all(keys.map(async (key) => Number((await db.counter(key).get()).value)));
      const kept = await leased();
      await lease.revoke();
      const left = await leased();
      await db.close();
      return [
        ...(totals.every((total) => total === rounds)
          ? []
          : [`the program counted to ${rounds}, and reads ${totals.join()}`]),
        ...(kept === keys.length && left === 0
          ? []
          : [`of ${keys.length} keys its lease kept ${kept}, and left ${left} behind`]),
      ];
    },
  };
}
