import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { until } from '../../../packages/apps/server/src/testing/until.ts';
import { spawnNode } from '../../support/harness/node.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { freePorts } from '../../support/ports.ts';

const patienceMs = 15_000;
let folder: string;
let node: ChildProcess;
let exit: Promise<unknown[]>;
let client: string;
let admin: string;

beforeEach(() => {
  folder = createTestDirectory('process');
});

afterEach(async () => {
  node.kill('SIGKILL');
  await exit;
  removeTestDirectory(folder);
});

/** Starts a node in a process group of its own. */
async function start(stdout: number | 'pipe' | 'ignore', settings: object = {}): Promise<void> {
  const [clientPort, adminPort] = await freePorts(2);
  [client, admin] = [`http://127.0.0.1:${clientPort}`, `http://127.0.0.1:${adminPort}`];
  const file = join(folder, 'node.json');
  const own = { node: 'a', region: 'north', bootstrap: ['a'], dataFolder: join(folder, 'data') };
  writeFileSync(file, JSON.stringify({ ...own, clientPort, adminPort, peerPort: 0, ...settings }));
  node = spawnNode(['--config', file], {
    detached: true,
    stdio: ['ignore', stdout, 'ignore'],
  });
  exit = once(node, 'exit');
}

const ask = (url: string, init: RequestInit = {}): Promise<Response> =>
  fetch(url, { ...init, signal: AbortSignal.timeout(patienceMs) });

async function untilReady(): Promise<void> {
  const isReady = async (): Promise<boolean> => {
    expect([node.exitCode, node.signalCode]).toEqual([null, null]);
    return (await ask(`${admin}/readyz`).catch(() => null))?.ok === true;
  };
  await until('the node is ready', isReady, patienceMs);
}

async function expectDropsAndCleanStop(): Promise<void> {
  expect((await ask(`${client}/v1/kv/key`, { method: 'PUT', body: 'value' })).ok).toBe(true);
  expect(await (await ask(`${admin}/metrics`)).text()).toMatch(/^skerry_log_lines_dropped_total\S* [1-9]/m);
  node.kill('SIGTERM');
  expect(await exit).toEqual([0, null]);
}

// Only Linux has /dev/full.
test.runIf(process.platform === 'linux')(
  'a node whose log is on a full device serves, counts the dropped lines and stops on SIGTERM',
  async () => {
    const full = openSync('/dev/full', 'w');
    await start(full);
    closeSync(full);
    await untilReady();
    await expectDropsAndCleanStop();
  },
);

test('a node whose log reader has stalled serves, counts the dropped lines and stops on SIGTERM', async () => {
  await start('pipe', { auditPrefixes: ['k'], logBufferBytes: 1_000 });
  await untilReady();
  // Each read logs its key, so together they exceed the buffers of the pipe.
  for (let i = 0; i < 400; i++) await (await ask(`${client}/v1/kv/${'k'.repeat(1_000)}?consistent=false`)).text();
  await expectDropsAndCleanStop();
});

test('SIGHUP does not kill a node that is still reading its settings', async () => {
  await start('ignore');
  node.kill('SIGKILL');
  await exit;
  // The node waits at a named pipe until the test supplies the settings.
  const pipe = join(folder, 'pipe.json');
  await once(spawn('mkfifo', [pipe]), 'exit');
  node = spawnNode(['--config', pipe], { detached: true, stdio: 'ignore' });
  exit = once(node, 'exit');
  const writer = await open(pipe, 'w');
  await writer.writeFile(readFileSync(join(folder, 'node.json')));
  node.kill('SIGHUP');
  await writer.close();
  // The reload that follows must not wait at the pipe again.
  await untilReady();
});

// Only Linux has /proc.
test.runIf(process.platform === 'linux')(
  'SIGTERM to the process group during the integrity check is a clean stop',
  async () => {
    await start('ignore');
    await untilReady();
    node.kill('SIGTERM');
    await exit;
    await start('ignore');
    const { pid = Number.NaN } = node;
    const hasChild = (): boolean => readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8') !== '';
    await until('the check has started', hasChild, patienceMs);
    process.kill(-pid, 'SIGTERM');
    expect(await exit).toEqual([0, null]);
  },
);
