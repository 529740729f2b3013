import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { recordKey } from '@skerry/protocol';
import { describe, expect, test } from 'vitest';
import { outputOf } from '../../harness/program.ts';
import { ageSample } from '../../lib/encrypted-samples.ts';
import { fixturePath, readJson, unpack } from './folders.ts';
import { bootstrapToken } from './linked-regions.ts';
import { plain, startRepository, withSchemas } from './repository.ts';
import { jsonOf } from './service.ts';

describe.each(['release-0.5-manifest'])('the repository of %s', (fixture) => {
  const { token, hash } = readJson<{ token: string; hash: string }>(fixture, 'recorded.json');

  test.each(['data directory', 'backup'])(
    'keeps its commit, its schemas and the right to change them in its %s',
    async (source) => {
      const { db, run, commit, required } = await startRepository(
        source === 'backup' ? {} : { folder: unpack(fixture) },
      );
      commit(withSchemas, 'old');
      if (source === 'backup')
        await outputOf(
          run('0.6', `backup restore ${join(fixturePath(fixture), 'backup.jsonl')} --as new --with-access`),
        );
      expect((await db.get(recordKey('apply', 'shop/'))).value).toContain(hash);
      expect(await required()).toBe('old');
      await outputOf(run('0.6', 'plan --check', token));
      commit(withSchemas, 'next');
      await outputOf(run('0.6', 'apply', token));
      expect([(await db.get('shop/app.json')).value, await required()]).toEqual(['{"next":1}', 'next']);
    },
  );
});

describe('at cluster version 0.4, a repository', () => {
  const options = { settings: { clusterVersion: '0.4' } };

  test('works without schemas, and is refused with them', async () => {
    const { db, run, commit, state } = await startRepository(options);
    commit(plain, 'old');
    await outputOf(run('0.6', 'access role set shop --allow read,write,watch:shop/'));
    const { token } = await jsonOf<{ token: string }>(run('0.6', 'access token create ci --role shop -o json'));
    for (const line of ['plan', 'apply', 'plan --check', 'schema ls']) await outputOf(run('0.6', line, token));
    expect((await db.get('shop/app.json')).value).toBe('{"old":1}');

    commit(withSchemas, 'next');
    const before = await state();
    for (const each of [token, bootstrapToken]) {
      const { code, stdout, stderr } = await run('0.6', 'apply', each).ended;
      expect([code, stdout + stderr]).toEqual([1, expect.stringContaining('skerry upgrade finalize')]);
    }
    expect(await state()).toEqual(before);
  });

  test('can store encrypted files, but no schema can require encryption', async () => {
    const { db, run, commit, cwd } = await startRepository(options);
    commit(plain, 'old');
    writeFileSync(join(cwd, 'config/key.age'), ageSample());
    await outputOf(run('0.6', 'apply'));
    expect((await db.get('shop/key.age', { as: 'bytes' })).value).toEqual(new Uint8Array(ageSample()));
    expect(await run('0.6', 'schema set keys --keys **.age --format age').ended).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/UPGRADE_FIRST: .*cluster version 0\.5/),
    });
  });
});
