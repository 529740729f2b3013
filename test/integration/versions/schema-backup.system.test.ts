import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@skerry/client';
import { deliveryPrefix, encodeSchemaRecord, recordKey, schemaKeys } from '@skerry/delivery-records';
import { expect, onTestFinished, test } from 'vitest';
import { bootstrapToken, SecureRegion } from '../../../packages/apps/server/src/testing/secure-region.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { fixturePath } from './folders.ts';

const directory = fixturePath('format-9-schemas');
/** `shop/valid` and `shop/invalid`, an apply record, and the schemas `app` (integers in `shop/*`) and `passwords`. */
const backup = join(directory, 'backup.jsonl');
/** `shop/invalid`, a manifest's secret schema of integers for `shop/*`, and the roles `deploy` and `schemas`. */
const manifestBackup = join(directory, 'manifest-backup.jsonl');
const record = recordKey('apply', 'shop/');
const recordValue = Uint8Array.of(0xff, 0, 1);

async function start() {
  const secure = await SecureRegion.start(['a'], { partitions: 2 });
  const { clientUrl } = secure.server;
  const db = await connect({ endpoints: [clientUrl], accessToken: bootstrapToken });
  onTestFinished(async () => {
    await db.close();
    await secure.region.stop();
  });
  const run = (line: string, { token = bootstrapToken, input = '' } = {}) =>
    skerry(clientUrl, line.split(' '), { env: { SKERRY_ACCESS_TOKEN: token }, input });
  const restore = (flags: string, token = bootstrapToken, file = backup) =>
    run(`backup restore - ${flags}`, { token, input: readFileSync(file, 'utf8') });
  return { secure, db, run, restore };
}

/** The lines of keys, schemas and apply records, without their versions. */
function contentsOf(text: string): string[] {
  const lines = text.split('\n').filter((line) => /^\{"(key"|skerry":"(schema|applyRecord|schemaRecord)")/.test(line));
  return lines.map((line) => line.replace(/,"version":"[^"]*"/, '')).toSorted();
}

test('a restore writes values before apply records and schemas, and a new backup has the same contents', async () => {
  const { db, run, restore } = await start();
  expect((await run(`backup verify ${backup}`)).out).toMatch(/^whole: 2 keys, 2 schemas, 1 apply record of/);
  expect(await restore('--as new')).toEqual({
    code: 0,
    out: 'restored 2 keys\nrestored 2 schemas\nrestored 1 apply record\n',
    err: '',
  });
  expect((await db.get(record, { as: 'bytes' })).value).toEqual(recordValue);
  await expect(db.set('shop/valid', '"text"')).rejects.toMatchObject({ code: 'SCHEMA_VIOLATION' });
  const { out } = await run('backup save -');
  expect(contentsOf(out)).toEqual(contentsOf(readFileSync(backup, 'utf8')));
  expect(out).not.toContain(JSON.stringify(deliveryPrefix).slice(1, -1));
  expect((await run('backup save - --prefix shop/')).out).toMatch(/^(?!.*passwords)(?=.*"app")(?=.*applyRecord)/s);
  expect(contentsOf((await run('backup save - --prefix other/')).out)).toEqual([]);
  // The invalid value exists, so a merge does not write it.
  expect(await restore('--mode merge')).toEqual({ code: 0, out: 'restored 0 keys; 2 already existed\n', err: '' });
});

test.each(['--mode merge', '--mode rewind --yes', '--as new'])(
  'a restore with %s changes nothing if values violate an existing schema, unless --skip-schema is given',
  async (mode) => {
    const { db, run, restore } = await start();
    await run('upgrade finalize');
    await run('schema set app - --keys shop/*', { input: 'type: number' });
    await db.set(record, 'newer');
    expect(await restore(mode)).toMatchObject({
      code: 2,
      err: expect.stringMatching(/Nothing was changed\n +shop\/invalid.*\n.*--skip-schema/),
    });
    expect((await db.list('')).entries).toEqual([]);
    expect(await restore(`${mode} --skip-schema`)).toEqual({
      code: 0,
      out: 'restored 2 keys\nrestored 1 schema\n',
      err: 'Warning: the schema app differs from the backup, and was kept\n',
    });
    expect((await db.get(record)).value).toBe('newer');
  },
);

test('a restore that may not write schemas writes the keys and exits with 4, and a later merge completes it', async () => {
  const { secure, restore } = await start();
  const token = await secure.token('shop', [{ prefix: 'shop/', allow: ['read', 'write'] }]);
  const merge = '--mode merge --prefix shop/';
  expect(await restore(merge, token)).toMatchObject({
    code: 4,
    out: expect.stringContaining('restored 1 apply record'),
    err: expect.stringMatching(/schema app was not restored: FORBIDDEN/),
  });
  expect(await restore(merge)).toMatchObject({ code: 0, out: expect.stringContaining('restored 1 schema\n') });
  expect(await restore(merge, token)).toMatchObject({ code: 0, err: '' });
});

test("a backup restores a manifest's schemas after the values, and the commands for schemas show them", async () => {
  const { db, run, restore } = await start();
  expect(await restore('--as new --with-access', bootstrapToken, manifestBackup)).toEqual({
    code: 0,
    out: 'restored 1 key\nrestored 2 roles, 0 tokens\nrestored 1 schema record\n',
    err: '',
  });
  await expect(db.set('shop/a', '"text"')).rejects.toMatchObject({ code: 'SCHEMA_VIOLATION' });
  await db.set(schemaKeys('shop/').candidate, encodeSchemaRecord({ schemas: [] }));
  const { out } = await run('backup save - --with-access');
  expect(contentsOf(out)).toEqual(contentsOf(readFileSync(manifestBackup, 'utf8')));
  expect(out.match(/schemaRecord/g)).toHaveLength(1);
  // The fixture has the older forms of these roles, with the action `schema` in a member of its own.
  expect(JSON.parse((await run('access ls -o json')).out)).toMatchObject({
    roles: [
      { name: 'deploy', rules: [{ prefix: 'shop/', allow: ['read', 'write', 'schema'] }] },
      { name: 'schemas', rules: [{ prefix: 'shop/', allow: ['schema'] }] },
    ],
  });

  expect((await run('schema ls')).out).toMatch(/^shop\/\* +shop\/\* +by extension +JSON Schema +yes$/m);
  expect((await run('schema show shop/*')).out).toContain('type: integer');
  for (const line of ['schema check', 'schema check shop/*'])
    expect(await run(line)).toMatchObject({ code: 2, out: expect.stringContaining('shop/invalid') });
  for (const line of ['schema rm shop/*', 'schema set shop/* --keys a'])
    expect(await run(line)).toMatchObject({ code: 1, err: expect.stringContaining('edit the manifest') });
  expect((await run('kv history shop/invalid')).out).toContain('(secret; use --show-secrets)');
});

test('a restore writes schema records only with the action "schema"', async () => {
  const { secure, restore } = await start();
  const token = await secure.token('shop', [{ prefix: 'shop/', allow: ['read', 'write'] }]);
  const merge = '--mode merge --prefix shop/';
  expect(await restore(merge, token, manifestBackup)).toMatchObject({
    code: 4,
    err: expect.stringMatching(/schema record of "shop\/" was not restored: FORBIDDEN.*"schema"/),
  });
  expect(await restore(merge, bootstrapToken, manifestBackup)).toMatchObject({
    code: 0,
    out: expect.stringContaining('restored 1 schema record'),
  });
});
