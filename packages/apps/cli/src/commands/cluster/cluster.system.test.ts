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

test('an existing directory or link is refused, and stays as it is', async () => {
  await init(shop);
  symlinkSync('missing', join(parent, 'link'));
  const before = filesIn(shop).map(read);
  for (const path of [shop, join(parent, 'link')])
    expect(await init(path)).toEqual({ code: 1, out: '', err: expect.stringContaining(`${path} already exists`) });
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

describe('a directory with NATS servers', () => {
  const contents = (): Record<string, string> => Object.fromEntries(filesIn(shop).map((path) => [path, read(path)]));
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
      config.matchAll(/user: (?:route|gateway), password: "(\w{48})"/g),
      ([, password = '']) => password,
    );
    expect(new Set(passwords).size).toBe(2);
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
