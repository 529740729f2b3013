import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { TestTerminalOptions } from '../../../packages/apps/cli/src/testing/test-terminal.ts';
import { bootstrapToken, SecureRegion } from '../../../packages/apps/server/src/testing/secure-region.ts';
import { until } from '../../../packages/apps/server/src/testing/until.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { skerry } from '../../support/harness/in-process.ts';

const json = '{\n  "properties": { "timeoutMs": { "type": "integer" } }\n}\n';
const yaml = 'properties:\n  timeoutMs: { type: integer }\n';
const message = 'line 1: /timeoutMs must be an integer';
let secure: SecureRegion;

function run(line: string, { token = bootstrapToken, ...options }: TestTerminalOptions & { token?: string } = {}) {
  return skerry(secure.server.clientUrl, line.split(' '), { ...options, env: { SKERRY_ACCESS_TOKEN: token } });
}

beforeAll(async () => {
  secure = await SecureRegion.start(['a'], { partitions: 1 });
  await run('upgrade finalize');
  await run('schema set app - --keys shop/*/app.yaml --keys a,b', { input: json });
});
afterAll(() => secure.region.stop());

test('a schema is listed, shown and removed', async () => {
  expect((await run('schema ls')).out).toMatch(/app +shop\/\*\/app.yaml +by extension +JSON Schema +no\napp +a,b /);
  expect((await run('schema show app')).out).toContain(`\n\n${json}`);
  expect(JSON.parse((await run('schema show app -o json')).out)).toMatchObject({ name: 'app', schema: json });
  await run('schema set once --keys once --format toml');
  expect(await run('schema rm once')).toMatchObject({ code: 0 });
  for (const command of ['show', 'check', 'rm'])
    expect(await run(`schema ${command} once`)).toMatchObject({ code: 2, err: expect.stringContaining('not exist') });
});

test('a refused write prints the violation, and only an operator can skip the schema', async () => {
  const input = 'timeoutMs: fast';
  const key = 'shop/prod/app.yaml';
  const err = `SCHEMA_VIOLATION: ${key}, ${message} (schema "app")\n`;
  const token = await secure.token('writer', [{ prefix: '', allow: ['read', 'write'] }]);
  const expectSkippable = async (line: string): Promise<void> => {
    expect(await run(line, { input })).toEqual({ code: 2, out: '', err });
    expect((await run(`${line} --skip-schema`, { input, token })).err).toContain('FORBIDDEN');
    expect(await run(`${line} --skip-schema`, { input })).toMatchObject({ code: 0 });
    expect((await run(`kv get ${key}`)).out).toBe(`${input}\n`);
    await run(`kv set ${key} {}`);
  };
  await expectSkippable(`kv set ${key} -`);
  await expectSkippable(`kv swap ${key} - {}`);
  await expectSkippable(`kv rollback ${key}`);
  const lines = { input: `${JSON.stringify({ key, value: input })}\n{"key":"other","value":"v"}\n` };
  expect(await run('kv import - --plain', lines)).toMatchObject({
    code: 4,
    out: expect.stringContaining('imported 1 key'),
    err: expect.stringContaining(err),
  });
  expect(await run('kv import - --plain --skip-schema', lines)).toMatchObject({ code: 0 });
});

test('schema set lists the stored values that violate the schema or, with --allow-existing, counts them, and schema check finds them on every page', async () => {
  const values = Array.from({ length: 150 }, (_, at) => ({
    key: `old/a b&${at + 100}`,
    value: at % 149 === 0 ? '{"timeoutMs":"x"}' : '{}',
  }));
  await run('kv import - --plain', { input: values.map((one) => `${JSON.stringify(one)}\n`).join('') });
  const listed = [100, 249].map((at) => `old/a b&${at}, ${message} (schema "old")\n`).join('');
  const set = 'schema set old - --keys old/*';
  expect(await run(set, { input: yaml })).toEqual({
    code: 2,
    out: '',
    err: `${listed}SCHEMA_VIOLATION: 2 stored values violate the schema, so it was not set. Fix the values, or use --allow-existing\n`,
  });
  expect(await run(`${set} --allow-existing`, { input: yaml })).toMatchObject({
    code: 0,
    err: expect.stringContaining('rejects 2 stored values'),
  });
  expect(await run('schema check old')).toEqual({ code: 2, out: `${listed}checked 150 values; 2 invalid\n`, err: '' });
  expect(JSON.parse((await run('schema check old -o json')).out)).toMatchObject({
    violating: 2,
    violations: [{ key: 'old/a b&100', rule: 'type' }, { key: 'old/a b&249' }],
  });
});

test.each([['a byte-order mark and CRLF', Buffer.from(`\ufeff${json.replaceAll('\n', '\r\n')}`)]])(
  'a schema with %s is in force',
  async (_, input) => {
    expect(await run('schema set saved - --keys saved', { input })).toMatchObject({ code: 0 });
    expect((await run('kv set saved {"timeoutMs":"x"}')).err).toContain(message);
    await run('schema rm saved');
  },
);

test.each([
  ['x -', ' \n', 'standard input is empty'],
  ['x -', Buffer.from(`\ufeff${yaml}`, 'utf16le'), 'save it as UTF-8'],
  ['x -', Buffer.from('title: Zürich', 'latin1'), 'save it as UTF-8'],
  ['x -', '{"type":', 'from standard input: BAD_REQUEST: the schema cannot be used: line 1'],
  ['x /nonexistent.json', '', 'cannot read /nonexistent.json'],
  ['.. -', json, 'invalid schema name'],
])('schema set %s with %j names the cause', async (words, input, cause) => {
  expect(await run(`schema set ${words} --keys x`, { input })).toMatchObject({
    code: 1,
    err: expect.stringContaining(cause),
  });
});

test.each(['history', 'diff --since 1', 'rollback --to 1 --dry-run'])(
  'kv %s hides secret values until asked',
  async (command) => {
    await run('schema set passwords --keys vault/secret/** --format text --secret');
    await run('kv set vault/secret/db hunter2');
    expect(await run('kv swap vault/secret/db a b')).toMatchObject({
      code: 2,
      err: expect.stringContaining('is hidden'),
    });
    await run('kv set vault/open visible');
    const line = `kv ${command} vault/ --prefix`;
    const { out } = await run(line);
    expect(out).toMatch(/^(?=.*visible)(?=.*vault\/secret\/db)(?=.*--show-secrets)/s);
    expect(out).not.toContain('hunter2');
    expect((await run(`${line} -o json`)).out).toMatch(/^(?=.*visible)(?=.*"hidden":true)(?!.*hunter2)/s);
    for (const format of ['table', 'json'])
      expect((await run(`${line} --show-secrets -o ${format}`)).out).toContain('hunter2');
  },
);

test('HTTP names what a change of a rule or schema weakens, and a reader finds each change of its own keys', async () => {
  const put = async (path: string, body: object) => (await secure.http(`PUT /v1/${path}`, { body })).body;
  const warning = (text: string) => ({ warnings: expect.arrayContaining([expect.stringContaining(text)]) });
  const [keys, untilMs] = [['web/**/*.yaml', 'billing/**'], Date.now() + 3_600_000];
  expect(await put('rules/freeze/web', { keys, untilMs })).toMatchObject(warning("add 'web/*.yaml'"));
  const shorter = { keys, untilMs: untilMs - 1 };
  expect(await put('rules/freeze/web', shorter)).toMatchObject({
    status: 400,
    detail: expect.stringContaining('allowWeaker'),
  });
  expect(await put('rules/freeze/web?allowWeaker=true', shorter)).toMatchObject(warning('this shortens'));
  expect((await secure.http('DELETE /v1/rules/freeze/web')).body).toMatchObject(warning('this ends the freeze web'));
  expect(await put('schemas/web', { keys, secret: true })).toMatchObject(warning('matches no stored key'));
  expect((await run('schema set web --keys web/**')).err).toMatch(/no longer hidden.*\n.*no longer covers 'billing/);
  expect((await run('schema rm web')).err).toBe('Warning: this ends the schema web on web/**\n');
  const directory = createTestDirectory('schema-changes');
  onTestFinished(() => removeTestDirectory(directory));
  mkdirSync(join(directory, 'files'));
  writeFileSync(join(directory, 'files/a.json'), '{}');
  const manifest = join(directory, 'skerry.yaml');
  writeFileSync(manifest, "schemas: { '**/*.json': {} }\ntargets: [{ prefix: web/, from: [files/] }]\n");
  expect(await run(`apply --file ${manifest} --yes`)).toMatchObject({
    code: 0,
    err: expect.stringContaining("add '*.json'"),
  });

  const token = await secure.token('reader', [{ prefix: 'web/', allow: ['read'] }]);
  const read = async (): Promise<string[]> =>
    (await run('changes web/', { token })).out.split('\n').filter((line) => /the (?:freeze|schema) web/.test(line));
  await until('all changes are recorded', async () => (await read()).length === 7);
  expect((await read()).join('\n')).not.toMatch(/billing|no author/);
  expect((await run('changes billing/', { token })).out).not.toContain('billing');
});

test('the plan of a directory warns of a pattern that misses its top level, and of a freeze that its rollout would run into', async () => {
  const directory = createTestDirectory('plan-warnings');
  onTestFinished(() => removeTestDirectory(directory));
  writeFileSync(join(directory, 'a.json'), '{}');
  const put = (path: string, body: object) =>
    secure.http(`PUT /v1/rules/${path}`, { body: { keys: ['soon/**'], ...body } });
  const [nowMs, hourMs] = [Date.now(), 3_600_000];
  await put('protection/soon', { minRolloutMs: 2 * hourMs });
  expect((await run('protect ls')).out).toMatch(/\nsoon +2h +1 +1m /);
  await put('freeze/soon', { fromMs: nowMs + hourMs, untilMs: nowMs + 3 * hourMs });
  const { code, out, err } = await run(`plan ${directory} --prefix soon/ --generated **/*.json`);
  expect([code, out]).toEqual([0, expect.stringContaining("add '*.json'")]);
  expect(err).toContain('would run into the freeze "soon"');
});
