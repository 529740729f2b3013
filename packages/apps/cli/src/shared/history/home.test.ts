import { expect, test } from 'vitest';
import { startCli } from '../../testing/test-cli.ts';
import { testTerminal } from '../../testing/test-terminal.ts';
import { reportIfHomeIsDown } from './home.ts';

test.each([
  ['region-1', /^$/],
  ['region-2', /^waiting: region-1 is unreachable.*--home region-2\n$/],
])('a history command that is connected to %s prints %s', async (region, expected) => {
  const cli = await startCli({ nodes: [1, 1] });
  if (region === 'region-2') cli.cluster.cut('region-1');
  cli.region = region;
  const terminal = testTerminal();
  reportIfHomeIsDown(await cli.invocation(terminal, 'region-1'));
  expect(terminal.errors()).toMatch(expected);
});
