import { nodeChildProcess, nodeEnvironment, nodePath } from '../node-modules.ts';

/** Git is not installed, or has failed. The message is the first line of its complaint. */
export class GitError extends Error {}

export interface GitCall {
  readonly input?: string;
  /** If true, exit code 1 is a result and not a failure, as when `git check-ignore` matches nothing. */
  readonly mayFindNothing?: boolean;
}

const outputBytesMax = 2 ** 28;
const timeoutMs = 120_000;

/** A git hook sets some of these variables for its own repository, which would hide the state of a submodule. Others change how paths match. */
const inheritedState = /^GIT_(?:DIR|WORK_TREE|INDEX_FILE|COMMON_DIR|PREFIX|\w+_PATHSPECS)$/;

/** Runs git in the repository at `root`. It fetches nothing, and leaves the index as it is. */
export function runGit(root: string, words: readonly string[], { input = '', mayFindNothing }: GitCall = {}): Buffer {
  const env = {
    ...Object.fromEntries(Object.entries(nodeEnvironment()).filter(([name]) => !inheritedState.test(name))),
    GIT_NO_LAZY_FETCH: '1',
    GIT_OPTIONAL_LOCKS: '0',
    // With a damaged `.git`, git would otherwise report on the repository around it.
    GIT_CEILING_DIRECTORIES: nodePath().dirname(root),
    LC_ALL: 'C',
  };
  const options = { cwd: root, env, input, maxBuffer: outputBytesMax, timeout: timeoutMs };
  const { status, stdout, stderr, error } = nodeChildProcess().spawnSync('git', words, options);
  if ((error as NodeJS.ErrnoException | undefined)?.code === 'ENOENT') throw new GitError('git is not installed');
  const complaint = /^(?:fatal|error): .*/m.exec(String(stderr))?.[0];
  // Git exits with 0 after the failure of a filter that is not marked as required.
  const hasFilterFailed = words.includes('--filters') && complaint !== undefined;
  if ((status === 0 || (status === 1 && mayFindNothing === true)) && !hasFilterFailed) return stdout;
  throw new GitError(complaint ?? error?.message ?? `git ${words[0]} exited with ${status}`);
}

/** Runs a command that was given `-z`, and returns the fields of its output. */
export function gitFields(root: string, words: readonly string[], call?: GitCall): string[] {
  return runGit(root, words, call).toString().split('\0').slice(0, -1);
}
