// The scripts that `skerry cluster init` writes. These tests start no node, and open no connection.
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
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

  expect(await run('shop/deploy.sh --replace')).toContain('cannot reload apply after its next restart');
  expect(JSON.parse(settingsOnA())).not.toHaveProperty('bootstrapToken');
  expect(operator.callsOn('a.test', 'systemctl').at(-1)).toBe('reload-or-restart skerry.service');
});

test('install.sh fails if the service does not stay up', async () => {
  expect(
    await attempt(`mkdir -p machines/a.test; touch machines/a.test/crashes; shop/deploy.sh ${archive}`),
  ).toMatchObject(failure('skerry.service is installed, but does not stay up'));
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

test('the scripts work with CDPATH exported', async () => {
  await run(`mkdir -p other/shop/nodes; CDPATH=$PWD/other:. shop/deploy.sh ${archive}`);
  expect(operator.callsOn('a.test', 'systemctl')).toContain('start skerry.service');
  const { stderr } = await attempt('mkdir other/shop/nodes/north-1; CDPATH=$PWD/other shop/nodes/north-1/install.sh');
  expect(stderr).toContain('run this script as root');
});

test('install.sh warns on each machine that does not wait for its clock at boot', async () => {
  const { code, stderr } = await attempt(
    `mkdir -p machines/b.test/enabled; touch machines/b.test/enabled/chrony-wait.service; shop/deploy.sh ${archive}`,
  );
  expect(code).toBe(0);
  expect(stderr).toMatch(/^install\.sh: warning: .* enable systemd-time-wait-sync\.service.*\n$/);
});

describe('with NATS servers', () => {
  const init = (name: string): string =>
    `skerry cluster init ${name} --region a=a.test --region b=b.test --nats-server a=a.test --nats-server b=n.test`;
  const serviceCalls = (host: string): string[] =>
    operator.callsOn(host, 'systemctl').filter((call) => /^(?:start|stop|reload-or-restart) /.test(call));

  beforeEach(async () => {
    await run(init('linked'));
    operator.installNats('n.test', 'true');
  });

  test('deploy.sh installs all that it can without nats-server, and says where to get it', async () => {
    expect(await attempt(`linked/deploy.sh ${archive}`)).toMatchObject(
      failure('nats-server is missing on a.test. Install it from https://nats.io/download'),
    );
    expect(['a.test', 'n.test'].map(serviceCalls)).toEqual([['start skerry.service'], ['start skerry-nats.service']]);
    expect(existsSync(operator.pathOn('n.test', '/usr/local/bin/skerry'))).toBe(false);

    operator.installNats('a.test', 'true');
    await run('linked/deploy.sh');
    expect(statSync(operator.pathOn('a.test', '/etc/skerry-nats/nats.conf')).mode & 0o777).toBe(0o600);
    expect(operator.callsOn('a.test', 'useradd').map((call) => call.split(' ').at(-1))).toEqual([
      'skerry',
      'skerry-nats',
    ]);
    expect(operator.callsOn('a.test', 'chown')).toContainEqual(expect.stringMatching(/^skerry-nats:.*nats\.conf/));
  });

  test('--replace reloads a NATS server for new certificates, and restarts it for a new configuration', async () => {
    operator.installNats('a.test', 'true');
    await run(`linked/deploy.sh ${archive}; skerry certs renew linked; linked/deploy.sh --replace`);
    operator.installNats('m.test', 'true');
    expect(await run('skerry cluster init linked --nats-server b=m.test; linked/deploy.sh --replace')).toContain(
      'installed skerry-nats.service and restarted it',
    );
    expect(serviceCalls('n.test').map((call) => call.split(' ')[0])).toEqual([
      'start',
      'reload-or-restart',
      'stop',
      'reload-or-restart',
    ]);
  });

  test('--replace installs no files of another cluster, and none that nats-server refuses', async () => {
    operator.installNats('a.test', 'true');
    await run(`linked/deploy.sh ${archive}`);
    expect(await attempt(`${init('other')}; other/deploy.sh --replace`)).toMatchObject(
      failure('belongs to another NATS server or cluster'),
    );
    operator.installNats('a.test', 'false');
    expect(await attempt('linked/deploy.sh --replace')).toMatchObject(
      failure('nothing was changed, because of this error'),
    );
    expect(serviceCalls('a.test')).toEqual(['start skerry-nats.service', 'start skerry.service']);
  });
});

// Only systemd itself can check a unit.
test.skipIf(spawnSync('systemd-analyze', ['--version']).status !== 0)(
  'the units of a NATS server and of a node that shares its machine are valid (skipped without systemd-analyze)',
  async () => {
    await run('skerry cluster init linked --region a=a --region b=b --nats-server a=a --nats-server b=b');
    const units = 'shop/nodes/north-2/skerry-north-2.service linked/nats/a-nats1/skerry-nats.service';
    expect(await run(`systemd-analyze verify ${units} 2>&1`)).toBe('');
  },
);
