// The scripts that `skerry cluster init` writes. These tests start no node, and open no connection.
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { outputOf, type ProgramResult } from '../../support/harness/program.ts';
import { archive, Operator } from './operator.ts';

let operator: Operator;

const run = (script: string): Promise<string> => outputOf(operator.shell(script));
const attempt = (script: string): Promise<ProgramResult> => operator.shell(script).ended;
const failure = (message: string): object => ({ code: 1, stderr: expect.stringContaining(message) });
const settingsOnA = (): string => readFileSync(operator.pathOn('a.test', '/etc/skerry/node.json'), 'utf8');

beforeEach(async () => {
  operator = new Operator();
  await run('skerry cluster init shop --region north=a.test,b.test,b.test:7120');
});

test('deploy.sh installs Skerry and each node on its machine, where only the service can read the secrets', async () => {
  await run(`echo seed > shop/nodes/north-1/nats.creds; shop/deploy.sh --user admin ${archive}`);
  const settings = operator.pathOn('a.test', '/etc/skerry');
  const modes = readdirSync(settings).map((name) => [name, statSync(join(settings, name)).mode & 0o777]);
  expect(Object.fromEntries(modes)).toEqual({
    'ca.pem': 0o644,
    'nats.creds': 0o600,
    'node.json': 0o600,
    'north-1-key.pem': 0o600,
    'north-1.pem': 0o600,
  });
  expect(operator.callsOn('a.test', 'chown')).toEqual(modes.map(() => expect.stringMatching(/^skerry:skerry /)));
  expect(existsSync(operator.pathOn('a.test', '/usr/local/bin/skerry'))).toBe(true);
  expect(new Set(operator.callsOn('a.test', 'ssh'))).toEqual(new Set(['admin@a.test']));
  expect(operator.callsOn('a.test', 'systemctl')).toEqual([
    'daemon-reload',
    '--quiet enable skerry.service',
    'start skerry.service',
  ]);
  expect(readdirSync(operator.pathOn('b.test', '/etc'))).toEqual(['skerry-north-2', 'skerry-north-3', 'systemd']);
  expect(operator.callsOn('b.test', 'useradd')).toHaveLength(1);
});

test('deploy.sh names the machine that fails, and a second run finishes without replacing Skerry', async () => {
  expect(
    await attempt(`mkdir -p machines/b.test; touch machines/b.test/down; shop/deploy.sh ${archive}`),
  ).toMatchObject(failure('cannot install north-2 on b.test'));
  await run(`rm machines/b.test/down; echo old > machines/a.test/usr/local/bin/skerry; shop/deploy.sh ${archive}`);
  expect(operator.callsOn('b.test', 'systemctl')).toContain('start skerry-north-3.service');
  expect(readFileSync(operator.pathOn('a.test', '/usr/local/bin/skerry'), 'utf8')).toBe('old\n');
});

test("a node's files are overwritten only with --replace, and never by those of another node or cluster", async () => {
  await run(`shop/deploy.sh ${archive}; sed -i /bootstrapToken/d shop/nodes/*/node.json`);
  expect(await attempt('shop/deploy.sh')).toMatchObject(failure('To overwrite it, add --replace'));
  for (const other of [
    'skerry cluster init other --region north=a.test; other/deploy.sh --replace',
    `skerry cluster init same --region west=a.test --cluster ${JSON.parse(settingsOnA()).cluster}; same/deploy.sh --replace`,
  ])
    expect(await attempt(other)).toMatchObject(failure('belongs to another node or cluster'));
  expect(settingsOnA()).toContain('bootstrapToken');

  await run('shop/deploy.sh --replace');
  expect(JSON.parse(settingsOnA())).not.toHaveProperty('bootstrapToken');
  expect(operator.callsOn('a.test', 'systemctl').at(-1)).toBe('reload-or-restart skerry.service');
});

test('wrong use of the scripts is explained, and installs nothing', async () => {
  for (const [script, message] of Object.entries({
    'shop/deploy.sh': 'a.test has no skerry command',
    'shop/deploy.sh missing.tar.gz': 'the archive missing.tar.gz does not exist',
    [`head -c 100 ${archive} > short; shop/deploy.sh short`]: 'cannot install north-1 on a.test',
    'shop/deploy.sh --user': 'usage: deploy.sh',
    'shop/nodes/north-1/install.sh': 'run this script as root',
  }))
    expect(await attempt(script)).toMatchObject(failure(message));
  expect(await run('find machines -type f ! -name calls')).toBe('');
});

// Only systemd itself can check a unit.
test.skipIf(spawnSync('systemd-analyze', ['--version']).status !== 0)(
  'the unit of a node that shares its machine is valid (skipped without systemd-analyze)',
  async () => {
    expect(await run('systemd-analyze verify shop/nodes/north-2/skerry-north-2.service 2>&1')).toBe('');
  },
);
