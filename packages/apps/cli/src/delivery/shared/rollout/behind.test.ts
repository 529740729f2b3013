import { SkerryError } from '@skerry/client';
import { bindConfig, followPrefix, type StandardSchema } from '@skerry/config';
import type { RolloutStatus } from '@skerry/delivery';
import { expect, onTestFinished, test } from 'vitest';
import { fillDisks, takeDown } from '../../../testing/faults.ts';
import { startCli, type TestCli } from '../../../testing/test-cli.ts';

const schema: StandardSchema<unknown> = {
  '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) },
};

/** Each region has an instance of the whole prefix, one of two layers, and one of a single key. */
async function startShop(): Promise<TestCli> {
  const cli = await startCli({ nodes: [1, 1] });
  const { cluster, db } = cli;
  for (const key of ['base/a', 'base/ab', 'base/hidden', 'own/hidden']) await db.set(`shop/${key}`, '1');
  await db.counter('shop/base/visits').add(1);
  await db.map('shop/base/user').update({ name: 'Ana' });
  await cluster.converged();
  for (const at of [1, 2]) {
    const client = await cluster.connect(`region-${at}`);
    const options = { prefix: 'shop/', activate: () => {} };
    const instances = [
      followPrefix(client, { ...options, instance: `all-${at}` }),
      followPrefix(client, { ...options, instance: `layers-${at}`, layers: ['base', 'own'] }),
      await cluster.finish(
        bindConfig(client, { key: 'shop/base/a', schema, rollout: { prefix: 'shop/', instance: `key-${at}` } }),
      ),
    ];
    for (const instance of instances) onTestFinished(() => cluster.finish(instance.close()));
  }
  await cluster.advance(2_000);
  return cli;
}

async function behindOf(cli: TestCli): Promise<string[]> {
  await cli.cluster.advance(1_000);
  const { regions, uncompared } = JSON.parse((await cli.line('rollout status shop/ -o json')).out) as RolloutStatus;
  const groups = regions.flatMap((region) => region.groups);
  expect([groups.flatMap(({ instances }) => instances).length, uncompared]).toEqual([6, undefined]);
  return groups
    .flatMap(({ behind, instances }) => (behind === true ? instances.map(({ name }) => name) : []))
    .toSorted();
}

test('the instances of a full region are behind once a write changes the values that they read', async () => {
  const cli = await startShop();
  expect(await behindOf(cli)).toEqual([]);
  await fillDisks(cli, 'region-2');
  await cli.db.set('shop/base/a', '1');
  expect(await behindOf(cli)).toEqual([]);
  await cli.db.set('shop/base/hidden', '2');
  expect(await behindOf(cli)).toEqual(['all-2']);
  await cli.db.set('shop/base/ab', '2');
  expect(await behindOf(cli)).toEqual(['all-2', 'layers-2']);
  await cli.db.set('shop/base/a', '2');
  expect(await behindOf(cli)).toEqual(['all-2', 'key-2', 'layers-2']);
  const { out } = await cli.line('rollout status shop/');
  expect(out).toMatch(/^region-2 +\w+ \(behind\) +healthy +1 +all-2$/m);
  expect(out).toMatch(/^region-1 +\w+ +healthy +1 +all-1$/m);
  expect(out).toMatch(/^Behind the stored version: \w+-2, \w+-2, \w+-2$/m);
});

test('an instance of an unreachable region is not marked, because its report may be outdated', async () => {
  const cli = await startShop();
  await takeDown(cli, 'region-2');
  await cli.db.set('shop/base/a', '2');
  expect(await behindOf(cli)).toEqual([]);
});

test('the status names the instances whose layers the token may not read, and does not mark them', async () => {
  const cli = await startShop();
  cli.script = (db) => ({
    get: ((key: string, options: object) =>
      key === 'shop/own/' ? Promise.reject(new SkerryError({ code: 'FORBIDDEN' })) : db.get(key, options)) as never,
  });
  const { code, out } = await cli.line('rollout status shop/');
  expect([code, out]).toEqual([0, expect.not.stringContaining('behind')]);
  expect(out).toContain('Could not compare with the stored version: layers-1, layers-2\n');
});
