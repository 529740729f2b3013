/* The application and the nginx configuration of docs/express.md, in three regions over NATS. */
import { createHash, createHmac } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { cleanedUp, killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { hasNatsServer } from '../../support/harness/nats-broker.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { startNodeProgram } from '../../support/harness/node.ts';
import { outputOf, Program } from '../../support/harness/program.ts';
import type { Region } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';
import { freeBasePort, freePorts } from '../../support/ports.ts';
import { hasNginx, nginxConfig } from '../agent/nginx.ts';
import { repository } from '../packages/project.ts';
import { blocksOf } from '../packages/readme.ts';

const page = 'docs/express.md';
const secret = 'the secret of the test';
const hashOf = (text: string) => createHash('sha256').update(text).digest('hex');
const hostOf = (region: Region) => new URL(region.nodes[0]!.clientUrl).host;

/** Further routes, which show the session and change it. */
const routes = `
app.get('/me', (request, response) => response.json({ user: request.session.user, theme: request.session.theme }));
app.post('/theme/:theme', (request, response) => {
  request.session.theme = request.params.theme;
  response.sendStatus(204);
});`;

async function startApp(region: Region) {
  const [port] = await freePorts(1);
  const source = blocksOf('js', page)[0]!
    .replace('127.0.0.1:7110', hostOf(region))
    .replace('app.listen(3000);', `${routes} app.listen(${port}, '127.0.0.1', () => console.log('listening'));`);
  const options = { cwd: join(repository, 'test'), env: { SESSION_SECRET: secret } };
  const program = killedAtEnd(new Program([process.execPath, '--input-type=module', '-e', source], options));
  await program.prints('listening');
  const send = async (method: string, path: string, cookie = '') => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { method, headers: { cookie } });
    return { status: response.status, headers: response.headers, body: await response.text() };
  };
  const succeed = async (...request: Parameters<typeof send>) => {
    const response = await send(...request);
    expect(response.status, program.describe()).toBeLessThan(300);
    return response;
  };
  return {
    program,
    send,
    post: (path: string, cookie: string) => succeed('POST', path, cookie),
    logIn: async () => (await succeed('POST', '/login')).headers.get('set-cookie')!.split(';')[0]!,
    me: async (cookie: string): Promise<object> => JSON.parse((await succeed('GET', '/me', cookie)).body) as object,
  };
}

/** A service in another language, which sends the requests of the manual's table through nginx. */
async function startService(hosts: string[], secured?: { readonly ca: string; readonly token: string }) {
  const [port] = await freePorts(1);
  const block = blocksOf('nginx', page)[0]!;
  const plain = block.replace('https:', 'http:').replaceAll(/proxy_ssl_.*/g, '');
  const config = (secured === undefined ? plain : block.replace(/\/\S+\/ca\.pem/, secured.ca))
    .replaceAll(/\S+\.example\.com:7110/g, () => hosts.shift()!)
    .replace(':7100', `:${port}`);
  const directory = temporaryDirectory();
  writeFileSync(join(directory, 'nginx.conf'), nginxConfig(config));
  const nginx = killedAtEnd(new Program(['nginx', '-e', 'stderr', '-p', directory, '-c', 'nginx.conf']));
  await nginx.prints('start worker process');
  const rows = [
    ...readFileSync(join(repository, page), 'utf8').matchAll(/^\| (.+) \| `(GET|POST) (\S+)` \| (?:`(.+)` )?\|$/gm),
  ];
  return async (step: string, names: Readonly<Record<string, string>>) => {
    const [, , method, path, given] = rows.find(([, name]) => name!.startsWith(step))!;
    const body = given?.replace('"add": 1', `"add": ${names['AMOUNT'] ?? 1}`) ?? null;
    const url = `http://127.0.0.1:${port}${path!.replaceAll(/HASH|WINDOW|LOCATION/g, (name) => names[name]!)}`;
    const headers = {
      ...(body !== null && { 'content-type': 'application/json' }),
      ...(secured && { authorization: `Bearer ${secured.token}` }),
    };
    const response = await fetch(url, { method: method!, body, headers });
    const text = await response.text();
    expect(response.ok, text + nginx.stderr).toBe(true);
    const json = JSON.parse(text) as { region: string; view?: { fields: object; total: string } };
    return { ...json, location: response.headers.get('location')! };
  };
}

function cookieOf(id: string): string {
  const signature = createHmac('sha256', secret).update(id).digest('base64').replace(/=+$/, '');
  return `connect.sid=${encodeURIComponent(`s:${id}.${signature}`)}`;
}

/** Express cannot be loaded under the export conditions of vitest, so these scenarios run in a process of their own. */
function startScript(file: string): Program {
  const code = [blocksOf('js', 'docs/testing.md')[1]!, blocksOf('js', page)[0]!];
  return new Program([process.execPath, file, ...code], { cwd: import.meta.dirname, env: { SESSION_SECRET: secret } });
}

test('under the oldest and the newest middleware, a failed logout is final, a limit is exact, and a failed decrement only warns', async () => {
  const program = startScript('libraries.mjs');
  const results = (await outputOf(program)).trim().split('\n');
  const expected = {
    passportLogout: '503 204 nobody nobody',
    passportLogoutBeforeArrival: '503 204 nobody nobody',
    plainLogout: '503 204 nobody nobody',
    otherSave: '503 204 ana ana',
    passedOfBurst: 5,
    failedDecrement: ['TIMEOUT'],
  };
  expect(results.map((line) => JSON.parse(line) as object)).toEqual([expected, expected]);
  expect(program.stderr).toBe('');
});

test('with requireMajority, a confirmed logout survives the loss of its region, and any other is a 503', async () => {
  const program = startScript('logout.mjs');
  const { duringFaults, ...scripted } = JSON.parse(await outputOf(program)) as Record<string, string[]>;
  expect(scripted).toEqual({ byDefault: ['204 200'], cutOff: ['503 200'], repeated: ['503 204 401'] });
  expect(duringFaults!.filter((statuses) => !statuses.startsWith('503'))).toEqual(['204 401']);
  expect(program.stderr).toBe('');
});

// The journey needs a NATS server and nginx.
test.skipIf(!hasNatsServer || !hasNginx)(
  'a logout stands despite a change in a cut-off region, and users stay signed in while a region is destroyed (skipped without nats-server or nginx)',
  async () => {
    const cluster = cleanedUp(await Cluster.start({ link: 'nats', sizes: [1, 1, 1] }));
    const [one, two, three] = [cluster.region(0), cluster.region(1), cluster.region(2)];
    const [eu, us, service] = await Promise.all([
      startApp(one),
      startApp(two),
      startService(cluster.regions.map(hostOf)),
    ]);
    const db = await three.client();
    // The voters of a new cluster, and its version, follow its first contacts.
    await until('deadlines to work', () =>
      db.set('ready', '', { expiresInMs: 1, regions: 'all' }).then(
        () => true,
        () => false,
      ),
    );
    await db.close();

    const leaving = await eu.logIn();
    expect(await us.me(leaving)).toEqual({ user: 'ana' });
    await cluster.isolate(two);
    await eu.post('/logout', leaving);
    await us.post('/theme/dark', leaving);
    expect(await us.me(leaving)).toEqual({ user: 'ana', theme: 'dark' });
    await cluster.heal();
    await cluster.level();
    expect([await eu.me(leaving), await us.me(leaving)]).toEqual([{}, {}]);

    // The service logs a user in whom Express knows, and reads a user whom Express has logged in.
    const own = { HASH: hashOf('an ID of the service') };
    await service('Wait', { LOCATION: (await service('Log in', own)).location });
    expect(await us.me(cookieOf('an ID of the service'))).toEqual({ user: 'ana' });
    const staying = await eu.logIn();
    const shared = { HASH: hashOf(/^s:(.+)\./.exec(decodeURIComponent(staying.split('=')[1]!))![1]!) };
    expect(await service('Read', shared)).toMatchObject({ region: one.name, view: { fields: { login: true } } });

    await one.nodes[0]!.kill();
    for (const app of [eu, us]) expect(await app.me(staying)).toEqual({ user: 'ana' });
    expect(await us.me(await eu.logIn())).toEqual({ user: 'ana' });
    expect((await service('Read again', shared)).view).toMatchObject({ fields: { data: { user: 'ana' } } });
    await service('Save', shared);
    await service('Renew', shared);
    await cluster.level();
    expect(await eu.me(staying)).toEqual({ user: 'ana', theme: 'dark' });
    await service('Log out', shared);
    await cluster.level();
    expect(await eu.me(staying)).toEqual({});

    // The window may end meanwhile, so the service uses up the next one too.
    const window = Math.floor(Date.now() / 60_000);
    for (const WINDOW of [`${window}`, `${window + 1}`])
      await service('Count', { HASH: hashOf('127.0.0.1'), WINDOW, AMOUNT: '100' });
    await cluster.level();
    expect((await eu.send('GET', '/me')).status).toBe(429);
    expect(eu.program.stderr + us.program.stderr).toBe('');
  },
);

// The test needs nginx.
test.skipIf(!hasNginx)(
  'nginx verifies the certificates of cluster init, and fails over to the next region (skipped without nginx)',
  async () => {
    const [shop, basePort] = [join(temporaryDirectory(), 'shop'), await freeBasePort()];
    const hosts = ['eu', 'us', 'ap'].map((region, at) => ({ region, host: `127.0.0.1:${basePort + 100 * at + 110}` }));
    const regions = hosts.flatMap(({ region, host }) => ['--region', `${region}=${host}`]);
    expect(await skerry('', ['cluster', 'init', shop, ...regions])).toMatchObject({ code: 0 });
    const [first] = hosts.map(({ region }) => {
      const flags = ['--config', 'node.json', '--data-folder', join(shop, region)];
      return killedAtEnd(startNodeProgram(flags, { cwd: join(shop, 'nodes', `${region}-1`) }));
    });
    const profile = join(shop, 'operator.json');
    const linked = await skerry('', ['region', 'wait', '--timeout', '2m'], { env: { SKERRY_CONFIG: profile } });
    expect(linked).toMatchObject({ code: 0 });
    const { accessToken: token } = JSON.parse(readFileSync(profile, 'utf8')) as { accessToken: string };
    const addresses = hosts.map(({ host }) => host);
    const service = await startService(addresses, { ca: join(shop, 'ca.pem'), token });

    const names = { HASH: hashOf('an ID of the service'), WINDOW: '1' };
    await service('Wait', { LOCATION: (await service('Log in', names)).location });
    await first!.kill();
    for (const step of ['Save', 'Renew', 'Read', 'Count', 'Log out'])
      expect((await service(step, names)).region, step).not.toBe('eu');
  },
);
