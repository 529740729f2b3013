import { expect, onTestFinished, test } from 'vitest';
import { startCli } from '../../../packages/apps/cli/src/testing/test-cli.ts';

test('kv history shows the message of a value whose history is trimmed, and --since lists what remains', async () => {
  const cli = await startCli({ limits: { historyAgeMs: 1_000 } });
  onTestFinished(() => cli.cluster.close());
  await cli.line('kv set old v -m why');
  for (let second = 0; second < 5; second++) {
    await cli.cluster.advance(1_000);
    await cli.db.set('clock', `${second}`);
  }
  expect(JSON.parse((await cli.line('kv history old -o json')).out)).toMatchObject([{ baseline: true }]);
  expect((await cli.line('kv history old')).out).toMatch(/ why +v\n$/);
  expect(await cli.line('kv history old --since 2h')).toMatchObject({
    code: 0,
    out: expect.stringContaining('why'),
    err: expect.stringContaining('Warning: changes before'),
  });
});
