/* What Skerry learns from git must not depend on how git stores its state, on its settings, or on the caller's environment. */
import { spawnSync } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { assertPresent } from '@skerry/base';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { readRepository } from '../manifest/read-repository.ts';
import { checkRepository } from '../repository/check.ts';
import { readCheckout, type Checkout } from '../repository/checkout.ts';
import { readHead } from '../repository/git.ts';
import { GitCheckout } from '../testing/git-checkouts.ts';
import { writeTree } from '../testing/repositories.ts';

const manifest = { 'skerry.yaml': 'targets: [{ prefix: a/, from: [a/] }]\n' };
const origin = GitCheckout.create({ ...manifest, 'a/db': 'first\n', 'a/log': 'info\n' });
origin.git('checkout -b other').commit({ 'a/db': 'theirs\n' }).commit({ 'a/log': 'debug\n' });
origin.git('checkout main').commit({ 'a/db': 'ours\n' });

afterEach(() => void vi.unstubAllEnvs());

async function problemsOf({ root }: GitCheckout): Promise<string[]> {
  const checks = checkRepository(await readRepository(join(root, 'skerry.yaml')));
  return checks.flatMap(({ problems }) => problems.map(({ reason, message }) => `${reason} ${message.split(';')[0]}`));
}

async function checkoutOf({ root }: GitCheckout): Promise<Checkout> {
  return assertPresent(await readCheckout(await readRepository(join(root, 'skerry.yaml'))), 'there is a commit');
}

/** Runs a command that stops at a conflict, and stages the conflict markers. */
function stopped(checkout: GitCheckout, command: string): GitCheckout {
  expect(() => checkout.git(command)).toThrow(command);
  return checkout.git('add --all');
}

function unfinished(operation: string): string[] {
  return [`unmerged a/db is changed by an unfinished git ${operation}`];
}

describe('an unfinished operation', () => {
  const reftableDirectory = (process.env['PATH'] ?? '').split(delimiter).find((directory) => {
    const { stdout, stderr } = spawnSync(join(directory, 'git'), ['clone', '-h'], { encoding: 'utf8' });
    return `${stdout}${stderr}`.includes('ref-format');
  });

  // The test is skipped without a git that supports reftables.
  test.skipIf(reftableDirectory === undefined).each(['cherry-pick', 'revert', 'merge', 'rebase'])(
    '%s is refused in a reftable repository (skipped without git 2.45 or later)',
    async (operation) => {
      vi.stubEnv('PATH', `${reftableDirectory}${delimiter}${process.env['PATH']}`);
      const clone = stopped(origin.clone('--ref-format=reftable'), `${operation} origin/other~`);
      expect(await problemsOf(clone)).toEqual(unfinished(operation));
      expect(await problemsOf(clone.git(`${operation} --abort`))).toEqual([]);
    },
  );

  test('is refused only in its own worktree, and a branch with the name of its ref is none', async () => {
    const clone = origin.clone().git('branch CHERRY_PICK_HEAD').write({ 'a/db': 'edited\n' }).git('add --all');
    const linked = new GitCheckout(writeTree({}));
    clone.git('worktree add --detach', linked.root);
    expect(await problemsOf(stopped(linked, 'cherry-pick origin/other~'))).toEqual(unfinished('cherry-pick'));
    expect(await problemsOf(clone)).toEqual([]);
  });

  test('is refused if it is a series of picks without commits, for which git sets no ref', async () => {
    const clone = stopped(origin.clone(), 'cherry-pick --no-commit origin/other~ origin/other');
    expect(await problemsOf(clone.write({ 'a/db': 'both\n' }))).toEqual(unfinished('cherry-pick'));
  });

  test('of which git keeps no state is refused for its conflict markers, unless they are committed', async () => {
    const clone = stopped(origin.clone(), 'merge --squash origin/other');
    const markers = ['unmerged a/db differs from the commit, and has conflict markers'];
    expect(await problemsOf(clone)).toEqual(markers);
    expect(await problemsOf(clone.git('reset'))).toEqual(markers);
    expect(await problemsOf(clone.commit())).toEqual([]);
  });

  test('passes in a hook of the commit that finishes it, but not with markers or in a hook of another repository', async () => {
    const clone = stopped(origin.clone(), 'cherry-pick origin/other~');
    vi.stubEnv('GIT_INDEX_FILE', join(clone.root, '.git/index'));
    expect(await problemsOf(clone)).toEqual([expect.stringContaining('conflict markers')]);
    expect(await problemsOf(clone.write({ 'a/db': 'both\n' }).git('add --all'))).toEqual([]);
    for (const index of [join(origin.root, '.git/index'), '.git/index']) {
      vi.stubEnv('GIT_INDEX_FILE', index);
      expect(await problemsOf(clone)).toEqual(unfinished('cherry-pick'));
    }
  });
});

describe('the commit, its edits and its history', () => {
  const merged = stopped(origin.clone(), 'merge origin/other').commit({ 'a/db': 'merged\n' });
  const unrelated = GitCheckout.create({ file: '1' });
  const first = spawnSync('git', ['rev-parse', 'HEAD~'], { cwd: origin.root, env: { PATH: process.env['PATH'] } })
    .stdout.toString()
    .trim();

  async function factsOf(clone: GitCheckout): Promise<Record<string, unknown>> {
    const { commit, history, descendsFrom } = await checkoutOf(clone);
    const sought = ['first', 'merged', 'never'].map((key) => ({
      key,
      value: Buffer.from(`${key}\n`),
      sources: ['a/db'],
    }));
    return {
      commit,
      head: (await readHead(clone.root))?.hash,
      descends: await descendsFrom(first),
      search: await history?.search(sought, []),
      problems: await problemsOf(clone),
    };
  }

  let expected: Record<string, unknown> | undefined;
  async function expectUsualFacts(clone: GitCheckout, disturb: () => unknown): Promise<void> {
    expected ??= await factsOf(merged);
    expect(expected).toMatchObject({ commit: { modified: false }, descends: true, search: { neverHeld: ['never'] } });
    disturb();
    expect(await factsOf(clone)).toEqual(expected);
  }

  test.each<Record<string, string>>([
    { GIT_DIR: '.' },
    { GIT_DIR: join(unrelated.root, '.git'), GIT_WORK_TREE: unrelated.root },
    { GIT_OBJECT_DIRECTORY: join(unrelated.root, '.git/objects'), GIT_GLOB_PATHSPECS: '1', GIT_ATTR_SOURCE: 'none' },
    { GIT_CONFIG_COUNT: '1', GIT_CONFIG_KEY_0: 'diff.orderFile', GIT_CONFIG_VALUE_0: 'missing' },
  ])('are the same with the variables of case %#', (variables) =>
    expectUsualFacts(merged, () => Object.entries(variables).map(([name, value]) => vi.stubEnv(name, value))),
  );

  test.each<[string, (clone: GitCheckout) => unknown]>([
    ['a replaced commit', (clone) => clone.git('replace --graft HEAD').git('config core.useReplaceRefs true')],
    ['grafts', (clone) => clone.write({ '.git/info/grafts': `${String(expected?.['head'])}\n` })],
    ['settings of git log', (clone) => clone.git('config log.diffMerges combined').git('config color.ui always')],
    ['another work tree', (clone) => clone.git('config core.worktree', unrelated.root)],
    ['core.bare', (clone) => clone.git('config core.bare true')],
    ['another file mode', ({ root }) => chmodSync(join(root, 'a/db'), 0o755)],
  ])('are the same with %s', (_, disturb) => {
    const clone = merged.clone();
    return expectUsualFacts(clone, () => disturb(clone));
  });

  test('show an edit that a file system monitor has missed, and a new file that core.ignoreCase hides', async () => {
    const clone = origin.clone().git('config core.ignoreCase true').write({ 'a/DB': 'new\n' });
    expect((await checkoutOf(clone)).commit.modified).toBe(true);
    clone.git('config core.fsmonitor', String.raw`printf 'token\0' #`).git('config core.ignoreCase false');
    clone.git('clean --force').git('status').git('status').write({ 'a/db': 'edited\n' });
    expect((await checkoutOf(clone)).commit.modified).toBe(true);
  });

  test('show a new file in a nested submodule that every level is set to ignore', async () => {
    const clone = GitCheckout.create(manifest, { a: GitCheckout.create({ db: '1' }, { inner: unrelated }) });
    clone.git('submodule update --init --recursive').git('config submodule.a.ignore all');
    clone.at('a').git('config submodule.inner.ignore all');
    expect((await checkoutOf(clone)).commit.modified).toBe(false);
    clone.at('a/inner').git('config status.showUntrackedFiles no').write({ added: '1' });
    expect((await checkoutOf(clone)).commit.modified).toBe(true);
  });
});
