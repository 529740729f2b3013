import { connect, type Client } from '@skerry/client';
import { expect, onTestFinished, test } from 'vitest';
import { freeBasePort } from '../lib/ports.ts';
import { DevProcess, isAlive } from './cli/dev-process.ts';

const eventually = { timeout: 60_000, interval: 50 };

test('two regions of real processes replicate, merge after a network partition, survive a node failure, and stop', async () => {
  const dev = new DevProcess(await freeBasePort(), ['--nodes', '3,1']);
  onTestFinished(() => dev.stop());
  await dev.ready();
  const clientOf = async (home: string): Promise<Client> => {
    const endpoints = dev.nodes().flatMap(({ name, client }) => (name.startsWith(home) ? client : []));
    const db = await connect({ endpoints, failover: false });
    onTestFinished(() => db.close());
    return db;
  };
  const skerry = async (...args: string[]): Promise<void> => {
    const { code, err } = await dev.skerry(...args);
    expect(code, err).toBe(0);
  };
  const [one, two] = [await clientOf('region-1'), await clientOf('region-2')];

  await one.set('mode', 'fast');
  await expect.poll(async () => (await two.get('mode')).value, eventually).toBe('fast');

  await skerry('chaos', 'cut', 'region-1', 'region-2');
  await one.counter('visits').add(2);
  await two.counter('visits').add(3);
  await skerry('chaos', 'heal');
  for (const db of [one, two])
    await expect.poll(async () => String((await db.counter('visits').get()).value), eventually).toBe('5');

  await skerry('chaos', 'kill', 'region-1-1');
  expect(await one.swap('mode', 'slow', 'fast')).toMatchObject({ valid: true });
  await expect.poll(async () => (await two.get('mode')).value, eventually).toBe('slow');

  const pids = dev.pids();
  await dev.stop();
  expect(await dev.ended).toBe(0);
  expect(pids.filter(isAlive)).toEqual([]);
}, 240_000);
