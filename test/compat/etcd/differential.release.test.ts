import { expect } from 'vitest';
import { compatTest } from '../lib/scenario.ts';
import { compareWithEtcd, differentialRow } from './differential.ts';

/** The release tier runs the beginning of the sequence, and `npm run compat` all of it. */
const calls = process.env['SKERRY_COMPAT_FULL'] === '1' ? 20_000 : 4_000;

compatTest(
  { ...differentialRow, scenario: 'finds no difference on one node', timeoutMs: 600_000 },
  'both',
  async (sandbox) => {
    const skerry = await sandbox.skerry({ sizes: [1], protocols: ['etcd'] });
    const seed = Number(process.env['PROPERTY_SEED'] ?? 1);
    const report = await compareWithEtcd(sandbox, skerry.endpoints('etcd')[0] as string, { seed, calls });

    expect(report.differences).toEqual([]);
    expect(report.calls).toBeGreaterThanOrEqual(calls);
    // A sequence of calls that mostly fail, or that never do, would compare little.
    const failed = Object.values(report.errors).reduce((sum, count) => sum + count, 0);
    expect(failed).toBeLessThan(calls / 4);
    expect(Object.keys(report.errors).length).toBeGreaterThanOrEqual(10);
    expect(report.gatewayCalls).toBeGreaterThan(calls / 10);
    expect(report.events).toBeGreaterThan(calls / 2);
    sandbox.report(`${report.calls} calls, ${report.events} events`);
  },
);
