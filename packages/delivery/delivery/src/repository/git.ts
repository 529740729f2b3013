import { DeliveryError } from '../errors.ts';
import { nodeFs, nodePath } from '../node-modules.ts';
import type { Commit } from '../record.ts';
import type { Head } from '../rollout/starting/abandoned.ts';
import { git, type GitResult } from '../worktree/run-git.ts';
import { checkoutAround } from '../worktree/work-tree.ts';

export function outputOf({ status, out, problem }: GitResult): string {
  if (status === 0) return out;
  throw new DeliveryError('NO_COMMIT', `the commit of this checkout cannot be read (${problem})`);
}

/** For a question about a commit that the clone may lack, where a failure means no. A git that did not finish has not said no. */
export async function askGit(root: string, words: readonly string[]): Promise<string | null> {
  const result = await git(root, words);
  return result.status === 0 || result.status === null ? outputOf(result) : null;
}

export function* selfAndParents(start: string): Generator<string> {
  for (let [path, last] = [start, '']; path !== last; [path, last] = [nodePath().dirname(path), path]) yield path;
}

export async function isAncestor(root: string, ancestor: string, descendant: string): Promise<boolean> {
  return (await askGit(root, ['merge-base', '--is-ancestor', ancestor, descendant])) !== null;
}

/**
 * The last commits that the checkout shares with a commit that is not its ancestor. If the clone lacks that commit, its parents give the
 * same result. The list is empty if the histories are unrelated, or the clone has too little of the other one.
 */
export async function mergeBases(root: string, { hash, parents }: Commit): Promise<string[]> {
  for (const others of [[hash], parents]) {
    if (others.length === 0) continue;
    const out = await askGit(root, ['merge-base', '--all', 'HEAD', ...others]);
    if (out !== null) return out.trim().split('\n');
  }
  return [];
}

export async function isShallow(root: string): Promise<boolean> {
  return outputOf(await git(root, ['rev-parse', '--is-shallow-repository'])).trim() !== 'false';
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
