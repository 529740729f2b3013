import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { until } from '../../../packages/server/src/testing/until.ts';
import { createTestDirectory, removeTestDirectory } from '../../lib/directories.mjs';
import { entry } from './dev-process.ts';

let folder: string;
let node: ChildProcess | null = null;

beforeEach(() => {
  folder = createTestDirectory('reload');
});

afterEach(async () => {
  if (node !== null && node.exitCode === null) {
    const exit = once(node, 'exit');
    node.kill('SIGKILL');
    await exit;
  }
  removeTestDirectory(folder);
});

test('a node reloads its settings on SIGHUP, and keeps the previous settings if the file is invalid', async () => {
  const file = join(folder, 'node.yaml');
  const settings = (more: string): void =>
    writeFileSync(
      file,
      `{ node: a, region: north, bootstrap: [a], clientPort: 0, peerPort: 0, adminPort: 0, dataFolder: ${join(folder, 'data')}, ${more} }\n`,
    );
  settings('logLevel: info');
  // Start the node in its own session, so that it does not share the test runner's terminal.
  const child = spawn(process.execPath, [entry, 'server', '--config', file], { detached: true, stdio: 'pipe' });
  node = child;
  let log = '';
  child.stdout.on('data', (data: Buffer) => (log += data.toString()));
  const says = (text: string) => until(text, () => log.includes(text));
  await says('node started');
  const [, admin = ''] = /"adminUrl":"([^"]+)"/.exec(log) ?? [];
  const asks = async (): Promise<number> =>
    (await fetch(`${admin}/livez`, { headers: { origin: 'https://app.example' } })).status;

  expect(await asks()).toBe(400);
  settings('allowedOrigins: [https://app.example], partitions: 2');
  child.kill('SIGHUP');
  await says('settings reloaded: allowedOrigins');
  await says('require a restart: partitions');
  expect(await asks()).toBe(200);
  settings('allowedOrigins: [nonsense]');
  child.kill('SIGHUP');
  await says('keeping the previous ones: invalid configuration: allowedOrigins');
  expect(await asks()).toBe(200);
  child.kill('SIGTERM');
  expect(await once(child, 'exit')).toEqual([0, null]);
});
