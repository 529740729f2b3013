import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Client } from '@skerry/client';
import { rolloutKeys } from '@skerry/protocol';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Program } from '../../compat/lib/programs.ts';
import { skerryBin } from '../../faults/lib/region-node.ts';
import { freeBasePort, freePorts } from '../../lib/ports.ts';
import { DevProcess } from '../cli/dev-process.ts';
import { temporaryDirectory } from '../deploy/program.ts';

const accessToken = 'the-token-to-begin-with';
let dev: DevProcess;
let db: Client;
/** Nothing listens there. */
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

  agent(flags: readonly string[], env: Readonly<Record<string, string>> = {}): Program {
    const command = [process.execPath, skerryBin, 'agent', '--prefix', this.#prefix, '--dir', 'files', ...flags];
    const usual = { SKERRY_ENDPOINTS: dev.nodes()[0]?.client ?? '', SKERRY_ACCESS_TOKEN: accessToken };
    const program = new Program(command, { cwd: this.#root, env: { ...usual, ...env } });
    onTestFinished(() => program.kill());
    return program;
  }

  read(name: string): string | null {
    return existsSync(join(this.#root, name)) ? readFileSync(join(this.#root, name), 'utf8') : null;
  }

  write(name: string, text = ''): void {
    writeFileSync(join(this.#root, name), text);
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

test('an agent that is killed during a reload completes it after a restart, while Skerry is down', async () => {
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

test('a failed reload is retried, changes during a reload are combined, and the metrics and the JSON log follow', async () => {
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
  await db.get('busy/main');
  host.write('go');
  await agent.until('the last value', () => host.read('loaded')?.endsWith('G'));
  // The last write can still be on its way to the agent when the first reload ends.
  expect(host.read('loaded')).toMatch(/^AF?G$/);

  await agent.until('health', () => /"state":"healthy".*\n$/.test(agent.stdout));
  const { version } = JSON.parse(agent.stdout.trimEnd().split('\n').at(-1) ?? '') as { version: string };
  const text = await metrics();
  expect(text).toContain(`skerry_agent_version_info{version="${version}",rollout=""} 1`);
  expect(text).toContain('skerry_agent_state{state="healthy"} 1');
  expect(Number(/^skerry_agent_last_contact\w+ (.*)/m.exec(text)?.[1])).toBeGreaterThan(Date.now() / 1_000 - 60);
});

test.each(['SIGTERM', 'SIGKILL'] as const)('a candidate does not outlast %s and a restart', async (signal) => {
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
});

test('files stay when the token loses its right to a part of the prefix', async () => {
  const host = new Host('rights/');
  for (const name of ['main', 'private']) await db.set(`rights/${name}`, 'A');
  await dev.skerry('access', 'role', 'set', 'web', '--allow', 'read,watch,report:rights/');
  const env = {
    SKERRY_ACCESS_TOKEN: (await dev.skerry('access', 'token', 'create', 'web', '--role', 'web')).out.trim(),
  };
  const agent = host.agent(['-o', 'json'], env);
  await agent.prints('"state":"healthy"');
  await dev.skerry('access', 'role', 'set', 'web', '--allow', 'read,watch,report:rights/main');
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
  await dev.skerry('access', 'role', 'set', 'rotated', '--allow', 'read,watch,report:rotated/');
  const issue = async (name: string): Promise<void> =>
    host.write('token', (await dev.skerry('access', 'token', 'create', name, '--role', 'rotated')).out);
  await issue('first');
  const agent = host.agent([], { SKERRY_ACCESS_TOKEN: '', SKERRY_ACCESS_TOKEN_FILE: 'token' });
  await agent.prints(': healthy');
  await issue('second');
  expect(await dev.skerry('access', 'token', 'del', 'first')).toMatchObject({ code: 0 });
  await db.set('rotated/main', 'B');
  await agent.until('the change', () => host.read('files/main') === 'B', 20_000);
});

test('--once exits with 2 for a version that is rejected, and with 3 if it finds none', async () => {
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
