import { expect, test } from 'vitest';
import { takeDown } from '../../testing/faults.ts';
import { startCli } from '../../testing/test-cli.ts';

test('without a majority, skerry lock --no-wait times out after 30 seconds, and names the missing region', async () => {
  const cli = await startCli({ nodes: [1, 1] });
  await takeDown(cli, 'region-2');
  const { nowMs } = cli.cluster;
  expect(await cli.line('lock job --no-wait -- true')).toMatchObject({
    code: 3,
    err: expect.stringMatching(/^timeout: the lock job needs region-2, which is unavailable\n$/m),
  });
  expect(cli.cluster.nowMs - nowMs).toBeLessThan(35_000);
});

test('skerry lock --timeout gives a reason before the node has noticed which region is missing', async () => {
  const cli = await startCli({ nodes: [1, 1] });
  const healthy = await cli.db.regions();
  cli.script = () => ({ regions: () => Promise.resolve(healthy) });
  cli.cluster.cutReplication('region-2');
  expect(await cli.line('lock job --timeout 1000 -- true')).toMatchObject({
    code: 3,
    err: expect.stringContaining('timeout: the lock job needs a majority of the voting regions'),
  });
});
