import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Etcd3 } from 'etcd3';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { DevProcess } from '../support/harness/dev.ts';
import { isAlive } from '../support/harness/spawn.ts';
import { freeBasePort } from '../support/ports.ts';
import { readmeProgram } from './packages/first-program.ts';
import { repository } from './packages/project.ts';
import { expectRolloutStory } from './packages/rollout-story.ts';

/* The README's examples, on the cluster of `npm start -- --etcd --consul`, with other ports and fewer nodes. */

const readme = readFileSync(join(repository, 'README.md'), 'utf8');
let basePort: number;
let dev: DevProcess;

beforeAll(async () => {
  basePort = await freeBasePort();
  dev = new DevProcess(basePort, ['--nodes', '3,1,1', '--etcd', '--consul']);
  await dev.ready();
});
afterAll(() => dev.stop());

const addressOf = (defaultPort: number | string): string => `127.0.0.1:${Number(defaultPort) - 7_000 + basePort}`;
const node = (...args: string[]) => promisify(execFile)(process.execPath, args, { cwd: repository });

/** The groups of the README's line that matches. */
function fromReadme(pattern: RegExp): string[] {
  expect(readme).toMatch(pattern);
  return pattern.exec(readme)!.slice(1);
}

test('the rollout example prints the transcript, and every instance ends on the good value', async () => {
  const [script] = fromReadme(/^node (examples\/\S+)/m);
  const { stdout, stderr } = await node(script!, `ws://${addressOf(7110)}`);
  expect(stderr).toBe('');
  expectRolloutStory(stdout);
});

test('the first program prints what its comment says', async () => {
  const [printed] = fromReadme(/^console\.log\(.*\); \/\/ (.+)$/m);
  const { stdout } = await node('--input-type=module', '--eval', readmeProgram(`ws://${addressOf(7110)}`));
  expect(stdout).toBe(`${printed}\n`);
});

// This needs no Go program. The release tier runs the two lines with etcdctl and the Consul CLI.
test('a value that is put through the etcd port of one region is read through the Consul port of another', async () => {
  const [etcdPort, key, value] = fromReadme(/^etcdctl --endpoints 127\.0\.0\.1:(\d+) put (\S+) (\S+)/m);
  const [consulPort, readKey, printed] = fromReadme(/^consul kv get -http-addr 127\.0\.0\.1:(\d+) (\S+) +#.*: (\S+)$/m);
  const etcd = new Etcd3({ hosts: addressOf(etcdPort!) });
  onTestFinished(() => etcd.close());
  await etcd.put(key!).value(value!);
  const read = async () => (await fetch(`http://${addressOf(consulPort!)}/v1/kv/${readKey}?raw`)).text();
  await expect.poll(read, { timeout: 60_000, interval: 50 }).toBe(printed);
});

test("the console is at the README's address", async () => {
  const [port] = fromReadme(/Rollouts page at http:\/\/127\.0\.0\.1:(\d+)\//);
  const response = await fetch(`http://${addressOf(port!)}/`, { headers: { accept: 'text/html' } });
  expect(await response.text()).toMatch(/<title>Skerry/);
});

test('stopping the cluster ends all of its nodes', async () => {
  const pids = dev.pids();
  expect(pids).toHaveLength(5);
  await dev.stop();
  expect(await dev.ended).toBe(0);
  expect(pids.filter(isAlive)).toEqual([]);
});
