import { generateKeyPairSync } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { assertPresent } from '@skerry/base';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { sopsYamlSample } from '../../../../../test/support/encrypted-samples.ts';
import { apply } from '../apply.ts';
import { DeliveryError } from '../errors.ts';
import { planDirectory, readDirectory } from '../inspect-directory.ts';
import { readRepository } from '../manifest/read-repository.ts';
import { nodeChildProcess } from '../node-modules.ts';
import { checkRepository } from '../repository/check.ts';
import { readCheckout } from '../repository/checkout.ts';
import { planRepository } from '../repository/plan-repository.ts';
import type { Repository, RepositoryOptions } from '../repository/repository-types.ts';
import { GitCheckout } from '../testing/git-checkouts.ts';
import { connectToNewNode } from '../testing/clients.ts';
import { targetOf, writeTree } from '../testing/repositories.ts';

const manifestWith = (options = ''): string =>
  `${options}\ntargets: [{ prefix: '{service}/', from: [common/, 's/{service}/prod/'] }]\n`;
const services = { 'skerry.yaml': manifestWith(), 's/a/prod/db': 'a.example\n', 's/b/prod/db': 'b.example\n' };
const files = { ...services, 'common/db': 'localhost\n', 'common/log': 'info\n' };
const lfsPointer = `version https://git-lfs.github.com/spec/v1\noid sha256:${'0'.repeat(64)}\nsize 5\n`;
const plain = GitCheckout.create(files);

function load({ root }: GitCheckout, options?: RepositoryOptions): Promise<Repository> {
  return readRepository(join(root, 'skerry.yaml'), options);
}

/** Each distinct problem as its reason and the path that it names, or the mistakes of the manifest. */
async function refusalsOf(checkout: GitCheckout, options?: RepositoryOptions): Promise<string[]> {
  try {
    const problems = checkRepository(await load(checkout, options)).flatMap((check) => check.problems);
    return [...new Set(problems.map(({ reason, message }) => `${reason} ${message.split(' ')[0]}`))];
  } catch (error) {
    if (!(error instanceof DeliveryError)) throw error;
    return [...error.details];
  }
}

async function prefixRefusalsOf({ root }: GitCheckout, directory: string): Promise<string[]> {
  const { problems } = await planDirectory(await connectToNewNode(), join(root, directory), { prefix: 'p/' });
  return problems.map(({ reason, key }) => `${reason} ${key}`);
}

async function warningsOf(checkout: GitCheckout): Promise<readonly string[] | undefined> {
  return targetOf(await load(checkout), 'a/').warnings;
}

describe('a submodule', () => {
  const inner = GitCheckout.create({ deep: '1\n' });
  const shared = GitCheckout.create({ log: 'info\n', 'prod/db': 'x\n', 'schema.json': '{}' }, { nested: inner });
  const origin = GitCheckout.create(services, { common: shared });

  test('is refused until it and its own submodules are checked out, unless it is excluded', async () => {
    const clone = origin.clone();
    expect(await refusalsOf(clone)).toEqual(['submodule common/']);
    expect(await prefixRefusalsOf(clone, 'common')).toEqual(['submodule p/']);
    expect(await prefixRefusalsOf(clone, '.')).toEqual(['submodule p/common/']);
    expect(() => readDirectory(clone.root)).toThrow('cannot be used');
    clone.git('submodule update --init');
    expect(await refusalsOf(clone)).toEqual(['submodule common/nested/']);
    expect(await refusalsOf(clone, { exclude: ['nested/'] })).toEqual([]);
    clone.git('submodule update --init --recursive');
    expect(await refusalsOf(clone)).toEqual([]);

    clone.git('config submodule.common.ignore all').at('common').write({ log: 'debug\n' });
    expect(await refusalsOf(clone)).toEqual([]);
    clone.at('common').commit();
    expect(await refusalsOf(clone)).toEqual(['submodule common/']);
    expect(await prefixRefusalsOf(clone, 'common/prod')).toEqual(['submodule p/']);
    expect(await refusalsOf(clone.git('add --force common'))).toEqual([]);
  });

  test('is refused behind a link, as a service, as the parent of services and as the home of a schema', async () => {
    const tree = { ...files, 's/a/prod/linked': { link: '../../../vendor' } };
    const clone = GitCheckout.create(tree, { vendor: inner, 's/c': inner }).clone();
    expect(await refusalsOf(clone)).toEqual(['submodule s/a/prod/linked/', 'submodule s/c/prod/']);
    expect(await refusalsOf(clone, { only: ['b/'] })).toEqual([]);
    const absent = expect.stringContaining('is a submodule that is not checked out');
    expect(await refusalsOf(clone.write({ 'skerry.yaml': manifestWith('schemas: { db: vendor/db.json }') }))).toEqual([
      absent,
    ]);
    await expect(load(clone)).rejects.toThrow(/^the checkout lacks files that .*skerry.yaml needs$/);
    clone.write({ 'skerry.yaml': "targets: [{ prefix: '{x}/', from: ['vendor/{x}/'] }]" });
    expect(await refusalsOf(clone)).toEqual([absent]);
  });

  test.each(['empty', 'absent'])('is refused in an export without .git, where it is %s', async (state) => {
    const exported = origin.clone().write({ 's/a/prod/README': 'text' });
    for (const name of state === 'absent' ? ['.git', 'common'] : ['.git'])
      removeTestDirectory(join(exported.root, name));
    expect(await refusalsOf(exported)).toEqual(['submodule common/']);
    expect(await prefixRefusalsOf(exported, '.')).toEqual(['submodule p/common/']);
    expect(await prefixRefusalsOf(exported, 's')).toEqual([]);
    exported.write({ 'common/log': 'info\n', 'common/.gitmodules': '[submodule "n"]\r\n  path = "my dir" # note\r\n' });
    expect(await prefixRefusalsOf(exported, 'common')).toEqual(['submodule p/my dir/']);
    expect(await refusalsOf(exported.write({ 'common/my dir/deep': '1' }))).toEqual([]);
  });

  test('has held only the values from the merge base on, also if the clone knows only the parent of the applied commit', async () => {
    const reverted = GitCheckout.create({ log: 'good' }).commit({ log: 'bad' });
    const checkout = await readCheckout(await load(GitCheckout.create(services, { common: reverted })));
    const { commit, history } = assertPresent(checkout, 'there is a commit');
    const bases = (await history?.basesWith({ ...commit, hash: 'a'.repeat(40), parents: [commit.hash] })) ?? [];
    const sought = ['good', 'bad'].map((key) => ({ key, value: Buffer.from(key), sources: ['common/log'] }));
    expect((await history?.search(sought, bases))?.neverHeld).toEqual(['good']);
    expect((await history?.search(sought, []))?.neverHeld).toEqual([]);
  });

  test('marks the commit as modified if a directory inside it is edited, and has its own ignored files', async () => {
    const clone = origin.clone('--recurse-submodules');
    clone.commit({ 'skerry.yaml': 'targets: [{ prefix: a/, from: [common/prod/] }]' });
    clone.write({ 'common/prod/db': 'edited\n' });
    expect((await readCheckout(await load(clone)))?.commit.modified).toBe(true);
    clone.write({ 'common/.gitignore': 'built', 'common/prod/built': '1' });
    expect(targetOf(await load(clone), 'a/').generated).toEqual(new Set(['built']));
  });
});

describe('a sparse or partial checkout', () => {
  test.each(['--cone', '--cone --sparse-index'])(
    'with %s keeps its targets, and refuses the incomplete ones',
    async (mode) => {
      const clone = plain.clone().git(`sparse-checkout set ${mode} common s/a`);
      expect(await refusalsOf(clone)).toEqual(['sparse-checkout s/b/prod/db']);
      expect(await refusalsOf(clone, { only: ['a/'] })).toEqual([]);
      expect((await load(clone)).isAbandoned('b/')).toBe(false);
    },
  );

  test('does not fall back on the file of an earlier directory, or prune the key', async () => {
    const clone = plain.clone().git('sparse-checkout set --no-cone /* !/s/a/prod/db !/common/log');
    const target = targetOf(await load(clone), 'a/');
    expect([target.files.size, target.isExcluded('db'), target.isExcluded('log')]).toEqual([0, true, true]);
    expect(await prefixRefusalsOf(clone, 'common')).toEqual(['sparse-checkout p/log']);
  });

  test('is refused if it skips the manifest, or if git never wrote its files', async () => {
    const skipped = plain.clone().git('sparse-checkout set --no-cone /s');
    expect(await refusalsOf(skipped)).toEqual([
      expect.stringContaining('skerry.yaml is left out by a sparse checkout'),
    ]);
    const empty = plain.clone('--no-checkout').git('restore --source=HEAD common/db');
    expect(await prefixRefusalsOf(empty, 'common')).toEqual(['not-checked-out p/']);
  });

  test.each(['skip-worktree', 'assume-unchanged'])('refuses a file whose difference %s hides', async (flag) => {
    const clone = plain.clone().git(`update-index --${flag} common/log skerry.yaml`);
    expect(await refusalsOf(clone)).toEqual([]);
    clone.write({ 'common/log': 'debug\n', 'skerry.yaml': manifestWith('prune: true') });
    expect(await refusalsOf(clone)).toEqual(['hidden-edit common/log', 'hidden-edit skerry.yaml']);
  });
});

test('local edits, deletions and new files are allowed without a warning, whether they are staged or not', async () => {
  const clone = plain.clone().write({ 'common/log': 'debug\r\n', 'common/:new': '1' }).git('rm s/a/prod/db');
  rmSync(join(clone.root, 'common/db'));
  const target = targetOf(await load(clone), 'b/');
  expect([...target.files.keys()].toSorted()).toEqual([':new', 'db', 'log']);
  expect([target.problems, target.warnings, target.generated?.size]).toEqual([[], [], 0]);
});

test.each(['merge', 'rebase', 'cherry-pick'])(
  'an unfinished %s refuses the paths that it has changed',
  async (operation) => {
    const clone = plain.clone().git('checkout -b other').commit({ 's/a/prod/db': 'theirs\n' });
    clone.git('checkout main').commit({ 's/a/prod/db': 'ours\n' });
    expect(() => clone.git(`${operation} other`)).toThrow(operation);
    expect(await refusalsOf(clone)).toEqual(['unmerged s/a/prod/db']);
    expect(await refusalsOf(clone, { only: ['b/'] })).toEqual([]);
    clone.write({ 's/a/prod/db': 'both\n' }).git('add --all');
    expect(await prefixRefusalsOf(clone, 's/a/prod')).toEqual(['unmerged p/db']);
    expect(await refusalsOf(clone.git(`${operation} --abort`))).toEqual([]);
  },
);

test('a conflict that git stash has left is refused, although no operation is in progress', async () => {
  const clone = plain.clone().write({ 'common/log': 'stashed\n' }).git('stash').commit({ 'common/log': 'new\n' });
  expect(() => clone.git('stash pop')).toThrow('stash');
  expect(await refusalsOf(clone)).toEqual(['unmerged common/log']);
});

describe('a placeholder', () => {
  test('of LFS is refused as a file, a schema or the manifest, also without git', async () => {
    const exported = new GitCheckout(writeTree({ ...files, 'common/log': lfsPointer }));
    expect(await refusalsOf(exported)).toEqual(['placeholder common/log']);
    expect(await prefixRefusalsOf(exported, 'common')).toEqual(['placeholder p/log']);
    for (const manifest of [manifestWith('schemas: { db: common/log }'), lfsPointer])
      expect(await refusalsOf(exported.write({ 'skerry.yaml': manifest }))).toEqual([
        expect.stringContaining('is a Git LFS pointer'),
      ]);
  });

  test('of another filter is refused until that filter has run', async () => {
    const clone = plain.clone().commit({ '.gitattributes': 'common/log filter=case\ns/*/*/db filter=noop' });
    expect(await refusalsOf(clone.git('config filter.noop.smudge cat'))).toEqual(['placeholder common/log']);
    clone.git('config filter.case.clean', 'tr A-Z a-z');
    expect(await refusalsOf(clone.git('config filter.case.smudge false'))).toContain('placeholder common/log');
    expect(await refusalsOf(clone.git('config filter.case.smudge', 'tr a-z A-Z'))).toEqual(['placeholder common/log']);
    rmSync(join(clone.root, 'common/log'));
    expect(await refusalsOf(clone.git('restore common/log'))).toEqual([]);
    expect(await warningsOf(clone)).toEqual([expect.stringMatching(/with the filter "case".*: common\/log$/)]);
  });

  test('for a symbolic link is refused as a file and as a directory', async () => {
    const links = { 'common/alias': { link: 'log' }, 's/c': { link: 'a' }, 's/README': { link: '../common/log' } };
    const origin = GitCheckout.create({ ...files, ...links });
    expect(await refusalsOf(origin)).toEqual([]);
    expect(await refusalsOf(origin.clone('--config core.symlinks=false'))).toEqual([
      'placeholder common/alias',
      'placeholder s/c/prod/',
    ]);
  });
});

test('files that git has only converted are read as they are, with a warning for each kind of conversion', async () => {
  const origin = GitCheckout.create({ ...files, '.gitattributes': 'log ident -text', 'common/log': '$Id$\n' });
  const clone = origin.clone('--config core.autocrlf=true');
  expect(await refusalsOf(clone)).toEqual([]);
  expect(await warningsOf(clone)).toEqual([
    expect.stringMatching(/other line endings .*: s\/a\/prod\/db, skerry.yaml$/),
    expect.stringMatching(/expanding \$Id\$.*: common\/log$/),
  ]);
});

describe('a file that git ignores', () => {
  const { privateKey } = generateKeyPairSync('ed25519');
  const secrets = {
    'common/age.key': '# created: today\nAGE-SECRET-KEY-1EXAMPLE\n',
    'common/tls.pem': privateKey.export({ type: 'pkcs8', format: 'pem' }),
    'common/tls.der': privateKey.export({ type: 'pkcs8', format: 'der' }),
    'common/api.decrypted.yaml': 'password: hunter2',
    'common/.api.sops.yaml.swp': 'password: hunter2',
    'common/mail.yaml': 'password: hunter2',
    's/a/prod/api.txt': 'password: hunter2',
  };
  const ignored = [...Object.keys(secrets), 'common/built.json'];
  const encrypted = { 'common/api.sops.yaml': sopsYamlSample(), 'common/mail.enc.yaml': sopsYamlSample() };
  const origin = GitCheckout.create({ ...files, ...encrypted, '.gitignore': ignored.join('\n') });

  test('is refused if it is a private key or lies beside its encrypted form, unless "generated" matches it', async () => {
    const clone = origin.clone().write({ ...secrets, 'common/built.json': '{}' });
    const expected = Object.keys(secrets).map((name) => `ignored-secret ${name}`);
    expect((await refusalsOf(clone, { bytes: true })).toSorted()).toEqual(expected.toSorted());
    clone.write({ 'skerry.yaml': manifestWith("generated: ['tls.*', 'api.*']") });
    const options = { bytes: true, generated: ['age.key'], exclude: ['*.swp', 'mail.enc.yaml'] };
    expect(await refusalsOf(clone, options)).toEqual(['ignored-secret common/mail.yaml']);
  });

  test('is never quoted, and its key stays hidden when the file is gone', async () => {
    const clone = origin.clone().write({ 'common/built.json': '{"a": hunter2}' });
    const [check] = checkRepository(await load(clone));
    expect([check?.problems.length, JSON.stringify(check?.problems).includes('hunter2')]).toEqual([1, false]);
    const db = await connectToNewNode();
    const planned = () => planDirectory(db, join(clone.root, 'common'), { prefix: 'p/', prune: true });
    await apply(db, await planned());
    rmSync(join(clone.root, 'common/built.json'));
    expect((await planned()).entries).toMatchObject([{ action: 'delete', secret: true, generated: true }]);
  });
});

test('a private key is refused whether or not git tracks it, and stays hidden if "generated" matches it', async () => {
  const clone = plain.clone().write({ 'common/age.key': 'AGE-SECRET-KEY-1EXAMPLE' });
  expect(await refusalsOf(clone)).toEqual(['ignored-secret common/age.key']);
  expect(await prefixRefusalsOf(clone, 'common')).toEqual(['ignored-secret p/age.key']);
  expect(await refusalsOf(clone, { generated: ['age.key'] })).toEqual([]);
  expect(targetOf(await load(clone.commit()), 'a/').isSecret('age.key')).toBe(true);
  expect(await refusalsOf(clone)).toEqual(['plaintext common/age.key']);
  expect(await prefixRefusalsOf(clone, 'common')).toEqual(['plaintext p/age.key']);
  expect(await refusalsOf(clone, { generated: ['age.key'] })).toEqual([]);
  const db = await connectToNewNode();
  const problemsOf = async (options?: RepositoryOptions) =>
    (await planRepository(db, await load(clone, options))).targets.map(({ plan }) => plan.problems.length);
  expect([await problemsOf(), await problemsOf({ generated: ['age.key'] })]).toEqual([
    [1, 1],
    [0, 0],
  ]);
  const read = { generated: ['age.key'] };
  const planned = () => planDirectory(db, join(clone.root, 'common'), { prefix: 'p/', read });
  const first = await planned();
  await apply(db, first);
  clone.write({ 'common/age.key': 'revoked' });
  for (const { entries } of [first, await planned()])
    expect(entries[0]).toMatchObject({ key: 'p/age.key', secret: true, hasPrivateKey: true });
});

test('if git fails, a manifest has no commit, a directory gets a warning, and a private key is still hidden', async () => {
  const clone = plain.clone().write({ '.git/index': 'damaged', 'common/age.key': 'AGE-SECRET-KEY-1EXAMPLE' });
  await expect(readCheckout(await load(clone))).rejects.toMatchObject({ code: 'NO_COMMIT' });
  const { warnings, entries } = await planDirectory(await connectToNewNode(), join(clone.root, 'common'), {
    prefix: 'p/',
  });
  expect(warnings).toContainEqual(expect.stringContaining('not compared with their commit'));
  expect(entries.filter(({ generated }) => generated).map(({ key }) => key)).toEqual(['p/age.key']);
});

test('reading 50 targets runs git as often as reading 2, and leaves the index as it is', async () => {
  const spawn = vi.spyOn(nodeChildProcess(), 'spawnSync');
  onTestFinished(() => spawn.mockRestore());
  const counts = [];
  for (const length of [2, 50]) {
    const named = (name: string) =>
      Object.fromEntries(Array.from({ length }, (_, at) => [`s/${at}/prod/${name}`, '1']));
    const clone = plain
      .clone()
      .commit({ ...named('db'), '.gitignore': 'built' })
      .write(named('built'));
    const index = readFileSync(join(clone.root, '.git/index'));
    spawn.mockClear();
    expect(targetOf(await load(clone), '1/').generated).toEqual(new Set(['built']));
    counts.push(spawn.mock.calls.length);
    expect(readFileSync(join(clone.root, '.git/index')).equals(index)).toBe(true);
  }
  expect(counts).toEqual([5, 5]);
});
