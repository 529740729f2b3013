import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { connect, type Client } from '@skerry/client';
import { bindConfig, type Config } from '@skerry/config';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { runCli } from '../../../packages/cli/src/program.ts';
import { testTerminal } from '../../../packages/cli/src/testing/test-terminal.ts';
import { ciphertextPattern, sopsFile } from '../../../packages/cli/src/testing/encrypted-files.ts';
import { HttpRegion } from '../../../packages/server/src/testing/http-region.ts';
import { bootstrapToken } from '../../../packages/server/src/testing/secure-region.ts';
import type { CommandResult } from '../../harness/cli.ts';
import { skerry } from '../../harness/in-process.ts';
import { createTestDirectory, removeTestDirectory } from '../../lib/directories.mjs';
import {
  followRolloutStatus,
  plan,
  promoteRollout,
  rolloutStatus,
  runRollout,
  startRollout,
  type Gate,
} from '@skerry/delivery';
import { rolloutKeys } from '@skerry/protocol';

type Values = Readonly<Record<string, string>>;

const root = createTestDirectory('rollout');
const schema = {
  '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value: value as Values }) },
} as const;
const env = { SKERRY_ENDPOINTS: '', SKERRY_ACCESS_TOKEN: '' };
const patience = { timeout: 10_000 };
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

/** Returns a function that writes files, and gives the command that applies them. */
function applier(prefix: string) {
  const directory = join(root, prefix);
  return (files: Values, flags = ''): string[] => {
    for (const [name, value] of Object.entries(files)) {
      mkdirSync(dirname(join(directory, name)), { recursive: true });
      writeFileSync(join(directory, name), value);
    }
    return ['apply', directory, '--prefix', prefix, ...flags.split(' ').filter((word) => word !== '')];
  };
}

/** A healthy instance that reads these directories of the prefix. The value `bad` fails its health check. */
async function instanceOf(prefix: string, instance: string, layers: readonly string[], isWell = () => true) {
  let config: Config<Values> | undefined = undefined;
  const health = (): boolean => {
    if (Object.values(config?.value ?? {}).includes('bad')) throw new Error('returned \u001b[2J502');
    return isWell();
  };
  const rollout = { prefix, instance, health, healthIntervalMs: 10 };
  config = await bindConfig(db, { prefix: layers.map((layer) => prefix + layer), schema, format: 'text', rollout });
  onTestFinished(() => config.close());
  await expect.poll(() => healthyNames(prefix), patience).toContain(instance);
  return config;
}

async function healthyNames(prefix: string): Promise<string[]> {
  const groups = (await rolloutStatus(db, prefix)).regions.flatMap((one) => one.groups);
  return groups.flatMap(({ state, instances }) => (state === 'healthy' ? instances.map(({ name }) => name) : []));
}

/** Three instances of a prefix whose one key is `old`. */
async function fleetOf(prefix: string) {
  const applying = (app: string, flags = ''): string[] => applier(prefix)({ app }, flags);
  expect((await run(...applying('old'))).code).toBe(0);
  const configs = await Promise.all([0, 1, 2].map((index) => instanceOf(prefix, `web-${index}`, [''])));
  expect((await run('rollout', 'status', prefix)).out).toMatch(/healthy +3 +web-0, web-1, web-2/);
  const running = (): unknown[] => configs.map(({ value }) => value['app']).sort();
  return { applying, running, stored: async () => (await db.get(`${prefix}app`)).value };
}

test('a rollout stops a bad change at the first instance and promotes a good change, and the next apply reports an undo as drift', async () => {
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

test('an interrupted rollout blocks other applies, does not print its secret values, and can be resumed and promoted', async () => {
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

test('the status and the undo of a rollout describe an encrypted file that is secret, without its ciphertext', async () => {
  const prefix = 'shop/sealed/';
  await region.call('PUT /v1/schemas/sealed', { body: { keys: [`${prefix}**.sops.json`], secret: true } });
  const applying = applier(prefix);
  await run(...applying({ 'all/db.sops.json': sopsFile(['old'], ['age1alice']) }));
  await instanceOf(prefix, 'web-1', ['all/']);
  await run(...applying({ 'all/db.sops.json': sopsFile(['new'], ['age1alice']) }, '--stages 1 --bake 30ms --hold'));
  const status = await run('rollout', 'status', prefix);
  expect(status.out).toContain('-field old\n+field new\n');
  const json = await run('rollout', 'status', prefix, '-o', 'json');
  expect(JSON.parse(json.out)).toMatchObject({
    open: { changes: [{ hidden: true, encrypted: { fields: { added: ['new'] } } }] },
  });
  await run('rollout', 'promote', prefix);
  const undone = await run('rollout', 'undo', prefix);
  expect(undone.out).toContain('-field new\n+field old\n');
  expect(status.out + json.out + undone.out).not.toMatch(ciphertextPattern);
});

test('rollout status does not print a plain file if an encrypted file with the same decrypted name was applied earlier', async () => {
  const prefix = 'shop/twin/';
  const applying = applier(prefix);
  const encrypted = { 'all/db.sops.json': sopsFile(['password'], ['age1alice']) };
  await run(...applying({ ...encrypted, 'all/db.json': '"hunter1"' }));
  await instanceOf(prefix, 'web-1', ['all/']);
  await run(...applying({ ...encrypted, 'all/db.json': '"hunter2"' }, '--stages 1 --bake 30ms --hold'));
  const { out } = await run('rollout', 'status', prefix);
  expect(out).toContain('all/db.json: the values are hidden');
  expect(out).not.toContain('hunter');
});

test('a hotfix during a rollout blocks even a forced promotion, and an abort ends the rollout', async () => {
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

test('a stale health report from the previous process of a restarted instance does not abort a rollout', async () => {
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

test('a rollout tests a change on the instances whose layers it affects, and names or refuses the keys that no instance tested', async () => {
  const prefix = 'shop/layered/';
  const applying = applier(prefix);
  await run(...applying({ 'default/t': '1', 'north/t': '2' }));
  const north = await instanceOf(prefix, 'north-1', ['default/', 'north/']);
  const hidden = await run(...applying({ 'default/t': '3' }, '--stages 1 --bake 30ms'));
  expect(hidden.out).toMatch(
    /affects none of its instances\n.*\npromoted: changed 1 key, which no instance has run\n$/,
  );

  await instanceOf(prefix, 'south-1', ['default/', 'south/']);
  const bad = await run(...applying({ 'default/t': 'bad' }, '--stages 1 --bake 5s -o json'));
  expect(JSON.parse(bad.out)).toMatchObject({
    reason: 'instance-failed',
    rollout: { returned: ['south-1'], selected: 1 },
  });
  const both = await run(...applying({ 'default/t': '4', 'north/t': '5' }, '--stages 1 --bake 30ms -o json'));
  expect(JSON.parse(both.out).rollout).toMatchObject({ reason: 'passed', healthy: 2, untested: [] });

  await north.close();
  await instanceOf(`${prefix}north/`, 'inner', ['']);
  const alone = await run(...applying({ 'north/t': '6' }, '--stages 1 --bake 30ms'));
  expect([alone.code, alone.err]).toEqual([
    2,
    expect.stringContaining('these do not: inner (under shop/layered/north/)'),
  ]);
  const refused = await run(...applying({ 'default/t': '6' }, '--stages 1 --bake 30ms --untested refuse -o json'));
  expect([refused.code, JSON.parse(refused.out)]).toMatchObject([
    2,
    { reason: 'untested', rollout: null, gaps: { keys: [`${prefix}north/t`], instances: [{ name: 'inner' }] } },
  ]);
  const warned = await run(...applying({}, '--stages 1 --bake 30ms'));
  expect(warned.out.match(/warning: untested: shop\/layered\/north\/t\n.*untested: inner/g)).toHaveLength(2);
  expect((await run('rollout', 'status', prefix)).out).toContain(`Promoted untested: ${prefix}north/t`);
});

test('rollout promote first tests a replacement for a canary that has stopped, and the --gate command receives the instance names', async () => {
  const prefix = 'shop/deployed/';
  const applying = applier(prefix);
  await run(...applying({ t: '1' }));
  const first = await instanceOf(prefix, 'pod "1"', ['']);
  const gate = `test "$SKERRY_ROLLOUT_INSTANCES" = 'pod "1"' && test "$(cat "$SKERRY_ROLLOUT_INSTANCES_FILE")" = 'pod "1"' && test "$SKERRY_ROLLOUT_STAGE_START" -ge ${Math.floor(Date.now() / 1_000)}`;
  expect((await run(...applying({ t: '2' }, '--stages 1 --bake 30ms --hold'), '--gate', gate)).out).toContain('held:');
  const second = await instanceOf(prefix, 'pod-2', ['']);
  await first.close();
  await expect(promoteRollout(db, prefix, { replace: false })).rejects.toMatchObject({ reason: 'incomplete' });
  expect(second.value).toEqual({ t: '1' });
  const { out } = await run('rollout', 'promote', prefix);
  expect(out).toMatch(
    /waiting for pod-2 to bake\nstopped during the rollout: pod "1"\npromoted: changed 1 key, after 1 instance ran the change\n$/,
  );
});

test('if the first instance that uses a changed key joins after the gate command has passed, the gate must run again before promotion', async () => {
  const prefix = 'shop/gated/';
  const applying = applier(prefix);
  await run(...applying({ 'north/t': '1', 'south/t': '1', 'west/t': '1' }));
  await instanceOf(prefix, 'north', ['north/']);
  const flags = ['--stages', '1', '--bake', '30ms', '--hold', '--gate', 'true'];
  expect((await run(...applying({ 'north/t': '2', 'south/t': '2', 'west/t': '2' }), ...flags)).code).toBe(0);
  await instanceOf(prefix, 'south', ['south/']);
  expect((await run('rollout', 'promote', prefix)).err).toContain(
    `no instance ran ${prefix}south/t when the gate passed`,
  );
  const gated: string[] = [];
  const gate: Gate = async ({ instances }) => {
    if (gated.push(instances.join()) === 1) await instanceOf(prefix, 'west', ['west/']);
    return null;
  };
  await runRollout(db, prefix, { gate });
  expect(gated).toEqual(['north,south', 'north,south,west']);
  expect((await run('rollout', 'status', prefix)).out).toContain('Now: 3 of 3 healthy');
  expect((await run('rollout', 'promote', prefix)).code).toBe(0);
});

test('a rollout stage does not pass between the restarts of an instance that the change keeps stopping', async () => {
  const prefix = 'shop/stopping/';
  const applying = applier(prefix);
  await run(...applying({ t: '1' }));
  await instanceOf(prefix, 'steady', ['']);
  let victim = await instanceOf(prefix, 'victim', ['']);
  const applied = run(...applying({ t: '2' }, '--stages 100% --bake 1s -o json'));
  for (let stops = 1; stops <= 5; stops++) {
    for await (const { t } of victim.watch({ signal: AbortSignal.timeout(patience.timeout) })) if (t === '2') break;
    await victim.close();
    // The other instance finishes its bake while this one is away.
    if (stops === 1) {
      await expect.poll(async () => (await rolloutStatus(db, prefix)).open?.tally.healthy, patience).toBe(1);
      // No event shows that the stage does not pass, so this gives it the time to do so.
      await delay(2_000);
    }
    if (stops < 5)
      victim = await bindConfig(db, { prefix, schema, format: 'text', rollout: { prefix, instance: 'victim' } });
  }
  expect(JSON.parse((await applied).out)).toMatchObject({
    reason: 'too-many-stops',
    rollout: { returned: ['steady'] },
  });
});

test('if a rollout stage adds no instance, its gate receives the start time of the previous stage', async () => {
  const prefix = 'shop/small/';
  await run(...applier(prefix)({ t: '1' }));
  await instanceOf(prefix, 'only', ['']);
  const settings = {
    stages: [{ count: 1 }, { percent: 100 }],
    bakeMs: 30,
    deadlineMs: 10_000,
    tolerate: { count: 0 },
  };
  const planned = await plan(db, new Map([['t', Buffer.from('2')]]), { prefix });
  await startRollout(db, planned, { settings: { ...settings, hasGate: true, hold: false } });
  const starts: number[] = [];
  const gate: Gate = ({ stageStartMs }) => {
    starts.push(stageStartMs);
    return Promise.resolve(null);
  };
  await runRollout(db, prefix, { gate });
  expect(starts).toEqual([starts[0], starts[0]]);
  expect(Date.now() - (starts[0] ?? 0)).toBeLessThan(60_000);
});

test('apply aborts an open rollout whose controller has stopped, if that rollout has failed or --abort-open is given', async () => {
  const prefix = 'shop/cancelled/';
  const applying = applier(prefix);
  await run(...applying({ t: '1' }));
  let isSick = false;
  const [canary, other] = [await instanceOf(prefix, 'a', [''], () => !isSick), await instanceOf(prefix, 'b', [''])];
  const cancel = async (value: string): Promise<void> => {
    const terminal = testTerminal({ env });
    const applied = runCli(applying({ t: value }, '--stages 100% --bake 1m'), terminal);
    await expect.poll(() => [canary.value['t'], other.value['t']], patience).toEqual([value, value]);
    terminal.interrupt();
    await applied;
  };
  await cancel('2');
  expect((await run('rollout', 'ls')).out).toMatch(/cancelled\/ +\w+ +unattended in stage 1 of 1/);
  expect((await run(...applying({ t: '3' }))).err).toMatch(/is open, and unattended; .* deadline in \d+ s/);
  isSick = true;
  await expect.poll(() => other.value['t'], patience).toBe('1');
  isSick = false;
  expect((await run(...applying({ t: '3' }))).out).toMatch(
    /aborted the open rollout \w+: a .*failed after .*\nApplied/,
  );

  await expect.poll(() => healthyNames(prefix), patience).toHaveLength(2);
  await cancel('4');
  expect((await run(...applying({ t: '5' }, '--abort-open'))).out).toMatch(/--abort-open\nApplied/);
  expect((await rolloutStatus(db, prefix)).summaries.map(({ reason }) => reason)).toEqual([
    'abort-open',
    'instance-failed',
  ]);
});

test('rollout undo shows its diff, asks for confirmation, and needs the rollout ID if there was a later apply', async () => {
  const prefix = 'shop/undone/';
  const applying = applier(prefix);
  await run(...applying({ a: 'a1', b: 'b1', pruned: 'p1' }));
  await instanceOf(prefix, 'web', ['']);
  rmSync(join(root, prefix, 'pruned'));
  const { id } = JSON.parse(
    (await run(...applying({ a: 'a2' }, '--stages 1 --bake 30ms --prune -o json'))).out,
  ).rollout;
  const declined = await skerry(env.SKERRY_ENDPOINTS, ['rollout', 'undo', prefix], { env, reply: 'n' });
  expect([declined.code, declined.out]).toEqual([2, expect.stringContaining('-a2\n+a1\n')]);
  await run(...applying({ b: 'worse' }));
  const stored = async () => (await db.list(prefix)).entries.map(({ value }) => value);
  const refused = await run('rollout', 'undo', prefix, '-o', 'json');
  expect([refused.code, JSON.parse(refused.out).reason, await stored()]).toEqual([2, 'later-apply', ['a2', 'worse']]);

  const [, rollback = '', named = ''] =
    /run: skerry (kv rollback .*?)\. .*run: skerry (.*?)\. /.exec(refused.err) ?? [];
  expect([(await run(...rollback.split(' '))).code, await stored()]).toEqual([0, ['a2', 'b1']]);
  expect(named).toBe(`rollout undo ${prefix} ${id}`);
  expect([(await run(...named.split(' '), '-m', 'incident 7')).code, await stored()]).toEqual([0, ['a1', 'b1', 'p1']]);
  expect((await run('kv', 'history', `${prefix}a`)).out).toContain('incident 7');
  expect((await run('plan', join(root, prefix), '--prefix', prefix, '--prune')).out).toContain(`drift ${prefix}pruned`);
});

test.each([
  ['--include-unhealthy', '--include-unhealthy needs --stages'],
  ['--stages 1 --untested ignore', 'warn, refuse'],
  ['--stages 1 --bake 30', 'needs a unit'],
  ['--stages 50%,10%', 'larger than the one before'],
  ['--stages 2,region:north,2', 'larger than the one before'],
])('apply %s is refused', async (flags, reason) => {
  const result = await run('apply', root, '--prefix', 'shop/none/', ...flags.split(' '));
  expect(result).toMatchObject({ code: 1, err: expect.stringContaining(reason) });
});

test('rollout status fails without the permission to watch, instead of showing an empty prefix', async () => {
  const accessToken = await region.secure.token('reader', [{ prefix: 'shop/', allow: ['read'] }]);
  const reader = await connect({ endpoints: [env.SKERRY_ENDPOINTS], accessToken });
  onTestFinished(() => reader.close());
  await expect(followRolloutStatus(reader, 'shop/web/').next()).rejects.toMatchObject({ code: 'FORBIDDEN' });
});
