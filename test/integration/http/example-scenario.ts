import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, request, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished } from 'vitest';
import { HttpRegion } from '../../../packages/apps/server/src/testing/http-region.ts';
import { until } from '../../../packages/apps/server/src/testing/until.ts';

const waitMs = 100_000;

/** The absolute path of a file in `examples/`. */
export function examplePath(file: string): string {
  return fileURLToPath(new URL(`../../../examples/${file}`, import.meta.url));
}

/**
 * Runs an example program against a new region of three nodes. The first endpoint loses every response, so the program must retry
 * without counting twice. The second endpoint fails during the watch, so the program must resume it at the third.
 */
export async function expectExampleToFailOver(command: string, args: readonly string[]): Promise<void> {
  const region = await HttpRegion.start(['a', 'b', 'c'], { partitions: 1 });
  onTestFinished(() => region.stop());
  const token = await region.secure.token('example', [{ prefix: '', allow: ['read', 'write', 'watch'] }]);
  const urlOf = (node: string): string =>
    region.secure.region.node(node).server?.clientUrl.replace('ws:', 'http:') ?? '';
  const [lossy, failing] = [await proxyTo(urlOf('a'), true), await proxyTo(urlOf('b'), false)];
  const env = { ...process.env, SKERRY_ACCESS_TOKEN: token, no_proxy: '*' };
  const child = spawn(command, [...args, lossy.url, failing.url, urlOf('c')], { env });
  onTestFinished(() => void child.kill('SIGKILL'));
  let [output, errors] = ['', ''];
  child.stdout.on('data', (data: Buffer) => (output += data.toString()));
  child.stderr.on('data', (data: Buffer) => (errors += data.toString()));
  const printed = async (text: string): Promise<void> => {
    await until(`the example prints ${text}`, () => output.includes(text) || child.exitCode !== null, waitMs);
    expect(output, errors).toContain(text);
  };

  await printed('app/mode = fast\n');
  await printed('"reset":"last"');
  expect(lossy.statuses).toContain(200);
  expect((await region.call('GET /v1/counter/starts')).body).toMatchObject({ view: { total: '1' } });

  await region.call('PUT /v1/kv/app/before', { body: 'v' });
  await printed('app/before');
  stop(failing.server);
  await region.call('PUT /v1/kv/app/during', { body: 'v' });
  await printed('app/during');
  expect(output.match(/app\/before|"reset"/g)).toEqual(['"reset"', 'app/before']);
}

/** Passes requests on to a node. If `losesResponses`, it closes the connection once the node has responded. */
async function proxyTo(
  target: string,
  losesResponses: boolean,
): Promise<{ server: Server; url: string; statuses: number[] }> {
  const statuses: number[] = [];
  const server = createServer((incoming, outgoing) => {
    const { method, headers, url = '' } = incoming;
    const forwarded = request(target + url, { method, headers, agent: false }, (response) => {
      statuses.push(response.statusCode ?? 0);
      if (losesResponses) outgoing.destroy();
      else response.pipe(outgoing.writeHead(response.statusCode ?? 0, response.headers));
    });
    forwarded.on('error', () => outgoing.destroy());
    outgoing.on('close', () => forwarded.destroy());
    incoming.pipe(forwarded);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => stop(server));
  return { server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, statuses };
}

function stop(server: Server): void {
  server.close();
  server.closeAllConnections();
}
