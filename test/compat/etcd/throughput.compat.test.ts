import { expect } from 'vitest';
import type { SystemUnderTest } from '../../bench/clusters/cluster.ts';
import { etcdSystem } from '../../bench/clusters/etcd.ts';
import type { ClosedRun } from '../../bench/generator.ts';
import { MeasuredSystem } from '../../bench/lib/measured-system.ts';
import { describeCpu, interleaved, type Series } from '../../bench/lib/rounds.ts';
import { ratioByPairs } from '../../bench/lib/statistics.ts';
import { defaultLoad } from '../../bench/quick/part.ts';
import { programPath } from '../lib/programs.ts';
import { compatTest } from '../lib/scenario.ts';
import { Skerry } from '../lib/skerry.ts';

const ratioMin = 0.4;
const rounds = Number(process.env['SKERRY_COMPAT_ROUNDS'] ?? 9);
const load = { ...defaultLoad, kind: 'closed', inFlight: 256, warmUpMs: 200, measureMs: 1_000 } as const;
/** V8 optimizes the nodes during this time. etcd gets the same load. */
const primeMs = 3_000;

const skerryAsEtcd: SystemUnderTest = {
  id: 'skerry',
  label: 'Skerry',
  version: '',
  durability: 'synced on a majority',
  settings: 'defaults',
  start: async ({ nodes }) => {
    const skerry = await Skerry.start({ sizes: [nodes], protocols: ['etcd'] });
    return {
      target: { client: 'etcd', endpoints: skerry.endpoints('etcd') },
      processIds: () => skerry.region().nodes.map(({ pid }) => pid ?? 0),
      fillPace: { batch: 100, inFlight: 4 },
      stop: () => skerry.stop(),
    };
  },
};

const ratesOf = (series: Series): number[] => series.rounds.map(({ perSecond }) => perSecond);
const describe = (series: Series): string =>
  `${series.system} ${Math.round(series.perSecond.median)}/s, CPU µs per call ${describeCpu(series.rounds)}`;

for (const [workload, calls] of [
  ['set', 'puts'],
  ['get', 'linearizable gets'],
] as const) {
  const row = {
    client: 'etcd Go client',
    scenario: `reaches ${ratioMin} times etcd's rate of ${calls}`,
    needs: ['etcd-load', 'etcd'],
    timeoutMs: 300_000,
  };
  compatTest(row, 'both', async (sandbox) => {
    const run: ClosedRun = { ...load, workload };
    const systems: MeasuredSystem[] = [];
    for (const system of [skerryAsEtcd, etcdSystem(programPath('etcd'), '')]) {
      const driven = { ...system, goGenerator: programPath('etcd-load') };
      const options = { ...defaultLoad, nodes: 3, folder: sandbox.directory };
      const measured = await sandbox.own(MeasuredSystem.startFilled(driven, options));
      await measured.measure({ ...run, measureMs: primeMs });
      systems.push(measured);
    }
    const [skerry, etcd] = (await interleaved(systems, run, { rounds, say: () => {} })) as [Series, Series];

    const { median, q1, q3 } = ratioByPairs(ratesOf(skerry), ratesOf(etcd));
    const summary = `${median.toFixed(2)} times etcd (quartiles ${q1.toFixed(2)} and ${q3.toFixed(2)})`;
    sandbox.report(summary);
    const details = `${calls}: ${summary}; ${describe(skerry)}; ${describe(etcd)}`;
    process.stdout.write(`${details}\n`);
    expect([...skerry.rounds, ...etcd.rounds].flatMap(({ firstError }) => firstError ?? [])).toEqual([]);
    expect(median, details).toBeGreaterThanOrEqual(ratioMin);
  });
}
