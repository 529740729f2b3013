import { nodeFs, nodePath } from '../node-modules.ts';
import { runGit } from './run-git.ts';

/** The refs that git sets while a command waits for the user. Only git can read them, because a reftable has no file for a ref. */
const operationRefs = [
  ['MERGE_HEAD', 'merge'],
  ['CHERRY_PICK_HEAD', 'cherry-pick'],
  ['REVERT_HEAD', 'revert'],
] as const;

/**
 * Git keeps these in the worktree's own git directory with every format of refs. It reports them only in the prose of `git status`,
 * so its own shell prompt looks for them too.
 */
const operationFiles = [
  ['rebase-merge', 'rebase'],
  ['rebase-apply/applying', 'am'],
  ['rebase-apply', 'rebase'],
] as const;

/** The git command that has stopped halfway, such as `merge`, or null. */
export function unfinishedOperation(root: string, gitDirectory: string): string | null {
  const has = (file: string): boolean => nodeFs().existsSync(nodePath().join(gitDirectory, file));
  // A rebase comes first, because it merges and picks commits itself.
  const operation = operationFiles.find(([file]) => has(file))?.[1] ?? operationOfRefs(root);
  if (operation !== undefined) return operation;
  // A series of picks or reverts has no ref between its commits, or with --no-commit.
  const steps = 'sequencer/todo';
  if (!has(steps)) return null;
  return nodeFs().readFileSync(nodePath().join(gitDirectory, steps), 'utf8').startsWith('revert')
    ? 'revert'
    : 'cherry-pick';
}

function operationOfRefs(root: string): string | undefined {
  const input = operationRefs.map(([ref]) => `${ref}\n`).join('');
  const lines = runGit(root, ['cat-file', '--batch-check'], { input }).split('\n');
  // Git also resolves such a name to a branch or a tag.
  const isOwnRef = (ref: string): boolean =>
    !runGit(root, ['rev-parse', '--symbolic-full-name', ref, '--']).startsWith('refs/');
  return operationRefs.find(([ref]) => !lines.includes(`${ref} missing`) && isOwnRef(ref))?.[1];
}

/** True if the text has the first and the last marker of a conflict, in any length that `conflict-marker-size` is likely to set. */
export function hasConflictMarkers(bytes: Uint8Array): boolean {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (!buffer.includes('<<<<<<< ')) return false;
  const text = buffer.toString('latin1');
  return /^<{7,} /m.test(text) && /^>{7,} /m.test(text);
}
