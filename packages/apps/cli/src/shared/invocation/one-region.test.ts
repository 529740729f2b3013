import { expect, test } from 'vitest';
import { startCli, type TestCli } from '../../testing/test-cli.ts';

/** The endpoints of each command lead to `region-2`. */
async function withFirstRegionLost(): Promise<TestCli> {
  const cli = await startCli({ nodes: [1, 1, 1] });
  await cli.cluster.converged();
  cli.cluster.stop('region-1');
  cli.region = 'region-2';
  return cli;
}

const addresses = '--peer ws://a:1 --client ws://a:2 --admin http://a:3';

test.each([
  'backup restore - --mode merge',
  `member add n4 ${addresses}`,
  `member replace n1 n4 ${addresses}`,
  'member remove n1',
  'member transfer',
  'partitions split --to 2',
  'region confirm-clock',
  'region sync',
  'region declare-first',
])('%s fails if its home region is unreachable', async (line) => {
  const cli = await withFirstRegionLost();
  expect(await cli.line(`${line} --home region-1`)).toEqual({
    code: 1,
    out: '',
    err: expect.stringContaining('region-1 is unreachable, and this command acts on one region'),
  });
  expect(cli.connections).toMatchObject([{ failover: false }]);
});

test('a command for one region names the known regions if its home is misspelled', async () => {
  const cli = await startCli({ nodes: [1, 1] });
  await cli.cluster.converged();
  expect((await cli.line('region sync --home regoin-1')).err).toMatch(/no region named regoin-1 .*region-1, region-2/);
});

test.each(['region ls', 'partitions ls', 'region evict region-1 --yes'])(
  '%s continues in another region, and says so',
  async (line) => {
    const cli = await withFirstRegionLost();
    expect(await cli.line(`${line} --home region-1`)).toMatchObject({
      code: 0,
      err: expect.stringContaining('region-1 is unreachable, so this response comes from region-'),
    });
  },
);
