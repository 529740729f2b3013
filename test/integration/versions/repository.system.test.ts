import { join } from 'node:path';
import { recordKey } from '@skerry/delivery-records';
import { describe, expect, test } from 'vitest';
import { outputIn } from '../../support/harness/in-process.ts';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import { fixturePath, readJson, releasesFrom, unpack } from './folders.ts';
import { bootstrapToken } from './linked-regions.ts';
import { startRepository, withSchemas } from './repository.ts';

describe.each(releasesFrom('0.5'))('the repository of %s', (release) => {
  const fixture = `release-${release}-manifest`;
  const { token, hash } = readJson<{ token: string; hash: string }>(fixture, 'recorded.json');

  test.each(['data directory', 'backup'])(
    'keeps its commit, its schemas and the right to change them in its %s',
    async (source) => {
      const { region, db, cwd, commit, required } = await startRepository({
        launcher: inThisProcess,
        ...(source !== 'backup' && { folder: unpack(fixture) }),
      });
      const run = (accessToken: string, ...words: string[]): Promise<string> =>
        outputIn(region, [...words, '--access-token', accessToken]);
      const [manifest, backup] = [join(cwd, 'skerry.yaml'), join(fixturePath(fixture), 'backup.jsonl')];
      commit(withSchemas, 'old');
      if (source === 'backup') await run(bootstrapToken, 'backup', 'restore', backup, '--as', 'new', '--with-access');
      expect((await db.get(recordKey('apply', 'shop/'))).value).toContain(hash);
      expect(await required()).toBe('old');
      await run(token, 'plan', '--check', '--file', manifest);
      commit(withSchemas, 'next');
      await run(token, 'apply', '--file', manifest);
      expect([(await db.get('shop/app.json')).value, await required()]).toEqual(['{"next":1}', 'next']);
    },
  );
});
