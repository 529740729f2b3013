import { expect, test } from 'vitest';
import { startCli } from '../../testing/test-cli.ts';

test('the status of a node that has just been started says why it is empty', async () => {
  const cli = await startCli();
  cli.script = () => ({ members: [] });
  const { code, err } = await cli.line('status');
  expect(code).toBe(2);
  expect(err).toContain('it has just started or is waiting to join');
});
