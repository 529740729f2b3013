import { join } from 'node:path';
import { rolloutStatus } from '@skerry/delivery';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { bootstrapToken } from '../../../packages/apps/server/src/testing/secure-region.ts';
import type { CommandResult } from '../../support/harness/cli.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { removeTestDirectory } from '../../support/directories.mjs';
import { endsOf, GitRepository, manifestOf } from './git-repository.ts';
import { patience, Shop } from './rollout-shop.ts';

/* A pipeline stops when it lacks information (I30). The simulator's `guards.test.ts` has the cases that need regions or time. */

let shop: Shop;

beforeAll(async () => {
  shop = await Shop.start();
});
afterAll(() => shop.stop());

function cli(line: string): Promise<CommandResult> {
  return skerry(shop.endpoint, line.split(' '), { env: { SKERRY_ACCESS_TOKEN: bootstrapToken } });
}

class Repository extends GitRepository {
  constructor(name: string, options = '', directory = name) {
    super(join(shop.root, directory), name, options);
  }

  run(line: string, file = this.file): Promise<CommandResult> {
    return cli(`${line} --file ${file}`);
  }

  /** The exit code of an apply, and the result of each target. */
  async apply(flags = '', file = this.file): Promise<(number | string | null)[]> {
    const result = await this.run(`apply -o json ${flags}`.trim(), file);
    return [result.code, ...endsOf(result)];
  }
}

async function stored(key: string): Promise<string | null> {
  return (await shop.db.get(key)).value;
}

const stages = 'rollout: { stages: [1], bake: 10ms }';
const held = 'rollout: { stages: [1], bake: 10ms, hold: true }';
const earlierSkipped = 'skipped: earlier-skipped';

test('a prefix that lacks instances is skipped, and shows in the plan, the status and the metrics until it is removed', async () => {
  const repository = new Repository('few', 'rollout: { stages: [1], bake: 10ms, deadline: 300ms, minInstances: 2 }');
  const [prefix, only] = ['few/staging/web/', '--only few/staging/'];
  const missing = async (): Promise<string | undefined> => {
    const text = await (
      await shop.region.secure.fetch('GET /metrics', { port: 'admin', token: bootstrapToken })
    ).text();
    return /^skerry_instances_missing\{prefix="few\/staging\/web\/".* (\d+)$/m.exec(text)?.[1];
  };
  repository.commit({ 's/web/a': '1', 's/other/a': '1' });
  expect(await repository.apply(only)).toEqual([0, 'applied: no-instances', 'applied: no-instances']);
  const instance = await shop.instanceOf(prefix, 'web-1', ['']);
  const text = `${prefix} expects 2 instances, but only 1 is registered`;
  for (const line of ['status', 'rollout ls', `rollout status ${prefix}`])
    expect(await cli(line)).toMatchObject({ code: 0, out: expect.stringContaining(text) });
  expect((await repository.run(`plan --check ${only}`)).code).toBe(0);

  repository.commit({ 's/web/a': '2' });
  const planned = await repository.run('plan -o json --only few/*/web/');
  expect([planned.code, JSON.parse(planned.out).targets]).toMatchObject([
    0,
    [{ skip: { reason: 'missing-instances' } }, { skip: { reason: 'earlier-skipped' } }],
  ]);
  expect((await repository.run('plan -o markdown')).out).toContain('--min-instances 1');
  const skipped = await repository.run('apply -o json --only few/*/web/');
  expect([skipped.code, ...endsOf(skipped)]).toEqual([2, 'skipped: missing-instances', earlierSkipped]);
  expect(JSON.parse(skipped.out).targets).toMatchObject([{ skip: { reason: 'missing-instances' } }, { skip: {} }]);
  expect((await repository.run(`apply --only ${prefix}`)).out).toMatch(/1 to update.* {2}skipped\n/);
  expect(await repository.apply(`--only ${prefix} --min-instances 1 --deadline 1m`)).toEqual([0, 'promoted']);
  await expect.poll(missing, patience).toBe('1');

  repository.git(['rm', '-rq', 's/web']);
  repository.commit({});
  const refused = await repository.run(`apply --remove ${prefix} -o json`);
  expect([refused.code, JSON.parse(refused.out).reason, await stored(`${prefix}a`)]).toEqual([
    2,
    'instances-registered',
    '2',
  ]);
  expect(refused.err).toMatch(/web-1.*--force/);
  expect([(await repository.run(`apply --remove ${prefix} --force`)).code, await stored(`${prefix}a`)]).toEqual([
    0,
    null,
  ]);
  await instance.close();
  await expect.poll(missing, patience).toBeUndefined();
  expect((await cli('status')).out).not.toContain(prefix);
});

test('a directory with stages expects an instance once it has had one, until its prefix is forgotten', async () => {
  const prefix = 'shop/seen/';
  const applying = shop.applier(prefix);
  const reasonOf = async (a: string, flags = ''): Promise<unknown> =>
    JSON.parse((await shop.run(...applying({ a }, `--stages 1 --bake 10ms -o json ${flags}`))).out).reason;
  await shop.run(...applying({ a: '1' }));
  const instance = await shop.instanceOf(prefix, 'web-1', ['']);
  expect(await reasonOf('2')).toBe('passed');
  await instance.close();
  expect(await reasonOf('3', '--hold --deadline 300ms')).toBe('missing-instances');
  expect(await reasonOf('2.5', '--min-instances 0')).toBe('passed');
  await shop.run('apply', '--forget', '--prefix', prefix);
  expect(await reasonOf('3', '--hold --drift overwrite')).toBe('held');
  await shop.run('rollout', 'promote', prefix);
  expect(await reasonOf('4', '--min-instances 0')).toBe('passed');
});

test('a directory without stages does not write an aborted change directly, unless it is given --no-stages', async () => {
  const prefix = 'shop/stopped/';
  const applying = shop.applier(prefix);
  await shop.run(...applying({ a: '1' }));
  await shop.run(...applying({ a: '2' }, '--stages 1 --bake 10ms --hold'));
  await shop.run('rollout', 'abort', prefix);
  const refused = await shop.run(...applying({ a: '2' }, '-o json'));
  expect([refused.code, JSON.parse(refused.out).reason, await stored(`${prefix}a`)]).toEqual([2, 'rejected', '1']);
  expect(refused.err).toContain('--no-stages');
  await shop.run(...applying({ a: '2' }, '--no-stages'));
  expect(await stored(`${prefix}a`)).toBe('2');
});

test('a change that an operator aborted does not start again until --retry, and a larger change names the abort', async () => {
  const repository = new Repository('aborted', held.replace('hold', 'untested: warn, hold'));
  repository.commit({ 's/web/default/a': '1' });
  await repository.apply();
  await shop.instanceOf('aborted/staging/web/', 'web-1', ['default/']);
  repository.commit({ 's/web/default/a': '2' });
  await repository.apply();
  await cli('rollout abort aborted/staging/web/ -m complaints');
  expect(await repository.apply()).toEqual([2, 'skipped: rejected', earlierSkipped]);
  repository.commit({ 'README.md': 'text', 's/web/README.md': 'in no layer' });
  expect(await repository.apply()).toEqual([2, 'skipped: rejected', earlierSkipped]);
  expect(JSON.parse((await repository.run('plan -o json')).out).targets[0]).toMatchObject({
    warnings: [expect.stringMatching(/apply would skip this target: .*complaints.*--retry/)],
    verdicts: [{ blocks: true }],
  });
  repository.write({ 's/web/default/b': '1' });
  expect((await repository.run('plan')).out).toMatch(
    /the change of aborted\/staging\/web\/default\/a was stopped before: .*complaints/,
  );
  repository.write({ 's/web/default/b': null });
  expect(await repository.apply('--retry')).toEqual([0, 'held: held', 'not-started: earlier-held']);
});

test('a failed change is retried by its own commit, but not by a later one, with or without a manifest', async () => {
  const repository = new Repository('failed', stages);
  repository.commit({ 's/web/a': '1' });
  await repository.apply();
  await shop.instanceOf('failed/staging/web/', 'web-1', ['']);
  repository.commit({ 's/web/a': '2' });
  for (let run = 0; run < 2; run++) expect(await repository.apply('--gate false')).toContain('failed: gate-failed');
  repository.commit({ 'README.md': 'text' });
  expect(await repository.apply()).toEqual([2, 'skipped: rejected', earlierSkipped]);
  const single = await cli(`apply ${repository.directory}/s/web --prefix failed/staging/web/ --stages 1 -o json`);
  expect([single.code, JSON.parse(single.out).reason]).toEqual([2, 'rejected']);
  expect(await repository.apply('--no-stages')).toEqual([0, 'applied', 'applied']);
});

test('a revert aborts the held rollout of its change, and any other commit skips the target without suggesting a promotion', async () => {
  const repository = new Repository('revert', held);
  const base = repository.commit({ 's/web/a': '1' });
  await repository.apply();
  const instance = await shop.instanceOf('revert/staging/web/', 'web-1', ['']);
  const change = repository.commit({ 's/web/a': '2' });
  await repository.apply();
  repository.git(['checkout', '-q', base]);
  repository.commit({ 'README.md': 'another branch' });
  expect(await repository.apply()).toEqual([2, 'skipped: open', earlierSkipped]);
  repository.git(['checkout', '-q', change]);
  repository.commit({ 's/web/a': '3' });
  const other = await repository.run('apply');
  expect([other.code, other.out]).toEqual([2, expect.stringContaining('--abort-open')]);
  expect(other.out).not.toMatch(/promote|resume/);

  repository.commit({ 's/web/a': '1' });
  expect((await repository.run('plan')).out).toContain('apply would abort it');
  expect(await repository.apply()).toEqual([0, 'unchanged: reverted', 'unchanged']);
  expect((await rolloutStatus(shop.db, 'revert/staging/web/')).summaries).toMatchObject([{ reason: 'reverted' }]);
  await expect.poll(() => instance.value, patience).toEqual({ a: '1' });
  repository.commit({ 's/web/a': '2' });
  expect(await repository.apply()).toContain('held: held');
});

test('a revert aborts the held rollout in production while staging holds the revert', async () => {
  const repository = new Repository('behind', held);
  repository.commit({ 's/web/a': '1' });
  await repository.apply();
  repository.commit({ 's/web/a': '2' });
  await repository.apply('--only behind/staging/ --no-stages');
  expect(await repository.apply()).toEqual([0, 'unchanged', 'held: held']);
  repository.commit({ 's/web/a': '1' });
  expect(await repository.apply()).toEqual([0, 'held: held', 'not-started: earlier-held']);
  expect((await rolloutStatus(shop.db, 'behind/prod/web/')).summaries).toMatchObject([{ reason: 'reverted' }]);
});

test('a pruned key that returns is drift, unless the manifest lists it as unmanaged', async () => {
  const repository = new Repository('pruned', 'prune: true');
  repository.commit({ 's/web/a': '1', 's/web/b': '1' });
  await repository.apply();
  const writtenMs = async (name: string): Promise<number> =>
    (await shop.db.history(`pruned/prod/web/${name}`)).entries[0]?.timeMs ?? 0;
  const time = new Date(Math.max(await writtenMs('a'), await writtenMs('b'))).toISOString();
  repository.commit({ 's/web/b': null });
  await repository.apply();
  repository.commit({ 's/web/a': '2' });
  await repository.apply('--only pruned/staging/');
  await cli(`kv rollback pruned/prod/web/ --prefix --to ${time}`);
  expect(await repository.apply()).toEqual([2, 'unchanged', 'skipped: drift']);
  repository.write({ 'skerry.yaml': manifestOf('pruned', 'prune: true\nunmanaged: [b]') });
  expect([await repository.apply(), await stored('pruned/prod/web/b')]).toEqual([[0, 'unchanged', 'applied'], '1']);
  repository.git(['checkout', '.']);
  expect(await repository.apply('--only pruned/prod/ --drift overwrite')).toEqual([0, 'applied']);
  expect(await stored('pruned/prod/web/b')).toBeNull();
});

test('a hotfix branch changes only the services whose applied values it knows, and a squashed history passes', async () => {
  const repository = new Repository('branch');
  const only = '--only branch/prod/';
  // The stored values have CRLF, and those in git do not.
  const base = repository.commit({
    '.gitattributes': '* text eol=crlf',
    's/a/x': '1\r\n',
    's/b/x': '1\r\n',
    's/c/x': '1\r\n',
  });
  const main = repository.commit({ 's/b/x': '2\r\n', 's/c/new': '1\r\n' });
  await repository.apply(only);
  repository.git(['checkout', '-q', base]);
  repository.commit({ 's/a/x': 'fix\r\n' });
  expect((await repository.run(`plan ${only}`)).out).toMatch(
    /apply would skip this target: .*branch\/prod\/b\/x.*--allow-older/,
  );
  expect(await repository.apply(only)).toEqual([2, 'applied', 'skipped: diverged', 'unchanged']);
  // The record of c now has the commit of this branch, and still a key from the other one.
  expect(await repository.apply('--only branch/prod/c/ --prune')).toEqual([2, 'skipped: diverged']);

  const shallow = join(shop.root, 'shallow');
  repository.git([
    'clone',
    '-q',
    '--depth=1',
    `file://${repository.directory}`,
    shallow,
    '-c',
    'advice.detachedHead=false',
  ]);
  expect(await repository.run(`apply ${only}`, join(shallow, 'skerry.yaml'))).toMatchObject({
    code: 2,
    out: expect.stringMatching(/shallow clone cannot tell.*--allow-older/),
  });

  repository.git(['checkout', main, '--', 's/b', 's/c']);
  repository.commit({});
  repository.commit({ 's/b/x': '3\r\n', 's/c/new': null });
  expect(await repository.apply(`${only} --prune`)).toEqual([0, 'unchanged', 'applied', 'applied']);
});

test('a shallow clone neither removes the service of another branch, nor prunes its keys with a later commit', async () => {
  const repository = new Repository('flat');
  const only = '--only flat/prod/';
  const base = repository.commit({ 's/a/x': '1' });
  repository.commit({ 's/a/new': '2', 's/added/x': '3' });
  await repository.apply(only);
  repository.git(['checkout', '-q', base]);
  const cloneAfter = (name: string): string => {
    repository.commit({ [name]: 'another branch' });
    const clone = join(shop.root, name);
    repository.git([
      'clone',
      '-q',
      '--depth=1',
      `file://${repository.directory}`,
      clone,
      '-c',
      'advice.detachedHead=false',
    ]);
    return join(clone, 'skerry.yaml');
  };
  const first = cloneAfter('flat-first');
  expect.soft(await repository.run('apply --remove flat/prod/added/', first)).toMatchObject({
    code: 2,
    err: expect.stringContaining('--unshallow'),
  });
  expect(await repository.apply(only, first)).toEqual([0, 'unchanged']);
  expect(await repository.apply(`${only} --prune`, cloneAfter('flat-second'))).toEqual([2, 'skipped: diverged']);
});

test.each([
  ['last', "{ prefix: 'last/{service}/', from: [common/, 's/{service}/base/', 's/{service}/prod/'] }"],
  ['named', '{ prefix: named/web/, from: [common/, s/web/prod/], schemas: { a: s/web/schema.json } }'],
])('the last service of a manifest entry can be removed (%s)', async (name, entry) => {
  const repository = new Repository(name);
  const files = { 'common/c': '1', 's/web/base/b': '1', 's/web/prod/a': '1', 's/web/schema.json': '{}' };
  repository.commit({ ...files, 'skerry.yaml': `targets: [${entry}]` });
  await repository.apply();
  const remove = (): Promise<CommandResult> => repository.run(`apply --remove ${name}/web/`);
  expect((await remove()).err).toContain('is still a target');
  repository.git(['rm', '-rq', 's']);
  repository.commit({});
  expect([await remove(), await stored(`${name}/web/a`)]).toMatchObject([{ code: 0 }, null]);
  expect((await repository.run('plan')).err).toMatch(/matches no directory.*delete its entry/);
});

test('a hotfix branch needs --allow-older to undo a revert or a prune, but a squashed history does not', async () => {
  const repository = new Repository('undone', 'prune: true');
  const only = '--only undone/prod/';
  repository.commit({ 's/a/v': 'good', 's/b/v': '1', 's/b/gone': 'old', 's/c/v': '1' });
  const base = repository.commit({ 's/a/v': 'bad' });
  await repository.apply(only);
  const revert = { 's/a/v': 'good', 's/b/gone': null };
  repository.commit(revert);
  await repository.apply(only);
  repository.git(['checkout', '-q', base]);
  const hotfix = repository.commit({ 's/c/v': '2' });
  const result = await repository.run(`apply ${only} -o json`);
  expect([result.code, ...endsOf(result)]).toEqual([2, 'skipped: diverged', 'skipped: diverged', 'applied']);
  expect(result.out).toMatch(/another branch.*undone\/prod\/a\/v.*Merge[^]*recreate.*undone\/prod\/b\/gone/);
  repository.commit(revert);
  repository.commit({ 's/a/v': 'better', 's/b/gone': 'old' });
  expect(JSON.parse((await repository.run(`plan ${only} -o json`)).out).targets).toMatchObject(
    ['diverged', 'diverged', 'newer'].map((order) => ({ order, skip: null })),
  );
  repository.git(['checkout', '-q', hotfix]);
  expect(await repository.apply(`${only} --allow-older`)).toEqual([0, 'applied', 'applied', 'unchanged']);
});

test('a generated file does not count as an edit, and does not block a removal after a run from another branch', async () => {
  const repository = new Repository('built');
  const only = '--only built/prod/';
  const base = repository.commit({ '.gitignore': '/s/web/key', 's/web/a': '1', 's/db/a': '1' });
  repository.write({ 's/web/key': 'AGE-SECRET-KEY-1EXAMPLE', 's/db/key': 'AGE-SECRET-KEY-1TRACKED' });
  repository.commit({});
  expect((await repository.run(`apply ${only}`)).code).toBe(2);
  const { code, out } = await repository.run(`apply ${only} --generated key --show-secrets`);
  expect([code, out]).toEqual([0, expect.stringContaining(', with files that git ignores: ')]);
  expect(out).not.toContain('AGE-SECRET');
  repository.git(['checkout', '-q', base]);
  repository.commit({ 's/web/a': null, 's/web/key': null });
  removeTestDirectory(join(repository.directory, 's/web'));
  const removed = await repository.run('apply --remove built/prod/web/ --show-secrets');
  expect([removed.code, removed.out.includes('AGE-SECRET'), await stored('built/prod/web/key')]).toEqual([
    0,
    false,
    null,
  ]);
});

test('files without a commit need --allow-older to replace or prune what a commit applied, and a single directory gets a warning', async () => {
  const repository = new Repository('export', 'prune: true');
  const only = '--only export/prod/';
  const hash = repository.commit({ 's/web/a': '1', 's/web/b': '1', 's/db/a': '1', 's/old/a': '1' });
  await repository.apply(only);
  for (const name of ['.git', 's/old', 's/web/b']) removeTestDirectory(join(repository.directory, name));
  repository.write({ 's/db/a': '2' });
  expect(await repository.apply(only)).toEqual([2, 'skipped: no-commit', 'skipped: no-commit']);
  expect(await repository.apply(`${only} --allow-older`)).toEqual([0, 'applied', 'applied']);
  expect((await repository.run('apply --remove export/prod/old/')).code).toBe(2);
  expect((await repository.run('apply --remove export/prod/old/ --allow-older')).code).toBe(0);
  expect(await cli(`apply ${repository.directory}/s/db --prefix export/prod/web/`)).toMatchObject({
    code: 0,
    err: expect.stringMatching(`Warning: .*the manifest skerry.yaml.*${hash.slice(0, 7)}`),
  });
});

test('a second manifest or repository needs --allow-older to prune or remove the keys of the first, but a moved manifest does not', async () => {
  const [only, manifest] = ['--only twice/prod/', manifestOf('twice', 'prune: true')];
  const first = new Repository('twice', 'prune: true');
  first.commit({ 's/web/a': '1', 's/db/a': '1', 'other/skerry.yaml': manifest, 'other/s/web/b': '1' });
  await first.apply(only);
  const other = join(first.directory, 'other/skerry.yaml');
  expect(await first.apply(only, other)).toEqual([2, 'skipped: other-manifest']);
  const second = new Repository('twice', 'prune: true', 'twice-more');
  second.commit({ 's/web/b': 'second' });
  expect(await second.apply(only)).toEqual([2, 'skipped: diverged']);
  expect((await second.run(`plan ${only}`)).out).toContain('Give each repository its own prefixes');
  const removals = [other, second.file].map((file) => first.run('apply --remove twice/prod/db/ -o json', file));
  expect((await Promise.all(removals)).map(({ out }) => JSON.parse(out).reason)).toEqual([
    'other-manifest',
    'diverged',
  ]);

  first.write({ 'moved/.gitkeep': '' });
  first.git(['mv', 's', 'skerry.yaml', 'moved']);
  first.commit({ 'moved/s/web/a': '2' });
  expect(await first.apply(only, join(first.directory, 'moved/skerry.yaml'))).toEqual([0, 'unchanged', 'applied']);
  expect([await second.apply(`${only} --allow-older`), await stored('twice/prod/web/a')]).toEqual([
    [0, 'applied'],
    null,
  ]);
  expect((await first.run('apply --remove twice/prod/db/ --allow-older', other)).code).toBe(0);
});

test('a stored key or record that prevents an apply skips only its own service', async () => {
  const repository = new Repository('stored');
  const version = (text: string) => Object.fromEntries(['a', 'b', 'c', 'd'].map((name) => [`s/${name}/x/y`, text]));
  repository.commit(version('1'));
  await repository.apply();
  await shop.db.set('stored/staging/a/x', 'a file where git has a directory');
  expect(await repository.apply('--only stored/*/a/')).toEqual([0, 'unchanged', 'unchanged']);
  await shop.db.set('\0skerry/delivery/apply/stored/staging/b/\0', 'damaged');
  await shop.db.delete('stored/staging/c/x/y');
  await shop.db.counter('stored/staging/c/x/y').add(1);
  repository.commit(version('2'));
  expect(await repository.run('plan')).toMatchObject({
    code: 0,
    out: expect.stringContaining('Delete stored/staging/a/x'),
  });
  const three = (end: string): string[] => [end, end, end];
  expect(await repository.apply('--only stored/ --drift overwrite')).toEqual([
    2,
    ...three('skipped: stored-state'),
    'applied',
    ...three(earlierSkipped),
    'applied',
  ]);
});

test('a clash that another apply has stored skips only its own service', async () => {
  const repository = new Repository('left');
  repository.commit({ 's/a/x/y': '1', 's/b/x': '1', 'hotfix/x': 'a file where git has a directory' });
  await repository.apply();
  await cli(`apply ${repository.directory}/hotfix --prefix left/staging/a/`);
  repository.commit({ 's/a/x/y': '2', 's/b/x': '2' });
  expect(await repository.apply()).toEqual([2, 'skipped: stored-state', 'applied', earlierSkipped, 'applied']);
});

test('after a direct apply of a file with its schema, undo suggests only the way back that the schema allows', async () => {
  const repository = new Repository('back', `${stages}\nschemas: { a.json: schema.json }`);
  const only = '--only back/prod/web/';
  const before = { 'schema.json': '{ "type": "number" }', 's/web/a.json': '2' };
  repository.commit({ ...before, 's/web/a.json': '1' });
  await repository.apply(only);
  await shop.instanceOf('back/prod/web/', 'web-1', ['']);
  repository.commit(before);
  expect(await repository.apply(only)).toEqual([0, 'promoted']);
  repository.commit({ 'schema.json': '{ "type": "string" }', 's/web/a.json': '"3"' });
  await repository.apply(`${only} --no-stages`);
  await expect
    .poll(async () => (await shop.db.validate([{ key: 'back/prod/web/a.json', value: '2' }]))[0]?.violations, patience)
    .toHaveLength(1);
  const { code, err } = await cli('rollout undo back/prod/web/');
  const commands = [...err.matchAll(/run: skerry (.*?)\. /g)].map(([, command = '']) => command);
  expect([code, commands]).toEqual([2, [`apply ${only} --no-stages`]]);
  repository.commit(before);
  expect([(await repository.run(commands.join())).code, await stored('back/prod/web/a.json')]).toEqual([0, '2']);
});

test('under a protection, each way back that undo suggests has a bypass', async () => {
  const repository = new Repository('guarded');
  await cli('protect set guarded --keys guarded/prod/** --min-rollout 1ms');
  repository.commit({ 's/web/a': '1' });
  expect(await repository.apply()).toEqual([0, 'applied', 'promoted']);
  repository.commit({ 's/web/b': '1' });
  await repository.apply('--no-stages --bypass incident');
  const { err } = await cli('rollout undo guarded/prod/web/');
  const codes = [];
  for (const [, command = ''] of err.matchAll(/run: skerry (.*?)\. /g)) codes.push((await cli(command)).code);
  expect(codes).toEqual([0, 0]);
});
