import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Client } from '@skerry/client';
import { bindConfig } from '@skerry/config';
import { applyRepository, planRepository, readRepository, rolloutStatus } from '@skerry/delivery';
import { rolloutKeys } from '@skerry/delivery-records';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { HttpRegion } from '../../../packages/apps/server/src/testing/http-region.ts';
import { bootstrapToken } from '../../../packages/apps/server/src/testing/secure-region.ts';
import type { CommandResult } from '../../support/harness/cli.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { endsOf, GitRepository, type Texts } from './git-repository.ts';

/* The corners of planning and applying a manifest. `repository.system.test.ts` takes the example through its pipeline. */

const root = createTestDirectory('manifest-runs');
let region: HttpRegion;
let db: Client;

beforeAll(async () => {
  region = await HttpRegion.start(['a'], { partitions: 2 });
  await region.untilFinalized();
  db = await connect({ endpoints: [region.secure.server.clientUrl], accessToken: bootstrapToken });
});
afterAll(async () => {
  await db.close();
  await region.stop();
  removeTestDirectory(root);
});

class Repository extends GitRepository {
  constructor(name: string, options = '') {
    super(join(root, name), name, options);
  }

  run(line: string, token = bootstrapToken): Promise<CommandResult> {
    return cli([...line.split(' '), '--file', this.file], token);
  }

  async plan() {
    return planRepository(db, await readRepository(this.file));
  }
}

function cli(words: readonly string[], token = bootstrapToken): Promise<CommandResult> {
  return skerry(region.secure.server.clientUrl, words, { env: { SKERRY_ACCESS_TOKEN: token } });
}

function ended(code: number, stream: 'out' | 'err', text: string): object {
  return { code, [stream]: expect.stringContaining(text) };
}

async function valuesUnder(prefix: string): Promise<Texts> {
  return Object.fromEntries(
    (await db.list(prefix)).entries.map(({ key, value = null }) => [key.slice(prefix.length), value]),
  );
}

async function startInstance(prefix: string): Promise<void> {
  const schema = { '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) } } as const;

  const config = await bindConfig(db, {
    prefix,
    schema,
    startTimeoutMs: 60_000,
    rollout: { prefix, instance: 'web-1', health: () => true, healthIntervalMs: 10 },
  });
  onTestFinished(() => config.close());
  const states = async () =>
    (await rolloutStatus(db, prefix)).regions.flatMap(({ groups }) => groups.map(({ state }) => state));
  await expect.poll(states, { timeout: 30_000 }).toEqual(['healthy']);
}

test('plan and apply of a manifest refuse to make a key both a file and a directory, whereas plan --prefix only warns', async () => {
  const repository = new Repository('clash');
  repository.commit({ 's/web/sites': 'all' });
  await repository.run('apply');
  repository.commit({ 's/web/sites': null, 's/web/sites/one': 'one' });
  const clash = 'clash/staging/web/sites would be both a file and the directory of clash/staging/web/sites/one';
  expect(await repository.run('plan')).toMatchObject(ended(2, 'out', clash));
  expect(await repository.run('apply')).toMatchObject(ended(2, 'err', clash));
  const single = ['plan', join(repository.directory, 's/web'), '--prefix', 'clash/staging/web/'];
  expect(await cli(single)).toMatchObject(ended(0, 'err', `Warning: ${clash}`));
  expect((await repository.run('apply --prune')).code).toBe(0);
  expect(await valuesUnder('clash/prod/')).toEqual({ 'web/sites/one': 'one' });
});

test('a stricter schema is checked against unchanged files, and against directly written values that --drift keep retains', async () => {
  const repository = new Repository('strict', "schemas: { '*.json': schema.json }");
  repository.commit({ 'schema.json': '{}', 's/web/a.json': '5' });
  await repository.run('apply');
  repository.commit({ 'schema.json': '{ "maximum": 3 }' });
  expect(await repository.run('plan')).toMatchObject(ended(2, 'out', 's/web/a.json, line 1'));
  repository.commit({ 'schema.json': '{ "maximum": 7 }' });
  await db.set('strict/prod/web/extra.json', '8');
  expect(await repository.run('plan')).toMatchObject(ended(0, 'out', 'new schema: strict/prod/web/extra.json'));
  await db.set('strict/prod/web/a.json', '9');
  expect(await repository.run('apply --drift keep')).toMatchObject(ended(2, 'out', 'does not pass the new schema'));
  expect(await repository.run('apply --drift overwrite')).toMatchObject(ended(2, 'err', 'needs --only'));
  expect((await repository.run('apply --drift overwrite --only strict/prod/web/')).code).toBe(0);
  await expect(db.set('strict/prod/web/a.json', '9')).rejects.toMatchObject({ code: 'SCHEMA_VIOLATION' });
});

test("a schema that an operator set also applies to a manifest, and if it is secret, the errors of the manifest's own schemas quote no value", async () => {
  await region.call('PUT /v1/schemas/op', {
    body: { keys: ['op/**.json'], schema: '{ "type": "object" }', secret: true },
  });
  const repository = new Repository('op', "schemas: { '*.json': schema.json }");
  repository.commit({
    'schema.json': '{ "additionalProperties": false }',
    's/web/a.json': '[]',
    's/web/b.json': '{ "hunter2": 1 }',
  });
  expect(await repository.run('plan --offline')).toMatchObject(ended(2, 'out', 'hunter2'));
  const planned = await repository.run('plan');
  expect(planned).toMatchObject(ended(2, 'out', '(schema "op")'));
  expect(planned.out).toContain('s/web/b.json');
  expect(planned.out).not.toContain('hunter2');
});

test('the plan does not show a secret file that was renamed so that its secret pattern no longer matches, and warns of the unused pattern', async () => {
  const repository = new Repository('renamed', 'schemas: { db.yaml: { secret: true } }');
  repository.commit({ 's/web/db.yaml': 'password: hunter2' });
  expect(await repository.run('apply')).toMatchObject({ code: 0, err: '' });
  repository.commit({ 's/web/db.yaml': null, 's/web/db.yml': 'password: hunter2' });
  const planned = await repository.run('plan -o markdown');
  expect(planned).toMatchObject(ended(0, 'err', '"db.yaml" matches no file'));
  expect(planned.out).toContain('db.yml');
  expect(planned.out).not.toContain('hunter2');
});

test('apply writes nothing if its token lacks a permission, even if only for the last prefix of the manifest', async () => {
  const repository = new Repository('rights', 'rollout: { stages: [1], bake: 100ms }');
  const tokenFor = (name: string, allow: ('read' | 'write')[]) =>
    region.secure.token(name, [
      { prefix: 'rights/staging/', allow: ['read', 'write', 'watch'] },
      { prefix: 'rights/prod/', allow },
    ]);
  const [noWrite, noWatch] = [await tokenFor('no-write', ['read']), await tokenFor('no-watch', ['read', 'write'])];
  repository.commit({ 's/web/a': '1' });
  expect(await repository.run('apply', noWrite)).toMatchObject(ended(1, 'err', '"write" on all of "rights/prod/web/"'));
  expect(await repository.run('apply --skip-schema', noWatch)).toMatchObject(ended(1, 'err', '"operate"'));
  expect(await valuesUnder('rights/')).toEqual({});
  expect(endsOf(await repository.run('apply -o json', noWatch))).toEqual([
    'applied: no-instances',
    'applied: no-instances',
  ]);
  await startInstance('rights/prod/web/');
  repository.commit({ 's/web/a': '2' });
  expect(await repository.run('apply', noWatch)).toMatchObject(ended(1, 'err', '"watch" on all of "rights/prod/web/"'));
  expect(await valuesUnder('rights/')).toEqual({ 'prod/web/a': '1', 'staging/web/a': '1' });
});

test('when two pipelines apply different commits concurrently, the newer commit wins in either order', async () => {
  const repository = new Repository('race');
  const plansOf = async (older: string, newer: string) => {
    repository.commit({ 's/web/a': older });
    const first = await repository.plan();
    repository.commit({ 's/web/a': newer });
    return [first, await repository.plan()] as const;
  };
  const [one, two] = await plansOf('1', '2');
  await applyRepository(db, one);
  expect(await applyRepository(db, two)).toMatchObject([{ state: 'applied' }, { state: 'applied' }]);
  const [three, four] = await plansOf('3', '4');
  await applyRepository(db, four);
  expect(await applyRepository(db, three)).toMatchObject([
    { reason: 'older-commit' },
    { state: 'not-started', reason: 'older-commit' },
  ]);
  expect(await valuesUnder('race/')).toEqual({ 'prod/web/a': '4', 'staging/web/a': '4' });
});

test('a direct write between plan and apply is not overwritten, even with the option to overwrite drift', async () => {
  const repository = new Repository('late-fix');
  repository.commit({ 's/web/a': '1' });
  await repository.run('apply');
  repository.commit({ 's/web/a': '2' });
  const plan = await repository.plan();
  await db.set('late-fix/prod/web/a', 'hotfix');
  expect(await applyRepository(db, plan, { drift: 'overwrite' })).toMatchObject([
    { state: 'applied' },
    { reason: 'drift' },
  ]);
  expect(await valuesUnder('late-fix/prod/')).toEqual({ 'web/a': 'hotfix' });
});

test('commits are ordered by ancestry even if their timestamps disagree, and by timestamp across branches', async () => {
  const repository = new Repository('order');
  const base = repository.commit({ 's/web/a': '1' }, 2025);
  repository.commit({}, 2024);
  const head = repository.commit({ 's/db/a': '1' }, 2023);
  const orderAt = async (commit: string) => {
    repository.git(['checkout', '-q', commit]);
    return (await repository.plan()).targets.at(-1)?.order;
  };
  await repository.run('apply');
  expect([await orderAt(head), await orderAt(base)]).toEqual(['same', 'older']);
  expect(await repository.run('apply --remove order/prod/db/')).toMatchObject(ended(2, 'err', 'newer commit'));
  const [early, late] = [repository.commit({}, 2022), repository.commit({}, 2024)];
  expect([await orderAt(early), await orderAt(late), await orderAt(base)]).toEqual(['older', 'diverged', 'older']);
  repository.git(['checkout', '-q', late]);
  repository.write({ 's/web/a': '2' });
  expect(await repository.run('plan')).toMatchObject(ended(0, 'out', 'so this plan may revert it'));
  repository.git(['checkout', '-qf', base]);
  expect((await repository.run('apply --allow-older')).code).toBe(0);
  expect(await orderAt(head)).toBe('newer');
});

test('the plan marks a commit as modified only for uncommitted changes to applied files, and apply refuses a broken git checkout', async () => {
  const repository = new Repository('dirty');
  repository.commit({ 's/web/a': '1' });
  repository.write({ 'plan.md': 'a comment' });
  expect((await repository.plan()).commit?.modified).toBe(false);
  repository.write({ '.git/info/exclude': '.env', 's/web/.env': 'A=1' });
  expect(await repository.plan()).toMatchObject({
    commit: { modified: true },
    warnings: [expect.stringContaining('s/web/.env')],
  });
  repository.write({ 's/web/.env': null, 's/web/new/b': '1' });
  expect((await repository.plan()).commit?.modified).toBe(true);
  repository.write({ '.git/config': '[broken' });
  expect(await repository.run('apply')).toMatchObject(ended(2, 'err', 'the commit of this checkout cannot be read'));
  expect((await repository.run('apply --allow-older')).code).toBe(0);
});

test('apply starts no further prefix after a rollout is aborted, even while the instances of that rollout are still reverting', async () => {
  const repository = new Repository('abort', 'rollout: { stages: [1], bake: 10ms }');
  repository.commit({ 's/a/file': '1', 's/b/file': '1', 's/c/file': '1' });
  await repository.run('apply');
  await Promise.all(['a', 'b'].map((service) => startInstance(`abort/staging/${service}/`)));
  repository.commit({ 's/a/file': '2', 's/b/file': '2', 's/c/file': '2' });
  const read = await readRepository(repository.file, { rollout: { gate: 'unused' } });
  const ended = new Set<string>();
  const isAborted = async () => (await rolloutStatus(db, 'abort/staging/a/')).summaries[0]?.state === 'aborted';
  const until = (condition: () => unknown) => vi.waitUntil(condition, { timeout: 30_000 });
  // The rollout of a fails first, but reports its outcome only after b has made room for c.
  const slow = await connect({ endpoints: [region.secure.server.clientUrl], accessToken: bootstrapToken });
  onTestFinished(() => slow.close());
  vi.spyOn(slow, 'get').mockImplementation(async (key, options) => {
    if (key === rolloutKeys('abort/staging/a/').current && (await isAborted()))
      await until(() => ended.has('abort/staging/b/'));
    return db.get(key, options);
  });
  const results = await applyRepository(slow, await planRepository(db, read), {
    parallel: 2,
    gateOf:
      (_, { variables }) =>
      async () =>
        variables['service'] === 'a' ? 'no' : until(isAborted).then(() => null),
    onEvent: ({ kind, prefix }) => kind === 'ended' && ended.add(prefix),
  });
  expect(results.slice(0, 3).map(({ state }) => state)).toEqual(['failed', 'promoted', 'not-started']);
});

test('while the staging rollout of a service waits for manual promotion, apply does not start its production prefix', async () => {
  const repository = new Repository('held', "rollout: { stages: [1], bake: 100ms, hold: true, gate: 'touch gated' }");
  repository.commit({ 's/web/a': '1' });
  await repository.run('apply');
  await startInstance('held/staging/web/');
  repository.commit({ 's/web/a': '2' });
  for (const run of [await repository.run('apply -o json'), await repository.run('apply -o json')])
    expect([run.code, ...endsOf(run)]).toEqual([0, 'held: held', 'not-started: earlier-held']);
  expect(existsSync(join(repository.directory, 'gated'))).toBe(true);
  repository.write({ 's/web/a': '1' });
  expect(await repository.run('plan --check')).toMatchObject(ended(2, 'out', 'no changes'));
  const blocked = await repository.run('apply -o json');
  expect([blocked.code, ...endsOf(blocked)]).toEqual([2, 'skipped: open', 'skipped: earlier-skipped']);
  repository.write({ 's/web/a': '2' });
  await cli(['rollout', 'promote', 'held/staging/web/']);
  expect(endsOf(await repository.run('apply -o json'))).toEqual(['unchanged', 'held: held']);
});

test('a file that several prefixes share gets one warning, for the format that its schema names, and is not quoted if it is secret', async () => {
  const options = `unchecked: [template.yaml]\nschemas: { a.conf: { format: yaml }, pin.yaml: { secret: true } }`;
  const repository = new Repository('warned', options);
  const [text, pin] = ['mode: 0644', 'pin: 0123'];
  repository.commit({ 's/web/a.conf': text, 's/web/template.yaml': text, 's/web/pin.yaml': pin });
  for (const line of ['plan --offline', 'plan', 'plan -o markdown', 'apply']) {
    const result = await repository.run(line);
    expect(result).toMatchObject(ended(0, 'out', 'also in 1 other target: warned/prod/web/'));
    expect(result.out.match(/\S+, line \d: YAML 1.1 \w+/g)).toEqual([
      's/web/a.conf, line 1: YAML 1.1 reads',
      's/web/pin.yaml, line 1: YAML 1.1 and',
    ]);
    expect(result.out).not.toContain('0123');
  }
  repository.commit({ 's/web/a.conf': 'country: NO' });
  const warning = expect.stringContaining('s/web/a.conf, line 1: YAML 1.1 reads NO as false');
  expect(JSON.parse((await repository.run('plan -o json')).out)).toMatchObject({
    targets: [{ warnings: [warning] }, { warnings: [warning] }],
  });
});
