import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { connect, type Client } from '@skerry/client';
import { rolloutKeys } from '@skerry/delivery-records';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { startAgent } from '../../support/harness/cli.ts';
import { DevProcess } from '../../support/harness/dev.ts';
import type { Program } from '../../support/harness/program.ts';
import { removeTestDirectory } from '../../support/directories.mjs';
import { freeBasePort, freePorts } from '../../support/ports.ts';
import { runOn } from '../cli/dev-commands.ts';
import { mountTmpfs } from '../storage/processes.ts';
import { startRegion } from '../versions/regions.ts';

const accessToken = 'the-token-to-begin-with';
let dev: DevProcess;
let db: Client;
/** An address on which no server listens. */
let deadEndpoint: string;

beforeAll(async () => {
  dev = new DevProcess(await freeBasePort(), ['--nodes', '1', '--regions', '1'], {
    SKERRY_BOOTSTRAP_TOKEN: accessToken,
  });
  dev.commandEnv = { SKERRY_ACCESS_TOKEN: accessToken };
  await dev.ready();
  db = await connect({ endpoints: [dev.nodes()[0]?.client ?? ''], accessToken });
  deadEndpoint = `ws://127.0.0.1:${(await freePorts(1))[0]}`;
});

afterAll(async () => {
  await db.close();
  await dev.stop();
});

const reload = ['--reload', 'cat files/main >> loaded'];

/** A directory in which agents keep one prefix as `files`. */
class Host {
  readonly #root = temporaryDirectory();
  readonly #prefix: string;

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  /** `wrapper` is a command that runs its arguments. */
  agent(
    flags: readonly string[],
    env: Readonly<Record<string, string>> = {},
    wrapper: readonly string[] = [],
  ): Program {
    const usual = { SKERRY_ENDPOINTS: dev.nodes()[0]?.client ?? '', SKERRY_ACCESS_TOKEN: accessToken };
    const options = { wrapper, cwd: this.#root, env: { ...usual, ...env } };
    return killedAtEnd(startAgent(['--prefix', this.#prefix, '--dir', 'files', ...flags], options));
  }

  path(name: string): string {
    return join(this.#root, name);
  }

  read(name: string): string | null {
    return existsSync(join(this.#root, name)) ? readFileSync(join(this.#root, name), 'utf8') : null;
  }

  /** Replaces the file in one step, so that a running agent never reads it half written. */
  write(name: string, text = ''): void {
    writeFileSync(this.path('draft'), text);
    renameSync(this.path('draft'), this.path(name));
  }

  /** Overwrites a shorter file in place with one write. A truncation before it would be a second edit to repair. */
  edit(name: string, text: string): void {
    writeFileSync(this.path(name), text, { flag: 'r+' });
  }

  /** Takes a directory away in one step, so that a running agent does not repair it while it is being deleted. */
  takeAway(name: string): void {
    renameSync(this.path(name), this.path(`${name}.gone`));
  }
}

/** Writes the records of a rollout that changes `main`, and selects the only instance. */
async function selectForCandidate(prefix: string, id: string): Promise<void> {
  const keys = rolloutKeys(prefix);
  const reports = async (): Promise<string[]> => (await db.list(keys.report(''))).entries.map(({ key }) => key);
  await expect.poll(reports, { timeout: 30_000 }).toHaveLength(1);
  const changes = [{ key: `${prefix}main`, value: 'C', replaces: (await db.get(`${prefix}main`)).version }];
  await db.set(keys.start(id), JSON.stringify({ id, changes, bakeMs: 600_000 }));
  await db.set(keys.current, JSON.stringify({ id }));
  const [report = ''] = await reports();
  await db.set(keys.selection(report.slice(keys.report('').length)), JSON.stringify({ id, stage: 1 }));
}

test('an agent that is killed while it reloads the application repeats the reload after a restart, even while Skerry is down', async () => {
  const host = new Host('killed/');
  await db.set('killed/main', 'A');
  expect((await host.agent(['--once', ...reload]).ended).code).toBe(0);
  await db.set('killed/main', 'B');
  expect((await host.agent(['--reload', 'kill -KILL $PPID']).ended).code).toBe('SIGKILL');
  expect([host.read('files/main'), host.read('loaded')]).toEqual(['B', 'A']);

  const agent = host.agent(reload, { SKERRY_ENDPOINTS: deadEndpoint });
  await agent.prints(': healthy');
  expect(host.read('loaded')).toBe('AB');
  await agent.prints('no contact with Skerry');
  agent.signal('SIGTERM');
  expect((await agent.ended).code).toBe(0);
});

test('an agent retries a failed reload, combines changes that arrive during a reload, and reports its state in metrics and the JSON log', async () => {
  const host = new Host('busy/');
  const [port] = await freePorts(1);
  const metrics = async (): Promise<string> => (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  await db.set('busy/main', 'A');
  const slow = 'test -e up && cat files/main >> loaded && until test -e go; do sleep 0.02; done';
  const agent = host.agent(['--reload', slow, '--metrics-port', `${port}`, '-o', 'json']);
  await agent.prints('"state":"unhealthy"');
  expect(await metrics()).toContain('skerry_agent_state{state="unhealthy"} 1');
  host.write('up');
  await agent.until('a retry', () => host.read('loaded') === 'A');
  for (const value of 'BCDEFG') await db.set('busy/main', value);
  const { version: keyVersion } = await db.get('busy/main');
  host.write('go');
  await agent.until('the last value', () => host.read('loaded')?.endsWith('G'));
  // The last write can still be on its way to the agent when the first reload ends.
  expect(host.read('loaded')).toMatch(/^AF?G$/);

  await agent.until('health', () =>
    new RegExp(`"keyVersion":"${keyVersion}".*"state":"healthy".*\n$`).test(agent.stdout),
  );
  const { version } = JSON.parse(agent.stdout.trimEnd().split('\n').at(-1) ?? '') as { version: string };
  const text = await metrics();
  expect(text).toContain(`skerry_agent_version_info{version="${version}",key_version="${keyVersion}",rollout=""} 1`);
  expect(text).toContain('skerry_agent_state{state="healthy"} 1');
  expect(Number(/^skerry_agent_last_contact\w+ (.*)/m.exec(text)?.[1])).toBeGreaterThan(Date.now() / 1_000 - 60);
});

test.each(['SIGTERM', 'SIGKILL'] as const)(
  'an agent that gets %s during a rollout has reverted to the stored configuration after its restart',
  async (signal) => {
    const prefix = `${signal}/`;
    const host = new Host(prefix);
    await db.set(`${prefix}main`, 'A');
    const agent = host.agent(reload);
    await agent.prints(': healthy');
    await selectForCandidate(prefix, 'r1');
    await agent.prints('of rollout r1: baking');
    await agent.until('the reload', () => host.read('loaded') === 'AC');
    agent.signal(signal);
    await agent.ended;
    expect(host.read('loaded')).toBe(signal === 'SIGTERM' ? 'ACA' : 'AC');
    const once = host.agent(['--once', '--timeout', '100', ...reload], { SKERRY_ENDPOINTS: deadEndpoint });
    expect((await once.ended).code, once.describe()).toBe(0);
    expect([host.read('files/main'), host.read('loaded')]).toEqual(['A', 'ACA']);
  },
);

test('an agent keeps its files when its token loses access to a part of the prefix', async () => {
  const host = new Host('rights/');
  for (const name of ['main', 'private']) await db.set(`rights/${name}`, 'A');
  await runOn(dev, 'access', 'role', 'set', 'web', '--allow', 'read,watch,report:rights/');
  const env = {
    SKERRY_ACCESS_TOKEN: (await runOn(dev, 'access', 'token', 'create', 'web', '--role', 'web')).out.trim(),
  };
  const agent = host.agent(['-o', 'json'], env);
  await agent.prints('"state":"healthy"');
  await runOn(dev, 'access', 'role', 'set', 'web', '--allow', 'read,watch,report:rights/main');
  await db.set('rights/main', 'B');
  await agent.prints('"kind":"unreachable"');
  await agent.kill();
  expect((await host.agent(['--once'], env).ended).code).toBe(0);
  expect(host.read('files/private')).toBe('A');

  const fresh = new Host('rights/');
  expect((await fresh.agent(['--once'], env).ended).code).toBe(1);
  expect(fresh.read('files')).toBeNull();
});

test('an agent whose token is revoked continues with the new token in its token file', async () => {
  const host = new Host('rotated/');
  await db.set('rotated/main', 'A');
  await runOn(dev, 'access', 'role', 'set', 'rotated', '--allow', 'read,watch,report:rotated/');
  const issue = async (name: string): Promise<void> =>
    host.write('token', (await runOn(dev, 'access', 'token', 'create', name, '--role', 'rotated')).out);
  await issue('first');
  const agent = host.agent([], { SKERRY_ACCESS_TOKEN: '', SKERRY_ACCESS_TOKEN_FILE: 'token' });
  await agent.prints(': healthy');
  await issue('second');
  expect(await runOn(dev, 'access', 'token', 'del', 'first')).toMatchObject({ code: 0 });
  await db.set('rotated/main', 'B');
  await agent.until('the change', () => host.read('files/main') === 'B', 20_000);
});

test('agent --once exits with 2 if it rejects the configuration, and with 3 if it has no files and cannot reach Skerry', async () => {
  const host = new Host('once/');
  expect(await host.agent(['--once']).ended).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('no keys under once/') as string,
  });
  await db.set('once/../main', 'A');
  expect(await host.agent(['--once']).ended).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('the key "once/../main" cannot be a file') as string,
  });
  expect((await host.agent(['--once', '--timeout', '100'], { SKERRY_ENDPOINTS: deadEndpoint }).ended).code).toBe(3);
  expect([host.read('files'), host.read('main')]).toEqual([null, null]);
});

test('after a kill during the reload for a rollout, the next agent waits for that reload to end, and then reloads the stored configuration', async () => {
  const host = new Host('orphan/');
  await db.set('orphan/main', 'A');
  const slow = [
    '--reload',
    'v=$(cat files/main); test $v = A || { touch slow; until test -e go; do sleep 0.02; done; }; printf $v >> loaded',
  ];
  const killed = host.agent(slow);
  onTestFinished(() => host.write('go'));
  await killed.prints(': healthy');
  await selectForCandidate('orphan/', 'r1');
  await killed.until('the slow reload', () => host.read('slow') !== null);
  killed.signal('SIGKILL');
  await killed.ended;
  const agent = host.agent(slow);
  await agent.prints('an earlier agent started');
  host.write('go');
  await agent.prints(': healthy');
  expect(host.read('loaded')).toBe('ACA');
});

test('an agent whose token file is missing starts from its local files, and receives changes once the token file exists', async () => {
  const host = new Host('late-token/');
  const env = { SKERRY_ACCESS_TOKEN: '', SKERRY_ACCESS_TOKEN_FILE: 'token' };
  await db.set('late-token/main', 'A');
  expect((await host.agent(['--once']).ended).code).toBe(0);
  await db.set('late-token/main', 'B');
  expect((await host.agent(['--endpoint', 'nonsense'], env).ended).stderr).toContain('nonsense is not an endpoint');
  const agent = host.agent([], env);
  await agent.prints('cannot read token');
  await agent.prints(': healthy');
  host.write('token', accessToken);
  await agent.until('the change', () => host.read('files/main') === 'B');
});

test('apply warns of an executable file, and --executable restores its mode', async () => {
  const host = new Host('modes/');
  mkdirSync(host.path('source'));
  writeFileSync(host.path('source/run.sh'), 'true', { mode: 0o755 });
  expect((await runOn(dev, 'apply', host.path('source'), '--prefix', 'modes/')).err).toContain('run.sh is executable');
  expect((await host.agent(['--once', '--mode', '640', '--executable', '*.sh']).ended).code).toBe(0);
  expect(statSync(host.path('files/run.sh')).mode & 0o777).toBe(0o750);
});

test('an agent retries a configuration whose --check command failed, but not with --once', async () => {
  const host = new Host('retried/');
  await db.set('retried/main', 'A');
  const flags = ['--check', 'printf x >> checks; test -e ready', ...reload];
  expect([(await host.agent(['--once', ...flags]).ended).code, host.read('checks')]).toEqual([2, 'x']);
  const agent = host.agent(flags);
  await agent.prints('check exited with 1');
  host.write('ready');
  await agent.prints(': healthy');
  expect(host.read('loaded')).toBe('A');
});

test('an agent installs a configuration change once its full disk has space again, and resumes writing its log on that disk', async ({
  skip,
}) => {
  const disk = mountTmpfs(1_024 * 1_024) ?? skip('this user may not mount a file system');
  onTestFinished(() => disk.unmount());
  const [dir, log, ballast] = [join(disk.folder, 'files'), join(disk.folder, 'log'), join(disk.folder, 'ballast')];
  const host = new Host('full/');
  const [port] = await freePorts(1);
  await db.set('full/main', 'A');
  const agent = host.agent(['--dir', dir, '--metrics-port', `${port}`], {}, ['sh', '-c', 'exec "$@" >>"$0"', log]);
  await agent.until('health', () => existsSync(log) && readFileSync(log, 'utf8').includes(': healthy'));
  expect(() => writeFileSync(ballast, new Uint8Array(1_024 * 1_024))).toThrow('ENOSPC');
  // The last page of the log still has room.
  expect(() => appendFileSync(log, new Uint8Array(65_536))).toThrow('ENOSPC');
  await db.set('full/main', 'B');
  await agent.until('the failure', async () =>
    (await (await fetch(`http://127.0.0.1:${port}/metrics`)).text()).includes('{state="unhealthy"} 1'),
  );
  removeTestDirectory(ballast);
  await agent.until('the switch', () => readFileSync(log, 'utf8').split('switched').length === 3);
  expect(readFileSync(join(dir, 'main'), 'utf8')).toBe('B');
});

test("a manual edit of an agent's file does not reappear when its key is changed and then rolled back", async () => {
  const host = new Host('rollback/');
  await db.set('rollback/main', 'A');
  const agent = host.agent([]);
  await agent.prints(': healthy');
  host.edit('files/main', 'edited');
  await db.set('rollback/main', 'B');
  await agent.until('the change', () => host.read('files/main') === 'B');
  await db.set('rollback/main', 'A');
  await agent.until('the rollback', () => host.read('files/main') !== 'B');
  expect(host.read('files/main')).toBe('A');
});

test('an agent restores an edited file and a deleted directory, reports both repairs, and receives later changes', async () => {
  const host = new Host('repaired/');
  const [port] = await freePorts(1);
  await db.set('repaired/main', 'A');
  mkdirSync(host.path('files'));
  const agent = host.agent([...reload, '--metrics-port', `${port}`]);
  await agent.prints(': healthy');
  host.edit('files/main', 'edited');
  // The reload must have ended, because the agent repeats a reload whose state directory disappears.
  await agent.until('the repair of the edit', () => agent.stdout.match(/ reloaded$/gm)?.length === 2);
  expect(host.read('loaded')).toBe('AA');
  host.takeAway('files');
  await agent.until('the repair of the directory', () => host.read('loaded') === 'AAA');
  await db.set('repaired/main', 'B');
  await agent.until('the change', () => host.read('loaded') === 'AAAB');
  expect(agent.stdout).toMatch(/files\/main was edited[^]*files is missing/);
  expect(await (await fetch(`http://127.0.0.1:${port}/metrics`)).text()).toContain('skerry_agent_repairs_total 2');
});

test('an agent that finds an edited file at startup restores the file and reloads the application, even while Skerry is down', async () => {
  const host = new Host('edited/');
  await db.set('edited/main', 'A');
  expect((await host.agent(['--once', ...reload]).ended).code).toBe(0);
  host.edit('files/main', 'edited');
  const offline = host.agent(reload, { SKERRY_ENDPOINTS: deadEndpoint });
  await offline.prints(': healthy');
  expect([host.read('files/main'), host.read('loaded')]).toEqual(['A', 'AA']);
});

test('agent --once fails on an empty prefix, even if an earlier agent has run on that empty prefix', async () => {
  const host = new Host('mistyped/');
  const waiting = host.agent([]);
  await waiting.prints(': healthy');
  await waiting.kill();
  expect(await host.agent(['--once']).ended).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('no keys under'),
  });
});

test('an agent without a command does not deliver its cache after all keys were deleted', async () => {
  const host = new Host('deleted/');
  const flags = ['--cache', 'cache', '--layout', 'volume'];
  await db.set('deleted/main', 'A');
  expect((await host.agent([...flags, '--once']).ended).code).toBe(0);
  await db.delete('deleted/main');
  removeTestDirectory(host.path('files'));
  const { code, stdout, stderr } = await host.agent([...flags, '--once', '--timeout', '5m']).ended;
  expect([code, host.read('files/main')], stdout).toEqual([2, null]);
  expect(stdout + stderr).toContain('there are no keys under deleted/');
  expect(stdout + stderr).not.toMatch(/switched|healthy: running/);
});

test('agent --layers merges several key directories into one, and the agent remembers the home region of its first connection', async () => {
  const host = new Host('layered/');
  const files = {
    'default/main': 'default',
    'default/other': 'default',
    [`${db.home}/main`]: 'home',
    'elsewhere/extra': '',
  };
  for (const [name, value] of Object.entries(files)) await db.set(`layered/${name}`, value);
  const flags = ['--once', '--layers', 'default/, {region}'];
  expect((await host.agent(flags).ended).code).toBe(0);
  expect([readdirSync(host.path('files/')), host.read('files/main')]).toEqual([['main', 'other'], 'home']);
  const offline = { SKERRY_ENDPOINTS: deadEndpoint };
  expect((await host.agent([...flags, '--timeout', '100'], offline).ended).code).toBe(0);
  const moved = await host.agent([...flags, '--timeout', '100', '--home', 'elsewhere'], offline).ended;
  expect(moved).toMatchObject({ code: 3, stdout: expect.stringContaining(`layered/${db.home}/`) as string });
});

test('--once keeps the files if the cluster has lost its data, and says so', async () => {
  const host = new Host('replaced/');
  await db.set('replaced/main', 'A');
  expect((await host.agent(['--once']).ended).code).toBe(0);
  const empty = await startRegion({ nodes: 1, settings: { partitions: 1 } });
  const env = { SKERRY_ENDPOINTS: empty.nodes[0]?.clientUrl ?? '', SKERRY_ACCESS_TOKEN: '' };
  const { code, stdout } = await host.agent(['--once', '--timeout', '2s'], env).ended;
  expect([code, host.read('files/main')], stdout).toEqual([0, 'A']);
  expect(stdout).toMatch(/keeping the version on disk: (?!Skerry did not respond)/);

  // Without its record, the agent knows nothing about the files.
  host.write('.files.skerry/stored.json.gz');
  await host.agent([], env).prints('unhealthy: there are no keys under replaced/');
  expect(host.read('files/main')).toBe('A');
});
