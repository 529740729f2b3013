import { execFile } from 'node:child_process';
import { skerryBin } from '../../support/harness/cli.ts';
import { withCluster, type Cluster } from '../../support/harness/cluster.ts';
import { hasNatsServer } from '../../support/harness/nats-broker.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import type { Region } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';
import { binOf, previousRelease, whyNoBuilds } from '../../support/harness/builds.ts';
import { setUpDelivery } from '../lib/delivery.ts';
import { FeatureLoad, type Author } from '../lib/feature-load.ts';
import { OpenRollout } from '../lib/open-rollout.ts';
import { restartOn } from '../lib/rolling-upgrade.ts';
import { report, type Report, type Scenario } from '../lib/scenario.ts';

const bootstrapToken = 'only-for-this-scenario';

/** Fault F13: the whole procedure of docs/upgrading.md. */
export const finalizedUpgrade: Scenario = {
  name: 'finalized-upgrade',
  summary: `three regions of ${previousRelease} with schemas, JWTs and an open rollout are upgraded under load, one node goes back and forward, and they are finalized: no call fails`,
  trials: 1,
  run: async ({ say, link = 'direct', short = false }) => {
    const skipped = link === 'nats' && !hasNatsServer ? 'there is no nats-server' : whyNoBuilds(previousRelease);
    if (skipped !== null) return { figures: [], violations: [], skipped };
    const sizes = short ? [3, 3] : [3, 3, 3];
    const options = { sizes, link, bin: await binOf(previousRelease), settings: { partitions: 2, bootstrapToken } };
    return withCluster(options, async (cluster) => {
      const author = await prepare(cluster, options.bin);
      const load = new FeatureLoad(cluster, author);
      const rollout = new OpenRollout(cluster, { bin: options.bin, accessToken: author.accessToken });
      try {
        return await upgrade(cluster, { load, rollout, say });
      } finally {
        await Promise.all([load.close(), rollout.close()]);
      }
    });
  },
};

/** Runs this version's CLI, and resolves to its exit code and all of its output. */
function skerry({ nodes }: Region, line: string): Promise<{ readonly code: number; readonly text: string }> {
  const args = [
    skerryBin,
    ...line.split(' '),
    '--endpoint',
    nodes[0]?.clientUrl ?? '',
    '--access-token',
    bootstrapToken,
  ];
  return new Promise((resolve) => {
    execFile(process.execPath, args, (error, out, err) => resolve({ code: Number(error?.code ?? 0), text: out + err }));
  });
}

/** Waits for the voters and the cluster version, and resolves to the callers' identity. */
async function prepare(cluster: Cluster, bin: string): Promise<Author> {
  const first = cluster.region(0);
  const db = await first.client(first.nodes, { accessToken: bootstrapToken });
  const voterCount = async (): Promise<number> => (await db.voters()).voters.filter(({ counts }) => counts).length;
  await until('every region to vote', async () => (await voterCount()) === cluster.regions.length);
  const author = await setUpDelivery(first, { bin, accessToken: bootstrapToken });
  await cluster.level();
  return author;
}

interface Activity {
  readonly load: FeatureLoad;
  readonly rollout: OpenRollout;
  readonly say: (line: string) => void;
}

async function upgrade(cluster: Cluster, { load, rollout, say }: Activity): Promise<Report> {
  const { problems } = load;
  const [first, second, last] = [cluster.region(0), cluster.region(1), cluster.region(cluster.regions.length - 1)];
  const expectCli = async (region: Region, line: string, [code, pattern]: [number, RegExp]): Promise<void> => {
    const found = await skerry(region, line);
    if (found.code !== code || !pattern.test(found.text))
      problems.push(`${line} exited with ${found.code}: ${found.text}`);
  };
  const restart = async (node: RegionNode, bin: string): Promise<void> => {
    await restartOn(bin, node);
    await load.progress();
    problems.push(...rollout.problemsWhileOpen());
    say(
      `${node.name} runs ${bin === skerryBin ? 'this version' : previousRelease}: ${problems.length} violations so far`,
    );
  };
  await rollout.open();
  await load.start();
  await load.progress();
  // One node of each region in turn, so that all regions are mixed at the same time.
  for (const index of [2, 1, 0])
    for (const region of cluster.regions) {
      await restart(region.nodes[index] as RegionNode, skerryBin);
      if (index < 2 || region !== first) continue;
      // The command names the old nodes in a mixed region, and in one whose nodes all consider their own release finalized.
      for (const asked of [first, second]) await expectCli(asked, 'upgrade finalize', [2, /UPGRADE_FIRST.*runs 0\.8/]);
    }
  await expectCli(second, 'upgrade status', [0, /The cluster version is 0\.8, and all nodes run 0\.9\./]);
  await expectCli(first, 'status', [0, /waits to be finalized.*skerry upgrade finalize/]);

  const returning = await second.leader();
  await restart(returning, await binOf(previousRelease));
  await expectCli(first, 'upgrade finalize', [2, new RegExp(`UPGRADE_FIRST.*of ${second.name} runs 0\\.8`)]);
  await restart(returning, skerryBin);

  await expectCli(last, 'upgrade finalize', [0, /^The cluster version is 0\.9: the upgrade is finalized\.\n$/]);
  await load.progress();
  for (const region of cluster.regions) await expectCli(region, 'upgrade status', [0, /the upgrade is finalized/]);
  problems.push(...(await rollout.complete()));
  await load.finish();
  for (const region of cluster.regions) region.requireNoCrash();
  return report(
    [{ name: 'rounds of calls', value: load.roundCount, unit: 'count' }],
    [...new Set(problems)].slice(0, 20),
  );
}
