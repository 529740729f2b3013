import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Etcd3 } from 'etcd3';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { DevProcess } from '../support/harness/dev.ts';
import { Program } from '../support/harness/program.ts';
import { isAlive } from '../support/harness/spawn.ts';
import { freeBasePort } from '../support/ports.ts';
import { repository } from './packages/project.ts';
import { readme, readmeNodes, tourOutput, tourProgram, withBasePort } from './packages/readme.ts';

/*
 * The README's examples, on the cluster of `npm start -- --etcd --consul`, with other ports and fewer nodes. The release tier
 * runs the rollout example, from the installed packages.
 */

let basePort: number;
let dev: DevProcess;

beforeAll(async () => {
  basePort = await freeBasePort();
  dev = new DevProcess(basePort, ['--nodes', readmeNodes, '--etcd', '--consul']);
  await dev.ready();
});
afterAll(() => dev.stop());

const addressOf = (defaultPort: number | string): string => `127.0.0.1:${Number(defaultPort) - 7_000 + basePort}`;

/** The groups of the README's line that matches. */
function fromReadme(pattern: RegExp): string[] {
  expect(readme).toMatch(pattern);
  return pattern.exec(readme)!.slice(1);
}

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
  const [port] = fromReadme(/console is at http:\/\/127\.0\.0\.1:(\d+)\//);
  const response = await fetch(`http://${addressOf(port!)}/`, { headers: { accept: 'text/html' } });
  expect(await response.text()).toMatch(/<title>Skerry/);
});

test('the program is the file that the command runs, and prints the output that follows it', async () => {
  const file = join(repository, ...fromReadme(/^node (examples\/\S+)/m));
  expect(tourProgram).toBe(readFileSync(file, 'utf8'));
  const command = [process.execPath, '--input-type=module', '--eval', withBasePort(tourProgram, basePort)];
  const tour = new Program(command, { cwd: dirname(file), env: { SKERRY_DATA: dev.folder }, isAttached: true });
  onTestFinished(() => tour.kill());
  expect(await tour.ended).toEqual({ code: 0, stdout: tourOutput, stderr: '' });
});

test('stopping the cluster ends all of its nodes', async () => {
  const pids = dev.pids();
  expect(pids).toHaveLength(5);
  await dev.stop();
  expect(await dev.ended).toBe(0);
  expect(pids.filter(isAlive)).toEqual([]);
});
