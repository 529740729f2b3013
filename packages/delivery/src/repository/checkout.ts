import { DeliveryError } from '../errors.ts';
import { nodeChildProcess, nodeEnvironment, nodeFs, nodePath } from '../node-modules.ts';
import type { Commit } from '../record.ts';
import { checkoutAround } from '../worktree/work-tree.ts';
import type { Repository } from './repository-types.ts';
import type { CommitOrder } from './run-types.ts';

/** The git commit that a repository's files come from. */
export interface Checkout {
  readonly commit: Commit;
  /** The files of targets that git ignores, relative to the manifest. They are applied like any other. */
  readonly ignored: readonly string[];
  /** Relates the commit to the one in an apply record. */
  readonly orderOf: (applied: Commit) => Promise<CommitOrder>;
}

interface GitResult {
  /** Null if git could not be run. */
  readonly status: number | null;
  readonly out: string;
  readonly problem: string;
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
  const [raw, subject, status] = await Promise.all([
    git(root, ['cat-file', 'commit', hash]),
    git(root, ['log', '-1', '--no-show-signature', '--encoding=UTF-8', '--format=%s', hash]),
    git(root, ['status', '--porcelain', '-z', '--no-renames', '--untracked-files=all']),
  ]);
  // The object itself names its parents even in a shallow clone, where `git log` shows none.
  const [header = ''] = outputOf(raw).split('\n\n', 1);
  const changed = outputOf(status)
    .split('\0')
    .flatMap((line) => (line === '' ? [] : nodePath().join(root, line.slice('XY '.length))));
  if (repository.gitProblem !== undefined)
    throw new DeliveryError('NO_COMMIT', `git cannot compare the files with the commit (${repository.gitProblem})`);
  const ignored = ignoredSources(repository);
  const commit: Commit = {
    hash,
    subject: Array.from(outputOf(subject).trim()).slice(0, subjectLengthMax).join(''),
    timeMs: 1_000 * Number(/^committer .* (\d+) [+-]\d+$/m.exec(header)?.[1] ?? 0),
    parents: (header.match(/(?<=^parent )[0-9a-f]+$/gm) ?? []).slice(0, parentsMax),
    modified: ignored.length > 0 || isModified(repository, directory, changed),
  };
  const orders = new Map<string, Promise<CommitOrder>>();
  let last: Promise<unknown> = Promise.resolve();
  const orderOf = (applied: Commit): Promise<CommitOrder> => {
    let order = orders.get(applied.hash);
    // Each target can have another commit, so git runs for one at a time.
    if (order === undefined) last = order = last.then(() => relate(root, commit, applied));
    orders.set(applied.hash, order);
    return order;
  };
  return { commit, ignored, orderOf };
}

/** For example `1a2b3c4 raise the timeout`. */
export function commitText({ hash, subject }: Commit): string {
  return `${hash.slice(0, 7)} ${subject}`.trim();
}

async function relate(root: string, own: Commit, applied: Commit): Promise<CommitOrder> {
  if (own.hash === applied.hash) return 'same';
  if (own.parents.includes(applied.hash)) return 'newer';
  if (applied.parents.includes(own.hash)) return 'older';
  const isAncestor = async (a: Commit, b: Commit): Promise<boolean> =>
    (await git(root, ['merge-base', '--is-ancestor', a.hash, b.hash])).status === 0;
  if (await isAncestor(applied, own)) return 'newer';
  if (own.timeMs < applied.timeMs || (await isAncestor(own, applied))) return 'older';
  return (await git(root, ['rev-parse', '--is-shallow-repository'])).out.trim() === 'false' ? 'diverged' : 'newer';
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

function* selfAndParents(start: string): Generator<string> {
  for (let [path, last] = [start, '']; path !== last; [path, last] = [nodePath().dirname(path), path]) yield path;
}

function git(root: string, words: readonly string[]): Promise<GitResult> {
  // A partial clone would fetch a commit that it lacks, and `git status` would write to the index.
  const env = { ...nodeEnvironment(), GIT_NO_LAZY_FETCH: '1', GIT_OPTIONAL_LOCKS: '0' };
  return new Promise((resolve) => {
    nodeChildProcess().execFile('git', words, { cwd: root, env, maxBuffer: 2 ** 28 }, (error, out, err) => {
      const status = error === null ? 0 : typeof error.code === 'number' ? error.code : null;
      const failure = error?.code === 'ENOENT' ? 'git is not installed' : (error?.message ?? '');
      resolve({ status, out, problem: err.trim().split('\n', 1)[0] || failure });
    });
  });
}

function outputOf({ status, out, problem }: GitResult): string {
  if (status === 0) return out;
  throw new DeliveryError('NO_COMMIT', `the commit of this checkout cannot be read (${problem})`);
}
