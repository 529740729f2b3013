import { connect, type Client } from '@skerry/client';
import { lock } from '@skerry/recipes';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { freeBasePort } from '../../lib/ports.ts';
import { DevProcess, type CommandResult } from './dev-process.ts';

const basePort = await freeBasePort();
const running: DevProcess[] = [];
const clients: Client[] = [];

async function startCluster(...flags: string[]): Promise<DevProcess> {
  const dev = new DevProcess(basePort, flags);
  running.push(dev);
  await dev.ready();
  return dev;
}

afterEach(async () => {
  for (const db of clients.splice(0)) await db.close();
  for (const dev of running.splice(0)) await dev.stop();
});

const patience = { timeout: 20_000, interval: 50 };

/** Runs a command against the first node of region `r`. */
function at(dev: DevProcess, r: number, ...words: string[]): Promise<CommandResult> {
  const node = dev.nodes().find(({ name }) => name === `region-${r}-1`);
  return dev.skerry(...words, '--endpoint', node?.client ?? '');
}

async function untilRead(dev: DevProcess, r: number, key: string, value: string): Promise<void> {
  await vi.waitFor(async () => expect((await at(dev, r, 'kv', 'get', key)).out).toBe(`${value}\n`), patience);
}

describe('skerry dev with several regions', { timeout: 180_000 }, () => {
  test('links regions of different sizes before it is ready, and cuts and heals their link', async () => {
    const dev = await startCluster('--nodes', '3,1');
    const report = JSON.parse(dev.out) as { regions: { nodes: { admin: string }[] }[] };
    expect(report.regions.map(({ nodes }) => nodes.length)).toEqual([3, 1]);
    for (const { admin } of report.regions.flatMap(({ nodes }) => nodes)) {
      expect(await (await fetch(`${admin}/status`)).json()).toMatchObject({ link: 'direct', links: [{ up: true }] });
    }

    await at(dev, 1, 'kv', 'set', 'a', 'one');
    await untilRead(dev, 2, 'a', 'one');
    expect(await dev.skerry('chaos', 'cut', 'region-1', 'region-2')).toMatchObject({ code: 0 });
    await at(dev, 1, 'kv', 'set', 'a', 'first');
    await at(dev, 2, 'kv', 'set', 'b', 'second');
    expect(await at(dev, 2, 'kv', 'get', 'a')).toMatchObject({ out: 'one\n' });
    expect(await at(dev, 1, 'kv', 'get', 'b')).toMatchObject({ code: 2 });
    expect(await dev.skerry('chaos', 'heal', 'region-2', 'region-1')).toMatchObject({ code: 0 });
    await untilRead(dev, 2, 'a', 'first');
    await untilRead(dev, 1, 'b', 'second');

    expect(await dev.skerry('chaos', 'cut', 'region-1', 'region-2-1')).toMatchObject({
      code: 1,
      err: 'skerry: specify two nodes or two regions\n',
    });
    expect(await dev.skerry('chaos', 'cut', 'region-1', 'region-1')).toMatchObject({ code: 1 });
  });

  test('commands fail over while a region is stopped, and that region catches up after its restart', async () => {
    const dev = await startCluster('--nodes', '1,1,1');
    await at(dev, 2, 'kv', 'set', 'a', 'before');
    await untilRead(dev, 1, 'a', 'before');
    expect(await dev.skerry('chaos', 'stop-region', 'region-1')).toMatchObject({ code: 0 });
    expect(dev.nodes().map(({ state }) => state)).toEqual(['stopped', 'running', 'running']);
    await at(dev, 2, 'kv', 'set', 'a', 'meanwhile');
    await untilRead(dev, 3, 'a', 'meanwhile');

    // A command whose home region is lost fails over and prints a warning. With `--no-failover`, it waits instead.
    const endpoints = dev.nodes().map(({ client }) => client);
    const words = ['kv', 'get', 'a', '--home', 'region-1', '--endpoint', endpoints.join(',')];
    const away = await dev.skerry(...words, '-o', 'json');
    expect([away.code, JSON.parse(away.out)]).toMatchObject([0, { value: 'meanwhile' }]);
    const { region } = JSON.parse(away.out) as { region: string };
    expect(['region-2', 'region-3']).toContain(region);
    expect(away.err).toBe(
      `Warning: region-1 is unreachable, so this response comes from ${region} (use --no-failover to wait for region-1)\n`,
    );
    expect(await dev.skerry(...words, '--no-failover', '--timeout', '500')).toMatchObject({
      code: 3,
      err: expect.stringContaining('timeout') as string,
    });
    expect(await dev.skerry('kv', 'get', 'a')).toEqual({
      code: 0,
      out: 'meanwhile\n',
      err: expect.stringContaining('region-1 is unreachable') as string,
    });
    expect((await dev.skerry('kv', 'get', 'a', '--home', 'region-9')).err).toContain(
      'no region named region-9 is known',
    );
    expect(await dev.skerry('kv', 'history', 'a', '--home', 'region-2')).toMatchObject({
      code: 0,
      err: expect.stringContaining('These are the revisions of region-2') as string,
    });
    const locking = await dev.skerry('lock', 'l', '--endpoint', endpoints[0] ?? '', '--timeout', '300', '--', 'true');
    expect(locking.code).toBe(3);

    expect(await dev.skerry('chaos', 'start-region', 'region-1')).toMatchObject({ code: 0 });
    await untilRead(dev, 1, 'a', 'meanwhile');
  });

  test('evicting a stopped region frees its locks, region ls --all shows the eviction, and the region rejoins after its restart', async () => {
    const dev = await startCluster('--nodes', '1,1,1');
    await at(dev, 1, 'kv', 'set', 'a', 'one');
    await untilRead(dev, 3, 'a', 'one');
    const seen = async (): Promise<string[]> => {
      const { out } = await at(dev, 1, 'region', 'ls', '--all', '-o', 'json');
      const views = JSON.parse(out) as { from: string; regions: { region: string; state: string }[] }[];
      return views.flatMap(({ from, regions }) =>
        regions.filter(({ state }) => state !== 'self').map(({ region, state }) => `${from} ${region} ${state}`),
      );
    };
    const states = (of3: string): string[] => [
      'region-1 region-2 up',
      `region-1 region-3 ${of3}`,
      'region-2 region-1 up',
      `region-2 region-3 ${of3}`,
    ];
    await vi.waitFor(
      async () => expect(await seen()).toEqual([...states('up'), 'region-3 region-1 up', 'region-3 region-2 up']),
      patience,
    );
    const holder = await connect({
      endpoints: dev.nodes().flatMap(({ name, client }) => (name === 'region-3-1' ? client : [])),
    });
    clients.push(holder);
    const held = await lock(holder, 'backup', { ttlMs: 2_000 });
    const backUp = (): Promise<CommandResult> => at(dev, 1, 'lock', 'backup', '--no-wait', '--', 'true');
    await vi.waitFor(async () => expect(await backUp()).toMatchObject({ code: 2 }), patience);

    expect(await dev.skerry('chaos', 'stop-region', 'region-3')).toMatchObject({ code: 0 });
    await vi.waitFor(() => expect([held.held, held.lost.aborted]).toEqual([false, true]), patience);
    expect(await backUp()).toMatchObject({ code: 2 });
    expect(await at(dev, 1, 'region', 'evict', 'region-3')).toMatchObject({ code: 0, out: 'done\n' });
    // The eviction spreads to the other regions.
    await vi.waitFor(async () => expect(await seen()).toEqual(states('evicted')), patience);
    await vi.waitFor(async () => expect(await backUp()).toMatchObject({ code: 0 }), patience);
    await at(dev, 1, 'kv', 'set', 'a', 'two');
    await untilRead(dev, 2, 'a', 'two');

    expect(await dev.skerry('chaos', 'start-region', 'region-3')).toMatchObject({ code: 0 });
    await untilRead(dev, 3, 'a', 'two');
    await vi.waitFor(async () => expect(await seen()).toEqual(expect.arrayContaining(states('up'))), patience);
    await at(dev, 3, 'kv', 'set', 'a', 'three');
    await untilRead(dev, 1, 'a', 'three');
  });
});
