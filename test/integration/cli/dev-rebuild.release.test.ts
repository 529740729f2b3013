import { readdirSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { DevProcess } from '../../support/harness/dev.ts';
import { freeBasePort } from '../../support/ports.ts';
import { runOn } from './dev-commands.ts';

async function start(nodes: string): Promise<DevProcess> {
  const dev = new DevProcess(await freeBasePort(), ['--regions', String(nodes.split(',').length), '--nodes', nodes]);
  onTestFinished(() => dev.stop());
  await dev.ready();
  return dev;
}

test('chaos rebuild empties a region of one node, which then copies the data of the other regions', async () => {
  const dev = await start('1,1,1');
  const inThird = (...words: string[]) => runOn(dev, ...words, '--home', 'region-3', '--no-failover');
  expect(await inThird('kv', 'swap', 'k', 'kept', '--absent', '--wait-regions', 'all')).toMatchObject({ code: 0 });
  expect(await runOn(dev, 'chaos', 'rebuild', 'region-3-1')).toMatchObject({ code: 0, out: 'rebuilt region-3-1\n' });
  expect(readdirSync(dev.folder).filter((name) => /^region-3-1\.(?!log)/.test(name))).toHaveLength(1);
  await expect.poll(async () => (await inThird('kv', 'get', 'k')).out, { timeout: 30_000 }).toBe('kept\n');
  expect(await inThird('kv', 'swap', 'k', 'other', '--absent')).toMatchObject({ code: 2 });
});

test('global calls survive chaos rebuild of two regions in one command', async () => {
  const dev = await start('1,1,1');
  expect(await runOn(dev, 'kv', 'swap', 'k', 'a', '--absent')).toMatchObject({ code: 0 });
  expect(await runOn(dev, 'chaos', 'rebuild', 'region-2-1', 'region-3-1')).toMatchObject({ code: 0 });
  expect(await runOn(dev, 'kv', 'swap', 'k', 'b', 'a')).toMatchObject({ code: 0 });
});

test('chaos rebuild refuses the only node of a cluster, and leaves it running', async () => {
  const dev = await start('1');
  await runOn(dev, 'kv', 'set', 'k', 'kept');
  expect(await runOn(dev, 'chaos', 'rebuild', 'region-1-1')).toMatchObject({
    code: 2,
    err: expect.stringContaining('no other node has its data') as string,
  });
  expect((await runOn(dev, 'kv', 'get', 'k')).out).toBe('kept\n');
});
