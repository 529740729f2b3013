import { skerryBin } from '../../support/harness/cli.ts';
import { withCluster, type Cluster } from '../../support/harness/cluster.ts';
import { binOf, previousRelease, whyNoBuilds } from '../../support/harness/builds.ts';
import { inParallel } from '../lib/in-parallel.ts';
import { report, type Figure, type Scenario } from '../lib/scenario.ts';

const keyCount = 10_000;
const value = 'v'.repeat(256);
const names = ['consistent sets', 'quorum-less sets, until all are promoted', 'catch-up of a region'];

/** One for each of the names; each gives the milliseconds that it took. */
type Steps = readonly (() => Promise<number>)[];

export const besideReleased: Scenario = {
  name: 'beside-released',
  summary: `sets with and without a quorum, and the catch-up of a region, run at least 0.9 times as fast as with version ${previousRelease}`,
  trials: 9,
  run: async ({ trials, say, short = false }) => {
    const skipped = whyNoBuilds(previousRelease);
    if (skipped !== null) return { figures: [], violations: [], skipped };
    const count = short ? 1_000 : 30_000;
    return withCluster({ sizes: [3, 3], bin: await binOf(previousRelease) }, (released) =>
      withCluster({ sizes: [3, 3], bin: skerryBin }, async (own) => {
        const builds = { released: await stepsOf(released, count), own: await stepsOf(own, count) };
        const rounds: number[][] = [];
        for (let round = 0; round <= trials; round++) rounds.push(await inTurns(builds, round % 2 === 0));
        for (const [round, ratios] of rounds.entries())
          say(`${round === 0 ? 'just started, not counted' : `round ${round}`}: ${ratios.map(toText).join(', ')}`);
        return report(
          names.map((name, at) => medianOf(name, rounds.slice(1), at)),
          [],
        );
      }),
    );
  },
};

/** The speed of a shared machine changes within seconds: so each step of one build comes right behind the same of the other. */
async function inTurns(builds: Record<'released' | 'own', Steps>, isOwnFirst: boolean): Promise<number[]> {
  const ratios: number[] = [];
  for (const at of names.keys()) {
    const tookMs = { released: Number.NaN, own: Number.NaN };
    for (const build of isOwnFirst ? (['own', 'released'] as const) : (['released', 'own'] as const))
      tookMs[build] = (await builds[build][at]?.()) ?? Number.NaN;
    ratios.push(tookMs.own / tookMs.released);
  }
  return ratios;
}

/** The second region is cut off while the first one is measured, and has all of that to catch up with. */
async function stepsOf(cluster: Cluster, count: number): Promise<Steps> {
  const home = cluster.region(0);
  const db = await home.client(home.nodes, { failover: false });
  const write = async (consistent: boolean): Promise<void> => {
    await inParallel({ count, open: 256 }, (index) => db.set(`key/${index % keyCount}`, value, { consistent }));
    await home.settled();
  };
  return [
    () => cluster.isolate(home).then(() => timed(() => write(true))),
    () => timed(() => write(false)),
    () => cluster.heal().then(() => timed(() => cluster.level())),
  ];
}

function medianOf(name: string, rounds: readonly (readonly number[])[], at: number): Figure {
  const sorted = rounds.map((ratios) => ratios[at] ?? Number.NaN).sort((a, b) => a - b);
  const median = sorted[sorted.length >> 1] ?? Number.NaN;
  return {
    name: `${name}: time relative to version ${previousRelease}, median`,
    value: median,
    unit: 'times',
    max: 1.11,
  };
}

function toText(ratio: number): string {
  return ratio.toFixed(2);
}

async function timed(run: () => Promise<void>): Promise<number> {
  const startMs = performance.now();
  await run();
  return performance.now() - startMs;
}
