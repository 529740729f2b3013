import { plan, runRollout, startRollout } from '@skerry/delivery';
import { expect, onTestFinished, test } from 'vitest';
import { startCli } from '../../../packages/apps/cli/src/testing/test-cli.ts';

const prefix = 'held/';
const settings = {
  stages: [{ count: 1 }],
  bakeMs: 10,
  deadlineMs: 60_000,
  tolerate: { count: 0 },
  hasGate: false,
  hold: true,
};

test('a forced promotion in another region is refused until the time is up', async () => {
  const cli = await startCli({ nodes: [1, 1], partitions: 2 });
  const { cluster, db } = cli;
  onTestFinished(() => cluster.close());
  const { out } = await cli.line('protect set held --keys held/** --min-rollout 1m --min-bake 0s --wait-regions all');
  expect(out).toContain('confirmed by region-1, region-2\n');
  const planned = await cluster.finish(plan(db, new Map([['a', Buffer.from('1')]]), { prefix }));
  await cluster.finish(startRollout(db, planned, { settings }));
  expect(await cluster.finish(runRollout(db, prefix))).toMatchObject({ state: 'held' });

  cli.region = 'region-2';
  const promoteAfter = async (ms: number): Promise<unknown[]> => {
    await cluster.advance(ms);
    const result = await cli.line(`rollout promote ${prefix} --force -o json`);
    return [result.code, (JSON.parse(result.out) as { reason: unknown }).reason];
  };
  expect(await promoteAfter(30_000)).toEqual([2, 'protected']);
  expect(await promoteAfter(31_000)).toEqual([0, 'forced']);
});
