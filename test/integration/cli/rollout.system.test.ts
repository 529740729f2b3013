import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@skerry/client';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { runCli } from '../../../packages/apps/cli/src/program.ts';
import { testTerminal } from '../../../packages/apps/cli/src/testing/test-terminal.ts';
import { ciphertextPattern, sopsFile } from '../../../packages/apps/cli/src/testing/encrypted-files.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { followRolloutStatus, promoteRollout, rolloutStatus } from '@skerry/delivery';
import { patience, Shop } from './rollout-shop.ts';

let shop: Shop;

beforeAll(async () => {
  shop = await Shop.start();
  await shop.region.call('PUT /v1/schemas/secrets', { body: { keys: ['shop/held/**'], format: 'text', secret: true } });
});
afterAll(() => shop.stop());

test('a rollout stops a bad change at the first instance and promotes a good change, and the next apply reports an undo as drift', async () => {
  const { applying, running, stored } = await shop.fleetOf('shop/web/');
  const bad = await shop.run(...applying('bad', '--stages 1,100% --bake 5s'));
  expect(bad).toMatchObject({ code: 2, err: '' });
  expect(bad.out).toMatch(
    /stage 1 of 2: 1 of 3 instances\n {2}(web-\d) \(.+\) failed after .+returned .+502\naborted: \1 is back on the previous version, and 2 instances never received the change\n$/,
  );
  expect(bad.out).not.toContain('\u001b');
  expect(await shop.run(...applying('new', '--stages 1 --bake 30ms --gate false'))).toMatchObject({
    code: 2,
    out: expect.stringContaining('the gate failed: it exited with 1'),
  });
  const good = await shop.run(...applying('new', '--stages 1,100% --bake 30ms -m faster -o json'));
  expect(JSON.parse(good.out).rollout).toMatchObject({ state: 'promoted', selected: 3, author: 'pipeline' });
  expect([good.code, await stored(), ...running()]).toEqual([0, 'new', 'new', 'new', 'new']);
  expect((await shop.run('rollout', 'ls')).out).toMatch(/shop\/web\/ +\w+ +promoted .+pipeline +faster/);
  const { entries } = await shop.db.list('\0skerry/delivery/', { keysOnly: true });
  expect(entries.filter(({ key }) => /\/start$|stage\/|failure\//.test(key))).toEqual([]);

  await shop.db.set('shop/web/app', 'hotfix');
  expect(await shop.run('rollout', 'undo', 'shop/web/')).toMatchObject({
    code: 2,
    err: expect.stringContaining('has changed'),
  });
  await shop.db.set('shop/web/app', 'new');
  expect([(await shop.run('rollout', 'undo', 'shop/web/')).code, await stored()]).toEqual([0, 'old']);
  expect(await shop.run(...applying('new'))).toMatchObject({
    code: 2,
    out: expect.stringContaining('drift shop/web/app'),
  });
});

test('an interrupted rollout blocks other applies, does not print its secret values, and can be resumed and promoted', async () => {
  const prefix = 'shop/held/';
  const { applying, running, stored } = await shop.fleetOf(prefix);
  const terminal = testTerminal({
    env: shop.env,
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
    expect(await shop.run(...(refused[index] ?? []))).toMatchObject({ code: 2, err: expect.stringContaining(reason) });
  for (const format of ['table', 'json'])
    expect((await shop.run('rollout', 'status', prefix, '-o', format)).out).not.toMatch(/s3cret|sleep/);
  expect((await shop.run('rollout', 'status', prefix, '--show-secrets')).out).toContain('-old\n+s3cret\n');

  expect(await shop.run('rollout', 'resume', prefix, '--gate', 'true')).toMatchObject({
    code: 0,
    out: expect.stringContaining('held:'),
  });
  expect([await stored(), ...running()]).toEqual(['old', 'old', 's3cret', 's3cret']);
  expect([(await shop.run('rollout', 'promote', prefix)).code, await stored()]).toEqual([0, 's3cret']);
  expect(await shop.run('rollout', 'abort', prefix)).toMatchObject({
    code: 2,
    err: expect.stringContaining('the last one was promoted'),
  });
});

test('the status and the undo of a rollout describe an encrypted file that is secret, without its ciphertext', async () => {
  const prefix = 'shop/sealed/';
  await shop.region.call('PUT /v1/schemas/sealed', { body: { keys: [`${prefix}**.sops.json`], secret: true } });
  const applying = shop.applier(prefix);
  await shop.run(...applying({ 'all/db.sops.json': sopsFile(['old'], ['age1alice']) }));
  await shop.instanceOf(prefix, 'web-1', ['all/']);
  await shop.run(
    ...applying({ 'all/db.sops.json': sopsFile(['new'], ['age1alice']) }, '--stages 1 --bake 30ms --hold'),
  );
  const status = await shop.run('rollout', 'status', prefix);
  expect(status.out).toContain('-field old\n+field new\n');
  const json = await shop.run('rollout', 'status', prefix, '-o', 'json');
  expect(JSON.parse(json.out)).toMatchObject({
    open: { changes: [{ hidden: true, encrypted: { fields: { added: ['new'] } } }] },
  });
  await shop.run('rollout', 'promote', prefix);
  const undone = await shop.run('rollout', 'undo', prefix);
  expect(undone.out).toContain('-field new\n+field old\n');
  expect(status.out + json.out + undone.out).not.toMatch(ciphertextPattern);
});

test('rollout status does not print a plain file if an encrypted file with the same decrypted name was applied earlier', async () => {
  const prefix = 'shop/twin/';
  const applying = shop.applier(prefix);
  const encrypted = { 'all/db.sops.json': sopsFile(['password'], ['age1alice']) };
  await shop.run(...applying({ ...encrypted, 'all/db.json': '"hunter1"' }, '--generated all/db.json'));
  await shop.instanceOf(prefix, 'web-1', ['all/']);
  await shop.run(
    ...applying({ ...encrypted, 'all/db.json': '"hunter2"' }, '--generated all/db.json --stages 1 --bake 30ms --hold'),
  );
  const { out } = await shop.run('rollout', 'status', prefix);
  expect(out).toContain('all/db.json: the values are hidden');
  expect(out).not.toContain('hunter');
});

test('a hotfix during a rollout blocks even a forced promotion, and an abort ends the rollout', async () => {
  const prefix = 'shop/fixed/';
  const { applying, running } = await shop.fleetOf(prefix);
  expect((await shop.run(...applying('new', '--stages 1 --bake 30ms --hold'))).code).toBe(0);
  await shop.db.set(`${prefix}app`, 'hotfix');
  for (const flags of [[], ['--force']])
    expect(await shop.run('rollout', 'promote', prefix, ...flags)).toMatchObject({
      code: 2,
      err: expect.stringContaining('was changed'),
    });
  expect((await shop.run('rollout', 'status', prefix)).out).toContain(`cannot succeed: ${prefix}app was changed`);
  expect((await shop.run('plan', join(shop.root, prefix), '--prefix', prefix)).err).toContain('is open');
  expect((await shop.run('rollout', 'abort', prefix, '-m', 'incident')).code).toBe(0);
  expect((await shop.run('rollout', 'status', prefix)).out).toMatch(/Aborted by pipeline at .+: incident/);
  await expect.poll(running).toEqual(['hotfix', 'hotfix', 'hotfix']);
});

test('a rollout tests a change on the instances whose layers it affects, and names or refuses the keys that no instance tested', async () => {
  const prefix = 'shop/layered/';
  const applying = shop.applier(prefix);
  await shop.run(...applying({ 'default/t': '1', 'north/t': '2' }));
  const north = await shop.instanceOf(prefix, 'north-1', ['default/', 'north/']);
  const hidden = await shop.run(...applying({ 'default/t': '3' }, '--stages 1 --bake 30ms'));
  expect(hidden.out).toMatch(
    /affects none of its instances\n.*\npromoted: changed 1 key, which no instance has run\n$/,
  );

  await shop.instanceOf(prefix, 'south-1', ['default/', 'south/']);
  const bad = await shop.run(...applying({ 'default/t': 'bad' }, '--stages 1 --bake 5s -o json'));
  expect(JSON.parse(bad.out)).toMatchObject({
    reason: 'instance-failed',
    rollout: { returned: ['south-1'], selected: 1 },
  });
  const both = await shop.run(...applying({ 'default/t': '4', 'north/t': '5' }, '--stages 1 --bake 30ms -o json'));
  expect(JSON.parse(both.out).rollout).toMatchObject({ reason: 'passed', healthy: 2, untested: [] });

  await north.close();
  await shop.instanceOf(`${prefix}north/`, 'inner', ['']);
  const alone = await shop.run(...applying({ 'north/t': '6' }, '--stages 1 --bake 30ms'));
  expect([alone.code, alone.err]).toEqual([
    2,
    expect.stringContaining('these do not: inner (under shop/layered/north/)'),
  ]);
  const refused = await shop.run(...applying({ 'default/t': '6' }, '--stages 1 --bake 30ms -o json'));
  expect([refused.code, JSON.parse(refused.out)]).toMatchObject([
    2,
    { reason: 'untested', rollout: null, gaps: { keys: [`${prefix}north/t`], instances: [{ name: 'inner' }] } },
  ]);
  const warned = await shop.run(...applying({}, '--stages 1 --bake 30ms --untested warn'));
  expect(warned.out.match(/warning: untested: shop\/layered\/north\/t\n.*untested: inner/g)).toHaveLength(2);
  expect((await shop.run('rollout', 'status', prefix)).out).toContain(`Promoted untested: ${prefix}north/t`);
});

test('rollout promote first tests a replacement for a canary that has stopped, and the --gate command receives the instance names', async () => {
  const prefix = 'shop/deployed/';
  const applying = shop.applier(prefix);
  await shop.run(...applying({ t: '1' }));
  const first = await shop.instanceOf(prefix, 'pod "1"', ['']);
  const gate = `test "$SKERRY_ROLLOUT_INSTANCES" = 'pod "1"' && test "$(cat "$SKERRY_ROLLOUT_INSTANCES_FILE")" = 'pod "1"' && test "$SKERRY_ROLLOUT_STAGE_START" -ge ${Math.floor(Date.now() / 1_000)}`;
  expect((await shop.run(...applying({ t: '2' }, '--stages 1 --bake 30ms --hold'), '--gate', gate)).out).toContain(
    'held:',
  );
  const second = await shop.instanceOf(prefix, 'pod-2', ['']);
  await first.close();
  await expect(promoteRollout(shop.db, prefix, { replace: false })).rejects.toMatchObject({ reason: 'incomplete' });
  expect(second.value).toEqual({ t: '1' });
  const { out } = await shop.run('rollout', 'promote', prefix);
  expect(out).toMatch(
    /waiting for pod-2 to bake\nstopped during the rollout: pod "1"\npromoted: changed 1 key, after 1 instance ran the change\n$/,
  );
});

test('apply aborts an open rollout whose controller has stopped, if that rollout has failed or --abort-open is given', async () => {
  const prefix = 'shop/cancelled/';
  const applying = shop.applier(prefix);
  await shop.run(...applying({ t: '1' }));
  let isSick = false;
  const [canary, other] = [
    await shop.instanceOf(prefix, 'a', [''], () => !isSick),
    await shop.instanceOf(prefix, 'b', ['']),
  ];
  const cancel = async (value: string): Promise<void> => {
    const terminal = testTerminal({ env: shop.env });
    const applied = runCli(applying({ t: value }, '--stages 100% --bake 1m'), terminal);
    await expect.poll(() => [canary.value['t'], other.value['t']], patience).toEqual([value, value]);
    terminal.interrupt();
    await applied;
  };
  await cancel('2');
  expect((await shop.run('rollout', 'ls')).out).toMatch(/cancelled\/ +\w+ +unattended in stage 1 of 1/);
  expect((await shop.run(...applying({ t: '3' }))).err).toMatch(/is open, and unattended; .* deadline in \d+ s/);
  isSick = true;
  await expect.poll(() => other.value['t'], patience).toBe('1');
  isSick = false;
  expect((await shop.run(...applying({ t: '3' }))).out).toMatch(
    /aborted the open rollout \w+: a .*failed after .*\nApplied/,
  );

  await expect.poll(() => shop.healthyNames(prefix), patience).toHaveLength(2);
  await cancel('4');
  expect((await shop.run(...applying({ t: '5' }, '--abort-open'))).out).toMatch(/--abort-open\nApplied/);
  expect((await rolloutStatus(shop.db, prefix)).summaries.map(({ reason }) => reason)).toEqual([
    'abort-open',
    'instance-failed',
  ]);
});

test('rollout undo shows its diff, asks for confirmation, and needs the rollout ID if there was a later apply', async () => {
  const prefix = 'shop/undone/';
  const applying = shop.applier(prefix);
  await shop.run(...applying({ a: 'a1', b: 'b1', pruned: 'p1' }));
  await shop.instanceOf(prefix, 'web', ['']);
  rmSync(join(shop.root, prefix, 'pruned'));
  const { id } = JSON.parse(
    (await shop.run(...applying({ a: 'a2' }, '--stages 1 --bake 30ms --prune -o json'))).out,
  ).rollout;
  const declined = await skerry(shop.endpoint, ['rollout', 'undo', prefix], { env: shop.env, reply: 'n' });
  expect([declined.code, declined.out]).toEqual([2, expect.stringContaining('-a2\n+a1\n')]);
  await shop.run(...applying({ b: 'worse' }));
  const stored = async () => (await shop.db.list(prefix)).entries.map(({ value }) => value);
  const refused = await shop.run('rollout', 'undo', prefix, '-o', 'json');
  expect([refused.code, JSON.parse(refused.out).reason, await stored()]).toEqual([2, 'later-apply', ['a2', 'worse']]);

  const [, rollback = '', named = ''] =
    /run: skerry (kv rollback .*?)\. .*run: skerry (.*?)\. /.exec(refused.err) ?? [];
  expect([(await shop.run(...rollback.split(' '))).code, await stored()]).toEqual([0, ['a2', 'b1']]);
  expect(named).toBe(`rollout undo ${prefix} ${id}`);
  expect([(await shop.run(...named.split(' '), '-m', 'incident 7')).code, await stored()]).toEqual([
    0,
    ['a1', 'b1', 'p1'],
  ]);
  expect((await shop.run('kv', 'history', `${prefix}a`)).out).toContain('incident 7');
  expect((await shop.run('plan', join(shop.root, prefix), '--prefix', prefix, '--prune')).out).toContain(
    `drift ${prefix}pruned`,
  );
});

test.each([
  ['--include-unhealthy', '--include-unhealthy needs --stages'],
  ['--stages 1 --untested ignore', 'warn, refuse'],
  ['--stages 1 --bake 30', 'needs a unit'],
  ['--stages 50%,10%', 'larger than the one before'],
  ['--stages 2,region:north,2', 'larger than the one before'],
])('apply %s is refused', async (flags, reason) => {
  const result = await shop.run('apply', shop.root, '--prefix', 'shop/none/', ...flags.split(' '));
  expect(result).toMatchObject({ code: 1, err: expect.stringContaining(reason) });
});

test('rollout status fails without the permission to watch, instead of showing an empty prefix', async () => {
  const accessToken = await shop.region.secure.token('reader', [{ prefix: 'shop/', allow: ['read'] }]);
  const reader = await connect({ endpoints: [shop.endpoint], accessToken });
  onTestFinished(() => reader.close());
  await expect(followRolloutStatus(reader, 'shop/web/').next()).rejects.toMatchObject({ code: 'FORBIDDEN' });
});
