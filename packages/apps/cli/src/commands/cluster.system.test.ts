import { mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { runCli } from '../program.ts';
import { testTerminal } from '../testing/test-terminal.ts';

let parent = '';
let shop = '';

beforeEach(() => {
  parent = createTestDirectory('init');
  shop = join(parent, 'shop');
  return () => removeTestDirectory(parent);
});

async function init(directory: string, ...flags: string[]): Promise<{ code: number; out: string; err: string }> {
  const terminal = testTerminal();
  const code = await runCli(['cluster', 'init', directory, '--region', 'north=10.0.1.1', ...flags], terminal);
  return { code, out: terminal.printed(), err: terminal.errors() };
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
  const unit = new URL('../../../../../infra/systemd/skerry.service', import.meta.url);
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
