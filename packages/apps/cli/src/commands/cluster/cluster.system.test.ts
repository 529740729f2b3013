import { X509Certificate } from 'node:crypto';
import {
  appendFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { loadConfig, type ServerConfig } from '@skerry/server';
import { beforeEach, describe, expect, test } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../../../test/support/directories.mjs';
import { runCli } from '../../program.ts';
import { testTerminal } from '../../testing/test-terminal.ts';

let parent = '';
let shop = '';

beforeEach(() => {
  parent = createTestDirectory('init');
  shop = join(parent, 'shop');
  return () => removeTestDirectory(parent);
});

async function skerry(...args: string[]): Promise<{ code: number; out: string; err: string }> {
  const terminal = testTerminal();
  const code = await runCli(args, terminal);
  return { code, out: terminal.printed(), err: terminal.errors() };
}

function init(directory: string, ...flags: string[]): ReturnType<typeof skerry> {
  return skerry('cluster', 'init', directory, '--region', 'north=10.0.1.1', ...flags);
}

const read = (path: string): string => readFileSync(join(shop, path), 'utf8');
const filesIn = (directory: string): string[] =>
  readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((path) => statSync(join(directory, path)).isFile())
    .toSorted();
const contents = (): Record<string, string> => Object.fromEntries(filesIn(shop).map((path) => [path, read(path)]));

test("only the owner can read a secret, nothing secret is printed, and no node gets the CA's key", async () => {
  const credentials = join(parent, 'user.creds');
  writeFileSync(credentials, 'the-nats-seed', { mode: 0o644 });
  const nats = ['--nats', 'tls://u:the-password@nats.example.com', '--nats-credentials', credentials];
  const { code, out, err } = await init(shop, ...nats);
  expect(code).toBe(0);
  expect(filesIn(join(shop, 'nodes', 'north-1'))).toEqual([
    'ca.pem',
    'install.sh',
    'nats.creds',
    'node.json',
    'north-1-key.pem',
    'north-1.pem',
    'skerry.service',
  ]);
  const { accessToken } = JSON.parse(read('operator.json')) as { accessToken: string };
  const secret = new RegExp(`PRIVATE KEY|the-nats-seed|the-password|${accessToken}`);
  const withSecrets = filesIn(shop).filter((path) => secret.test(read(path)));
  expect(withSecrets.map((path) => statSync(join(shop, path)).mode & 0o777)).toEqual(Array(5).fill(0o600));
  expect(withSecrets.filter((path) => read(path).includes(read('ca/ca-key.pem')))).toEqual(['ca/ca-key.pem']);
  expect(statSync(shop).mode & 0o777).toBe(0o700);
  expect(out + err).not.toMatch(secret);
});

test('a node with its own machine gets the unit of infra/systemd unchanged', async () => {
  await init(shop);
  const unit = new URL('../../../../../../infra/systemd/skerry.service', import.meta.url);
  expect(read('nodes/north-1/skerry.service')).toBe(readFileSync(unit, 'utf8'));
});

test('-o json describes the nodes, the warnings and the remaining steps', async () => {
  const { out, err } = await init(shop, '--cluster', 'prod', '-o', 'json');
  expect(JSON.parse(out)).toMatchObject({
    cluster: 'prod',
    link: 'direct',
    profile: join(shop, 'operator.json'),
    nodes: [{ node: 'north-1', clientUrl: 'wss://10.0.1.1:7110', directory: join(shop, 'nodes', 'north-1') }],
    warnings: [expect.stringContaining('north has one node')],
    steps: expect.arrayContaining([expect.objectContaining({ commands: [`${shop}/deploy.sh ARCHIVE`] })]),
  });
  expect(err).toMatch(/^Warning: north has one node/);
});

test('two clusters in directories of the same name get different names and tokens', async () => {
  mkdirSync(join(parent, 'other'));
  await init(shop);
  await init(join(parent, 'other', 'shop'));
  const [a, b] = ['operator.json', '../other/shop/operator.json'].map(
    (path) => JSON.parse(read(path)) as { cluster: string; accessToken: string },
  );
  expect(a?.cluster).toMatch(/^shop-[0-9a-f]{8}$/);
  expect(b?.cluster).not.toBe(a?.cluster);
  expect(b?.accessToken).not.toBe(a?.accessToken);
});

test('another directory, a link and a repeated command are refused, and change nothing', async () => {
  await init(shop);
  symlinkSync('missing', join(parent, 'link'));
  const before = filesIn(shop).map(read);
  for (const path of [shop, parent, join(parent, 'link')])
    expect(await init(path)).toEqual({ code: 1, out: '', err: expect.stringContaining('already exists') });
  expect(filesIn(shop).map(read)).toEqual(before);
});

test.each([
  ['would use the same port', ['--region', 'south=10.0.1.1']],
  ['cannot read the NATS credentials in missing.creds', ['--nats', 'tls://a', '--nats-credentials', 'missing.creds']],
  ['Use a smaller --days', ['--days', '5000']],
])('the failure "%s" leaves nothing behind', async (message, flags) => {
  expect(await init(shop, ...flags)).toEqual({ code: 1, out: '', err: expect.stringContaining(message) });
  expect(readdirSync(parent)).toEqual([]);
});

test('a missing parent directory is reported, and not created', async () => {
  expect((await init(join(shop, 'inner'))).err).toContain(`${shop} does not exist`);
  expect(readdirSync(parent)).toEqual([]);
});

describe('an existing directory', () => {
  const json = (path: string): Record<string, unknown> => JSON.parse(read(path)) as Record<string, unknown>;
  const settings = (node: string): ServerConfig => loadConfig({ file: json(`nodes/${node}/node.json`) });
  const edit = (path: string, change: (text: string) => string): void =>
    writeFileSync(join(shop, path), change(read(path)));
  const change = (line: string): ReturnType<typeof skerry> => skerry('cluster', 'init', shop, ...line.split(' '));
  const withNats = '--region a=a1 --region b=[fd00::1]:8000 --nats-server a=a9 --nats-server b=[fd00::9]:5000';

  test("gets a region and a node with the operator's settings, and the others learn of them", async () => {
    await change('--region a=10.0.1.1,10.0.1.2 --partitions 4 --listen 0.0.0.0');
    edit('nodes/a-1/node.json', (text) => text.replace(/"bootstrapToken.*/, '"zone": "rack-1", "logLevel": "debug",'));
    edit('hosts', (text) => text.replace('10.0.1.1', 'admin@jump'));
    const { out } = await change('--region b=10.0.1.1:7120 --region a=10.0.1.2,10.0.1.3');
    expect(out).toContain("skerry member add a-3 --peer 'wss://10.0.1.3:7111'");
    expect(out).toContain("skerry region add b --peer 'wss://10.0.1.1:7121'");
    const shared = {
      cluster: settings('a-2').cluster,
      partitions: 4,
      logLevel: 'debug',
      bootstrapToken: null,
      host: '0.0.0.0',
    };
    const regions = [{ region: 'b', urls: ['wss://10.0.1.1:7121'] }];
    expect(['a-1', 'a-3', 'b-1'].map(settings)).toMatchObject([
      { ...shared, zone: 'rack-1', bootstrap: ['a-1', 'a-2', 'a-3'], regions, dataFolder: '/var/lib/skerry' },
      { ...shared, zone: settings('a-2').zone, join: true, peers: [{ node: 'a-1' }, { node: 'a-2' }], regions },
      { ...shared, bootstrap: ['b-1'], peers: [], regions: [{ region: 'a' }], dataFolder: '/var/lib/skerry-b-1' },
    ]);
    expect(read('hosts')).toMatch(/\na-1 admin@jump\na-2 10.0.1.2\na-3 10.0.1.3\nb-1 10.0.1.1\n$/);
    expect(json('operator.json')).toMatchObject({ regions: [{ endpoints: { length: 3 } }, { region: 'b' }] });
    expect(new X509Certificate(read('nodes/b-1/b-1.pem')).verify(new X509Certificate(read('ca.pem')).publicKey)).toBe(
      true,
    );
    expect(statSync(join(shop, 'nodes/a-1/node.json')).mode & 0o777).toBe(0o600);
  });

  test('loses servers without its CA, reuses no name, and lets added nodes create a region that is rebuilt', async () => {
    await change('--region a=a1 --region b=b1');
    await change('--region a=a2,a3');
    const offline = join(parent, 'offline');
    renameSync(join(shop, 'ca'), offline);
    expect(await change('--remove a-3 --remove b')).toMatchObject({ code: 0 });
    expect(settings('a-2')).toMatchObject({ join: true, peers: [{ node: 'a-1' }], regions: [] });
    expect(read('hosts')).toMatch(/^#.*\na-1 a1\na-2 a2\n$/);
    expect(readdirSync(join(shop, 'removed'))).toEqual(['a-3', 'b-1']);
    await change(`--region a=a3 --rebuild a --ca ${offline}`);
    const names = ['a-1', 'a-2', 'a-4'];
    expect(names.map(settings)).toMatchObject(names.map(() => ({ join: false, bootstrap: names })));
  });

  test('of Skerry 0.8 gets the system user and the new script, and keeps its passwords and edits', async () => {
    await change(withNats);
    const original = read('nats/b-nats1/nats.conf');
    for (const name of ['a-nats1', 'b-nats1']) {
      edit(`nats/${name}/nats.conf`, (text) => text.replace(/\n# skerry cluster prune-nats.*/s, 'max_payload: 2MB\n'));
      edit(`nats/${name}/install.sh`, () => 'old');
    }
    await change('--region c=c1 --nats-server c=c9 --nats-server a=a8');
    expect(settings('a-1').natsServers).toEqual([
      expect.stringMatching(/@a9:4222$/),
      expect.stringMatching(/@a8:4222$/),
    ]);
    const passwordsOf = (name: string): unknown => read(`nats/${name}/nats.conf`).match(/user: \w+, password: "\w+"/g);
    expect(passwordsOf('c-nats1')).toEqual(passwordsOf('b-nats1'));
    expect(read('nats/b-nats1/nats.conf')).toMatch(/@a8:4224.*@c9:4224.*max_payload.*user: system/s);
    expect(read('nats/b-nats1/install.sh')).toBe(read('nats/c-nats1/install.sh'));
    await change('--remove c --remove a-nats2');
    expect(read('nats/b-nats1/nats.conf').split('max_payload')[0]).toBe(original.split('\n# skerry cluster prune')[0]);
  });

  test("needs a new region's own address of an existing NATS, and copies a region's credentials to its new node", async () => {
    writeFileSync(join(parent, 'creds'), 'seed');
    await change(`--region a=a1 --nats tls://one --nats-credentials ${join(parent, 'creds')}`);
    expect((await change('--region b=b1')).err).toContain('add --nats b=URL');
    await change('--region a=a2 --region b=b1 --nats tls://two');
    expect(['a-2', 'b-1'].map(settings)).toMatchObject([
      { natsServers: ['tls://one'], natsCredentialsFile: 'nats.creds' },
      { natsServers: ['tls://two'], natsCredentialsFile: null },
    ]);
    expect(read('nodes/a-2/nats.creds')).toBe('seed');
  });

  test('stays as it is after each refusal', async () => {
    await change(withNats);
    await skerry('certs', 'create', join(parent, 'other'), '--client', 'ops');
    edit('nats/b-nats1/nats.conf', (text) => text.replace('routes: [', 'routes: [\n'));
    const before = contents();
    for (const [line, message] of Object.entries({
      '--region c=c1': 'the region c has no NATS server',
      '--region A=a2': 'given twice, ignoring case',
      '--region a=a1:7111': 'would use the same port',
      '--region a=a2 --nats tls://n': 'was created with --nats-server',
      '--region a=a2 --partitions 2': '--partitions 1, which cannot change',
      [`--region a=a2 --ca ${join(parent, 'missing')}`]: 'name its directory with --ca',
      [`--region a=a2 --ca ${join(parent, 'other')}`]: 'does not contain the CA',
      '--region a=a2': 'were reformatted',
      '--rebuild x': 'names no region of',
      '--remove x': 'names no region, node or NATS server',
      '--remove a-1 --region a=a2': 'none of its nodes',
      '--remove a-nats1': 'the region a has no NATS server',
      '--remove a --remove b': 'would leave no region',
    }))
      expect(await change(line), line).toEqual({ code: 1, out: '', err: expect.stringContaining(message) });
    expect(contents()).toEqual(before);
  });
});

describe('a directory with NATS servers', () => {
  const certificate = (path: string): X509Certificate => new X509Certificate(read(`${path}.pem`));
  const daysLeft = (path: string): number =>
    Math.round((Date.parse(certificate(path).validTo) - Date.now()) / 86_400_000);
  const holders = [
    'ca/ops',
    'nats/north-nats1/north-nats1',
    'nats/south-nats1/south-nats1',
    'nodes/north-1/north-1',
    'nodes/south-1/south-1',
  ];

  beforeEach(async () => {
    const nats = ['--nats-server', 'north=nats.example.com', '--nats-server', 'south=fd00::9'];
    await init(shop, '--region', 'south=10.0.2.1', ...nats, '--days', '30');
    await skerry('certs', 'create', join(shop, 'ca'), '--client', 'ops', '--days', '7');
  });

  test("has the passwords of routes and gateways only in the servers' private files, and gives them no node's identity", () => {
    const config = read('nats/north-nats1/nats.conf');
    const passwords = Array.from(
      config.matchAll(/user: (?:route|gateway|system), password: "(\w{48})"/g),
      ([, password = '']) => password,
    );
    expect(new Set(passwords).size).toBe(3);
    const files = filesIn(shop).filter((path) => passwords.some((password) => read(path).includes(password)));
    expect(files).toEqual(['nats/north-nats1/nats.conf', 'nats/south-nats1/nats.conf']);
    expect(files.map((path) => statSync(join(shop, path)).mode & 0o777)).toEqual([0o600, 0o600]);
    expect(certificate('nats/north-nats1/north-nats1').subjectAltName).toBe('DNS:nats.example.com');
  });

  test('gets new certificates with the same names and lifetimes from certs renew, and no other change', async () => {
    const namesOf = (path: string): unknown[] => [
      certificate(path).subject,
      certificate(path).subjectAltName,
      certificate(path).keyUsage,
    ];
    const [before, names] = [contents(), holders.map(namesOf)];
    expect(await skerry('certs', 'renew', shop)).toMatchObject({
      code: 0,
      err: expect.stringMatching(/deploy\.sh --replace\n.*NATS servers.*SIGHUP/),
    });
    expect(filesIn(shop).filter((path) => read(path) !== before[path])).toEqual(
      holders.flatMap((path) => [`${path}-key.pem`, `${path}.pem`]),
    );
    expect(holders.map(namesOf)).toEqual(names);
    expect(holders.map(daysLeft)).toEqual([7, 30, 30, 30, 30]);
  });

  test('is renewed with a new CA once every ca.pem contains it', async () => {
    const next = join(parent, 'new-ca');
    await skerry('certs', 'create', next, '--client', 'ops');
    const authority = readFileSync(join(next, 'ca.pem'), 'utf8');
    for (const path of filesIn(shop).filter((file) => file.endsWith('ca.pem')))
      appendFileSync(join(shop, path), authority);
    expect(await skerry('certs', 'renew', shop, '--ca', next)).toMatchObject({ code: 0 });
    expect(holders.filter((path) => !certificate(path).verify(new X509Certificate(authority).publicKey))).toEqual([]);
  });

  test('is renewed with a CA that has moved, and stays as it is after each failure', async () => {
    const [offline, other] = [join(parent, 'offline'), join(parent, 'other')];
    renameSync(join(shop, 'ca'), offline);
    await skerry('certs', 'create', other, '--client', 'ops');
    const last = join(shop, 'nodes', 'south-1', 'south-1.pem');
    renameSync(last, `${last}.old`);
    const before = contents();
    for (const [message, ...args] of [
      ['name its directory with --ca', shop],
      [`does not contain the CA of ${other}`, shop, '--ca', other],
      ['Use a smaller --days', shop, '--ca', offline, '--days', '5000'],
      ['south-1.pem: the file does not exist', shop, '--ca', offline],
      ['missing does not exist', join(shop, 'missing')],
      ['contains no certificate', parent, '--ca', offline],
    ])
      expect(await skerry('certs', 'renew', ...args)).toEqual({
        code: 1,
        out: '',
        err: expect.stringContaining(message ?? ''),
      });
    expect(contents()).toEqual(before);

    renameSync(`${last}.old`, last);
    expect(await skerry('certs', 'renew', shop, '--ca', offline, '--days', '90')).toMatchObject({ code: 0 });
    expect(daysLeft('nodes/south-1/south-1')).toBe(90);
    expect(await skerry('certs', 'renew', other)).toMatchObject({
      code: 0,
      out: expect.stringContaining('ops.pem'),
      err: '',
    });
  });
});
