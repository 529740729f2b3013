import type { Client } from '@skerry/client';
import { pause, until } from '../../../support/harness/until.ts';
import type { Datacenters } from '../../lib/datacenters.ts';
import { within } from '../../lib/expect.ts';
import { joined, report, type Report } from '../../lib/scenario.ts';
import { Application, keyPrefix, majority, type Write } from './application.ts';
import { Leadership } from './leadership.ts';

const waitMsMax = 60_000;
/**
 * The first link fails this much earlier, so that one survivor lacks majority writes when the region is cut off. It must be
 * shorter than the 1.5 s of silence after which the other survivor would relay them.
 */
const staggerMs = 700;
/** A short run may share its machine with other tests, and a lock cannot be held while each of its steps takes half of the TTL. */
const loads = {
  full: { phaseMs: 5_000, majorityWriters: 16, ttlMs: 3_000 },
  short: { phaseMs: 500, majorityWriters: 3, ttlMs: 6_000 },
};

/** The first application runs in the datacenter that fails. */
type Applications = readonly [Application, Application, Application];

interface Run {
  readonly datacenters: Datacenters;
  readonly applications: Applications;
  readonly leadership: Leadership;
}

/** Cuts off the region of the global leader under load, and then destroys it. No operator acts. */
export async function loseDatacenter(datacenters: Datacenters, short: boolean): Promise<Report> {
  const { cluster } = datacenters;
  const open = async (index: number): Promise<Application> =>
    new Application(cluster.region(index).name, await datacenters.client(cluster.region(index)));
  const applications: Applications = [await open(0), await open(1), await open(2)];
  const load = short ? loads.short : loads.full;
  const run = { datacenters, applications, leadership: new Leadership(load.ttlMs) };
  const reads = readLatestWrites(applications);
  let cutAtMs: number;
  try {
    cutAtMs = await failUnderLoad(run, load);
  } finally {
    await Promise.all(applications.map((application) => application.stop()));
  }
  const errors = applications.flatMap((application) => application.errors);
  return joined([await judgeWrites(run, cutAtMs), reads(), judgeLeaders(run, cutAtMs), report([], errors.slice(0, 5))]);
}

/** Each phase lasts at least `phaseMs`. Returns the time at which the region was cut off. */
async function failUnderLoad(
  { datacenters, applications, leadership }: Run,
  { phaseMs, majorityWriters }: typeof loads.full,
): Promise<number> {
  const [doomed, ...survivors] = applications;
  const region = datacenters.cluster.region(0);
  const phase = async (what: string, isOver: () => boolean): Promise<void> => {
    await pause(phaseMs);
    await until(what, () => isOver() || applications.some(({ errors }) => errors.length > 0), waitMsMax);
  };
  leadership.campaign(doomed);
  await until('the first leader', () => leadership.numbers.size > 0, waitMsMax);
  for (const application of survivors) leadership.campaign(application);
  for (const application of applications) application.write(majorityWriters);
  await phase('majority writes', () => applications.every(({ majorityWrites }) => majorityWrites.length > 0));

  datacenters.network.cut(doomed.region, survivors[1].region);
  await pause(staggerMs);
  datacenters.isolate(region);
  const cutAtMs = performance.now();
  // The old leader keeps running until it has a successor, because a dead one could not overlap.
  await phase('a new leader', () => leadership.terms.some((term) => term.region !== doomed.region));
  await until('a plain write during the cut', () => hasWriteAfter(doomed.plainWrites, cutAtMs), waitMsMax);

  await doomed.stop();
  await datacenters.destroy(region);
  const destroyedMs = performance.now();
  const { size } = leadership.numbers;
  await phase(
    'the surviving regions to make progress',
    () =>
      leadership.numbers.size > size &&
      survivors.every(({ majorityWrites }) => hasWriteAfter(majorityWrites, destroyedMs)),
  );
  return cutAtMs;
}

/** The survivors keep reading the latest majority write of each region. The returned function reports on that. */
function readLatestWrites(applications: Applications): () => Report {
  const violations: string[] = [];
  let count = 0;
  for (const reader of applications.slice(1)) {
    reader.repeat(async () => {
      const keys = applications.flatMap(({ majorityWrites }) => majorityWrites.slice(-1).map(({ key }) => key));
      const responses = await Promise.all(keys.map((key) => reader.db.get(key, majority)));
      const missing = keys.filter((key, index) => responses[index]?.value !== key);
      violations.push(...missing.map((key) => `I19: a majority read in ${reader.region} missed ${key}`));
      count += keys.length;
      await pause(10);
    });
  }
  return () => report([{ name: 'majority reads under load', value: count, unit: 'count' }], violations.slice(0, 5));
}

async function judgeWrites({ datacenters, applications }: Run, cutAtMs: number): Promise<Report> {
  const [doomed, ...survivors] = applications;
  const acknowledged = applications.flatMap(({ majorityWrites }) => majorityWrites);
  const listings: Set<string>[] = [];
  for (const region of datacenters.cluster.regions.slice(1))
    listings.push(await within('a majority listing', waitMsMax, keysIn(await datacenters.client(region))));
  const isLost = ({ key }: Write): boolean => listings.some((present) => !present.has(key));
  const [lost, plainLost] = [acknowledged.filter(isLost), doomed.plainWrites.filter(isLost)];
  const violations: string[] = [];
  if (lost.length > 0) violations.push(`I19: ${lost.length} majority writes are lost, such as ${lost[0]?.key}`);
  if (plainLost.length === 0) violations.push('no plain write was lost, so the outage tested nothing');
  const slowestMs = survivors
    .flatMap(({ majorityWrites }) => majorityWrites.filter(({ acknowledgedMs }) => acknowledgedMs > cutAtMs))
    .reduce((slowest, { startMs, acknowledgedMs }) => Math.max(slowest, acknowledgedMs - startMs), 0);
  return report(
    [
      { name: 'majority writes acknowledged', value: acknowledged.length, unit: 'count' },
      { name: 'majority writes of the destroyed region', value: doomed.majorityWrites.length, unit: 'count' },
      { name: 'majority writes lost', value: lost.length, unit: 'count' },
      { name: 'plain writes of the destroyed region', value: doomed.plainWrites.length, unit: 'count' },
      { name: 'plain writes lost', value: plainLost.length, unit: 'count' },
      { name: 'majority write in a survivor after the cut, max', value: slowestMs, unit: 'ms' },
    ],
    violations,
  );
}

function judgeLeaders({ leadership: { terms, numbers, violations, ttlMs } }: Run, cutAtMs: number): Report {
  const [old, next] = terms;
  const electedMs = next?.electedMs ?? Number.NaN;
  const lostMs = old?.lostMs ?? Number.NaN;
  // A starved machine can cost a leader its lease. That is safe, but the move would then not be due to the outage.
  const otherChanges = terms.length - 2 + (lostMs < cutAtMs ? 1 : 0);
  const silent = lostMs <= electedMs ? [] : ['I20: the old leader was not notified before its successor was elected'];
  return report(
    [
      { name: 'cut to the old leader stepping down', value: lostMs - cutAtMs, unit: 'ms' },
      { name: 'cut to the new leader', value: electedMs - cutAtMs, unit: 'ms', max: ttlMs + 2_000 },
      { name: 'other changes of leader', value: otherChanges, unit: 'count', max: 0 },
      { name: 'sequence numbers handed out', value: numbers.size, unit: 'count' },
    ],
    [...silent, ...violations.slice(0, 5)],
  );
}

function hasWriteAfter(writes: readonly Write[], sinceMs: number): boolean {
  return (writes.at(-1)?.startMs ?? 0) > sinceMs;
}

async function keysIn(db: Client): Promise<Set<string>> {
  const keys = new Set<string>();
  for await (const { key, value } of db.entries(keyPrefix, majority)) if (value === key) keys.add(key);
  return keys;
}
