import { readFileSync, writeFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { bindConfig } from '@skerry/config';
import { describe, expect, onTestFinished, test } from 'vitest';
import { binOf, previousRelease, whyNoBuilds } from '../../support/harness/builds.ts';
import { killedAtEnd } from '../../support/harness/cleanup.ts';
import { skerryBin, startAgent, startCli, type CliOptions } from '../../support/harness/cli.ts';
import type { Program } from '../../support/harness/program.ts';
import type { Region } from '../../support/harness/region.ts';
import { startRegion } from './regions.ts';
import { librariesOf, schema } from './service.ts';

const prefix = ['shop/default/', 'shop/{region}/'];
const patience = { timeout: 30_000 };

function optionsFor(region: Region, bin: string): CliOptions {
  const env = { SKERRY_ENDPOINTS: region.nodes.map(({ clientUrl }) => clientUrl).join() };
  return { bin, cwd: region.folder, env };
}

function run(region: Region, bin: string, line: string): Program {
  return killedAtEnd(startCli(line.split(' '), optionsFor(region, bin)));
}

function runAgent(region: Region, bin: string, flags: string): Program {
  return killedAtEnd(startAgent(flags.split(' '), optionsFor(region, bin)));
}

// Skipped where the release cannot be built, as in a shallow clone.
describe.skipIf(whyNoBuilds(previousRelease) !== null)(
  'instances of the previous release (skipped without the git history)',
  () => {
    test('and of this version take part in a rollout of several layers and partitions', async () => {
      const [previous, libraries] = [await binOf(previousRelease), await librariesOf(previousRelease)];
      const region = await startRegion({ nodes: 1, settings: { partitions: 4 } });
      const apply = async (value: number, flags = ''): Promise<void> => {
        for (const layer of ['default', region.name]) {
          mkdirSync(join(region.folder, 'config', layer), { recursive: true });
          writeFileSync(join(region.folder, 'config', layer, layer), `${value}`);
        }
        expect(await run(region, skerryBin, `apply config --prefix shop/${flags}`).ended).toMatchObject({ code: 0 });
      };
      await apply(1);
      await runAgent(region, previous, '--prefix shop/ --dir old --instance old').prints('healthy');
      await runAgent(region, skerryBin, '--prefix shop/ --dir new --instance new --layers default,{region}').prints(
        'healthy',
      );
      const oldClient = await libraries.connect({ endpoints: region.nodes.map(({ clientUrl }) => clientUrl) });
      onTestFinished(() => oldClient.close());
      const optionsOf = (instance: string) => ({ prefix, schema, rollout: { prefix: 'shop/', instance } });
      const configs = [
        await libraries.bindConfig(oldClient, optionsOf('old-binding')),
        await bindConfig(oldClient, optionsOf('new-binding-with-old-client')),
        await bindConfig(await region.client(), optionsOf('new-binding')),
      ];
      onTestFinished(async () => void (await Promise.all(configs.map((config) => config.close()))));
      const status = async (): Promise<string> =>
        (await run(region, skerryBin, 'rollout status shop/ -o json').ended).stdout;
      await expect.poll(async () => (await status()).match(/"process"/g), patience).toHaveLength(5);

      await apply(2, ' --stages 1,100% --bake 1s --untested warn');
      await apply(3);
      const files = (): string[] =>
        ['old/default/default', 'new/default'].map((path) => readFileSync(join(region.folder, path), 'utf8'));
      await expect.poll(files, patience).toEqual(['3', '3']);
      for (const config of configs)
        await expect.poll(() => config.value, patience).toEqual({ default: 3, [region.name]: 3 });
    });

    test('start from a cache that this release wrote', async () => {
      const region = await startRegion({ nodes: 1 });
      const db = await region.client();
      await db.set('shop/default/port', '80');
      const cache = join(region.folder, 'cache');
      await (await bindConfig(db, { prefix, schema, cache })).close();
      const offline = (): Promise<never> => Promise.reject(new Error('offline'));
      const config = await (
        await librariesOf(previousRelease)
      ).bindConfig(offline, { prefix, schema, cache, startTimeoutMs: 100 });
      await config.close();
      expect([config.value, config.origin]).toEqual([{ port: 80 }, 'cache']);
    });
  },
);
