import { createHash } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { SkerryError } from '@skerry/client';
import { afterAll, expect, test, vi } from 'vitest';
import { z } from 'zod';
import { createTestDirectory, removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { CacheFile } from './cache-file.ts';
import type { ConfigProblem } from './config-types.ts';
import { bindConfig } from './config.ts';
import { Scene } from '../testing/scene.ts';

const directory = createTestDirectory('config');
afterAll(() => removeTestDirectory(directory));
const unreachable = (): Promise<never> => Promise.reject(new SkerryError({ code: 'NO_ENDPOINT' }));
const schema = z.object({ port: z.number() });

test('a configuration with {region} in its prefix starts from the cache of its own region, but not from the cache of another region', async () => {
  const scene = await Scene.start({ hasSouth: true });
  await scene.set('default/port', '1');
  await scene.set('north/port', '2');
  const options = { prefix: ['default/', '{region}/'], schema, cache: join(directory, 'regional') };
  await (await bindConfig(scene.client, options)).close();
  const offline = await bindConfig(unreachable, { ...options, startTimeoutMs: 1 });
  await offline.close();
  expect([offline.origin, offline.value]).toEqual(['cache', { port: 2 }]);
  scene.client.setHome('south');
  scene.disconnect();
  vi.spyOn(CacheFile.prototype, 'read').mockImplementationOnce(async () => {
    // On a slow disk, the first read of the cache outlasts the start timeout.
    await delay(100);
    return null;
  });
  const problems: ConfigProblem[] = [];
  const onProblem = (problem: ConfigProblem): number => problems.push(problem);
  await expect(bindConfig(scene.client, { ...options, startTimeoutMs: 1, onProblem })).rejects.toThrow(
    'did not respond',
  );
  expect(problems.at(-1)?.message).toContain('caches the configuration of another region than south');
});

test('a cache file of version 0.2 is read', async () => {
  const cache = join(directory, 'old');
  const body = '{"binding":{"prefix":"app/"},"savedMs":1,"entries":[{"key":"app/port","register":"Nw=="}]}';
  await writeFile(cache, `skerry-config 1 ${createHash('sha256').update(body).digest('hex')}\n${body}\n`);
  const config = await bindConfig(unreachable, { prefix: 'app/', schema, cache, startTimeoutMs: 1 });
  await config.close();
  expect(config.value).toEqual({ port: 7 });
});
