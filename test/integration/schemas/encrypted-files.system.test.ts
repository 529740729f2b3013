import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { connect, type Client } from '@skerry/client';
import { encodeSchemaRecord, rolloutKeys, schemaKeys } from '@skerry/delivery-records';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { bootstrapToken, SecureRegion } from '../../../packages/apps/server/src/testing/secure-region.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { ageSample, sopsYamlSample } from '../../support/encrypted-samples.ts';

const parent = createTestDirectory('encrypted-files');
const plaintext = 'password: hunter2\n';
const violation = { code: 'SCHEMA_VIOLATION' };
let secure: SecureRegion;
let db: Client;

function run(line: string, { input = '', region = secure } = {}) {
  return skerry(region.server.clientUrl, line.split(' '), { input, env: { SKERRY_ACCESS_TOKEN: bootstrapToken } });
}

function writeFiles(files: Readonly<Record<string, string | Uint8Array>>): string {
  const root = createTestDirectory('files', parent);
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content);
  }
  return root;
}

/** Returns the flag that selects the manifest. */
function writeRepository(target: string, files: Readonly<Record<string, string | Uint8Array>>): string {
  return `--file ${writeFiles({ ...files, 'skerry.yaml': `targets: [{ from: c, ${target} }]` })}/skerry.yaml`;
}

beforeAll(async () => {
  secure = await SecureRegion.start(['a'], { partitions: 1 });
  await run('upgrade finalize');
  db = await connect({ endpoints: [secure.server.clientUrl], accessToken: bootstrapToken });
  await run('schema set encrypted --keys strict/** --format sops');
});
afterAll(async () => {
  await db.close();
  await secure.region.stop();
  removeTestDirectory(parent);
});

test('plan and apply of a manifest neither print nor store a file that has a SOPS name but was committed unencrypted', async () => {
  const files = { 'c/db.sops.yaml': plaintext, 'c/api.yaml': plaintext, 'c/api.sops.yaml': sopsYamlSample() };
  const file = writeRepository('prefix: leak/', files);
  const plans = ['plan --offline', 'plan --offline -o json', 'plan --show-secrets', 'plan -o json', 'plan -o markdown'];
  for (const line of [...plans, 'apply', 'apply --skip-schema']) {
    const { code, out, err } = await run(`${line} ${file}`);
    expect([line, code]).toEqual([line, 2]);
    expect(out + err).toContain('is not encrypted with SOPS');
    expect(out + err).toContain('would each be delivered as');
    expect(out + err).not.toContain('hunter2');
  }
  expect((await db.list('leak/')).entries).toEqual([]);
});

test("for a file with an age or SOPS name, a manifest's schema checks only that the file is encrypted", async () => {
  const file = writeRepository("prefix: shop/, schemas: { '**': port.json }", {
    'port.json': '{"required":["port"]}',
    'c/db.sops.yaml': sopsYamlSample(),
    'c/tls.yaml.age': ageSample(),
  });
  expect(await run(`apply ${file}`)).toMatchObject({ code: 0 });
  expect((await run('schema check shop/**')).out).toBe('checked 2 values; 0 invalid\n');
  for (const key of ['shop/db.sops.yaml', 'shop/tls.yaml.age'])
    await expect(db.set(key, 'port: 1')).rejects.toThrow('is not encrypted');
  await expect(db.set('shop/db.yaml', sopsYamlSample())).rejects.toThrow('port');
});

test('a schema that an operator set without a format validates a file with a SOPS name like any other file', async () => {
  await run('schema set earlier - --keys earlier/**', { input: 'required: [port]' });
  await db.set('earlier/db.sops.yaml', 'port: 1');
  await expect(db.set('earlier/db.sops.yaml', sopsYamlSample())).rejects.toThrow('port');
});

test('if a key must be encrypted, neither schema errors nor the plan of a directory reveal its plaintext', async () => {
  await run('schema set syntax --keys strict/*.yml');
  const [result] = await db.validate([{ key: 'strict/a.yml', value: 'a: |hunter2' }]);
  expect(result).toMatchObject({ secret: true, violations: [{ rule: 'encryption' }, { rule: 'syntax' }] });
  const directory = writeFiles({ 'db.sops.yaml': plaintext, 'db2.yaml': plaintext });
  const { code, out, err } = await run(`plan ${directory} --prefix strict/`);
  expect([code, (out + err).match(/has no SOPS metadata/g)?.length]).toEqual([2, 2]);
  expect(JSON.stringify([result, out, err])).not.toContain('hunter2');
});

test('a rollout cannot be started with a plaintext value for a key that must be encrypted', async () => {
  const accessToken = await secure.token('writer', [{ prefix: 'strict/', allow: ['read', 'write'] }]);
  const writer = await connect({ endpoints: [secure.server.clientUrl], accessToken });
  onTestFinished(() => writer.close());
  const start = (value: string) =>
    writer.set(
      rolloutKeys('strict/').start('r1'),
      JSON.stringify({ id: 'r1', changes: [{ key: 'strict/db.sops.yaml', replaces: null, value }] }),
    );
  await expect(start(plaintext)).rejects.toMatchObject({
    ...violation,
    detail: expect.not.stringContaining('hunter2'),
  });
  expect(await start(sopsYamlSample())).toMatchObject({ valid: true });
  expect(secure.region.logLines.join('')).not.toContain('hunter2');
});

test('a schema that requires encryption is listed as such, and accepts no JSON Schema', async () => {
  const message = 'the format age takes no JSON Schema';
  expect((await run('schema show encrypted')).out).toMatch(/sops +encryption/);
  expect((await run('schema set both - --keys both --format age', { input: '{}' })).err).toContain(message);
  const record = encodeSchemaRecord({ schemas: [{ pattern: '*', format: 'age', schema: '{}', secret: false }] });
  await expect(db.set(schemaKeys('both/').current, record)).rejects.toThrow(message);
});

test('apply accepts a binary age file without a flag, whereas kv import asks for --bytes', async () => {
  const directory = writeFiles({ 'key.age': ageSample(), 'plain.age': 'applied as it is' });
  expect(await run(`apply ${directory} --prefix applied/`)).toMatchObject({ code: 0 });
  expect((await run(`kv import ${directory} --prefix imported/`)).err).toContain('use --bytes');
  expect(await run(`kv import ${directory} --prefix imported/ --bytes`)).toMatchObject({ code: 0 });
  for (const prefix of ['applied/', 'imported/']) {
    expect(await run(`kv export ${join(parent, prefix)} --prefix ${prefix}`)).toMatchObject({ code: 0 });
    expect(readFileSync(join(parent, prefix, 'key.age'))).toEqual(ageSample());
  }
});
