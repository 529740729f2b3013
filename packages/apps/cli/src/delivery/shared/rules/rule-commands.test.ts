import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { takeDown } from '../../../testing/faults.ts';
import { runOnce, startCli } from '../../../testing/test-cli.ts';

beforeEach(() => void vi.setSystemTime('2026-12-01T12:00:00Z'));
afterEach(() => void vi.useRealTimers());

test('a rule is set, listed and deleted, and each change names the regions that have and have not confirmed it', async () => {
  const cli = await startCli({ nodes: [1, 1, 1] });
  await takeDown(cli, 'region-2', 'region-3');
  await cli.cluster.finish(cli.db.evictRegion('region-3'));
  await cli.db.set('prod/shop/kill', new Uint8Array());
  expect(await cli.line('protect set prod --keys prod/** --except prod/*/kill --min-rollout 90s -m a\u001bb')).toEqual({
    code: 0,
    out: 'set the protection prod on prod/** except prod/*/kill: changes need a rollout of at least 1m30s that begins with the stages 1 and bakes for at least 1m (a\\u001bb)\nconfirmed by region-1\n',
    err: expect.stringMatching(/^Warning: not confirmed by region-2\. /),
  });
  await cli.line('freeze set prod --keys prod/** --until 1h');
  expect((await cli.line('protect ls')).out).toMatch(
    /^NAME.*\nprod +1m30s +1 +1m +prod\/\*\* +prod\/\*\/kill +a\\u001bb\n$/,
  );
  expect(JSON.parse((await cli.line('protect rm prod -o json')).out)).toMatchObject({
    name: 'prod',
    confirmed: ['region-1'],
    unconfirmed: ['region-2'],
  });
  expect(await cli.db.changeRules()).toMatchObject([{ kind: 'freeze' }]);
  expect(await cli.line('protect rm prod')).toMatchObject({ code: 2, err: expect.stringContaining('protect ls') });
});

test('a protection shows its stages and bake time, which by default are one instance and a minute', async () => {
  const cli = await startCli();
  await cli.db.set('a', '');
  expect(await cli.line('protect set p --keys a --stages 01,25.0% --min-bake 90s')).toMatchObject({
    out: expect.stringContaining('a rollout that begins with the stages 1,25% and bakes for at least 1m30s\n'),
    err: '',
  });
  expect((await cli.line('protect ls')).out).toMatch(/\np +0s +1,25% +1m30s +a /);
  for (const flags of ['q', 'r --stages 2', 's --no-stages --min-bake 0s'])
    await cli.line(`protect set ${flags} --keys a`);
  await cli.cluster.finish(cli.db.setChangeRule({ kind: 'protection', name: 't', keys: ['a'] }));
  expect((await cli.line('protect ls')).out).toMatch(
    /\nq +0s +1 +1m .*\nr +0s +2 +1m .*\ns +0s +- +- .*\nt +0s +1 +1m /,
  );
});

test('a global protection is set, listed, narrowed, logged and deleted like any other', async () => {
  const cli = await startCli();
  await cli.db.set('name/ana', '');
  expect(await cli.line('protect set names --keys name/** --global')).toEqual({
    code: 0,
    out: 'set the global protection names on name/**: changes need a global call\nconfirmed by region-1\n',
    err: '',
  });
  expect((await cli.line('protect ls')).out).toMatch(/\nnames +global calls only +- +- +name\/\*\* /);
  expect(await cli.line('kv del name/ana')).toMatchObject({
    code: 2,
    err: expect.stringContaining('--wait-regions global'),
  });
  expect((await cli.line('protect set names --keys name/a* --global --allow-weaker')).err).toContain(
    'this narrows the global protection names',
  );
  expect((await cli.line('protect rm names')).out).toContain('deleted the global protection names');
  expect((await cli.line('kv del name/ana')).code).toBe(0);
  expect(
    (await cli.line('changes name/ --since 1000d')).out.match(/(?:set|deleted) the global protection/g),
  ).toHaveLength(3);
});

test('one kind of protection does not replace or delete its namesake of the other kind', async () => {
  const cli = await startCli();
  const kinds = async (): Promise<string[]> => (await cli.db.changeRules()).map(({ kind }) => kind);
  await cli.line('protect set p --keys a --global');
  expect(await cli.line('protect set p --keys a')).toMatchObject({
    code: 2,
    err: expect.stringContaining('protect rm p'),
  });
  await cli.cluster.finish(cli.db.setChangeRule({ kind: 'protection', name: 'p', keys: ['b'] }));
  await cli.line('protect rm p');
  expect(await kinds()).toEqual(['global']);
  await cli.cluster.finish(cli.db.setChangeRule({ kind: 'protection', name: 'p', keys: ['b'] }));
  for (const code of [0, 2]) expect((await cli.line('protect rm p --global')).code).toBe(code);
  expect(await kinds()).toEqual(['protection']);
  const staged = { kind: 'global', name: 'p', keys: ['a'], stages: ['1'] } as const;
  await expect(cli.db.setChangeRule(staged)).rejects.toThrow('stages: does not apply to a global protection');
});

test('the times of a freeze are shown in UTC, and a time without a zone is explained', async () => {
  const cli = await startCli();
  await cli.db.set('a/b', new Uint8Array());
  const set = (name: string, times: string) => cli.line(`freeze set ${name} --keys a/** ${times}`);
  expect((await set('zoned', '--from 2026-12-20T17:00+01:00 --until 2027-01-04T08:00-05')).err).toBe('');
  await set('short', '--until 1h30m');
  const midnight = new Date(2027, 0, 4).toISOString().replace('.000', '');
  expect((await set('local', '--until 2027-01-04')).err).toMatch(
    new RegExp(`^2027-01-04 has no time zone.*${midnight}\n$`),
  );
  vi.setSystemTime('2026-12-01T13:30:00Z');
  expect(JSON.parse((await cli.line('freeze ls -o json')).out)).toMatchObject([
    { name: 'local', state: 'active', until: midnight },
    { name: 'short', state: 'ended', from: null, until: '2026-12-01T13:30:00Z' },
    { name: 'zoned', state: 'scheduled', from: '2026-12-20T16:00:00Z', until: '2027-01-04T13:00:00Z' },
  ]);
});

test.each([
  ['protect set p --keys prod/', "use 'prod/**'"],
  ['protect set p --keys prod/** --min-rollout 120', 'with a unit'],
  ['protect set p --keys prod/** --min-bake 60', 'with a unit'],
  ['protect set p --keys prod/** --stages 50%,25% --min-bake 1m', 'larger than the one before'],
  ['protect set p --keys a --global --min-rollout 0s', '--global cannot be combined'],
  ['protect set p --keys a --global --stages 1', '--global cannot be combined'],
  ['protect set p --keys a --global --min-bake 1m', '--global cannot be combined'],
  ['protect set p/q --keys prod/**', 'the name of a protection'],
  ['freeze set f --keys prod/**', '--until'],
  ['freeze set f --keys prod/** --until 2026-11-30T00:00Z', 'in the past'],
  ['freeze set f --keys prod/** --until 01/04/2027', 'must be a timestamp'],
  ['freeze set f --keys prod/** --until 2027-02-30', 'must be a timestamp'],
  ['freeze set f --keys prod/** --from 2026-12-20 --until 30d', 'could count from now'],
  ['freeze set f --keys prod/** --from 2027-01-04 --until 2026-12-20', 'must be before'],
])('%s is refused before it connects', async (line, text) => {
  const run = await runOnce(line.split(' '));
  expect([run.code, run.errors(), run.cli]).toEqual([1, expect.stringContaining(text), null]);
});

test('a pattern that covers only one segment gets a warning', async () => {
  const { code, err } = await (await startCli()).line('protect set p --keys prod/*');
  expect([code, err]).toEqual([0, expect.stringContaining("use 'prod/**'")]);
});

test('a pattern that matches no stored key gets a warning, unless there are too many keys to tell', async () => {
  const cli = await startCli({ limits: { listLimitMax: 1 } });
  for (const key of ['prod/shop/app.yaml', 'prod/shop/kill-switch.json']) await cli.db.set(key, new Uint8Array());
  const warned = async (patterns: string): Promise<string[]> => {
    const { code, err } = await cli.line(`freeze set f ${patterns} --until 1h --allow-weaker`);
    expect(code).toBe(0);
    return err.match(/(?<=^Warning: ).*(?= matches no stored key)/gm) ?? [];
  };
  expect(await warned('--keys prod/** --except prod/*/kill-switch.json')).toEqual([]);
  expect(await warned('--keys prdo/** --keys prod --keys prod/{shop,cart}/** --keys prod/**')).toEqual([
    "--keys 'prdo/**'",
    "--keys 'prod'",
    "--keys 'prod/{shop,cart}/**'",
  ]);
  const mistyped = '--keys prod/** --except prod/*/killswitch.json';
  expect(await warned(mistyped)).toEqual(["--except 'prod/*/killswitch.json'"]);
  for (let at = 0; at < 100; at++) await cli.db.set(`prod/a/${at}`, '', { bypass: 'test' });
  expect(await warned(mistyped)).toEqual([]);
});
