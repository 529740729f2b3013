import { readFileSync, writeFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { bindConfig } from '@skerry/config';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Program } from '../../compat/lib/programs.ts';
import { binOf, clientOf, previousRelease, whyNoBuilds } from '../../faults/lib/builds.ts';
import { skerryBin } from '../../faults/lib/region-node.ts';
import type { Region } from '../../faults/lib/region.ts';
import { startRegion } from './regions.ts';
import { previousBindConfig, schema } from './service.ts';

const prefix = ['shop/default/', 'shop/{region}/'];
const patience = { timeout: 30_000 };

function run(region: Region, bin: string, line: string): Program {
  const env = { SKERRY_ENDPOINTS: region.nodes.map(({ clientUrl }) => clientUrl).join() };
  const program = new Program([process.execPath, bin, ...line.split(' ')], { cwd: region.folder, env });
  onTestFinished(() => program.kill());
  return program;
}

// Skipped where the previous release cannot be built, as in a shallow clone.
describe.skipIf(whyNoBuilds(previousRelease) !== null)(
  'instances (skipped without the git history)',
  { timeout: 600_000 },
  () => {
    test.each(['this', 'the previous'])(
      'of both releases take part in a rollout on nodes of %s release',
      async (nodes) => {
        const previous = await binOf(previousRelease);
        const region = await startRegion({ bin: nodes === 'this' ? skerryBin : previous, settings: { partitions: 4 } });
        const apply = async (value: number, flags = ''): Promise<void> => {
          for (const layer of ['default', region.name]) {
            mkdirSync(join(region.folder, 'config', layer), { recursive: true });
            writeFileSync(join(region.folder, 'config', layer, layer), `${value}`);
          }
          expect(await run(region, skerryBin, `apply config --prefix shop/${flags}`).ended).toMatchObject({ code: 0 });
        };
        await apply(1);
        await run(region, previous, 'agent --prefix shop/ --dir old --instance old').prints('healthy');
        await run(region, skerryBin, 'agent --prefix shop/ --dir new --instance new --layers default,{region}').prints(
          'healthy',
        );
        const oldClient = await (
          await clientOf(previousRelease)
        )({ endpoints: region.nodes.map(({ clientUrl }) => clientUrl) });
        onTestFinished(() => oldClient.close());
        const optionsOf = (instance: string) => ({ prefix, schema, rollout: { prefix: 'shop/', instance } });
        const configs = [
          await (await previousBindConfig())(oldClient, optionsOf('old-binding')),
          await bindConfig(oldClient, optionsOf('new-binding-with-old-client')),
          await bindConfig(await region.client(), optionsOf('new-binding')),
        ];
        onTestFinished(async () => void (await Promise.all(configs.map((config) => config.close()))));
        const status = async (): Promise<string> =>
          (await run(region, skerryBin, 'rollout status shop/ -o json').ended).stdout;
        await expect.poll(async () => (await status()).match(/"process"/g), patience).toHaveLength(5);

        await apply(2, ' --stages 1,100% --bake 1s');
        await apply(3);
        const files = (): string[] =>
          ['old/default/default', 'new/default'].map((path) => readFileSync(join(region.folder, path), 'utf8'));
        await expect.poll(files, patience).toEqual(['3', '3']);
        for (const config of configs)
          await expect.poll(() => config.value, patience).toEqual({ default: 3, [region.name]: 3 });
      },
    );

    test.each(['any node', 'the first node'])(
      'that use %s keep receiving changes during a rolling upgrade of nodes that each host some partitions, and afterwards see only whole transactions',
      async (nodes) => {
        const settings = { partitions: 4, replication: 1 };
        const region = await startRegion({ bin: await binOf(previousRelease), settings });
        const db = await region.client();
        const names = ['a', 'b', 'c', 'd', 'e', 'f'];
        const write = async (value: number): Promise<void> => {
          await db.txn(
            { then: names.map((name, at) => ({ set: `${at < 3 ? 'one' : 'two'}/${name}`, value: `${value}` })) },
            { blocking: true },
          );
          await expect
            .poll(() => config.value, patience)
            .toEqual(Object.fromEntries(names.map((name) => [name, value])));
        };
        // The first node is upgraded first, so a watch on it continues while the other nodes are upgraded.
        const client = await (nodes === 'any node' ? region.client() : region.pinned(region.node('n1')));
        const config = await bindConfig(client, {
          prefix: ['one/', 'two/'],
          schema,
          startTimeoutMs: 30_000,
        });
        onTestFinished(() => config.close());
        for (const [at, node] of region.nodes.entries()) {
          await write(at);
          await node.stop();
          node.start({ bin: skerryBin });
          await region.ready();
        }
        await write(9);
        const mixed: unknown[] = [];
        config.onChange((value) => new Set(Object.values(value as object)).size > 1 && mixed.push(value));
        for (let value = 10; value < 40; value++) await write(value);
        expect(mixed).toEqual([]);
      },
    );

    test('of the previous release start from a cache that this release wrote', async () => {
      const region = await startRegion({ nodes: 1 });
      const db = await region.client();
      await db.set('shop/default/port', '80');
      const cache = join(region.folder, 'cache');
      await (await bindConfig(db, { prefix, schema, cache })).close();
      const offline = (): Promise<never> => Promise.reject(new Error('offline'));
      const config = await (await previousBindConfig())(offline, { prefix, schema, cache, startTimeoutMs: 100 });
      await config.close();
      expect([config.value, config.origin]).toEqual([{ port: 80 }, 'cache']);
    });
  },
);
