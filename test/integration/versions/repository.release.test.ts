import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { recordKey } from '@skerry/delivery-records';
import { describe, expect, test } from 'vitest';
import { whyNoBuilds } from '../../support/harness/builds.ts';
import { outputOf } from '../../support/harness/program.ts';
import { ageSample } from '../../support/encrypted-samples.ts';
import { bootstrapToken } from './linked-regions.ts';
import { plain, startRepository, withSchemas } from './repository.ts';
import { jsonOf, patience } from './service.ts';

// Skipped where 0.4 cannot be built, as in a shallow clone.
describe.skipIf(whyNoBuilds('0.4') !== null)('a repository (skipped without the git history)', () => {
  test('leaves an apply record that the 0.4 CLI can read, and has schemas that are also enforced on an apply by that CLI', async () => {
    const { db, run, commit } = await startRepository({}, ['0.4']);
    const hash = commit(withSchemas, 'old');
    await outputOf(run('0.8', 'apply'));
    expect((await db.get(recordKey('apply', 'shop/'))).value).toContain(hash);
    await outputOf(run('0.4', 'plan config --prefix shop/ --check'));
    expect(await jsonOf(run('0.4', 'schema ls -o json'))).toEqual([]);

    commit(withSchemas, 'next');
    expect(await run('0.4', 'apply config --prefix shop/').ended).toMatchObject({ code: 2 });
    commit(plain, 'old');
    await outputOf(run('0.8', 'apply'));
    commit(plain, 'next');
    await outputOf(run('0.4', 'apply config --prefix shop/'));
    expect((await db.get('shop/app.json')).value).toBe('{"next":1}');
    await outputOf(run('0.8', 'plan --check'));
  });

  test('has rollouts that change schemas, which 0.4 can neither promote nor undo', async () => {
    const { db, run, agent, commit, state, required } = await startRepository({}, ['0.4']);
    commit(withSchemas, 'old');
    await outputOf(run('0.8', 'apply'));
    agent('0.4', '--prefix shop/ --dir ../files --instance web --reload true --health true');
    const reports = async (): Promise<string> => JSON.stringify((await db.list(recordKey('report', 'shop/'))).entries);
    await expect.poll(reports, patience).toContain('healthy');
    const inForce = async (): Promise<unknown> => [(await db.get('shop/app.json')).value, await required()];

    commit(withSchemas, 'next');
    await outputOf(run('0.8', 'apply --stages 100% --bake 1s --hold'));
    const held = await state();
    for (const flags of ['', ' --force', ' --force --skip-schema']) {
      const { code, stderr } = await run('0.4', `rollout promote shop/${flags}`).ended;
      expect([code === 0, await state()], stderr).toEqual([false, held]);
    }
    expect(await inForce()).toEqual(['{"old":1}', 'old']);
    await outputOf(run('0.8', 'rollout promote shop/'));
    expect(await inForce()).toEqual(['{"next":1}', 'next']);

    const promoted = await state();
    for (const flags of ['', ' --skip-schema'])
      expect(await run('0.4', `rollout undo shop/${flags}`).ended).toMatchObject({ code: 2 });
    expect(await state()).toEqual(promoted);
    await outputOf(run('0.8', 'rollout undo shop/'));
    expect(await inForce()).toEqual(['{"old":1}', 'old']);

    // A controller of 0.4 can end such a rollout, and the next one starts as usual.
    await expect.poll(reports, patience).toMatch(/rollout\W+null/);
    await outputOf(run('0.8', 'apply --stages 100% --bake 1s --hold --drift overwrite --only shop/'));
    await outputOf(run('0.4', 'rollout abort shop/'));
    expect(await inForce()).toEqual(['{"old":1}', 'old']);
    await outputOf(run('0.8', 'apply --drift overwrite --only shop/'));
    expect(await inForce()).toEqual(['{"next":1}', 'next']);
  });

  test('can require the format sops, and the CLI of 0.4 lists that schema, obeys it and reveals no plaintext', async () => {
    const { run, commit, cwd } = await startRepository({}, ['0.4']);
    commit(withSchemas, 'old');
    await outputOf(run('0.8', 'apply'));
    await outputOf(run('0.8', 'schema set encrypted --keys shop/*.sops.* --format sops'));
    expect(await jsonOf(run('0.4', 'schema ls -o json'))).toMatchObject([{ name: 'encrypted', format: 'sops' }]);
    writeFileSync(join(cwd, 'config/db.sops.yaml'), 'password: hunter2');
    const { code, stdout, stderr } = await run('0.4', 'apply config --prefix shop/').ended;
    expect([code, stdout + stderr]).toEqual([2, expect.stringContaining('is not encrypted with SOPS')]);
    expect(stdout + stderr).not.toContain('hunter2');
  });
});

describe('at cluster version 0.4, a repository', () => {
  const options = { settings: { clusterVersion: '0.4' } };

  test('works without schemas, and is refused with them', async () => {
    const { db, run, commit, state } = await startRepository(options);
    commit(plain, 'old');
    await outputOf(run('0.8', 'access role set shop --allow read,write,watch:shop/'));
    const { token } = await jsonOf<{ token: string }>(run('0.8', 'access token create ci --role shop -o json'));
    for (const line of ['plan', 'apply', 'plan --check', 'schema ls']) await outputOf(run('0.8', line, token));
    expect((await db.get('shop/app.json')).value).toBe('{"old":1}');

    commit(withSchemas, 'next');
    const before = await state();
    for (const each of [token, bootstrapToken]) {
      const { code, stdout, stderr } = await run('0.8', 'apply', each).ended;
      expect([code, stdout + stderr]).toEqual([1, expect.stringContaining('skerry upgrade finalize')]);
    }
    expect(await state()).toEqual(before);
  });

  test('can store encrypted files, but no schema can require encryption', async () => {
    const { db, run, commit, cwd } = await startRepository(options);
    commit(plain, 'old');
    writeFileSync(join(cwd, 'config/key.age'), ageSample());
    await outputOf(run('0.8', 'apply'));
    expect((await db.get('shop/key.age', { as: 'bytes' })).value).toEqual(new Uint8Array(ageSample()));
    expect(await run('0.8', 'schema set keys --keys **.age --format age').ended).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/UPGRADE_FIRST: .*cluster version 0\.5/),
    });
  });
});
