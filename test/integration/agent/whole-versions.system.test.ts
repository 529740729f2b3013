import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@skerry/client';
import type { Config } from '@skerry/config';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { skerry } from '../../support/harness/in-process.ts';
import { TwoRegions } from '../region/two-regions.ts';
import { bind, commit, Host, patience, type Values } from './whole-versions.ts';

describe('in two regions with four partitions', { timeout: 120_000 }, () => {
  let regions: TwoRegions;
  let east: Client;

  beforeAll(async () => {
    regions = await TwoRegions.start(true);
    east = await regions.client('east');
  }, 120_000);

  afterAll(() => regions.stop());

  test('bound configurations and an agent never see part of a transaction, whether across layers or in their initial values', async () => {
    const names = ['default/cert', 'default/chain', 'default/port', 'east/key', 'east/name', 'west/key', 'west/name'];
    const write = (round: number): Promise<void> =>
      commit(east, 'tls/', { ...Object.fromEntries(names.map((name) => [name, `${round}`])), outside: 'x' });
    await write(0);
    await east.replicated({ regions: 'all', blocking: true });
    const host = new Host('tls/');
    const reload = ['--reload', 'cat files/* | tr -d "\\n" >> loaded; echo >> loaded'];
    await host
      .agent(regions.url('west'), '--layers', 'default,{region}', '--home', 'west', ...reload)
      .prints('reloaded');
    const seen: Values[] = [];
    const configs: Promise<Config<Values>>[] = [];
    const start = async (region: 'east' | 'west'): Promise<Config<Values>> => {
      const config = await bind(await regions.client(region), { prefix: ['tls/default/', 'tls/{region}/'] });
      config.onChange((value) => seen.push(value));
      seen.push(config.value);
      return config;
    };
    for (let round = 10; round < 26; round++) {
      if (round % 3 === 0) configs.push(start('east'), start('west'));
      await write(round);
    }
    await east.replicated({ regions: 'all', blocking: true });
    const last = { cert: '25', chain: '25', key: '25', name: '25', port: '25' };
    for (const config of await Promise.all(configs)) await expect.poll(() => config.value, patience).toEqual(last);
    await expect.poll(host.files, patience).toEqual(last);
    expect(seen.length).toBeGreaterThan(30);
    expect(seen.filter((value) => new Set(Object.values(value)).size > 1)).toEqual([]);
    const loaded = readFileSync(join(host.root, 'loaded'), 'utf8').split('\n').slice(0, -1);
    expect(loaded.filter((line) => !/^(\d+)\1{4}$/.test(line))).toEqual([]);
  });

  test('restarted instances keep values that a lagging region lacks, until the region that wrote them is evicted', async () => {
    const newer = { a: '2', added: '2' };
    await commit(east, 'shop/', { a: '1', gone: '1' });
    await east.replicated({ regions: 'all', blocking: true });
    await regions.link('cut');
    await commit(east, 'shop/', { ...newer, gone: null });
    const host = new Host('shop/');
    expect(await host.agent(regions.url('east'), '--once').ended).toMatchObject({ code: 0 });
    const cache = join(host.root, 'cache');
    await (await bind(east, { prefix: 'shop/', cache })).close();

    const west = await regions.client('west');
    const agent = host.agent(regions.url('west'));
    const config = await bind(await regions.client('west'), { prefix: 'shop/', cache });
    await agent.prints('keeping the newer values of: ');
    expect([host.files(), config.value, config.problem?.kind]).toEqual([newer, newer, 'behind']);
    const status = async (): Promise<string> => (await skerry(regions.url('west'), ['rollout', 'status', 'shop/'])).out;
    await expect.poll(status, patience).toContain('west returned older values');
    expect(await status()).not.toContain('(behind)');
    await commit(west, 'shop/', { hotfix: '3' });
    await expect.poll(() => [host.files(), config.value], patience).toEqual(Array(2).fill({ ...newer, hotfix: '3' }));

    expect(await skerry(regions.url('west'), ['region', 'evict', 'east', '--yes', '--force'])).toMatchObject({
      code: 0,
    });
    await agent.prints('are lost');
    await agent.prints('west is up to date now');
    const stored = { a: '1', gone: '1', hotfix: '3' };
    await expect.poll(() => [host.files(), config.value, config.problem], patience).toEqual([stored, stored, null]);
  });
});
