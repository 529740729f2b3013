import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { deliveryPrefix, recordKey, schemaKeys } from '@skerry/protocol';
import { describe, expect, onTestFinished, test } from 'vitest';
import { outputOf, Program } from '../../compat/lib/programs.ts';
import { whyNoBuilds } from '../../faults/lib/builds.ts';
import { ageSample } from '../../lib/encrypted-samples.ts';
import { fixturePath } from './folders.ts';
import { bootstrapToken } from './linked-regions.ts';
import { startRegion } from './regions.ts';
import { binsByVersion, jsonOf, patience, type Version } from './service.ts';

const plain = 'targets: [{ prefix: shop/, from: [config/] }]\n';
const withSchemas = `${plain}schemas: { app.json: schema.json }\n`;

/** A node with access control, and a git repository whose manifest has the target `shop/`. */
async function setUp(nodes: Version, settings: Record<string, unknown> = {}) {
  const bins = await binsByVersion();
  const region = await startRegion({ nodes: 1, bin: bins[nodes], settings: { bootstrapToken, ...settings } });
  const db = await region.client(region.nodes, { accessToken: bootstrapToken });
  const cwd = join(region.folder, 'repository');
  const run = (version: Version, line: string, token = bootstrapToken): Program => {
    const env = { SKERRY_ENDPOINTS: region.node('n1').clientUrl, SKERRY_ACCESS_TOKEN: token };
    const program = new Program([process.execPath, bins[version], ...line.split(' ')], { cwd, env });
    onTestFinished(() => program.kill());
    return program;
  };
  const git = (line: string): string =>
    execFileSync('git', `-c user.name=test -c user.email=test@example.com ${line}`.split(' '), { cwd }).toString();
  /** Commits `config/app.json` with one field, and a schema that requires it. Returns the commit's hash. */
  const commit = (manifest: string, field: string): string => {
    const files = {
      'skerry.yaml': manifest,
      'schema.json': JSON.stringify({ required: [field] }),
      'config/app.json': JSON.stringify({ [field]: 1 }),
    };
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(cwd, path)), { recursive: true });
      writeFileSync(join(cwd, path), text);
    }
    for (const line of ['-c init.defaultBranch=main init -q', 'add -A', `commit -q --no-gpg-sign -m ${field}`])
      git(line);
    return git('rev-parse HEAD').trim();
  };
  /** Every key and record, with its version. Reports and probes change by themselves. */
  const state = async (): Promise<unknown> => {
    const pages = await Promise.all(['', deliveryPrefix].map((prefix) => db.list(prefix, { limit: 1_000 })));
    const entries = pages.flatMap((page) => page.entries);
    return entries.flatMap(({ key, version }) =>
      /delivery\/report\/|controller\/(ping|probe)$/.test(key) ? [] : { key, version },
    );
  };
  /** The one field that a value of `shop/app.json` needs at present. */
  const required = async (): Promise<string | undefined> => {
    const [result] = await db.validate([{ key: 'shop/app.json', value: '{}' }]);
    return /old|next/.exec(result?.violations[0]?.message ?? '')?.[0];
  };
  return { region, db, cwd, run, commit, state, required };
}

// Skipped where 0.4 cannot be built, as in a shallow clone.
describe.skipIf(whyNoBuilds('0.4') !== null)('a repository (skipped without the git history)', () => {
  test('leaves an apply record that the 0.4 CLI can read, and has schemas that are also enforced on an apply by that CLI', async () => {
    const { db, run, commit } = await setUp('0.5');
    const hash = commit(withSchemas, 'old');
    await outputOf(run('0.5', 'apply'));
    expect((await db.get(recordKey('apply', 'shop/'))).value).toContain(hash);
    await outputOf(run('0.4', 'plan config --prefix shop/ --check'));
    expect(await jsonOf(run('0.4', 'schema ls -o json'))).toEqual([]);

    commit(withSchemas, 'next');
    expect(await run('0.4', 'apply config --prefix shop/').ended).toMatchObject({ code: 2 });
    commit(plain, 'old');
    await outputOf(run('0.5', 'apply'));
    commit(plain, 'next');
    await outputOf(run('0.4', 'apply config --prefix shop/'));
    expect((await db.get('shop/app.json')).value).toBe('{"next":1}');
    await outputOf(run('0.5', 'plan --check'));
  });

  test('has rollouts that change schemas, which 0.4 can neither promote nor undo', async () => {
    const { db, run, commit, state, required } = await setUp('0.5');
    commit(withSchemas, 'old');
    await outputOf(run('0.5', 'apply'));
    run('0.4', 'agent --prefix shop/ --dir ../files --instance web --reload true --health true');
    const reports = async (): Promise<string> => JSON.stringify((await db.list(recordKey('report', 'shop/'))).entries);
    await expect.poll(reports, patience).toContain('healthy');
    const inForce = async (): Promise<unknown> => [(await db.get('shop/app.json')).value, await required()];

    commit(withSchemas, 'next');
    await outputOf(run('0.5', 'apply --stages 100% --bake 1s --hold'));
    const held = await state();
    for (const flags of ['', ' --force', ' --force --skip-schema']) {
      const { code, stderr } = await run('0.4', `rollout promote shop/${flags}`).ended;
      expect([code === 0, await state()], stderr).toEqual([false, held]);
    }
    expect(await inForce()).toEqual(['{"old":1}', 'old']);
    await outputOf(run('0.5', 'rollout promote shop/'));
    expect(await inForce()).toEqual(['{"next":1}', 'next']);

    const promoted = await state();
    for (const flags of ['', ' --skip-schema'])
      expect(await run('0.4', `rollout undo shop/${flags}`).ended).toMatchObject({ code: 2 });
    expect(await state()).toEqual(promoted);
    await outputOf(run('0.5', 'rollout undo shop/'));
    expect(await inForce()).toEqual(['{"old":1}', 'old']);

    // A controller of 0.4 can end such a rollout, and the next one starts as usual.
    await expect.poll(reports, patience).toMatch(/rollout\W+null/);
    await outputOf(run('0.5', 'apply --stages 100% --bake 1s --hold --drift overwrite --only shop/'));
    await outputOf(run('0.4', 'rollout abort shop/'));
    expect(await inForce()).toEqual(['{"old":1}', 'old']);
    await outputOf(run('0.5', 'apply --drift overwrite --only shop/'));
    expect(await inForce()).toEqual(['{"next":1}', 'next']);
  });

  test.each<[Version, Record<string, unknown>]>([
    ['0.4', {}],
    ['0.5', { clusterVersion: '0.4' }],
  ])(
    'on a node of %s with cluster version 0.4 works without schemas, and is refused with them',
    async (nodes, settings) => {
      const { db, run, commit, state } = await setUp(nodes, settings);
      commit(plain, 'old');
      await outputOf(run('0.5', 'access role set shop --allow read,write,watch:shop/'));
      const { token } = await jsonOf<{ token: string }>(run('0.5', 'access token create ci --role shop -o json'));
      for (const line of ['plan', 'apply', 'plan --check', 'schema ls']) await outputOf(run('0.5', line, token));
      expect((await db.get('shop/app.json')).value).toBe('{"old":1}');

      commit(withSchemas, 'next');
      const before = await state();
      for (const each of [token, bootstrapToken]) {
        const { code, stdout, stderr } = await run('0.5', 'apply', each).ended;
        expect([code, stdout + stderr]).toEqual([1, expect.stringContaining('skerry upgrade finalize')]);
      }
      expect(await state()).toEqual(before);
    },
  );

  test.each<[Version, number]>([
    ['0.4', 0],
    ['0.5', 4],
  ])('has a backup that the command of %s restores to a node of 0.4, without the schemas', async (version, code) => {
    const { db, run, commit } = await setUp('0.4');
    commit(plain, 'old');
    const backup = join(fixturePath('format-9-schemas'), 'manifest-backup.jsonl');
    const restored = await run(version, `backup restore ${backup} --as new --with-access`).ended;
    expect(restored.code, restored.stderr).toBe(code);
    expect(/schema record .+ needs a later cluster version/.test(restored.stderr)).toBe(version === '0.5');
    expect((await db.get('shop/invalid')).value).toBe('"text"');
    expect((await db.get(schemaKeys('shop/').current)).value).toBeNull();
    expect(await jsonOf(run(version, 'access ls -o json'))).toMatchObject({
      roles: [{ name: 'deploy', rules: [{ allow: ['read', 'write'] }] }],
    });
  });

  test('can store encrypted files on a node of 0.4, but that node refuses a schema that requires encryption', async () => {
    const { db, run, commit, cwd } = await setUp('0.4');
    commit(plain, 'old');
    writeFileSync(join(cwd, 'config/key.age'), ageSample());
    await outputOf(run('0.5', 'apply'));
    expect((await db.get('shop/key.age', { as: 'bytes' })).value).toEqual(new Uint8Array(ageSample()));
    expect(await run('0.5', 'schema set keys --keys **.age --format age').ended).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/UPGRADE_FIRST: the format age needs cluster version 0\.5/),
    });
  });

  test('can require the format sops, and the CLI of 0.4 lists that schema, obeys it and reveals no plaintext', async () => {
    const { run, commit, cwd } = await setUp('0.5');
    commit(withSchemas, 'old');
    await outputOf(run('0.5', 'apply'));
    await outputOf(run('0.5', 'schema set encrypted --keys shop/*.sops.* --format sops'));
    expect(await jsonOf(run('0.4', 'schema ls -o json'))).toMatchObject([{ name: 'encrypted', format: 'sops' }]);
    writeFileSync(join(cwd, 'config/db.sops.yaml'), 'password: hunter2');
    const { code, stdout, stderr } = await run('0.4', 'apply config --prefix shop/').ended;
    expect([code, stdout + stderr]).toEqual([2, expect.stringContaining('is not encrypted with SOPS')]);
    expect(stdout + stderr).not.toContain('hunter2');
  });
});
