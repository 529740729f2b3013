import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { gzipSync } from 'node:zlib';
import { afterEach, describe, expect, test } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../../../test/support/directories.mjs';
import { startTestServer, type TestServer } from '../../testing/test-server.ts';
import { TestClient } from '../../testing/test-client.ts';
import { ConsoleFiles } from './files.ts';

const folder = createTestDirectory('console');
const ends: (() => unknown)[] = [() => removeTestDirectory(folder)];
let server: TestServer | null = null;

afterEach(async () => {
  await server?.kill();
  server = null;
  for (const end of ends.splice(1)) end();
});

describe("the console's static files", () => {
  const page = join(folder, 'page');
  mkdirSync(join(page, 'assets'), { recursive: true });
  writeFileSync(join(folder, 'secret.js.gz'), gzipSync('secret'));
  writeFileSync(join(page, 'index.html.gz'), gzipSync('<p>'));
  writeFileSync(join(page, 'assets', 'a-1.js.gz'), gzipSync('a()'));
  const files = new ConsoleFiles([pathToFileURL(`${join(folder, 'nowhere')}/`), pathToFileURL(`${page}/`)]);

  test('are served with their content type, and decompressed for a client that does not accept gzip', async () => {
    expect(await files.read('assets/a-1.js', { compressed: false })).toMatchObject({
      bytes: Buffer.from('a()'),
      type: 'text/javascript; charset=utf-8',
    });
    expect((await files.read('index.html', { compressed: true }))?.bytes).toEqual(gzipSync('<p>'));
  });

  test.each([
    '../secret.js',
    'assets/../../secret.js',
    'assets/..%2F..%2Fsecret.js',
    'assets/a-1.js.gz',
    'assets/',
    '',
    'nothing.js',
  ])('do not include the path %j', async (name) => expect(await files.read(name, { compressed: false })).toBeNull());

  test('are reported as missing if the console was not built', async () => {
    expect(await new ConsoleFiles([]).read('index.html', { compressed: true })).toBeNull();
  });
});

describe('on the admin port', () => {
  test('the page may run scripts only from its own origin', async () => {
    server = await startTestServer();
    const policy = (await fetch(server.adminUrl)).headers.get('content-security-policy');
    expect(policy).toContain("default-src 'none'; script-src 'self' 'wasm-unsafe-eval';");
  });

  test('/status identifies the last event, and /admin/events returns the events after a given ID', async () => {
    server = await startTestServer();
    const get = async (path: string): Promise<unknown> => (await fetch(`${server?.adminUrl}${path}`)).json();
    const { run, events } = (await get('/admin/events')) as { run: string; events: unknown[] };
    expect(events[0]).toMatchObject({ id: 1, kind: 'started' });
    expect(await get('/status')).toMatchObject({ lastEvent: { run }, nats: null, votingRegions: { version: 0 } });
    expect(await get('/admin/events?after=1000')).toEqual({ run, events: [] });
    expect(await get('/admin/events?after=x')).toMatchObject({ code: 'BAD_REQUEST' });
  });

  test('WebSocket clients are served too, so the console needs only one address', async () => {
    server = await startTestServer();
    const client = await TestClient.greeted(server.adminUrl.replace('http', 'ws'));
    client.request(1, { kind: 'status' });
    expect(client.closed).toBeNull();
  });

  test("commands for the dev cluster's processes need fault injection and a known supervisor", async () => {
    const orders: string[] = [];
    const supervisor = createServer((request, response) => {
      request.on('data', (data: Buffer) => orders.push(`${request.headers.authorization} ${data.toString()}`));
      request.on('end', () => {
        const isKill = orders.at(-1)?.includes('kill') === true;
        response.writeHead(isKill && orders.length > 1 ? 409 : 200);
        response.end(isKill ? 'a is not running' : JSON.stringify({ started, secret: 't' }));
      });
    }).listen(0, '127.0.0.1');
    await new Promise((resolve) => supervisor.once('listening', resolve));
    ends.push(() => supervisor.close());
    const { port } = supervisor.address() as AddressInfo;
    const started = { node: 'b', peerUrl: 'ws://b:3', clientUrl: 'ws://b:1', adminUrl: 'http://b:2' };
    const nodes = [{ name: 'a', state: 'running', admin: 'http://a:2', client: 'ws://a:1' }];
    const state = {
      format: 1,
      control: { url: `http://127.0.0.1:${port}/`, token: 't' },
      replication: 3,
      regions: [{ name: 'r', nodes }],
    };
    writeFileSync(join(folder, 'dev.json'), JSON.stringify(state));
    const ask = async (order?: object): Promise<unknown> => {
      const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(order) };
      return (await fetch(`${server?.adminUrl}/chaos/nodes`, order === undefined ? {} : init)).json();
    };

    server = await startTestServer({ dataFolder: join(folder, 'a') });
    expect([await ask(), await ask({ action: 'kill', node: 'a' })]).toMatchObject([
      { code: 'FAULT_INJECTION_OFF' },
      { code: 'FAULT_INJECTION_OFF' },
    ]);
    await server.kill();
    server = await startTestServer({ dataFolder: join(folder, 'b', 'a'), unsafeFaultInjection: true });
    expect(await ask()).toMatchObject({ code: 'FAULT_INJECTION_OFF' });
    await server.kill();
    server = await startTestServer({ dataFolder: join(folder, 'a'), unsafeFaultInjection: true });
    expect(await ask()).toEqual({ nodes: [{ ...nodes[0], region: 'r' }], replication: 3 });
    expect(await ask({ action: 'rebuild', node: 'a' })).toMatchObject({ code: 'BAD_REQUEST' });
    expect(await ask({ action: 'kill', node: 'a' })).toEqual({ status: 'ok' });
    expect(await ask({ action: 'kill', node: 'a' })).toMatchObject({ code: 'BAD_REQUEST', detail: 'a is not running' });
    expect(orders[0]).toBe('Bearer t {"action":"kill","node":"a"}');
    expect(await ask({ action: 'add', region: 'r' })).toEqual({ status: 'ok', started });
    expect(await ask({ action: 'add', node: 'a' })).toMatchObject({ code: 'BAD_REQUEST' });
  });
});
