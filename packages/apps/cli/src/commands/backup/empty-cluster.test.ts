import { expect, test } from 'vitest';
import { startCli, type TestCli } from '../../testing/test-cli.ts';
import { requireEmptyCluster } from './empty-cluster.ts';

async function check(cli: TestCli): Promise<void> {
  await requireEmptyCluster(await cli.invocation(), cli.connect);
}

test('--as new accepts linked regions that are empty', async () => {
  await expect(check(await startCli({ nodes: [1, 3, 1] }))).resolves.toBeUndefined();
});

test('--as new refuses a key that has not replicated to this region yet', async () => {
  const cli = await startCli({ nodes: [1, 1, 1] });
  const other = await cli.cluster.connect('region-3');
  cli.cluster.cut('region-3');
  await other.set('newer', 'v');
  await expect(check(cli)).rejects.toThrow('there are keys in region-3. Use --mode merge');
});

test('--as new refuses a region that is down, unless it is evicted', async () => {
  const cli = await startCli({ nodes: [1, 1, 1] });
  cli.cluster.stop('region-2');
  await cli.cluster.advance(30_000);
  await expect(check(cli)).rejects.toThrow('cannot check that every linked region is empty: region-2 is down');
  await cli.line('region evict region-2 --yes');
  await expect(check(cli)).resolves.toBeUndefined();
});

test.each([
  [{ timeout: true }, 'region-2 has no quorum'],
  [{ behind: true }, 'region-2 is not synchronized yet'],
] as const)('--as new does not take an empty page with %j for an empty region', async (flags, problem) => {
  const cli = await startCli({ nodes: [1, 1] });
  cli.script = (db) =>
    db.home === 'region-2' ? { list: async (...call) => ({ ...(await db.list(...call)), ...flags }) } : {};
  await expect(check(cli)).rejects.toThrow(problem);
});
