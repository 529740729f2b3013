import { expect } from 'vitest';
import { compatTest } from '../lib/scenario.ts';
import { compareWithEtcd, differentialRow, startReference } from './differential.ts';

const calls = 20_000;
const timeoutMs = 600_000;
const seed = Number(process.env['PROPERTY_SEED'] ?? 1);

for (const [index, role] of ['leader', 'follower'].entries()) {
  const scenario = `finds no difference on the ${role} of three nodes`;
  compatTest({ ...differentialRow, scenario, timeoutMs }, 'both', async (sandbox) => {
    const skerry = await sandbox.skerry({ protocols: ['etcd'] });
    const leader = await skerry.region().leader();
    const node = [leader, ...skerry.region().others(leader)][index] ?? leader;
    const report = await compareWithEtcd(sandbox, skerry.endpointOf('etcd', node), { seed: seed + 1 + index, calls });

    expect(report.differences).toEqual([]);
    sandbox.report(`${report.calls} calls, ${report.events} events`);
  });
}

compatTest({ ...differentialRow, scenario: 'finds no difference from itself', timeoutMs }, 'real', async (sandbox) => {
  const report = await compareWithEtcd(sandbox, await startReference(sandbox), { seed, calls: 4_000 });

  expect(report.differences).toEqual([]);
});

compatTest(
  { ...differentialRow, scenario: 'detects a limit that is off by one', timeoutMs },
  'real',
  async (sandbox) => {
    const report = await compareWithEtcd(sandbox, await startReference(sandbox, ['--max-txn-ops=127']), {
      seed,
      calls,
    });

    expect(report.differences[0]?.kind).toMatch(/^Txn /);
  },
);
