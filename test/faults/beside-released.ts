import { commits, whyNoBuilds, withBuilds } from './lib/builds.ts';
import { withCluster, type Cluster } from './lib/cluster.ts';
import { inParallel } from './lib/in-parallel.ts';
import { skerryBin } from './lib/region-node.ts';
import { report, type Figure, type Scenario } from './lib/scenario.ts';

const load = { count: 30_000, open: 256 };
const keyCount = 10_000;
const value = 'v'.repeat(256);
const names = ['consistent sets', 'quorum-less sets, until all are promoted', 'catch-up of a region'];

export const besideReleased: Scenario = {
  name: 'beside-released',
  summary: 'sets with and without a quorum, and the catch-up of a region, take no longer than with the released build',
  trials: 3,
  run: async ({ trials, say }) => {
    const skipped = whyNoBuilds();
    if (skipped !== null) return { figures: [], violations: [], skipped };
    return withBuilds([commits.released], async ([released = '']) => {
      const ratios: number[][] = [];
      for (let trial = 0; trial < trials; trial++) {
        const took = new Map<string, readonly number[]>();
        for (const bin of trial % 2 === 0 ? [released, skerryBin] : [skerryBin, released]) {
          const { times } = await withCluster({ sizes: [3, 3], bin }, measure);
          took.set(bin, times);
          say(`${bin === released ? 'released' : 'this one'}: ${times.map(Math.round).join(', ')} ms`);
        }
        ratios.push(names.map((_, at) => (took.get(skerryBin)?.[at] ?? 0) / (took.get(released)?.[at] ?? 0)));
      }
      return report(
        names.map((name, at) =>
          medianOf(
            name,
            ratios.map((ofTrial) => ofTrial[at] ?? Number.NaN),
          ),
        ),
        [],
      );
    });
  },
};

function medianOf(name: string, ratios: readonly number[]): Figure {
  const value = ratios.toSorted((a, b) => a - b)[ratios.length >> 1] ?? Number.NaN;
  return { name: `${name}: time against the released build's, median`, value, unit: 'times', max: 1 };
}

/** The second region is cut off while the first one is measured, and has all of that to catch up with. */
async function measure(cluster: Cluster): Promise<{ times: number[]; violations: string[] }> {
  const home = cluster.region(0);
  const db = await home.client(home.nodes, { failover: false });
  const write = async (consistent: boolean): Promise<void> => {
    await inParallel(load, (index) => db.set(`key/${index % keyCount}`, value, { consistent }));
    await home.settled();
  };
  // Code that has just started is slow in both builds.
  for (const consistent of [true, false]) await write(consistent);
  await cluster.level();
  await cluster.isolate(home);
  const times = [await timed(() => write(true)), await timed(() => write(false))];
  await cluster.heal();
  times.push(await timed(() => cluster.level()));
  return { times, violations: [] };
}

async function timed(run: () => Promise<void>): Promise<number> {
  const startMs = performance.now();
  await run();
  return performance.now() - startMs;
}
