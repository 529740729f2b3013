import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { Content } from '../recorded-secrets.ts';
import { inheritedEnvironment, type Environment } from './environment.ts';
import type { CommandExit, CommandProcess } from './launcher.ts';
import { Supervisor, type SupervisorOptions } from './supervisor.ts';

type Texts = Readonly<Record<string, string>>;

const filesOf = (texts: Texts): Content['values'] =>
  new Map(Object.entries(texts).map(([path, text]) => [path, Buffer.from(text)]));
const first = { 'app.env': 'A=1\nB=1', 'db.env': 'B=2', page: 'old' };
const crash = { status: 3, reason: 'the command exited with 3' };

/** A supervisor whose processes only record what happens to them. */
class Bench {
  readonly supervisor: Supervisor;
  readonly environments: Environment[] = [];
  readonly closed = new AbortController();
  /** Ends the latest process. */
  exit: (exit: CommandExit) => void = () => {};
  onStop: () => void = () => {};
  #events: string[] = [];

  constructor(options: Partial<SupervisorOptions> = {}) {
    this.supervisor = new Supervisor({
      launcher: { start: async (env) => this.#start(env) },
      inherited: { A: 'inherited', HOME: '/' },
      envFrom: ['app.env', 'db.env'],
      reload: null,
      log: () => {},
      awaitSignals: async () => {},
      onExit: ({ reason }) => this.#events.push(reason),
      ...options,
    });
  }

  activate(texts: Texts, values = texts): Promise<void> {
    const version = { values: filesOf(values), decrypted: filesOf(texts) };
    return this.supervisor.activate(version, async () => void this.#events.push('install'), this.closed.signal);
  }

  restarts(texts: Texts): boolean {
    return this.supervisor.restarts({ values: filesOf(texts) });
  }

  /** The events since the last call. */
  async events(): Promise<string[]> {
    await nextTurn();
    return this.#events.splice(0);
  }

  #start(env: Environment): CommandProcess {
    const pid = this.environments.push(env);
    const exited = new Promise<CommandExit>((resolve) => (this.exit = resolve));
    const { exit } = this;
    this.#events.push(`start ${pid}`);
    const stop = async (): Promise<void> => {
      this.#events.push(`stop ${pid}`);
      this.onStop();
      exit({ status: 143, reason: 'the command was killed by SIGTERM' });
      await nextTurn();
    };
    return { pid, exited, stop, signal: (signal) => this.#events.push(`${signal} ${pid}`) };
  }
}

async function started(options: Partial<SupervisorOptions> = {}): Promise<Bench> {
  const bench = new Bench(options);
  await bench.activate(first);
  expect(await bench.events()).toEqual(['install', 'start 1']);
  return bench;
}

test('later files win over earlier ones, and over the inherited environment', async () => {
  expect((await started()).environments).toEqual([{ A: '1', B: '2', HOME: '/' }]);
});

test('a version that changes several files restarts the command once, and that stop does not count as an exit', async () => {
  const bench = await started();
  await bench.activate({ 'app.env': 'C=1', 'db.env': 'B=3', page: 'new' });
  expect(await bench.events()).toEqual(['install', 'stop 1', 'start 2']);
  expect(bench.environments[1]).toEqual({ A: 'inherited', B: '3', C: '1', HOME: '/' });
  expect(bench.supervisor.lastExit).toBeNull();
});

test.each<[string, Texts]>([
  ['the same version', {}],
  ['a comment, quotes and another order', { 'app.env': '# why\r\nB=1\r\nexport A="1"\r\n' }],
  ['a value that a later file replaces', { 'app.env': 'A=1\nB=7' }],
  ['a variable that moves to another file', { 'app.env': '', 'db.env': 'A=1\nB=2' }],
])('%s restarts nothing', async (_, change) => {
  const bench = await started();
  expect(bench.restarts({ ...first, ...change })).toBe(false);
  await bench.activate({ ...first, ...change }, { 'db.sops.env': 'a new ciphertext' });
  expect(await bench.events()).toEqual(['install']);
});

test('without --reload, a change of another file restarts the command, and so does a repair', async () => {
  const bench = await started();
  const next = { ...first, page: 'new' };
  expect(bench.restarts(next)).toBe(true);
  await bench.activate(next);
  bench.supervisor.noteDamage();
  expect(bench.restarts(next)).toBe(true);
  await bench.activate(next);
  expect(await bench.events()).toEqual(['install', 'stop 1', 'start 2', 'install', 'stop 2', 'start 3']);
});

test('with --reload, only a changed environment restarts the command, and the return from a failed reload reloads', async () => {
  const reloads: number[] = [];
  const reload = async (pid: number): Promise<void> => {
    if (reloads.push(pid) === 1) throw new Error('reload exited with 1');
  };
  const bench = await started({ reload });
  expect(bench.restarts({ ...first, page: 'new' })).toBe(false);
  await expect(bench.activate({ ...first, page: 'new' })).rejects.toThrow('reload exited with 1');
  expect(bench.supervisor.isRunning).toBe(true);
  await bench.activate(first);
  await bench.activate(first);
  expect(await bench.events()).toEqual(['install', 'install', 'install']);
  await bench.activate({ ...first, 'db.env': 'B=3', page: 'new' });
  expect(await bench.events()).toEqual(['install', 'stop 1', 'start 2']);
  expect(reloads).toEqual([1, 1]);
});

test.each<[Texts, string]>([
  [{}, 'the version has no files'],
  [{ 'only-a-directory/': '' }, 'the version has no files'],
  [{ 'app.env': '' }, 'the version has no file "db.env" for --env-from; store that key'],
  [{ 'app.env': '', 'db.sops.env': '' }, 'add --sops'],
  [{ 'app.env': '', 'db.env.age': '' }, 'add --age-identity'],
  [{ 'default/app.env': '' }, 'the version has "default/app.env", so correct the flag or --layers'],
  [{ 'app.env': '', 'db.env': 'B=ENC[AES256_GCM,data:x]\nsops_mac=x' }, '"db.env" for --env-from is still encrypted'],
  [{ 'app.env': '', 'db.env': 'age-encryption.org/v1\n' }, 'NAME.age, add --age-identity'],
  [{ 'app.env': '', 'db.env': 'hunter2' }, 'db.env, line 1'],
])('the files %j neither start nor stop the command, and are not installed', async (texts, message) => {
  for (const bench of [new Bench(), await started()]) {
    expect(() => bench.supervisor.check({ values: filesOf(texts) })).toThrow(message);
    await expect(bench.activate(texts)).rejects.toThrow(message);
    expect(await bench.events()).toEqual([]);
  }
});

test('a version that cannot be installed leaves the command running', async () => {
  const bench = await started();
  const version = { values: filesOf({ ...first, 'db.env': 'B=3' }) };
  const install = (): Promise<void> => Promise.reject(new Error('no space'));
  await expect(bench.supervisor.activate(version, install, bench.closed.signal)).rejects.toThrow('no space');
  expect(await bench.events()).toEqual([]);
});

test('after an exit, even the same version starts the command again, once its descendants have stopped', async () => {
  const bench = await started();
  bench.exit(crash);
  expect(await bench.events()).toEqual([crash.reason]);
  expect(bench.supervisor.lastExit).toEqual(crash);
  await bench.activate(first);
  expect(await bench.events()).toEqual(['install', 'stop 1', 'start 2']);
});

test('an exit during a switch is not blamed on the process that replaces it', async () => {
  const bench = await started();
  const install = async (): Promise<void> => {
    bench.exit(crash);
    await nextTurn();
  };
  await bench.supervisor.activate({ values: filesOf({ ...first, page: 'new' }) }, install, bench.closed.signal);
  expect(await bench.events()).toEqual(['stop 1', 'start 2']);
});

test('an agent that is stopped during a restart does not start the command again', async () => {
  const bench = await started();
  bench.onStop = () => bench.closed.abort();
  await expect(bench.activate({ ...first, page: 'new' })).rejects.toThrow('aborted');
  await bench.supervisor.stop();
  expect(await bench.events()).toEqual(['install', 'stop 1']);
});

test('a signal reaches a command that is running or stopping, and no other', async () => {
  const bench = await started();
  bench.supervisor.forward('SIGHUP');
  bench.onStop = () => bench.supervisor.forward('SIGUSR1');
  await bench.supervisor.stop();
  bench.supervisor.forward('SIGUSR2');
  expect(await bench.events()).toEqual(['SIGHUP 1', 'stop 1', 'SIGUSR1 1']);
});

test('the command inherits neither credentials nor keys, but the variables that sh dropped', () => {
  const kept = {
    PATH: '/bin',
    NODE_OPTIONS: '--no-warnings',
    SKERRY_ENDPOINTS: 'wss://a',
    SKERRY_TLS_CA: 'ca',
    EMPTY: '',
  };
  const withheld = [
    'SKERRY_NATS_CREDENTIALS_FILE',
    ...['ACCESS_TOKEN', 'ACCESS_TOKEN_FILE', 'BOOTSTRAP_TOKEN', 'TLS_KEY', 'CONFIG'].map((name) => `SKERRY_${name}`),
    ...['KEY', 'KEY_FILE', 'KEY_CMD', 'SSH_PRIVATE_KEY_FILE'].map((name) => `SOPS_AGE_${name}`),
  ];
  const { env, warnings } = inheritedEnvironment({
    ...kept,
    ...Object.fromEntries(withheld.map((name) => [name, 'x'])),
    LATIN: 'caf\uFFFD',
    SKERRY_LAUNCHER_VARIABLES: Buffer.from('app.mode=a=b\nç\0my-flag=\0').toString('base64'),
  });
  expect(env).toEqual({ ...kept, LATIN: 'caf\uFFFD', 'app.mode': 'a=b\nç', 'my-flag': '' });
  expect(warnings).toEqual([expect.stringContaining('of LATIN')]);
});
