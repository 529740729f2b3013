import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../../../test/support/directories.mjs';
import { runCli } from '../../program.ts';
import { foreignCertificate } from '../../testing/foreign-certificates.ts';
import { testTerminal } from '../../testing/test-terminal.ts';

let folder = '';

beforeEach(() => {
  const parent = createTestDirectory('certs');
  folder = join(parent, 'certs');
  return () => removeTestDirectory(parent);
});

async function certs(...args: string[]): Promise<{ code: number; out: string; err: string }> {
  const terminal = testTerminal();
  const code = await runCli(['certs', ...args], terminal);
  return { code, out: terminal.printed(), err: terminal.errors() };
}

test('certs create writes CA, node and client keys with mode 600, and certs show prints subjects and expiry dates', async () => {
  const made = await certs(
    'create',
    folder,
    '--cluster',
    'shop',
    '--node',
    'north/a=a.example.com,10.0.0.1',
    '--client',
    'ops',
  );
  expect(made).toMatchObject({ code: 0, err: '' });
  for (const name of ['ca', 'a', 'ops']) expect(statSync(join(folder, `${name}-key.pem`)).mode & 0o777).toBe(0o600);
  const { out } = await certs('show', join(folder, 'a.pem'), join(folder, 'ca.pem'));
  expect(out).toMatch(
    /a\.pem +a +Skerry authority +\d{4}-\d\d-\d\d +a\.example\.com 10\.0\.0\.1 skerry spiffe:\/\/\S+\/node\/a\n/,
  );
  expect(out).toMatch(/ca\.pem +Skerry authority +Skerry authority/);
});

test('running certs create again renews the node certificate and keeps the CA', async () => {
  const create = ['create', folder, '--node', 'north/a'];
  await certs(...create);
  const [ca, a] = ['ca.pem', 'a.pem'].map((name) => readFileSync(join(folder, name), 'utf8'));
  expect(await certs(...create)).toMatchObject({ code: 0 });
  expect(readFileSync(join(folder, 'ca.pem'), 'utf8')).toBe(ca);
  expect(readFileSync(join(folder, 'a.pem'), 'utf8')).not.toBe(a);
});

test('certs create ends every file with a newline, so that concatenated files form a valid bundle', async () => {
  await certs('create', folder, '--node', 'north/a');
  for (const name of ['ca', 'ca-key', 'a', 'a-key'])
    expect(readFileSync(join(folder, `${name}.pem`), 'utf8')).toMatch(/-----\n$/);
});

test.each(['P-256', 'P-384', 'RSA-2048'] as const)(
  'certs create signs with a %s CA that is the second certificate in ca.pem',
  async (algorithm) => {
    const old = await foreignCertificate({ subject: 'CN=old' });
    const ca = await foreignCertificate({ subject: 'O=Example, CN=new', algorithm });
    mkdirSync(folder);
    writeFileSync(join(folder, 'ca.pem'), old.cert + ca.cert);
    writeFileSync(join(folder, 'ca-key.pem'), ca.key);
    const made = await certs('create', folder, '--node', 'north/a');
    expect(made).toMatchObject({ code: 0, err: '' });
    expect(made.out).toMatch(/a\.pem +a +new /);
  },
);

test("certs renew gives a node's certificate the shared name if it lacks it", async () => {
  const ca = await foreignCertificate({ subject: 'CN=root' });
  const a = await foreignCertificate({ subject: 'CN=a', by: ca, uri: 'spiffe://skerry/cluster/c/region/r/node/a' });
  mkdirSync(folder);
  for (const [name, { cert, key }] of Object.entries({ ca, a })) {
    writeFileSync(join(folder, `${name}.pem`), cert);
    writeFileSync(join(folder, `${name}-key.pem`), key);
  }
  const { out } = await certs('renew', folder, '--days', '7');
  expect(out).toContain(' skerry spiffe://skerry/cluster/c/region/r/node/a');
});

test('certs show prints a certificate that has no subject', async () => {
  const by = await foreignCertificate({ subject: 'CN=root' });
  mkdirSync(folder);
  writeFileSync(join(folder, 'a.pem'), (await foreignCertificate({ subject: '', by, uri: 'spiffe://example/a' })).cert);
  const shown = await certs('show', join(folder, 'a.pem'));
  expect(shown).toMatchObject({ code: 0, err: '' });
  expect(shown.out).toContain('spiffe://example/a');
});

test.each([
  [['create', 'FOLDER'], 'specify at least one certificate'],
  [['create', 'FOLDER', '--node', 'a'], 'expected REGION/NODE=HOSTS'],
  [['create', 'FOLDER', '--client', 'ca'], 'is used twice or is reserved'],
  [['create', 'FOLDER', '--client', 'x', '--days', '9999'], 'Use a smaller --days'],
  [['show', 'nowhere.pem'], 'cannot read nowhere.pem'],
])('certs %j exits with 1 and explains the error', async (args, why) => {
  const { code, err } = await certs(...args.map((word) => (word === 'FOLDER' ? folder : word)));
  expect(code).toBe(1);
  expect(err).toContain(why);
});
