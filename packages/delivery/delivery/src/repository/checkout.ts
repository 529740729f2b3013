import { DeliveryError } from '../errors.ts';
import { nodeFs, nodePath } from '../node-modules.ts';
import type { Commit } from '../record.ts';
import { git } from '../worktree/run-git.ts';
import { checkoutAround } from '../worktree/work-tree.ts';
import { askGit, headOf, isAncestor, isShallow, mergeBases, outputOf, parentsIn, selfAndParents } from './git.ts';
import { searchAllFiles, searchHistory, type SearchResult, type SoughtValue } from './history-search.ts';
import type { Repository } from './repository-types.ts';

/**
 * How the checkout's commit relates to the commit in an apply record. `diverged`: the checkout's commit is not older by
 * its time, but its complete history lacks the applied commit. `unknown`: one of the two commits is missing.
 */
export type CommitOrder = 'same' | 'newer' | 'diverged' | 'older' | 'unknown';

/** The git commit that a repository's files come from. */
export interface Checkout {
  readonly commit: Commit;
  /** The files of targets that git ignores, relative to the manifest. They are applied like any other. */
  readonly ignored: readonly string[];
  /** True if only those files make the commit `modified`. */
  readonly isUnedited?: boolean;
  /** Relates the commit to the one in an apply record. */
  readonly orderOf: (applied: Commit) => Promise<CommitOrder>;
  /** True only if git proves that the commit with this hash is an ancestor, and not the commit itself. */
  readonly descendsFrom: (hash: string) => Promise<boolean>;
  /** Without it, no apply checks whether it replaces the values of another manifest or history. */
  readonly history?: ManifestHistory;
}

/** The past of a manifest and its files. */
export interface ManifestHistory {
  /** The path of the manifest in its checkout. */
  readonly manifest: string;
  /** True if the manifest has been renamed from this path since that commit. */
  readonly wasAt: (path: string, commit: Commit) => Promise<boolean>;
  /** The last commits that this history shares with a commit that it lacks. It is empty if the clone shows none. */
  readonly basesWith: (applied: Commit) => Promise<readonly string[]>;
  /** Searches the bases and the later commits, or the whole history if there is no base. */
  readonly search: (sought: readonly SoughtValue[], bases: readonly string[]) => Promise<SearchResult>;
  /** Returns the keys whose values no file at all has held. */
  readonly searchAnywhere: (sought: readonly Omit<SoughtValue, 'sources'>[]) => Promise<string[]>;
}

const subjectLengthMax = 200;
const parentsMax = 8;

/**
 * Reads the commit that is checked out. Resolves to null outside of a git checkout, and before its first commit. It rejects if git fails
 * inside one, because an apply without the commit would not notice that it is late.
 */
export async function readCheckout(repository: Repository): Promise<Checkout | null> {
  const directory = nodeFs().realpathSync(nodePath().dirname(repository.file));
  const root = checkoutAround(directory);
  if (root === null) return null;
  const head = await git(root, ['rev-parse', '--verify', '--quiet', 'HEAD']);
  if (head.status === 1) return null;
  const hash = outputOf(head).trim();
  const [raw, listed, changed] = await Promise.all([
    git(root, ['cat-file', 'commit', hash]),
    git(root, ['rev-list', '-1', '--encoding=UTF-8', '--format=%s', hash, '--']),
    changedPaths([root, ...rootsOfSources(repository, directory)]),
  ]);
  const [header = ''] = outputOf(raw).split('\n\n', 1);
  const [, subject = ''] = outputOf(listed).split('\n');
  if (repository.gitProblem !== undefined)
    throw new DeliveryError('NO_COMMIT', `git cannot compare the files with the commit (${repository.gitProblem})`);
  const ignored = ignoredSources(repository);
  const isUnedited = !isModified(repository, directory, changed);
  const commit: Commit = {
    hash,
    subject: Array.from(subject.trim()).slice(0, subjectLengthMax).join(''),
    timeMs: 1_000 * Number(/^committer .* (\d+) [+-]\d+$/m.exec(header)?.[1] ?? 0),
    parents: parentsIn(header).slice(0, parentsMax),
    modified: ignored.length > 0 || !isUnedited,
  };
  const manifest = nodePath()
    .relative(root, nodePath().join(directory, nodePath().basename(repository.file)))
    .replaceAll(nodePath().sep, '/');
  return { commit, ignored, isUnedited, ...questionsAbout({ root, directory, manifest, commit }) };
}

/** The submodules that supply files need their own `git status`, because a submodule can be set to ignore the edits in those below it. */
function rootsOfSources({ targets }: Repository, directory: string): string[] {
  const paths = targets.flatMap(({ files, sources }) => [...files.keys()].flatMap((path) => sources.get(path) ?? []));
  const directories = new Set(paths.map((path) => nodePath().resolve(directory, path, '..')));
  // Git needs the real path of a root, and a file may have been removed since it was read.
  const existing = [...directories].filter((one) => nodeFs().existsSync(one));
  return existing.flatMap((one) => checkoutAround(nodeFs().realpathSync(one)) ?? []);
}

/** The absolute paths that differ from the commits of these repositories. */
async function changedPaths(roots: readonly string[]): Promise<string[]> {
  // With `core.ignoreCase`, git takes a new file for a tracked one whose name differs in case, but their keys differ.
  const status = '-c core.ignoreCase=false status --porcelain -z --no-renames --ignore-submodules=none'.split(' ');
  const changed: string[] = [];
  for (const root of new Set(roots)) {
    for (const line of outputOf(await git(root, status)).split('\0'))
      if (line !== '') changed.push(nodePath().join(root, line.slice('XY '.length)));
  }
  return changed;
}

/** Each target can ask about another commit, so git runs for one question at a time, and once for each. */
function questionsAbout({
  root,
  directory,
  manifest,
  commit,
}: Record<'root' | 'directory' | 'manifest', string> & { readonly commit: Commit }): Omit<
  Checkout,
  'commit' | 'ignored'
> {
  let last: Promise<unknown> = Promise.resolve();
  const inTurn = <T>(ask: () => Promise<T>): Promise<T> => (last = last.then(ask, ask)) as Promise<T>;
  const responses = new Map<string, Promise<unknown>>();
  const once = <T>(question: string, ask: () => Promise<T>): Promise<T> => {
    if (!responses.has(question)) responses.set(question, inTurn(ask));
    return responses.get(question) as Promise<T>;
  };
  const head = headOf(root, commit.hash, commit.parents);
  const isRenamed = async (path: string, { hash }: Commit): Promise<boolean> => {
    const words = ['--literal-pathspecs', 'diff-tree', '-r', '-M', '--name-status', hash, commit.hash];
    return (await askGit(root, [...words, '--', path, manifest]))?.startsWith('R') === true;
  };
  return {
    orderOf: (applied) => once(`order ${applied.hash}`, () => relate(root, commit, applied)),
    descendsFrom: (hash) => once(`ancestor ${hash}`, () => head.descendsFrom(hash)),
    history: {
      manifest,
      // Any token that may write the prefix can store a path, and no argument of a process can contain U+0000.
      wasAt: async (path, at) => !path.includes('\0') && once(`rename ${at.hash} ${path}`, () => isRenamed(path, at)),
      basesWith: (applied) => once(`bases ${applied.hash}`, () => mergeBases(root, applied)),
      search: (sought, bases) => inTurn(() => searchHistory({ root, directory, bases }, sought)),
      searchAnywhere: (sought) => inTurn(() => searchAllFiles(root, sought)),
    },
  };
}

/** For example `1a2b3c4 raise the timeout`. */
export function commitText({ hash, subject }: Commit): string {
  return `${hash.slice(0, 7)} ${subject}`.trim();
}

/** Why the files of a modified commit differ from it, such as `with uncommitted changes`. */
export function modificationText(checkout: Checkout | null | undefined): string {
  return checkout?.isUnedited === true ? 'with files that git ignores' : 'with uncommitted changes';
}

async function relate(root: string, own: Commit, applied: Commit): Promise<CommitOrder> {
  if (own.hash === applied.hash) return 'same';
  if (own.parents.includes(applied.hash)) return 'newer';
  if (applied.parents.includes(own.hash)) return 'older';
  if (await isAncestor(root, applied.hash, own.hash)) return 'newer';
  if (own.timeMs < applied.timeMs || (await isAncestor(root, own.hash, applied.hash))) return 'older';
  return (await isShallow(root)) ? 'newer' : 'diverged';
}

/** Only the manifest and the files of its targets count, because a pipeline leaves other files in its checkout. */
function isModified({ file, targets }: Repository, directory: string, changed: readonly string[]): boolean {
  const used = targets.flatMap(({ directories, schemas }) => [
    ...directories,
    ...schemas.flatMap((one) => one.file ?? []),
  ]);
  const paths = new Set([nodePath().basename(file), ...used].map((path) => nodePath().resolve(directory, path)));
  // For an edit inside a submodule, git lists only the submodule.
  const parents = new Set([...paths].flatMap((path) => [...selfAndParents(path)]));
  return changed.some((path) => parents.has(path) || [...selfAndParents(path)].some((one) => paths.has(one)));
}

/** Leaves out the refused files, which do not become keys. */
function ignoredSources({ targets }: Repository): string[] {
  const sources = targets.flatMap(({ generated = [], files, sources: byPath }) =>
    [...generated].flatMap((path) => (files.has(path) ? (byPath.get(path) ?? []) : [])),
  );
  return [...new Set(sources)];
}
