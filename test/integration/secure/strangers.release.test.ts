import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect, type Client, type ConnectOptions } from '../../../packages/store/client/src/index.ts';
import { linkPath } from '../../../packages/store/link-direct/src/index.ts';
import {
  helloHeader,
  linkProtocolVersion,
  refusalHeader,
  wantedHeader,
} from '../../../packages/store/link-direct/src/hello.ts';
import { peerProtocolVersion } from '../../../packages/apps/server/src/peers/handshake.ts';
import { until } from '../../../packages/apps/server/src/testing/until.ts';
import { dialNode, LiveCertificates, request, type CallerTls } from '../../../packages/shared/sockets/src/index.ts';
import type { CommandResult } from '../../support/harness/cli.ts';
import { DevProcess } from '../../support/harness/dev.ts';
import { skerry as inProcess } from '../../support/harness/in-process.ts';
import { freeBasePort } from '../../support/ports.ts';

/** Runs two single-node regions as processes, with node and client certificates and with access rules. */
const basePort = await freeBasePort();
const operator = 'the-token-to-begin-with';
const client = (region: number): string => `wss://127.0.0.1:${basePort + 100 * region + 10}`;
const http = client(1).replace('wss', 'https');
const peerPort = basePort + 111;
const admin = `https://127.0.0.1:${basePort + 112}`;

let dev: DevProcess;
let tls: Required<Record<keyof CallerTls, string>>;
/** May read, write and watch app/. */
let app = '';
const clients: Client[] = [];

async function connected(options: Partial<ConnectOptions> = {}): Promise<Client> {
  const db = await connect({ endpoints: [client(1)], tls, accessToken: app, connectTimeoutMs: 2_000, ...options });
  clients.push(db);
  return db;
}

function certificatesOf(name: string): Promise<LiveCertificates> {
  const file = (part: string): string => join(dev.folder, 'certs', `${part}.pem`);
  return LiveCertificates.open({ ca: file('ca'), cert: file(name), key: file(`${name}-key`) });
}

/** One command line, by the token of `who`. */
function skerry(who: string, line: string): Promise<CommandResult> {
  return inProcess('', line.split(' '), { env: { SKERRY_DATA: dev.folder, SKERRY_ACCESS_TOKEN: who } });
}

async function ask(path: string, token: string | null, options: Parameters<typeof request>[1] = {}) {
  const response = await request(`${path.startsWith('/') ? http : ''}${path}`, {
    tls,
    ...options,
    ...(token === null ? {} : { accessToken: token }),
  });
  return { status: response.status, body: await response.text() };
}

/** Creates a role with these flags and a token of the same name, and waits until the node accepts the token. */
async function tokenWith(role: string, flags: string): Promise<string> {
  expect(await skerry(operator, `access role set ${role} ${flags}`)).toMatchObject({ code: 0, err: '' });
  const token = (await skerry(operator, `access token create ${role} --role ${role}`)).out.trim();
  await until('the token is accepted', async () => (await ask('/v1/access/self', token)).status === 200);
  return token;
}

beforeAll(async () => {
  dev = new DevProcess(basePort, ['--regions', '2', '--nodes', '1', '--tls'], {
    SKERRY_BOOTSTRAP_TOKEN: operator,
    SKERRY_TLS_CLIENTS: 'true',
  });
  await dev.ready();
  const pem = (name: string): string => readFileSync(join(dev.folder, 'certs', `${name}.pem`), 'utf8');
  tls = { ca: pem('ca'), cert: pem('operator'), key: pem('operator-key') };
  app = await tokenWith('app', '--allow read,write,watch:app/');
  await (await connected()).set('app/mode', 'fast');
});

afterAll(async () => {
  await Promise.all(clients.map((db) => db.close()));
  await dev.stop();
});

describe('a missing or invalid token', () => {
  test.each([undefined, `skerry_${'0'.repeat(12)}_${'x'.repeat(43)}`])(
    'is rejected by every API (token: %s)',
    async (accessToken) => {
      const options = { endpoints: [client(1)], tls, ...(accessToken === undefined ? {} : { accessToken }) };
      await expect(connect(options)).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
      const paths = ['/v1/kv/app/mode', '/v1/kv', '/v1/watch?prefix=', '/v1/access', '/v1/status', `${admin}/status`];
      for (const path of [...paths, `${admin}/metrics`, `${admin}/admin/members`, `${admin}/admin/backup`])
        expect(await ask(path, accessToken ?? null), path).toMatchObject({ status: 401 });
      // The console is a page for all, and shows what it may ask.
      expect(await ask(`${admin}/`, null)).toMatchObject({ status: 200 });
      expect(await skerry(accessToken ?? '', 'kv get app/mode')).toMatchObject({ code: 1, out: '' });
      // A process supervisor needs no token.
      expect(await ask(`${admin}/livez`, null)).toMatchObject({ status: 200 });
    },
  );
});

test('a token cannot be created with an unknown role or a past expiry, and a role needs at least one rule', async () => {
  expect((await skerry(operator, 'access token create x --role none')).err).toContain('role none does not exist');
  const headers = { 'content-type': 'application/json' };
  const past = { method: 'POST', headers, body: '{"name":"x","roles":["app"],"endMs":1}' } as const;
  expect((await ask('/v1/access/tokens', operator, past)).body).toContain('must be in the future');
  const empty = { method: 'PUT', headers, body: '{"rules":[]}' } as const;
  expect((await ask('/v1/access/roles/x', operator, empty)).body).toContain('a role needs at least one rule');
});

test('the CLI lists the roles and tokens, and shows a token its own rights', async () => {
  expect((await skerry(operator, 'access ls')).out).toMatch(
    /app +app\/ +read write watch +-\n[^]*[0-9a-f]{12} +app +app +-/,
  );
  expect((await skerry(app, 'access self')).out).toMatch(/^app \(\w+\)\nPREFIX +ALLOWED\napp\/ +read write watch\n/);
});

describe('a token whose role has a rate limit', () => {
  test('gets RATE_LIMITED above the limit, and blocking calls retry automatically', async () => {
    const db = await connected({ accessToken: await tokenWith('slow', '--allow read:app/ --requests-per-second 1') });
    const ended = await Promise.allSettled([1, 2, 3].map(() => db.get('app/mode', { blocking: false })));
    const refused = ended.filter((end) => end.status === 'rejected').map(({ reason }) => reason as unknown);
    expect(refused).toHaveLength(2);
    const message = expect.stringMatching(
      /slow.*: the rate limit is 1 requests per second on each node; retry in/,
    ) as string;
    expect(refused[0]).toMatchObject({ code: 'RATE_LIMITED', definite: true, message });
    const blocking = await Promise.all([1, 2].map(() => db.get('app/mode')));
    expect(blocking).toMatchObject([{ valid: true }, { valid: true }]);
  });

  test('gets Retry-After over HTTP and an explanation in the CLI, and appears in the metrics', async () => {
    // At 1 byte per second, the first response uses up about a minute of the budget.
    const token = await tokenWith('heavy', '--allow read:app/ --bytes-per-second 1');
    expect((await skerry(token, 'access self')).out).toContain('rate limit per node: 1 bytes/s');
    expect(await skerry(token, 'kv get app/mode')).toMatchObject({ code: 0 });
    const response = await request(`${http}/v1/kv/app/mode`, { tls, accessToken: token });
    expect(response.status).toBe(429);
    expect(Number(response.headers.get('retry-after'))).toBeGreaterThan(10);
    const typed = await skerry(token, 'kv get app/mode --no-wait');
    expect(typed).toMatchObject({
      code: 1,
      err: expect.stringContaining('the rate limit is 1 bytes per second') as string,
    });
    const { body } = await ask(`${admin}/metrics`, operator);
    expect(body).toMatch(/skerry_rate_limited_total\{token="heavy \(\w+\)".*\} 2\n/);
  });
});

test('a TLS port rejects plaintext with an explanation, and rejects callers without a client certificate', async () => {
  for (const url of [http, admin]) {
    const plain = await request(url.replace('https', 'http'));
    expect([plain.status, await plain.text()]).toEqual([400, 'this port requires TLS: use https:// or wss://\n']);
  }
  const { ca } = tls;
  await expect(request(http, { tls: { ca }, accessToken: app })).rejects.toThrow(
    'requires a trusted client certificate',
  );
  const options = { accessToken: app, connectTimeoutMs: 500 };
  await expect(connect({ ...options, endpoints: [client(1)], tls: { ca } })).rejects.toThrow(
    'requires a trusted client certificate',
  );
  await expect(connect({ ...options, endpoints: [client(1).replace('wss', 'ws')] })).rejects.toThrow('requires TLS');
});

describe('a certificate with the wrong identity', () => {
  const log = (): string => readFileSync(join(dev.folder, 'region-1-1.log'), 'utf8');

  test('from another region cannot join this region, and the log names its owner', async () => {
    const socket = dialNode(`wss://127.0.0.1:${peerPort}`, await certificatesOf('region-2-1'), {});
    await once(socket, 'open');
    const hello = { peerProtocolVersion, cluster: 'skerry-dev', region: 'region-1', node: 'region-1-9' };
    socket.send(JSON.stringify({ ...hello, replica: 9, partitionCount: 1, process: '9'.repeat(16) }));
    const [, reason] = (await once(socket, 'close')) as [number, Buffer];
    expect(reason.toString()).toMatch(/^WRONG_CERTIFICATE: the peer certificate is for region-2-1 \(region region-2/);
    await until('the log says it', () =>
      log().includes('region-2-1 (region region-2, cluster skerry-dev), but the peer claims to be region-1-9'),
    );
  });

  test('from another region cannot open a link in the name of a third region', async () => {
    const hello = { linkProtocolVersion, cluster: 'skerry-dev', region: 'region-3', node: 'region-3-1' };
    const headers = {
      [helloHeader]: JSON.stringify({ ...hello, partitionCount: 1, frameBytesMax: 1_000 }),
      [wantedHeader]: 'region-1',
    };
    const socket = dialNode(`wss://127.0.0.1:${peerPort}${linkPath}`, await certificatesOf('region-2-1'), { headers });
    socket.on('error', () => {});
    const [, response] = (await once(socket, 'unexpected-response')) as [unknown, { headers: Record<string, string> }];
    expect(response.headers[refusalHeader]).toContain('WRONG_CERTIFICATE: the peer certificate is for region-2-1');
    socket.terminate();
    await until('the log says it', () => log().includes('rejected a connection from another region'));
  });

  test('from a client cannot connect as a node', async () => {
    const socket = dialNode(`wss://127.0.0.1:${peerPort}`, await certificatesOf('operator'), {});
    const [, reason] = (await once(socket, 'close')) as [number, Buffer];
    expect(reason.toString()).toBe('WRONG_CERTIFICATE: peer certificate "operator" is not a node certificate');
  });
});
