import { join } from 'node:path';
import { recordKey } from '@skerry/delivery-records';
import { describe, expect, test } from 'vitest';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import { outputOf } from '../../support/harness/program.ts';
import { fixturePath, readJson, unpack } from './folders.ts';
import { startRepository, withSchemas } from './repository.ts';

describe.each(['release-0.5-manifest', 'release-0.6-manifest'])('the repository of %s', (fixture) => {
  const { token, hash } = readJson<{ token: string; hash: string }>(fixture, 'recorded.json');

  test.each(['data directory', 'backup'])(
    'keeps its commit, its schemas and the right to change them in its %s',
    async (source) => {
      const { db, run, commit, required } = await startRepository({
        launcher: inThisProcess,
        ...(source !== 'backup' && { folder: unpack(fixture) }),
      });
      commit(withSchemas, 'old');
      if (source === 'backup')
        await outputOf(
          run('0.7', `backup restore ${join(fixturePath(fixture), 'backup.jsonl')} --as new --with-access`),
        );
      expect((await db.get(recordKey('apply', 'shop/'))).value).toContain(hash);
      expect(await required()).toBe('old');
      await outputOf(run('0.7', 'plan --check', token));
      commit(withSchemas, 'next');
      await outputOf(run('0.7', 'apply', token));
      expect([(await db.get('shop/app.json')).value, await required()]).toEqual(['{"next":1}', 'next']);
    },
  );
});
