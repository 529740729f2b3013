import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Client } from '@skerry/client';
import { bindConfig } from '@skerry/config';
import { deliveryPrefix } from '@skerry/delivery-records';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { HttpRegion } from '../../../packages/apps/server/src/testing/http-region.ts';
import { bootstrapToken } from '../../../packages/apps/server/src/testing/secure-region.ts';
import type { CommandResult } from '../../support/harness/cli.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';

const root = createTestDirectory('record-values');
const stages = '--stages 100% --bake 10ms';
let region: HttpRegion;
let db: Client;
let pipeline: string;

beforeAll(async () => {
  region = await HttpRegion.start(['a'], { partitions: 2 });
  await region.untilFinalized();
  pipeline = await region.secure.token('pipeline', [{ prefix: 'shop/', allow: ['read', 'write', 'watch'] }]);
  db = await connect({ endpoints: [region.secure.server.clientUrl], accessToken: bootstrapToken });
});
afterAll(async () => {
  await db.close();
  await region.stop();
  removeTestDirectory(root);
});

function run(command: string, token = pipeline): Promise<CommandResult> {
  return skerry(region.secure.server.clientUrl, command.split(' '), { env: { SKERRY_ACCESS_TOKEN: token } });
}

/** A prefix with the key `app`, and one instance. */
async function serviceOf(prefix: string, first: string) {
  const directory = join(root, prefix);
  mkdirSync(directory, { recursive: true });
  const apply = (value: string, flags: string, token?: string): Promise<CommandResult> => {
    writeFileSync(join(directory, 'app'), value);
    return run(`apply ${directory} --prefix ${prefix} ${flags}`, token);
  };
  expect((await apply(first, '--yes')).code).toBe(0);
  const validate = (value: unknown) => ({ value: value as Readonly<Record<string, string>> });
  const schema = { '~standard': { version: 1, vendor: 'test', validate } } as const;
  const rollout = { prefix, instance: 'web-1', health: () => true, healthIntervalMs: 10 };
  const config = await bindConfig(db, { prefix, schema, format: 'text', rollout });
  onTestFinished(() => config.close());
  await expect.poll(async () => (await run(`rollout status ${prefix}`)).out).toMatch(/healthy.+web-1/);
  return { apply, running: () => config.value['app'] };
}

test('a token without the permission "operate" cannot start, promote or undo a rollout if the result would violate a schema', async () => {
  const { apply, running } = await serviceOf('shop/web/', 'invalid');
  expect((await apply('1', stages)).code).toBe(0);
  await run('schema set app --keys shop/web/app --format json', bootstrapToken);
  await expect
    .poll(async () => (await db.validate([{ key: 'shop/web/app', value: null }]))[0]?.schemas)
    .toEqual(['app']);
  const expectRefusals = async (command: string): Promise<void> => {
    expect(await run(command)).toMatchObject({ code: 2, err: expect.stringContaining('schema "app"') });
    expect(await run(`${command} --skip-schema`)).toMatchObject({
      code: 1,
      err: expect.stringContaining('"operate"'),
    });
    expect((await db.get('shop/web/app')).value).toBe('1');
  };
  await expectRefusals('rollout undo shop/web/');

  const held = `--skip-schema ${stages} --hold`;
  expect(await apply('{', held)).toMatchObject({
    code: 2,
    err: expect.stringMatching(/^SCHEMA_VIOLATION: shop\/web\/app.+schema "app".+"operate"\n$/),
  });
  expect(running()).toBe('1');
  expect([(await apply('{', held, bootstrapToken)).code, running()]).toEqual([0, '{']);
  const audited = region.secure.region.logLines.filter((line) => /without schemas"}/.test(line));
  expect(audited).toEqual([expect.stringContaining('"shop/web/app"')]);
  await expectRefusals('rollout promote shop/web/ --force');
});

test('after a password is replaced by a rollout and purged, no rollout record has the old password, and rollout undo is refused', async () => {
  const { apply } = await serviceOf('shop/db/', 'initial');
  for (const value of ['hunter2', 'rotated']) expect((await apply(value, stages)).code).toBe(0);
  const readRecords = async (name: string): Promise<string> => {
    const accessToken = await region.secure.token(name, [{ prefix: 'shop/', allow: ['read'] }]);
    const reader = await connect({ endpoints: [region.secure.server.clientUrl], accessToken });
    onTestFinished(() => reader.close());
    const values = [];
    for await (const { value } of reader.entries(deliveryPrefix)) values.push(value);
    return JSON.stringify(values);
  };
  expect(await readRecords('before')).toContain('hunter2');
  expect((await run('kv purge shop/db/app --wait-regions all')).code).toBe(0);
  expect(await readRecords('after')).not.toMatch(/hunter2|initial/);
  expect([(await run('rollout undo shop/db/')).code, (await db.get('shop/db/app')).value]).toEqual([2, 'rotated']);
});
