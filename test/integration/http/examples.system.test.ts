import { spawn } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { HttpRegion } from '../../../packages/apps/server/src/testing/http-region.ts';
import { until } from '../../../packages/apps/server/src/testing/until.ts';
import { hasCommand } from '../storage/processes.ts';
import { examplePath, expectExampleToFailOver } from './example-scenario.ts';

// The example needs a Python interpreter.
test.skipIf(!hasCommand('python3'))(
  'the Python example counts once despite a lost response, and resumes its watch at another node (skipped without python3)',
  { timeout: 300_000 },
  () => expectExampleToFailOver('python3', [examplePath('python/example.py')]),
);

// The example needs a Python interpreter.
test.skipIf(!hasCommand('python3'))(
  'the Python shop sells an item, refuses to oversell, and follows a map (skipped without python3)',
  async () => {
    const region = await HttpRegion.start(['a'], { partitions: 2 });
    onTestFinished(() => region.stop());
    await region.untilFinalized();
    const token = await region.secure.token('shop', [{ prefix: '', allow: ['read', 'write', 'watch'] }]);
    const url = region.secure.region.node('a').server?.clientUrl.replace('ws:', 'http:') ?? '';
    const env = { ...process.env, SKERRY_ACCESS_TOKEN: token, no_proxy: '*' };
    const child = spawn('python3', ['-B', examplePath('python/shop.py'), url], { env });
    onTestFinished(() => void child.kill('SIGKILL'));
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (data: Buffer) => (output += data.toString()));
    const printed = (text: string): Promise<unknown> =>
      until(`the shop prints ${text}`, () => output.includes(text) || child.exitCode !== null, 30_000);

    await printed('}\n');
    await region.call('POST /v1/map/customer/7', { body: { update: { plan: 'pro' } } });
    await printed('"pro"}\n');
    expect(output.replaceAll(/"[0-9a-f]{8}"/g, 'ID').split('\n')).toEqual([
      'sold 2, 1 left',
      'cannot sell 1000, only 1 left',
      'customer/7 {"lastOrder": ID}',
      'customer/7 {"lastOrder": ID, "plan": "pro"}',
      '',
    ]);
  },
);
