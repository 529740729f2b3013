import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadConfig } from '@skerry/server';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { bootstrapToken, type SecureRegion } from '../../../packages/apps/server/src/testing/secure-region.ts';
import { startCli } from '../../support/harness/cli.ts';
import { DevProcess } from '../../support/harness/dev.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { until } from '../../support/harness/until.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { freeBasePort } from '../../support/ports.ts';
import { asAdmin, startCluster, User } from './login-cluster.ts';
import { MockProvider, startProxy, type MockProxy } from './login-mocks.ts';

/** Only the proxy knows this name. */
const hiddenHost = 'login.corp.test';
/** A direct connection to this address reaches the mock on loopback, but Skerry does not count it as loopback. */
const directHost = '0.0.0.0';
const [credentials, encodedCredentials] = ['ops:hunter2@,/', 'ops:hunter2%40,%2F'];

let secure: SecureRegion;
let certs: string;

beforeAll(async () => {
  certs = createTestDirectory('certs');
  secure = await startCluster();
  await asAdmin(secure, `certs create ${certs} --cluster idp --node idp/idp=${hiddenHost},${directHost},127.0.0.1`);
});
afterEach(() => void vi.unstubAllEnvs());
afterAll(async () => {
  await secure.region.stop();
  removeTestDirectory(certs);
});

async function start(host: string): Promise<{ mock: MockProvider; proxy: MockProxy; url: string }> {
  const [cert, key] = ['idp.pem', 'idp-key.pem'].map((name) => readFileSync(join(certs, name)));
  const mock = await MockProvider.start('okta', { host, cert, key });
  const proxy = await startProxy(mock.port, credentials);
  return { mock, proxy, url: `http://${encodedCredentials}@${proxy.address}` };
}

const required = { node: 'a', region: 'region-1', cluster: 'test', bootstrap: ['a'], partitions: 1, bootstrapToken };

/** Reloads the node with these settings and trusts the mock. Returns the warnings. */
async function trust(mock: MockProvider, settings: object = {}): Promise<string> {
  const { dataFolder } = secure.region.node('a');
  await secure.server.reload(async () => loadConfig({ file: { ...required, dataFolder, ...settings } }));
  // The node fetches the keys immediately only for an issuer that has changed.
  await asAdmin(secure, 'access issuer del corp');
  const flags = `--audience skerry --client-id skerry --ca-file ${join(certs, 'ca.pem')}`;
  const { err } = await asAdmin(secure, `access issuer set corp --url ${mock.url} ${flags}`);
  await asAdmin(secure, 'access binding set corp --issuer corp --claim sub=alice --role admin');
  return err;
}

test('the node, a login and its refresh reach a provider that only the proxy can reach', async () => {
  const { mock, proxy, url } = await start(hiddenHost);
  expect(await trust(mock, { issuerProxy: url })).toBe('');
  const user = new User(secure, { HTTPS_PROXY: url, NO_PROXY: 'other.test' });
  expect((await user.run('login --device')).out).toBe('signed in as corp:alice; roles: admin\n');
  user.age('expired');
  expect(await user.run('access self')).toMatchObject({ code: 0, err: '' });
  expect(mock.grants).toEqual(['device_code', 'refresh_token']);
  expect(new Set(proxy.targets)).toEqual(new Set([`${hiddenHost}:${mock.port}`]));
});

test('a node uses a proxy only if its settings ask for one', async () => {
  const { mock, proxy, url } = await start(directHost);
  vi.stubEnv('HTTPS_PROXY', url);
  for (const settings of [{}, { issuerProxy: url, issuerProxyBypass: `.svc,${directHost}` }])
    expect([await trust(mock, settings), proxy.targets]).toEqual(['', []]);
  expect([await trust(mock, { issuerProxy: url }), proxy.targets.length]).toEqual(['', 2]);
});

test.each([
  ['HTTPS_PROXY', directHost, {}, true],
  ['https_proxy', directHost, {}, true],
  ['HTTPS_PROXY', directHost, { NO_PROXY: `example.com, ${directHost}` }, false],
  ['HTTPS_PROXY', directHost, { no_proxy: '*' }, false],
  ['HTTPS_PROXY', '127.0.0.1', {}, false],
  ['HTTP_PROXY', directHost, {}, false],
])('with %s, a login at %s and %j uses the proxy: %s', async (variable, host, env, isUsed) => {
  const { mock, proxy, url } = await start(host);
  await trust(mock);
  const user = new User(secure, { [variable]: url.replace('http://', ''), ...env });
  expect([(await user.run('login --device')).code, proxy.targets.length > 0]).toEqual([0, isUsed]);
});

test('a failure names the proxy, and no output has its password', async () => {
  const { mock, proxy } = await start(directHost);
  const wrong = `http://ops:hunter2@${proxy.address}`;
  const refusal = `the proxy http://${proxy.address} refused the connection with HTTP 407`;
  const server = (issuerProxy: string): ReturnType<typeof skerry> =>
    skerry('', 'server --print-config --node a --region r --data-folder a --bootstrap a'.split(' '), {
      env: { SKERRY_ISSUER_PROXY: issuerProxy },
    });
  const invalid = `http://ops:hunter2/x@${proxy.address}`;
  const outputs = [
    [await trust(mock, { issuerProxy: wrong }), refusal],
    [secure.region.logLines.join(), refusal],
    [await (await secure.fetch('GET /status', { port: 'admin' })).text(), refusal],
    [(await new User(secure, { HTTPS_PROXY: wrong }).run('login --device')).err, refusal],
    [(await new User(secure, { HTTPS_PROXY: invalid }).run('login --device')).err, 'HTTPS_PROXY must be an http://'],
    [(await server(wrong)).out, `http://…@${proxy.address}`],
    [(await server(invalid)).err, 'issuerProxy (SKERRY_ISSUER_PROXY): must be an http://'],
  ];
  for (const [output, expected = ''] of outputs) {
    expect(output).toContain(expected);
    expect(output).not.toContain('hunter2');
  }
});

test('a node gives up on a proxy that does not respond, and closes the connection', async () => {
  const { mock, proxy, url } = await start(directHost);
  proxy.isHanging = true;
  expect(await trust(mock, { issuerProxy: url })).toContain(`within 3000 ms through the proxy http://${proxy.address}`);
  await until('the connection to close', () => proxy.open.size === 0, 5_000);
});

test('the bundled node and CLI use the proxy, and the debug output omits its password', async () => {
  const { mock, proxy, url } = await start(directHost);
  const env = { SKERRY_BOOTSTRAP_TOKEN: bootstrapToken, SKERRY_ISSUER_PROXY: url };
  const dev = new DevProcess(await freeBasePort(), ['--regions', '1', '--nodes', '1'], env);
  onTestFinished(() => dev.stop());
  await dev.ready();
  const endpoint = dev.nodes()[0]?.client ?? '';
  const admin = (line: string): ReturnType<typeof skerry> =>
    skerry(endpoint, line.split(' '), { env: { SKERRY_ACCESS_TOKEN: bootstrapToken } });
  const issuer = `access issuer set corp --url ${mock.url} --audience skerry --client-id skerry --ca-file ${join(certs, 'ca.pem')}`;
  await until('the finalization', async () => (await admin(issuer)).code === 0);
  await admin('access role set reader --allow read:');
  await admin('access binding set corp --issuer corp --claim sub=alice --role reader');
  expect(proxy.targets.splice(0)).toHaveLength(2);
  const { code, stderr } = await startCli(['login', '--device'], {
    cwd: dev.folder,
    env: { HOME: dev.folder, SKERRY_ENDPOINTS: endpoint, HTTPS_PROXY: url, NO_PROXY: '', DEBUG: '*' },
  }).ended;
  expect([code, proxy.targets.length]).toEqual([0, 4]);
  expect(stderr).toContain('https-proxy-agent');
  for (const secret of ['hunter2', btoa(credentials)]) expect(stderr).not.toContain(secret);
});
