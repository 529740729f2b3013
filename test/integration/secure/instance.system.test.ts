import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connect } from '@skerry/client';
import { rolloutKeys, type InstanceReport } from '@skerry/delivery-records';
import { expect, onTestFinished, test } from 'vitest';
import { bindConfig, type StandardSchema } from '../../../packages/delivery/config/src/index.ts';
import { bootstrapToken, SecureRegion } from '../../../packages/apps/server/src/testing/secure-region.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';

const schema: StandardSchema<unknown> = {
  '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) },
};
const keys = rolloutKeys('shop/');
const patience = { timeout: 10_000 };

test('an instance with the permission "report" runs the values of a rollout without caching them, and records its failed health check', async () => {
  const secure = await SecureRegion.start(['a'], { partitions: 2 });
  onTestFinished(() => secure.region.stop());
  const directory = createTestDirectory('instance');
  onTestFinished(() => removeTestDirectory(directory));
  const endpoints = [secure.server.clientUrl];
  const admin = await connect({ endpoints, accessToken: bootstrapToken });
  onTestFinished(() => admin.close());
  await expect.poll(() => admin.get(keys.current), patience).toMatchObject({ valid: true });
  const accessToken = await secure.token('web', [{ prefix: 'shop/', allow: ['read', 'watch', 'report'] }]);
  const { version } = await admin.set('shop/port', '80');
  const cache = join(directory, 'cache');
  let isHealthy = true;
  const config = await bindConfig(() => connect({ endpoints, accessToken }), {
    prefix: 'shop/',
    schema,
    cache,
    rollout: { prefix: 'shop/', instance: 'web-1', health: () => isHealthy, healthIntervalMs: 20 },
  });
  onTestFinished(() => config.close());
  const reports = async (): Promise<InstanceReport[]> =>
    (await admin.list(keys.report(''))).entries.map(({ value }) => JSON.parse(value ?? '') as InstanceReport);
  await expect.poll(reports, patience).toMatchObject([{ state: 'healthy' }]);
  await expect.poll(() => readFile(cache, 'utf8'), patience).toContain(btoa('80'));

  const changes = [{ key: 'shop/port', value: '81', replaces: version }];
  await admin.set(keys.start('r1'), JSON.stringify({ id: 'r1', changes, bakeMs: 200 }));
  await admin.set(keys.current, '{"id":"r1"}');
  await admin.set(keys.selection((await reports())[0]?.process ?? ''), '{"id":"r1","stage":1}');
  await expect.poll(reports, patience).toMatchObject([{ rollout: 'r1', state: 'healthy' }]);
  expect(config.value).toEqual({ port: 81 });
  expect(await readFile(cache, 'utf8')).not.toContain(btoa('81'));

  isHealthy = false;
  await expect.poll(() => config.value, patience).toEqual({ port: 80 });
  await config.close();
  expect(await reports()).toEqual([]);
  const failure = async (): Promise<unknown> => (await admin.get(keys.failure('r1', 'web-1'))).value;
  await expect.poll(failure, patience).toContain('health check returned false');
});
