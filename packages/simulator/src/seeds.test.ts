import { describe, expect, it } from 'vitest';
import { casesInCi } from '../../../test/lib/short-run.ts';
import { withUsers } from './draw-users.ts';
import { runSeed } from './run-seed.ts';
import { expectNoViolation, testSeeds } from './testing/seeds.ts';

// One quick seed per mode; `--bank` and `--evictions` follow below. `seeds.soak.test.ts` has more, and `npm run soak` also draws fresh ones.
testSeeds({
  '': [3],
  '--users': [3],
  '--returns': [1],
  '--placement': [18],
  '--splits': [16],
  '--lasting': [1],
  '--voters': [1],
  '--history': [1],
  '--front-ends': [1_021_156_981],
  '--rollouts': [17],
});

describe('the simulator in a combination of modes', { tags: 'slow' }, () => {
  testSeeds({
    '--placement --splits': [1_023],
    '--bank --placement': [41_015],
    '--bank --splits': [108],
    '--history --splits': [250_372_311],
  });
});

it('bank transfers between partitions preserve the total balance', async () => {
  const { sometimes } = await expectNoViolation(1, '--bank');
  expect(sometimes['money moved between partitions']).toBeGreaterThan(0);
});

it('an upgrade is finalized while regions are evicted', async () => {
  const { sometimes } = await expectNoViolation(42, '--evictions --upgrade');
  expect(sometimes['finalized under faults']).toBeGreaterThan(0);
});

it('a node stops when a disk read fails, instead of treating the record as missing', async () => {
  const { sometimes } = await expectNoViolation(1_003);
  expect(sometimes['read failed']).toBeGreaterThan(0);
});

it('a cluster outlives its retention periods, and its leases still expire', async () => {
  const { sometimes } = await expectNoViolation(33, '--age');
  const events = ['restarted while idle', 'lock lost while idle', 'long lease expired', 'large lease ended'];
  for (const event of [...events, 'idle period without any record to expire'])
    expect(sometimes[event], event).toBeGreaterThan(0);
});

it.each(
  casesInCi(
    [0],
    [
      [11, ['region removed']],
      [157, ['region rebuilt', 'path of several relays checked']],
      [58, ['region name reused']],
      [127, ['region name reused', 'finalized under faults']],
    ],
  ),
)('regions converge over broken links in: npm run sim -- --seed %i --topologies', async (seed, events) => {
  const { sometimes } = await expectNoViolation(seed, '--topologies');
  const common = ['indirect region checked', 'dead region checked', 'stable position checked', 'deleted key checked'];
  for (const event of [...common, ...events]) expect(sometimes[event], event).toBeGreaterThan(0);
});

it.each(
  casesInCi(
    [0],
    [
      [
        29,
        [
          'instance crashed on a candidate with a hotfix',
          'delivery checked while another partition has no quorum',
          'cluster restored in place',
        ],
      ],
      [10, ['cluster restored from a backup', 'client left its home region', 'instance reported a lagging node']],
    ],
  ),
)('instances see transactions atomically in: npm run sim -- --seed %i --instances', async (seed, events) => {
  const { sometimes } = await expectNoViolation(seed, '--instances');
  const common = [
    'transaction across partitions',
    'instance restarted without its home region',
    'instance took the state after a loss',
  ];
  for (const event of [...common, ...events]) expect(sometimes[event], event).toBeGreaterThan(0);
});

describe('running a seed twice gives the same trace', () => {
  it.each(
    casesInCi(
      [1],
      [
        { seed: 1, regions: 1 },
        { seed: 8, regions: 3 },
      ],
    ),
  )('with $regions regions', async ({ seed, regions }) => {
    const trace = async (): Promise<{ traceHash: string; lines: string[] }> => {
      const lines: string[] = [];
      const { traceHash, plan } = await runSeed(seed, { sink: (line) => lines.push(line) });
      expect(plan.others.length + 1).toBe(regions);
      return { traceHash, lines };
    };
    const first = await trace();
    expect(first.lines.length).toBeGreaterThan(1_000);
    expect(await trace()).toEqual(first);
    expect((await runSeed(5)).traceHash).not.toBe(first.traceHash);
  });

  it('with real clients', { tags: 'slow' }, async () => {
    const trace = async (): Promise<string> => {
      const { traceHash, operations } = await runSeed(9, {
        adjust: (plan) => ({ ...withUsers(plan), safetyMs: 3_000 }),
      });
      expect(operations).toBeGreaterThan(20);
      return traceHash;
    };
    expect(await trace()).toBe(await trace());
  });
});
