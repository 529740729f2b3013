import type { Client } from '@skerry/client';
import type { RegionNode } from '../../../support/harness/node.ts';
import type { Region } from '../../../support/harness/region.ts';
import { pause, until } from '../../../support/harness/until.ts';
import type { Datacenters } from '../../lib/datacenters.ts';
import { Expectations } from '../../lib/expect.ts';
import { report, type Report } from '../../lib/scenario.ts';

const prefix = 'unconfirmed/';
const writesPerStep = 20;
const stepMs = 1_000;
const ageErrorMsMax = 1_000;

/** What one node reports about one other region. NaN means unknown. */
interface Reading {
  readonly source: string;
  readonly writes: number;
  readonly oldestMs: number;
  readonly atMs: number;
}

/** Cuts a region off while it writes, and compares what its nodes report with the writes that the other regions lack. */
export async function countUnconfirmed(datacenters: Datacenters, short: boolean): Promise<Report> {
  const { cluster, network } = datacenters;
  const region = cluster.region(0);
  const others = cluster.others(region);
  const db = await datacenters.client(region);
  const read = async (): Promise<Reading[]> =>
    (await Promise.all(region.nodes.flatMap((node) => others.map((other) => readingsOf(node, other))))).flat();
  const untilConfirmed = (): Promise<true> =>
    until('all writes to be confirmed', async () => (await read()).every(({ writes }) => writes === 0), 60_000);
  await db.set('confirmed', 'v');
  await region.settled();
  await untilConfirmed();

  datacenters.isolate(region);
  const expect = new Expectations();
  const endMs = performance.now() + (short ? 2_000 : 30_000);
  await db.set(`${prefix}0`, 'v');
  const firstMs = performance.now();
  let written = 1;
  let ageErrorMs = 0;
  while (performance.now() < endMs) {
    await Promise.all(Array.from({ length: writesPerStep }, () => db.set(`${prefix}${written++}`, 'v')));
    await pause(stepMs);
    await region.settled();
    for (const { source, writes, oldestMs, atMs } of await read()) {
      expect.equal(`the number of unconfirmed writes in ${source}`, writes, written);
      expect.holds(`the age in ${source} is unknown`, !Number.isNaN(oldestMs));
      ageErrorMs = Math.max(ageErrorMs, Math.abs(oldestMs - (atMs - firstMs)));
    }
  }
  for (const other of others)
    expect.equal(`the number of writes that reached ${other.name}`, await countIn(await datacenters.client(other)), 0);

  network.heal();
  const healedMs = performance.now();
  await untilConfirmed();
  const confirmedMs = performance.now() - healedMs;
  for (const other of others)
    expect.equal(`the confirmed writes in ${other.name}`, await countIn(await datacenters.client(other)), written);
  await cluster.joined();
  return report(
    [
      { name: 'unconfirmed writes at the end of the cut', value: written, unit: 'count' },
      { name: 'error of their reported age, max', value: ageErrorMs, unit: 'ms', max: ageErrorMsMax },
      { name: 'link restored to all writes confirmed', value: confirmedMs, unit: 'ms' },
    ],
    expect.problems.slice(0, 10),
  );
}

/** Reads the status, which `region ls` and the console show, and the metrics. */
async function readingsOf(node: RegionNode, { name }: Region): Promise<Reading[]> {
  const status = (await node.status(30_000))?.regions.find(({ region }) => region === name)?.unconfirmed;
  const ofStatus = {
    source: `the status of ${node.name} for ${name}`,
    writes: status?.writes ?? Number.NaN,
    oldestMs: status?.oldestMs ?? Number.NaN,
    atMs: performance.now(),
  };
  const label = `remote_region="${name}"`;
  const ofMetrics = {
    source: `the metrics of ${node.name} for ${name}`,
    writes: await node.metric('skerry_region_unconfirmed_writes', label),
    oldestMs: 1_000 * (await node.metric('skerry_region_unconfirmed_age_seconds', label)),
    atMs: performance.now(),
  };
  return [ofStatus, ofMetrics];
}

async function countIn(db: Client): Promise<number> {
  let count = 0;
  for await (const _ of db.entries(prefix, { keysOnly: true })) count++;
  return count;
}
