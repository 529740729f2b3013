import { connect, type WatchBatch } from '@skerry/client';
import { expect, onTestFinished, test } from 'vitest';
import { bindConfig, type StandardSchema } from '../../../packages/delivery/config/src/index.ts';
import { SecureRegion } from '../../../packages/apps/server/src/testing/secure-region.ts';
import { until } from '../../../packages/apps/server/src/testing/until.ts';
import { skerry } from '../../support/harness/in-process.ts';

const schema: StandardSchema<unknown> = {
  '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) },
};

test('after a token is deleted, the CLI watch, a bound configuration and get all report UNAUTHENTICATED', async () => {
  const secure = await SecureRegion.start(['a'], { partitions: 1 });
  onTestFinished(() => secure.region.stop());
  const accessToken = await secure.token('app', [{ prefix: 'app/', allow: ['read', 'write', 'watch'] }]);
  const endpoint = secure.server.clientUrl;
  const db = await connect({ endpoints: [endpoint], accessToken });
  onTestFinished(() => db.close());
  await db.set('app/mode', '"fast"');
  const config = await bindConfig(db, { prefix: 'app/', schema });
  onTestFinished(() => config.close());
  let printed = '';
  const watch = skerry(endpoint, ['watch', 'app/mode', '--from-state', '--access-token', accessToken], {
    onOut: (all) => (printed = all),
  });
  await until('the watch to print the state', () => printed.includes('fast'));

  expect(await secure.http('DELETE /v1/access/tokens/app')).toMatchObject({ status: 200 });

  const { code, err } = await watch;
  expect(code).not.toBe(0);
  expect(err).toContain('UNAUTHENTICATED');
  await until('the configuration to report a problem', () => config.problem !== null);
  expect(config.problem).toMatchObject({ code: 'UNAUTHENTICATED' });
  await expect(db.get('app/mode')).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
});

test('a watch whose role gained a prefix while it was disconnected resumes with the full state', async () => {
  const secure = await SecureRegion.start(['a'], { partitions: 1 });
  onTestFinished(() => secure.region.stop());
  const rules = (...prefixes: string[]): object[] => prefixes.map((prefix) => ({ prefix, allow: ['watch'] }));
  const accessToken = await secure.token('app', rules('a/'));
  await secure.http('PUT /v1/kv/b/hidden', { body: {} });
  const db = await connect({ endpoints: [secure.server.clientUrl], accessToken });
  onTestFinished(() => db.close());
  const firstBatch = async (cursor: string): Promise<WatchBatch> => {
    for await (const batch of db.watch('', { prefix: true, cursor })) return batch;
    throw new Error('the watch ended');
  };
  const { cursor, events } = await firstBatch('');
  expect(events).toEqual([]);
  expect((await firstBatch(cursor)).reset).toBeUndefined();

  await secure.http('PUT /v1/access/roles/app', { body: { rules: rules('a/', 'b/') } });
  await until('the new rules to be in force', async () => (await firstBatch('')).events.length > 0);
  expect(await firstBatch(cursor)).toMatchObject({ reset: 'last', events: [{ key: 'b/hidden' }] });
});
