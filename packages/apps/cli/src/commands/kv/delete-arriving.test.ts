import { expect, test } from 'vitest';
import { startCli } from '../../testing/test-cli.ts';

test('kv del removes and reports a key that is on its way from another region', async () => {
  const cli = await startCli({ nodes: [1, 1], latencyMs: 200 });
  const far = await cli.cluster.connect('region-2');
  for (const [line, result] of [
    ['kv del p/k', { existed: true }],
    ['kv del p/ --prefix --yes', { deleted: 1 }],
  ] as const) {
    await far.set('p/k', 'v');
    expect(JSON.parse((await cli.line(`${line} -o json`)).out)).toMatchObject(result);
    await cli.cluster.converged();
    expect((await far.get('p/k')).value).toBeNull();
  }
  expect(JSON.parse((await cli.line('kv del p/k -o json')).out)).toMatchObject({ valid: true, existed: false });
});
