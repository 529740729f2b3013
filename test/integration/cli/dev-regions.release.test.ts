import { connect } from '@skerry/client';
import { lock } from '@skerry/recipes';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { CommandResult } from '../../support/harness/cli.ts';
import { DevProcess } from '../../support/harness/dev.ts';
import { freeBasePort } from '../../support/ports.ts';
import { runOn } from './dev-commands.ts';

let dev: DevProcess;

beforeAll(async () => {
  dev = new DevProcess(await freeBasePort(), ['--nodes', '1,1,1']);
  await dev.ready();
});

afterAll(() => dev.stop());

const patience = { timeout: 20_000, interval: 50 };

/** Runs a command against the first node of region `r`. */
function at(r: number, ...words: string[]): Promise<CommandResult> {
  const node = dev.nodes().find(({ name }) => name === `region-${r}-1`);
  return runOn(dev, ...words, '--endpoint', node?.client ?? '');
}

async function untilRead(r: number, key: string, value: string): Promise<void> {
  await vi.waitFor(async () => expect((await at(r, 'kv', 'get', key)).out).toBe(`${value}\n`), patience);
}

/** Runs the command lines while `region-1` is cut off, each in the region with its number, and waits until all regions are equal. */
async function writeApart(lines: readonly (readonly [number, string])[]): Promise<void> {
  for (const other of ['region-2', 'region-3']) await runOn(dev, 'chaos', 'cut', 'region-1', other);
  for (const [r, line] of lines) expect(await at(r, ...line.split(' ')), line).toMatchObject({ code: 0 });
  await runOn(dev, 'chaos', 'heal');
  expect(await at(1, 'check', 'convergence')).toMatchObject({ code: 0 });
}

// The tests share one cluster, and each heals its faults.
describe('skerry dev with several regions', () => {
  test('links the regions before it is ready, and cuts only two nodes or two regions', async () => {
    for (const { admin } of dev.nodes())
      expect(await (await fetch(`${admin}/status`)).json()).toMatchObject({
        link: 'direct',
        links: [{ up: true }, { up: true }],
      });
    expect(await runOn(dev, 'chaos', 'cut', 'region-1', 'region-2-1')).toMatchObject({
      code: 1,
      err: 'skerry: specify two nodes or two regions\n',
    });
    expect(await runOn(dev, 'chaos', 'cut', 'region-1', 'region-1')).toMatchObject({ code: 1 });
  });

  test('conflicts watch prints the discarded writes under its prefix, and a purge erases them', async () => {
    const lines = at(1, 'conflicts', 'watch', 'w/', '--count', '2', '--from-start');
    const keys = ['w/1', 'other', 'w/2'];
    await writeApart([
      ...keys.map((key) => [1, `kv set ${key} one`] as const),
      ...keys.map((key) => [2, `kv set ${key} two`] as const),
    ]);
    expect((await lines).out.replaceAll(/^\d+:\d+\t/gm, '')).toBe(
      'w/1\toverwrote\tone (region-1)\tto two (region-2)\nw/2\toverwrote\tone (region-1)\tto two (region-2)\n',
    );
    await at(1, 'kv', 'purge', 'w/2', '--wait-regions', 'all');
    const url = `${dev.nodes()[0]?.client.replace('ws', 'http')}/v1/purge/w%2F1`;
    expect(await (await fetch(`${url}?regions=all`, { method: 'POST' })).json()).not.toHaveProperty('conflicts');
    for (const region of [1, 2]) expect((await at(region, 'conflicts', 'ls', 'w/')).out).not.toContain('w/');
  });

  test('commands fail over while a region is stopped, and that region catches up after its restart', async () => {
    await at(2, 'kv', 'set', 'a', 'before');
    await untilRead(1, 'a', 'before');
    expect(await runOn(dev, 'chaos', 'stop-region', 'region-1')).toMatchObject({ code: 0 });
    expect(dev.nodes().map(({ state }) => state)).toEqual(['stopped', 'running', 'running']);
    await at(2, 'kv', 'set', 'a', 'meanwhile');
    await untilRead(3, 'a', 'meanwhile');

    // A command whose home region is lost fails over and prints a warning. With `--no-failover`, it waits instead.
    const endpoints = dev.nodes().map(({ client }) => client);
    const words = ['kv', 'get', 'a', '--home', 'region-1', '--endpoint', endpoints.join(',')];
    const away = await runOn(dev, ...words, '-o', 'json');
    expect([away.code, JSON.parse(away.out)]).toMatchObject([0, { value: 'meanwhile' }]);
    const { region } = JSON.parse(away.out) as { region: string };
    expect(['region-2', 'region-3']).toContain(region);
    expect(away.err).toBe(
      `Warning: region-1 is unreachable, so this response comes from ${region} (use --no-failover to wait for region-1)\n`,
    );
    expect(await runOn(dev, ...words, '--no-failover', '--timeout', '500')).toMatchObject({
      code: 3,
      err: expect.stringContaining('timeout') as string,
    });
    expect(await runOn(dev, 'kv', 'get', 'a')).toEqual({
      code: 0,
      out: 'meanwhile\n',
      err: expect.stringContaining('region-1 is unreachable') as string,
    });
    expect((await runOn(dev, 'kv', 'get', 'a', '--home', 'region-9')).err).toContain(
      'no region named region-9 is known',
    );
    expect(await runOn(dev, 'kv', 'history', 'a', '--home', 'region-2')).toMatchObject({
      code: 0,
      err: expect.stringContaining('These are the revisions of region-2') as string,
    });
    const locking = await runOn(
      dev,
      'lock',
      'l',
      '--scope',
      'region',
      '--home',
      'region-1',
      '--endpoint',
      endpoints[0] ?? '',
      '--timeout',
      '300',
      '--',
      'true',
    );
    expect(locking.code).toBe(3);

    expect(await runOn(dev, 'chaos', 'start-region', 'region-1')).toMatchObject({ code: 0 });
    await untilRead(1, 'a', 'meanwhile');
  });

  test('evicting a stopped region frees its locks, region ls --all shows the eviction, and the region rejoins after its restart', async () => {
    await at(1, 'kv', 'set', 'a', 'one');
    await untilRead(3, 'a', 'one');
    const seen = async (): Promise<string[]> => {
      const { out } = await at(1, 'region', 'ls', '--all', '-o', 'json');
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
    onTestFinished(() => holder.close());
    const held = await lock(holder, 'backup', { scope: 'region', ttlMs: 2_000 });
    const backUp = (): Promise<CommandResult> =>
      at(1, 'lock', 'backup', '--scope', 'region', '--home', 'region-1', '--no-wait', '--', 'true');
    await vi.waitFor(async () => expect(await backUp()).toMatchObject({ code: 2 }), patience);

    expect(await runOn(dev, 'chaos', 'stop-region', 'region-3')).toMatchObject({ code: 0 });
    await vi.waitFor(() => expect([held.held, held.lost.aborted]).toEqual([false, true]), patience);
    expect(await backUp()).toMatchObject({ code: 2 });
    expect(await at(1, 'region', 'evict', 'region-3')).toMatchObject({ code: 0, out: 'done\n' });
    // The eviction spreads to the other regions.
    await vi.waitFor(async () => expect(await seen()).toEqual(states('evicted')), patience);
    await vi.waitFor(async () => expect(await backUp()).toMatchObject({ code: 0 }), patience);
    await at(1, 'kv', 'set', 'a', 'two');
    await untilRead(2, 'a', 'two');

    expect(await runOn(dev, 'chaos', 'start-region', 'region-3')).toMatchObject({ code: 0 });
    await untilRead(3, 'a', 'two');
    await vi.waitFor(async () => expect(await seen()).toEqual(expect.arrayContaining(states('up'))), patience);
    await at(3, 'kv', 'set', 'a', 'three');
    await untilRead(1, 'a', 'three');
  });
});
