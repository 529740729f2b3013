import { DeliveryError } from '../errors.ts';
import { nodeChildProcess, nodeEnvironment, nodeFs, nodePath } from '../node-modules.ts';
import type { Commit } from '../record.ts';
import type { Head } from '../rollout/starting/abandoned.ts';
import { checkoutAround } from '../worktree/work-tree.ts';

export interface GitResult {
  /** Null if git could not be run. */
  readonly status: number | null;
  readonly out: string;
  readonly problem: string;
}

export function git(root: string, words: readonly string[], input?: Uint8Array): Promise<GitResult> {
  // A partial clone would fetch a commit that it lacks, and `git status` would write to the index.
  const env = { ...nodeEnvironment(), GIT_NO_LAZY_FETCH: '1', GIT_OPTIONAL_LOCKS: '0' };
  return new Promise((resolve) => {
    const child = nodeChildProcess().execFile(
      'git',
      words,
      { cwd: root, env, maxBuffer: 2 ** 28 },
      (error, out, err) => {
        const status = error === null ? 0 : typeof error.code === 'number' ? error.code : null;
        const failure = error?.code === 'ENOENT' ? 'git is not installed' : (error?.message ?? '');
        resolve({ status, out, problem: err.trim().split('\n', 1)[0] || failure });
      },
    );
    // If git exits without reading its input, its status reports the failure.
    child.stdin?.on('error', () => {}).end(input);
  });
}

export function outputOf({ status, out, problem }: GitResult): string {
  if (status === 0) return out;
  throw new DeliveryError('NO_COMMIT', `the commit of this checkout cannot be read (${problem})`);
}

export function* selfAndParents(start: string): Generator<string> {
  for (let [path, last] = [start, '']; path !== last; [path, last] = [nodePath().dirname(path), path]) yield path;
}

export async function isAncestor(root: string, ancestor: string, descendant: string): Promise<boolean> {
  return (await git(root, ['merge-base', '--is-ancestor', ancestor, descendant])).status === 0;
}

/**
 * The last commits that the checkout shares with a commit that is not its ancestor. If the clone lacks that commit, its parents give the
 * same result. The list is empty if the histories are unrelated, or the clone has too little of the other one.
 */
export async function mergeBases(root: string, { hash, parents }: Commit): Promise<string[]> {
  for (const others of [[hash], parents]) {
    if (others.length === 0) continue;
    const { status, out } = await git(root, ['merge-base', '--all', 'HEAD', ...others]);
    if (status === 0) return out.trim().split('\n');
  }
  return [];
}

export async function isShallow(root: string): Promise<boolean> {
  return (await git(root, ['rev-parse', '--is-shallow-repository'])).out.trim() !== 'false';
}

/** Reads the header of a commit. The object itself names its parents even in a shallow clone, where `git log` shows none. */
export function parentsIn(header: string): string[] {
  return header.match(/(?<=^parent )[0-9a-f]+$/gm) ?? [];
}

export function headOf(root: string, hash: string, parents: readonly string[]): Head {
  const descendsFrom = async (other: string): Promise<boolean> =>
    other !== hash && (parents.includes(other) || isAncestor(root, other, hash));
  return { hash, descendsFrom };
}

/** Reads the commit that is checked out around a directory. Resolves to undefined if there is none, or git cannot run. It needs Node.js. */
export async function readHead(directory: string): Promise<Head | undefined> {
  const root = nodeFs().existsSync(directory) ? checkoutAround(nodeFs().realpathSync(directory)) : null;
  const head = root === null ? null : await git(root, ['rev-parse', '--verify', '--quiet', 'HEAD']);
  if (root === null || head?.status !== 0) return undefined;
  const hash = head.out.trim();
  const [header = ''] = (await git(root, ['cat-file', 'commit', hash])).out.split('\n\n', 1);
  return headOf(root, hash, parentsIn(header));
}
