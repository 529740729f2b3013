import { connect as ownConnect } from '@skerry/client';
import { skerryBin, startCli } from '../../support/harness/cli.ts';
import { withCluster, type Cluster, type LinkKind } from '../../support/harness/cluster.ts';
import { hasNatsServer } from '../../support/harness/nats-broker.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { outputOf } from '../../support/harness/program.ts';
import type { Region } from '../../support/harness/region.ts';
import { pause, until } from '../../support/harness/until.ts';
import { binOf, loadConnect, whyNoBuilds } from '../../support/harness/builds.ts';
import { fill, missing } from '../lib/kept.ts';
import { report, type Report, type Scenario } from '../lib/scenario.ts';

const remedies = {
  '0.1': 'runs version 0.1: upgrade one release at a time, or stop all nodes and start them on 0.8',
  '0.2': 'runs version 0.2: upgrade one release at a time, or stop all nodes and start them on 0.8',
  '0.3': 'runs version 0.3: upgrade one release at a time, or stop all nodes and start them on 0.8',
  '0.4': 'runs version 0.4: upgrade one release at a time, or stop all nodes and start them on 0.8',
  '0.5': 'runs version 0.5: upgrade one release at a time, or stop all nodes and start them on 0.8',
  '0.6': 'runs version 0.6: do a rolling upgrade to 0.7 first, or stop all nodes and start them on 0.8',
} as const;

type Old = keyof typeof remedies;

const releases = Object.keys(remedies) as Old[];

interface Trial {
  readonly release: Old;
  readonly link: LinkKind;
}

/** Both sides dial several times within this period. */
const observeMs = 3_000;
/** A node reports a rejection at most once for each direction and each of the three nodes that it can meet. */
const linesMax = 6;

/** Fault F13: the nodes and regions of 0.1 to 0.6 are rejected, and their clients and data keep working. */
export const unsupportedVersion: Scenario = {
  name: 'unsupported-version',
  summary:
    'for 0.1 to 0.6: a node and a region are rejected, a client works, and a stopped cluster starts with all data',
  trials: 1,
  run: async ({ link = 'direct', only = '', say }) => {
    const chosen = releases.filter((release) => release.includes(only));
    const skipped = link === 'nats' && !hasNatsServer ? 'there is no nats-server' : whyNoBuilds(...chosen, '0.5');
    if (skipped !== null) return { figures: [], violations: [], skipped };
    const violations: string[] = [];
    // This client works with the nodes of every release.
    const connect = await loadConnect('0.5');
    for (const release of chosen) {
      const options = { sizes: [3, 1], link, connect, bin: await binOf(release), settings: { partitions: 2 } };
      const found = await withCluster(options, (cluster) => run(cluster, { release, link }, say));
      violations.push(...found.violations.map((violation) => `${release}: ${violation}`));
    }
    return report([{ name: 'releases tried', value: chosen.length, unit: 'count' }], violations);
  },
};

async function run(cluster: Cluster, trial: Trial, say: (line: string) => void): Promise<Report> {
  const { release } = trial;
  const [upgraded, old] = [cluster.region(0), cluster.region(1)];
  const violations = await ownClientRefuses(old);
  const kept = await fill(upgraded);
  await Promise.all(cluster.nodes.map((node) => node.stop()));
  violations.push(...(await nodeIsRejected(upgraded, release)));
  say(`a ${release} node was rejected`);
  violations.push(...(await missing(upgraded, kept)), ...(await oldClientWorks(upgraded, release, 'before/')));
  violations.push(...(await regionIsRejected({ upgraded, old }, trial)));
  say(`a ${release} region was rejected`);
  for (const node of old.nodes) {
    await node.stop();
    node.start({ bin: skerryBin });
  }
  await cluster.joined();
  await cluster.level();
  const [here, there] = await Promise.all([keysOf(upgraded), keysOf(old)]);
  if (here.join() !== there.join() || !here.includes('from/old'))
    violations.push(`after the upgrade of both regions, one has ${here.join()} and the other has ${there.join()}`);
  await upgraded.nodes[0]?.order('/admin/upgrade', { finalize: true });
  violations.push(...(await missing(upgraded, kept)), ...(await oldClientWorks(upgraded, release, 'finalized/')));
  return report([], violations);
}

async function ownClientRefuses({ nodes }: Region): Promise<string[]> {
  const outcome = await ownConnect({ endpoints: nodes.map(({ clientUrl }) => clientUrl) }).then(
    (db) => db.close().then(() => 'a connection'),
    String,
  );
  return outcome.includes('the node runs Skerry 0.6 or earlier') ? [] : [`this version's client got ${outcome}`];
}

/** Starts the stopped region with its last node still on the old release, and upgrades that node afterwards. */
async function nodeIsRejected(region: Region, release: Old): Promise<string[]> {
  const old = region.nodes.at(-1) as RegionNode;
  for (const node of region.others(old)) node.start({ bin: skerryBin });
  await region.ready();
  old.start();
  const text = `the node ${remedies[release]}`;
  await until('every node to log the rejection', () => region.nodes.every(({ log }) => log.includes(text)));
  await pause(observeMs);
  const problems = floods(region.nodes, text);
  if (await old.isReady()) problems.push(`${old.name} runs ${release} and serves consistent calls`);
  await old.stop();
  old.start({ bin: skerryBin });
  await region.ready();
  return problems;
}

async function regionIsRejected(
  { upgraded, old }: Record<'upgraded' | 'old', Region>,
  { release, link }: Trial,
): Promise<string[]> {
  const callCount = (): number => old.nodes.flatMap(({ log }) => log.match(/connected to a region/g) ?? []).length;
  const callsBefore = callCount();
  for (const node of old.nodes) node.start();
  await old.ready();
  const named = release === '0.6' ? release : '0.5 or earlier';
  const text = `the region has a node of ${named}, which 0.8 does not support: upgrade all of its nodes`;
  const logs = ({ nodes }: Region): boolean => nodes.some(({ log }) => log.includes(text));
  // Over NATS, the old releases do not read the reason of a refusal.
  await until('the rejection to be logged', () => logs(upgraded) && (link === 'nats' || logs(old)), 60_000);
  await (await old.client(old.nodes, { discover: false })).set('from/old', 'written');
  await (await upgraded.client(upgraded.nodes, { discover: false })).set('from/new', 'written');
  await pause(observeMs);
  const problems = floods(upgraded.nodes, text);
  // An old node accepts every call, and then logs all refusals again, so the calls determine the size of its log.
  const calls = callCount() - callsBefore;
  if (calls > upgraded.nodes.length) problems.push(`the rejected region was called ${calls} times`);
  const status = await outputOf(startCli(['upgrade', 'status', '--endpoint', upgraded.nodes[0]?.clientUrl ?? '']));
  if (!status.includes(text)) problems.push(`upgrade status does not name the rejection: ${status}`);
  if ((await keysOf(upgraded)).includes('from/old')) problems.push('a write of the rejected region was applied');
  // Over NATS, a region reads the other region's stream without asking it.
  if (link === 'direct' && (await keysOf(old)).includes('from/new'))
    problems.push('the rejected region received a write');
  return problems;
}

async function oldClientWorks(region: Region, release: Old, prefix: string): Promise<string[]> {
  const connect = await loadConnect(release);
  const db = await connect({ endpoints: region.nodes.map(({ clientUrl }) => clientUrl) });
  try {
    await db.set(`${prefix}text`, 'first');
    await db.swap(`${prefix}text`, 'second', 'first');
    const { receipt = '' } = await db.counter(`${prefix}counter`).add(3, { consistent: false });
    await db.receipt(receipt).wait();
    const found = [
      (await db.get(`${prefix}text`)).value,
      (await db.counter(`${prefix}counter`).get()).value,
      (await db.list(prefix)).entries.length,
    ].join();
    return found === 'second,3,2' ? [] : [`the old client reads ${found} instead of second,3,2`];
  } finally {
    await db.close();
  }
}

function floods(nodes: readonly RegionNode[], text: string): string[] {
  return nodes.flatMap(({ name, log }) => {
    const count = log.split(text).length - 1;
    return count > linesMax ? [`${name} logged the rejection ${count} times`] : [];
  });
}

async function keysOf(region: Region): Promise<string[]> {
  const db = await region.client(region.nodes, { discover: false });
  return (await db.list('', { keysOnly: true })).entries.map(({ key }) => key);
}
