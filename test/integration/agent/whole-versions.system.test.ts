import { copyFileSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Client } from '@skerry/client';
import { bindConfig, type Config, type ConfigOptions } from '@skerry/config';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { TestRegion } from '../../../packages/server/src/testing/region.ts';
import { killedAtEnd, temporaryDirectory } from '../../harness/cleanup.ts';
import { startAgent } from '../../harness/cli.ts';
import { endpointOf, skerry, startRegion } from '../../harness/in-process.ts';
import type { Program } from '../../harness/program.ts';
import { TwoRegions } from '../region/two-regions.ts';

type Values = Readonly<Record<string, string | null>>;

const patience = { timeout: 30_000 };
const schema = {
  '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value: value as Values }) },
} as const;

async function commit(db: Client, prefix: string, values: Values): Promise<void> {
  const then = Object.entries(values).map(([name, value]) =>
    value === null ? { delete: prefix + name } : { set: prefix + name, value },
  );
  expect((await db.txn({ then }, { blocking: true })).outcome).toBe('applied');
}

async function bind(db: Client, options: Partial<ConfigOptions<Values>>): Promise<Config<Values>> {
  const config = await bindConfig(db, { schema, format: 'text', startTimeoutMs: 30_000, ...options });
  onTestFinished(() => config.close());
  return config;
}

/** A directory in which agents keep one prefix as `files`. */
class Host {
  readonly root = temporaryDirectory();
  readonly #prefix: string;

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  agent(endpoint: string, ...flags: readonly string[]): Program {
    const options = { cwd: this.root, env: { SKERRY_ENDPOINTS: endpoint } };
    return killedAtEnd(startAgent(['--prefix', this.#prefix, '--dir', 'files', ...flags], options));
  }

  readonly files = (): Values => {
    const directory = join(this.root, 'files');
    return Object.fromEntries(
      readdirSync(directory).map((name) => [name, readFileSync(join(directory, name), 'utf8')]),
    );
  };
}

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
    await commit(west, 'shop/', { hotfix: '3' });
    await expect.poll(() => [host.files(), config.value], patience).toEqual(Array(2).fill({ ...newer, hotfix: '3' }));

    expect(await skerry(regions.url('west'), ['region', 'evict', 'east', '--yes', '--force'])).toMatchObject({
      code: 0,
    });
    await agent.prints('are lost');
    const stored = { a: '1', gone: '1', hotfix: '3' };
    await expect.poll(() => [host.files(), config.value, config.problem], patience).toEqual([stored, stored, null]);
  });
});

test(
  'application instances keep their values when an empty cluster replaces theirs, and switch completely to a restored backup',
  { timeout: 120_000 },
  async () => {
    const region: TestRegion = await startRegion(['a']);
    const endpoint = endpointOf(region, 'a');
    const db = await connect({ endpoints: [endpoint] });
    onTestFinished(() => db.close());
    await commit(db, 'shop/', { a: '1' });
    const { out: backup } = await skerry(endpoint, ['backup', 'save', '-']);
    const newer = { a: '2', added: '2' };
    await commit(db, 'shop/', newer);
    const [running, restarted] = [new Host('shop/'), new Host('shop/')];
    const agent = running.agent(endpoint);
    const config = await bind(db, { prefix: 'shop/' });
    await Promise.all([agent.prints('healthy'), restarted.agent(endpoint, '--once').ended]);

    await region.kill('a');
    renameSync(region.node('a').dataFolder, `${region.node('a').dataFolder}.lost`);
    await region.startNode('a', { bootstrap: ['a'] });
    await agent.prints('knows nothing of the data');
    const once = await restarted.agent(endpoint, '--once', '--timeout', '2s').ended;
    expect(once).toMatchObject({ code: 0, stdout: expect.stringContaining('keeping the version on disk') });
    expect([running.files(), restarted.files(), config.value]).toEqual([newer, newer, newer]);

    expect(await skerry(endpoint, ['backup', 'restore', '-', '--as', 'new'], { input: backup })).toMatchObject({
      code: 0,
    });
    await restarted.agent(endpoint, '--once', '--timeout', '30s').ended;
    await agent.prints('the cluster was replaced, or restored from a backup');
    await expect
      .poll(() => [running.files(), restarted.files(), config.value], patience)
      .toEqual(Array(3).fill({ a: '1' }));
    await commit(db, 'shop/', { a: '3' });
    await expect
      .poll(() => [running.files(), config.value, config.problem], patience)
      .toEqual([{ a: '3' }, { a: '3' }, null]);
    expect(agent.stdout).not.toContain('UPGRADE_FIRST');
  },
);

test(
  'canaries that restart while Skerry is down keep a direct write that was made during the rollout',
  { timeout: 120_000 },
  async () => {
    const region = await startRegion(['a']);
    const endpoint = endpointOf(region, 'a');
    const db = await connect({ endpoints: [endpoint] });
    onTestFinished(() => db.close());
    const host = new Host('shop/');
    const [source, cache, cacheAtCrash] = ['source', 'cache', 'cache-at-crash'].map((name) =>
      join(host.root, name),
    ) as [string, string, string];
    const apply = async (mode: string, ...flags: string[]): Promise<void> => {
      writeFileSync(join(source, 'mode'), mode);
      expect(await skerry(endpoint, ['apply', source, '--prefix', 'shop/', ...flags])).toMatchObject({ code: 0 });
    };
    mkdirSync(source);
    await apply('old');
    await commit(db, 'shop/', { payments: 'on' });
    const agent = host.agent(endpoint, '--instance', 'agent');
    const config = await bind(db, { prefix: 'shop/', cache, rollout: { prefix: 'shop/', instance: 'binding' } });
    const status = async (): Promise<string> =>
      (await skerry(endpoint, ['rollout', 'status', 'shop/', '-o', 'json'])).out;
    await expect.poll(status, patience).toMatch(/"agent".*"binding"|"binding".*"agent"/s);
    await apply('new', '--stages', '100%', '--bake', '100ms', '--hold');
    await commit(db, 'shop/', { payments: 'off' });
    await expect
      .poll(() => [host.files(), config.value], patience)
      .toEqual(Array(2).fill({ mode: 'new', payments: 'off' }));

    copyFileSync(cache, cacheAtCrash);
    await agent.kill();
    await region.kill('a');
    await host.agent(endpoint).prints('switched to stored');
    const restarted = await bind(db, { prefix: 'shop/', cache: cacheAtCrash, startTimeoutMs: 100 });
    expect([host.files(), restarted.value]).toEqual(Array(2).fill({ mode: 'old', payments: 'off' }));
  },
);
