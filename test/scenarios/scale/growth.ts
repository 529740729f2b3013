import { nodeId } from '@skerry/base';
import type { Client } from '@skerry/client';
import type { RegionNode } from '../../support/harness/node.ts';
import { withRegion, type Region } from '../../support/harness/region.ts';
import { pause, until } from '../../support/harness/until.ts';
import { dumpsOf, judgeRound } from '../lib/judge.ts';
import { Load, type Acknowledgement } from '../lib/load.ts';
import { percentiles, type Figure, type Scenario } from '../lib/scenario.ts';

const partitions = 16;
const copies = 3;
const beforeMs = 5_000;
const patienceMs = 180_000;
const values = { count: 2_000, bytes: 10_000 };

/** A three-node region grows to six nodes and shrinks back to three while clients keep writing. */
export const growth: Scenario = {
  name: 'growth',
  summary: `${partitions} partitions on ${copies} of three nodes, then of six, then of three again, under load from 50 clients: no call fails`,
  trials: 1,
  run: ({ say, short = false }) =>
    withRegion({ nodes: 3, spares: 3, settings: { partitions, replication: copies } }, async (region) => {
      const violations: string[] = [];
      const figures: Figure[] = [];
      const [first] = region.nodes as [RegionNode];
      const operator = await region.client([first]);
      const count = short ? values.count / 10 : values.count;
      await fill(operator, count);
      const load = await Load.connect(region, short ? { clients: 10 } : {});
      const measure = async (name: string, act: () => Promise<void>): Promise<void> => {
        await load.begin(`${name}/`);
        await pause(short ? 500 : beforeMs);
        const startMs = performance.now();
        const sentBefore = await sentBytes(region);
        await act();
        const tookMs = performance.now() - startMs;
        const moved = (await sentBytes(region)) - sentBefore;
        await load.everyone(performance.now());
        const round = await load.end();
        const problems = judgeRound(round, await dumpsOf(region, `${name}/`));
        violations.push(...problems.map((problem) => `${name}: ${problem}`));
        const took = ({ sentMs, atMs }: Acknowledgement): number => atMs - sentMs;
        figures.push(
          { name: `${name}: duration`, value: tookMs, unit: 'ms' },
          ...percentiles(
            `${name}: a write before`,
            round.acknowledgements.filter(({ atMs }) => atMs < startMs).map(took),
          ),
          ...percentiles(
            `${name}: a write meanwhile`,
            round.acknowledgements.filter(({ sentMs }) => sentMs >= startMs).map(took),
          ),
          { name: `${name}: sent between nodes`, value: moved / 2 ** 20, unit: 'MiB' },
          { name: `${name}: the least there is to send`, value: leastBytes(count) / 2 ** 20, unit: 'MiB' },
        );
        say(`${name}: ${(tookMs / 1_000).toFixed(1)} s; ${await describe(region)}`);
      };
      const spares = region.nodes.slice(3);
      await measure('three more', async () => {
        for (const node of spares) node.start();
        await region.listening(spares);
        const add = spares.map(({ name, peerUrl, clientUrl, adminUrl }) => ({
          node: nodeId(name),
          peerUrl,
          clientUrl,
          adminUrl,
          learner: false,
          replica: null,
        }));
        await operator.changeMembers({ add, remove: [] });
        await until('each node to have its share', async () => (await sharesOf(region)).every(isHalf), patienceMs);
      });
      await measure('back to three', async () => {
        for (const { name } of spares) await operator.changeMembers({ add: [], remove: [nodeId(name)] });
        for (const node of spares) await node.stop();
      });
      return { figures, violations };
    }),
};

async function fill(client: Client, count: number): Promise<void> {
  const value = 'x'.repeat(values.bytes);
  for (let from = 0; from < count; from += 50)
    await Promise.all(Array.from({ length: 50 }, (_, i) => client.set(`data/${from + i}`, value)));
}

/** Three nodes get half of all partitions each, and partition 0, which is on every node. */
function leastBytes(count: number): number {
  return ((copies * (partitions - 1)) / 2 / partitions + 3 / partitions) * count * values.bytes;
}

/** Partitions that each node has. */
async function sharesOf({ running }: Region): Promise<number[]> {
  const statuses = await Promise.all(running.map((node) => node.status()));
  return statuses.map((status) => status?.partitions.filter(({ role }) => role !== 'elsewhere').length ?? 0);
}

/** Of those that are placed, no node has more than 1.25 times the mean. */
function isHalf(share: number): boolean {
  return share > 1 && share - 1 <= Math.ceil(((partitions - 1) / 2) * 1.25);
}

async function sentBytes({ running }: Region): Promise<number> {
  const texts = await Promise.all(running.map(async ({ adminUrl }) => (await fetch(`${adminUrl}/metrics`)).text()));
  return texts.reduce(
    (sum, text) => sum + Number(/^skerry_snapshot_sent_bytes_total\S* (\S+)$/m.exec(text)?.[1] ?? 0),
    0,
  );
}

async function describe(region: Region): Promise<string> {
  const shares = await sharesOf(region);
  return region.running.map(({ name }, at) => `${name} has ${shares[at]}`).join(', ');
}
