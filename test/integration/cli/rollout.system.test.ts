import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Client } from '@skerry/client';
import { bindConfig, type Config } from '@skerry/config';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { runCli } from '../../../packages/cli/src/program.ts';
import { testTerminal } from '../../../packages/cli/src/testing/test-terminal.ts';
import { HttpRegion } from '../../../packages/server/src/testing/http-region.ts';
import { bootstrapToken } from '../../../packages/server/src/testing/secure-region.ts';
import { createTestDirectory, removeTestDirectory } from '../../lib/directories.mjs';
import type { CommandResult } from './dev-process.ts';
import { skerry } from './in-process.ts';
import { followRolloutStatus } from '@skerry/delivery';
import { rolloutKeys } from '@skerry/protocol';

type Values = Readonly<Record<string, string>>;

const root = createTestDirectory('rollout');
const schema = {
  '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value: value as Values }) },
} as const;
const env = { SKERRY_ENDPOINTS: '', SKERRY_ACCESS_TOKEN: '' };
let region: HttpRegion;
let db: Client;

beforeAll(async () => {
  region = await HttpRegion.start(['a'], { partitions: 2 });
  await region.untilFinalized();
  env.SKERRY_ENDPOINTS = region.secure.server.clientUrl;
  env.SKERRY_ACCESS_TOKEN = await region.secure.token('pipeline', [
    { prefix: 'shop/', allow: ['read', 'write', 'watch'] },
  ]);
  db = await connect({ endpoints: [env.SKERRY_ENDPOINTS], accessToken: bootstrapToken });
  await region.call('PUT /v1/schemas/secrets', { body: { keys: ['shop/held/**'], format: 'text', secret: true } });
});
afterAll(async () => {
  await db.close();
  await region.stop();
  removeTestDirectory(root);
});

function run(...words: string[]): Promise<CommandResult> {
  return skerry(env.SKERRY_ENDPOINTS, words, { env });
}

/** Three instances of a prefix whose one key is `old`. The value `bad` fails their health check. */
async function fleetOf(prefix: string) {
  const directory = join(root, prefix);
  mkdirSync(directory, { recursive: true });
  const applying = (value: string, flags = ''): string[] => {
    writeFileSync(join(directory, 'app'), value);
    return ['apply', directory, '--prefix', prefix, ...flags.split(' ').filter((word) => word !== '')];
  };
  expect((await run(...applying('old'))).code).toBe(0);
  const configs: Config<Values>[] = [];
  for (const index of [0, 1, 2]) {
    const health = (): void => {
      if (configs[index]?.value['app'] === 'bad') throw new Error('returned \u001b[2J502');
    };
    const rollout = { prefix, instance: `web-${index}`, health, healthIntervalMs: 10 };
    configs.push(await bindConfig(db, { prefix, schema, format: 'text', rollout }));
    onTestFinished(() => configs[index]?.close());
  }
  await expect
    .poll(async () => (await run('rollout', 'status', prefix)).out)
    .toMatch(/healthy +3 +web-0, web-1, web-2/);
  const running = (): unknown[] => configs.map(({ value }) => value['app']).sort();
  return { applying, running, stored: async () => (await db.get(`${prefix}app`)).value };
}

test('a bad change stops at one instance, a good one is promoted, and an undo counts as drift', async () => {
  const { applying, running, stored } = await fleetOf('shop/web/');
  const bad = await run(...applying('bad', '--stages 1,100% --bake 5s'));
  expect(bad).toMatchObject({ code: 2, err: '' });
  expect(bad.out).toMatch(
    /stage 1 of 2: 1 of 3 instances\n {2}(web-\d) \(.+\) failed after .+returned .+502\naborted: \1 is back on the previous version, and 2 instances never received the change\n$/,
  );
  expect(bad.out).not.toContain('\u001b');
  expect(await run(...applying('new', '--stages 1 --bake 30ms --gate false'))).toMatchObject({
    code: 2,
    out: expect.stringContaining('the gate failed: it exited with 1'),
  });
  const good = await run(...applying('new', '--stages 1,100% --bake 30ms -m faster -o json'));
  expect(JSON.parse(good.out).rollout).toMatchObject({ state: 'promoted', selected: 3, author: 'pipeline' });
  expect([good.code, await stored(), ...running()]).toEqual([0, 'new', 'new', 'new', 'new']);
  expect((await run('rollout', 'ls')).out).toMatch(/shop\/web\/ +\w+ +promoted .+pipeline +faster/);
  const { entries } = await db.list('\0skerry/delivery/', { keysOnly: true });
  expect(entries.filter(({ key }) => /\/start$|stage\/|failure\//.test(key))).toEqual([]);

  await db.set('shop/web/app', 'hotfix');
  expect(await run('rollout', 'undo', 'shop/web/')).toMatchObject({
    code: 2,
    err: expect.stringContaining('has changed'),
  });
  await db.set('shop/web/app', 'new');
  expect([(await run('rollout', 'undo', 'shop/web/')).code, await stored()]).toEqual([0, 'old']);
  expect(await run(...applying('new'))).toMatchObject({ code: 2, out: expect.stringContaining('drift shop/web/app') });
});

test('an interrupted rollout blocks other applies, hides its secrets, and is resumed and promoted', async () => {
  const prefix = 'shop/held/';
  const { applying, running, stored } = await fleetOf(prefix);
  const terminal = testTerminal({
    env,
    onOut: (printed) => printed.includes('running the gate') && terminal.interrupt(),
  });
  const code = await runCli([...applying('s3cret', '--stages 1,2 --bake 30ms --hold'), '--gate', 'sleep 60'], terminal);
  expect([code, terminal.errors()]).toEqual([1, expect.stringContaining(`skerry rollout resume ${prefix} --gate`)]);
  const refused = [
    applying('other'),
    ['apply', '--forget', '--prefix', prefix],
    ['rollout', 'resume', prefix],
    ['rollout', 'promote', prefix],
  ];
  for (const [index, reason] of ['is open', 'is open', 'pass --gate again', 'in stage 1 of 2'].entries())
    expect(await run(...(refused[index] ?? []))).toMatchObject({ code: 2, err: expect.stringContaining(reason) });
  for (const format of ['table', 'json'])
    expect((await run('rollout', 'status', prefix, '-o', format)).out).not.toMatch(/s3cret|sleep/);
  expect((await run('rollout', 'status', prefix, '--show-secrets')).out).toContain('-old\n+s3cret\n');

  expect(await run('rollout', 'resume', prefix, '--gate', 'true')).toMatchObject({
    code: 0,
    out: expect.stringContaining('held:'),
  });
  expect([await stored(), ...running()]).toEqual(['old', 'old', 's3cret', 's3cret']);
  expect([(await run('rollout', 'promote', prefix)).code, await stored()]).toEqual([0, 's3cret']);
  expect(await run('rollout', 'abort', prefix)).toMatchObject({
    code: 2,
    err: expect.stringContaining('the last one was promoted'),
  });
});

test('a hotfix refuses even a forced promotion, and an abort ends the rollout', async () => {
  const prefix = 'shop/fixed/';
  const { applying, running } = await fleetOf(prefix);
  expect((await run(...applying('new', '--stages 1 --bake 30ms --hold'))).code).toBe(0);
  await db.set(`${prefix}app`, 'hotfix');
  for (const flags of [[], ['--force']])
    expect(await run('rollout', 'promote', prefix, ...flags)).toMatchObject({
      code: 2,
      err: expect.stringContaining('was changed'),
    });
  expect((await run('rollout', 'status', prefix)).out).toContain(`cannot succeed: ${prefix}app was changed`);
  expect((await run('plan', join(root, prefix), '--prefix', prefix)).err).toContain('is open');
  expect((await run('rollout', 'abort', prefix, '-m', 'incident')).code).toBe(0);
  expect((await run('rollout', 'status', prefix)).out).toMatch(/Aborted by pipeline at .+: incident/);
  await expect.poll(running).toEqual(['hotfix', 'hotfix', 'hotfix']);
});

test('the report that a restarted instance has left behind does not abort a rollout', async () => {
  const prefix = 'shop/restarted/';
  const { applying } = await fleetOf(prefix);
  const { report } = rolloutKeys(prefix);
  const [live] = (await db.list(report(''))).entries;
  const lease = await db.lease(2_000, { key: report('old') });
  await db.set(lease.key, JSON.stringify({ ...JSON.parse(live?.value ?? ''), process: 'old' }), { lease: lease.id });
  lease.stop();
  const { code, out } = await run(...applying('new', '--stages 100% --bake 30ms'));
  expect([code, out]).toEqual([0, expect.stringContaining('stage 1 of 1: 3 of 3 instances')]);
});

test.each([
  ['--stages 1 --bake 30', 'needs a unit'],
  ['--stages 50%,10%', 'larger than the one before'],
  ['--stages 2,region:north,2', 'larger than the one before'],
])('apply %s is refused', async (flags, reason) => {
  const result = await run('apply', root, '--prefix', 'shop/none/', ...flags.split(' '));
  expect(result).toMatchObject({ code: 1, err: expect.stringContaining(reason) });
});

test('following the status needs the right to watch, instead of showing an empty prefix', async () => {
  const accessToken = await region.secure.token('reader', [{ prefix: 'shop/', allow: ['read'] }]);
  const reader = await connect({ endpoints: [env.SKERRY_ENDPOINTS], accessToken });
  onTestFinished(() => reader.close());
  await expect(followRolloutStatus(reader, 'shop/web/').next()).rejects.toMatchObject({ code: 'FORBIDDEN' });
});
