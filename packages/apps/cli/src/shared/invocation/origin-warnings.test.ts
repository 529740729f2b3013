import { beforeAll, expect, test } from 'vitest';
import { startCli, type TestCli } from '../../testing/test-cli.ts';

let cli: TestCli;

beforeAll(async () => {
  cli = await startCli({ nodes: [1, 1] });
  await cli.db.set('k', 'v');
  await cli.cluster.converged();
  cli.cluster.cut('region-1');
  cli.region = 'region-2';
});

test.each([
  'kv get k',
  'kv set a v',
  'kv txn {"then":[{"set":"b","value":"v"}]}',
  'kv del c',
  'kv del c --local',
  'kv del c/ --prefix --yes',
  'kv ls',
  'kv export -',
  'kv import - --plain',
  'kv watch k --from-state --count 1',
  'counter get n',
  'counter add n',
  'set has s a',
  'doc get d',
  'doc set d {"a":1}',
  'doc edit d b=2',
  'conflicts ls',
  'member ls',
  'status',
])('%s warns once of a response from another region', async (line) => {
  const { err } = await cli.line(`${line} --home region-1`, { input: '{"key":"i","value":"v"}\n' });
  expect(err.match(/Warning: region-1 is unreachable, so this response comes from region-2/g), err).toHaveLength(1);
});

test('a mistyped home region gets a warning that lists the known regions', async () => {
  expect(await cli.line('kv get k --local --home regoin-1')).toEqual({
    code: 0,
    out: 'v\n',
    err: 'Warning: no region named regoin-1 is known at a usable address, so this response comes from region-2 (known regions: region-1, region-2)\n',
  });
});
